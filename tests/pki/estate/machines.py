# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An administrator's work by hand on the hosts of an estate. The estate of tests/drills uses it too."""

from __future__ import annotations

import secrets

from lab import pki
from lab.binaries import OPENBAO, binary

from . import configs
from .configs import IDENTITY

_INSTALL_PACKAGES = """
echo "deb [trusted=yes] file:$1 ./" > /etc/apt/sources.list
shift
apt-get update -qq
DEBIAN_FRONTEND=noninteractive apt-get install --yes -qq --no-install-recommends "$@"
"""
_INSTALL_VAULT = f"""
useradd --system openbao
install /srv/bao /usr/local/bin/bao
chgrp openbao {IDENTITY}
systemctl enable --quiet --now openbao
"""


def list_mounts(directory):
    """Return the mounts that `Machines` needs on hosts with this directory."""
    outgoing = directory / "outgoing"
    outgoing.mkdir(parents=True)
    return {outgoing: "/srv/outgoing", binary(OPENBAO): "/srv/bao"}


class Machines:
    """Root access to running hosts, by their names."""

    def __init__(self, hosts):
        self.hosts = hosts

    def address(self, host):
        return self.hosts.host(host).address

    def shell(self, host, script, *arguments):
        return self.hosts.run(host, "sh", "-ec", script, "sh", *arguments)

    def read(self, host, path):
        return self.hosts.run(host, "cat", path)

    def write(self, host, path, text, mode="644"):
        # The text can be a key, so it passes through a file instead of the command line.
        source = self.hosts.directory / "outgoing" / "file"
        pki.write_private(source, text.encode())
        script = 'mkdir -p "${2%/*}"; cat /srv/outgoing/file > "$2"; chmod "$1" "$2"'
        self.shell(host, script, mode, path)
        source.unlink()

    def install_packages(self, host, *packages, repository="/srv/debs"):
        self.shell(host, _INSTALL_PACKAGES, repository, *packages)

    def start_unit(self, host, name, *python_arguments):
        unit = f"[Service]\nExecStart=/usr/bin/python3 {' '.join(python_arguments)}\n"
        self.write(host, f"/etc/systemd/system/{name}.service", unit)
        self.hosts.run(host, "systemctl", "start", name)

    def start_vault(self, certificate, key):
        """Start OpenBao on the host `bao`, with a static seal, and with these files for its listener."""
        self.write("bao", IDENTITY, key.read_text() + certificate.read_text(), "640")
        self.write("bao", "/etc/openbao/openbao.env", f"SEAL_KEY={secrets.token_hex(32)}\n", "600")
        self.write("bao", "/etc/openbao/openbao.hcl", configs.render_vault(self.address("bao"), None))
        self.write("bao", "/etc/systemd/system/openbao.service", configs.VAULT_UNIT)
        self.shell("bao", _INSTALL_VAULT)
