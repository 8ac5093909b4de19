# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Make the Python and Node.js programs of a systemd service trust the roots, through a drop-in.

REQUESTS_CA_BUNDLE replaces the public roots of Python's requests, so the bundle includes the system roots. Node.js
reads NODE_EXTRA_CA_CERTS only when it starts. Sources: systemd.exec(5), the manuals of requests and of Node.js.
"""

from __future__ import annotations

import glob
import os
import re
from typing import NamedTuple

from ..base.disk.owned_files import Change
from ..base.disk.service_paths import read, resolve
from ..base.errors import TlsError
from ..base.host.commands import Runner
from ..base.host.systemd import Systemd
from .store_files import HEADER, MAX_STORE_BYTES, BundleFile, identify, inherit_permissions

_VARIABLES = ("REQUESTS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS")
_ASSIGNMENT = re.compile(rf"""(?:^|[ "])({"|".join(_VARIABLES)})[ \t]*=[ \t]*["']?([^\s"']*)""", re.MULTILINE)
_UNIT = re.compile(r"[A-Za-z0-9_][A-Za-z0-9:_.@-]{0,200}")


class Service(NamedTuple):
    """A systemd service with the name of its unit, its bundle and the path of its drop-in."""

    name: str
    bundle: BundleFile
    drop_in: str

    def marker(self, reload_marker: str) -> str:
        """Return the path of the file that records a pending restart, or "" if there is no reload marker."""
        return reload_marker and f"{reload_marker}.{self.name}"

    def plan_drop_in(self) -> Change:
        """Return the change to the drop-in. Raises TlsError if the file has any other content."""
        path = resolve(self.drop_in)
        before = read(path, MAX_STORE_BYTES)
        lines = ["[Service]", *(f"Environment={name}={self.bundle.path}" for name in _VARIABLES), ""]
        data = HEADER + "\n".join(lines).encode()
        if before and before.data not in (b"", data):
            raise TlsError(
                f"Cannot replace {path}: it has content that this module did not write. Nothing was changed. Move your "
                "settings to another drop-in, and remove the file."
            )
        return Change(path, before, inherit_permissions(data, before))


def find_service(name: str, run: Runner, root: str = "/") -> Service:
    """Return the service with this name or alias. `root` replaces "/" in tests.

    Raises:
        TlsError: the service does not exist, or it sets one of the variables to another file.
        FileError: an environment file of the service cannot be read.
    """
    settings = Systemd(run, TlsError).read(name)
    unit, state = settings.name, settings.load_state
    if state != "loaded" or not unit.endswith(".service") or not _UNIT.fullmatch(unit):
        raise TlsError(
            f"Cannot set the environment of {name}: systemd reports the unit {unit} as {state}. Nothing was changed. "
            "Name an installed service whose name has only letters, digits and the characters :_.@-."
        )
    bundle = os.path.join(root, "etc/ssl/custodes", f"{unit}.pem")
    sources = {"Environment=": settings.get("Environment")}
    for file in settings.list_environment_files():
        for path in filter(os.path.isfile, glob.glob(file.path)):
            content = read(path, MAX_STORE_BYTES)
            sources[path] = re.sub(r"(?m)^[ \t]*[#;].*", "", content.data.decode(errors="replace")) if content else ""
    # The drop-in would either hide the roots in the other file, or have no effect.
    conflicts = [
        (source, variable)
        for source, text in sources.items()
        for variable, value in _ASSIGNMENT.findall(text)
        if identify(value) != identify(bundle)
    ]
    conflicts += [("UnsetEnvironment=", key) for key in _VARIABLES if key in settings.list_words("UnsetEnvironment")]
    if conflicts:
        raise TlsError(
            f"Cannot set {conflicts[0][1]} for {unit}: the service already configures it in {conflicts[0][0]}. Nothing "
            "was changed. Remove that setting, or manage its file as a bundle instead."
        )
    drop_in = os.path.join(root, "etc/systemd/system", f"{unit}.d", "custodes-trust-store.conf")
    return Service(unit, BundleFile(bundle, system=True, create_directory=True), drop_in)
