# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The files of a hardened server that somebody has installed by hand. No path is that of the role vault_server."""

from .binaries import server

SERVICE = USER = "secrets"
PROGRAM = "/opt/secrets/bin/vault"
PLUGIN = "/opt/secrets/plugins/example"
"""Simulates a plugin: it is in the plugin directory, but not in the catalog."""
PLUGIN_TEXT = "#!/bin/sh\n# A script can have a password.\nexit 1\n"
COMPILED_PLUGIN = "/opt/secrets/plugins/compiled"
UNIT = "/etc/systemd/system/secrets.service"
CONFIG, ENVIRONMENT = "/etc/secrets/server.hcl", "/etc/secrets/server.env"
CA, CERTIFICATE, KEY = (f"/etc/secrets/tls/{name}" for name in ("ca.crt", "node.crt", "node.key"))
AUDIT_LOG = "/var/log/secrets/audit.log"

SET_UP = f"""
useradd --system --home-dir /srv/secrets {USER}
install -d -o {USER} -g {USER} -m 700 /srv/secrets /srv/secrets/raft /var/log/secrets
chown -R root:{USER} /etc/secrets
chmod -R u=rwX,g=rX,o= /etc/secrets
chmod 600 {ENVIRONMENT}
chmod 755 {PROGRAM} {PLUGIN}
install /bin/false {COMPILED_PLUGIN}
systemctl enable --quiet {SERVICE}
"""
"""The commands that complete the installation when the files are in place."""

_UNIT = f"""\
[Unit]
After=network.target

[Service]
User={USER}
Group={USER}
EnvironmentFile={ENVIRONMENT}
ExecStart={PROGRAM} server -config={CONFIG}
ExecReload=/bin/kill -HUP $MAINPID
KillSignal=SIGINT
NoNewPrivileges=yes
PrivateTmp=yes
ProtectHome=yes
ProtectSystem=strict
ReadWritePaths=/srv/secrets/raft

[Install]
WantedBy=multi-user.target
"""
_DROP_IN = "[Service]\nReadWritePaths=/var/log/secrets\n"
_CONFIG = """\
cluster_name = "prod"
api_addr = "https://{host.address}:8200"
cluster_addr = "https://{host.address}:8201"
plugin_directory = "/opt/secrets/plugins"

listener "tcp" {{
  address = "0.0.0.0:8200"
  tls_cert_file = "{certificate}"
  tls_key_file = "{key}"
}}

storage "raft" {{
  path = "/srv/secrets/raft"
  node_id = "{host.name}"
{raft}}}

"""
_JOIN = """\
  retry_join {{
    leader_api_addr = "https://{peer.name}:8200"
    leader_ca_cert_file = "{ca}"
  }}
"""
_AUDIT = f"""\
audit "file" "main" {{
  options {{
    file_path = "{AUDIT_LOG}"
  }}
}}
"""


def list_files(host, hosts, seal, environment, *, quick):
    """Return the text of each file of a host but the program and the certificates. `quick` shortens elections."""
    is_vault = server().product == "Vault"
    raft = "  performance_multiplier = 1\n" if quick else ""
    # OpenBao can deadlock if the node that is initialized also tries to join (docs/reference/limitations.md).
    if is_vault or host != hosts[0]:
        raft += "".join(_JOIN.format(peer=peer, ca=CA) for peer in hosts if peer != host)
    config = _CONFIG.format(host=host, certificate=CERTIFICATE, key=KEY, raft=raft)
    config += "disable_mlock = true\n" if is_vault else _AUDIT
    return {
        UNIT: _UNIT,
        f"{UNIT}.d/audit.conf": _DROP_IN,
        CONFIG: config + seal,
        ENVIRONMENT: "".join(f"{name}={value}\n" for name, value in environment.items()),
        PLUGIN: PLUGIN_TEXT,
    }
