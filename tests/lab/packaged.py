# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Vault in the layout of its official package, with a transit seal and a load balancer. The package is simulated.

The seal's CA is only in the system's trust store. Its token is in /run, where another unit would write it.
"""

from contextlib import ExitStack
from types import SimpleNamespace

from .balancer import balance_connections
from .estate import format_seal
from .pki import Authority
from .total_loss import NO_MIRROR, World
from .vault import VaultCluster

TOKEN_FILE, PID_FILE = "/run/vault-seal/token.env", "/run/vault/vault.pid"
LAYOUT = SimpleNamespace(
    SERVICE="vault",
    PROGRAM="/usr/bin/vault",
    CONFIG="/etc/vault.d/vault.hcl",
    CA="/opt/vault/tls/ca.crt",
    CERTIFICATE="/opt/vault/tls/tls.crt",
    KEY="/opt/vault/tls/tls.key",
    AUDIT_LOG="/var/log/vault/audit.log",
    SET_UP="""
useradd --system --user-group --shell /bin/false vault
mkdir /opt/vault/data /var/log/vault
chown -R vault:vault /etc/vault.d /opt/vault /var/log/vault
chmod -R go= /opt/vault/tls /run/vault-seal
update-ca-certificates
systemd-tmpfiles --create vault.conf
systemctl enable --quiet vault
""",
)
UNIT = """\
[Unit]
Requires=network-online.target
After=network-online.target
ConditionFileNotEmpty=/etc/vault.d/vault.hcl
StartLimitIntervalSec=60
StartLimitBurst=3

[Service]
Type=notify
User=vault
Group=vault
EnvironmentFile=/etc/vault.d/vault.env
ExecStart=/usr/bin/vault server -config=/etc/vault.d/vault.hcl
ExecReload=/bin/kill --signal HUP $MAINPID
KillMode=process
KillSignal=SIGINT
NoNewPrivileges=yes
PrivateTmp=yes
ProtectHome=read-only
ProtectSystem=full
Restart=on-failure
RestartSec=5

[Install]
WantedBy=multi-user.target
"""
_STRICT = "[Service]\nProtectSystem=strict\nPrivateTmp=no\nReadWritePaths=/opt/vault/data /var/log /run/vault\n"
"""With this drop-in, the server works, but cannot restore a snapshot."""
_CONFIG = """\
api_addr = "{balancer}"
cluster_addr = "https://{host.address}:8201"
disable_mlock = true
pid_file = "{pid_file}"
listener "tcp" {{
  address = "0.0.0.0:8200"
  tls_cert_file = "{layout.CERTIFICATE}"
  tls_key_file = "{layout.KEY}"
}}
storage "raft" {{
  path = "/opt/vault/data"
  performance_multiplier = 2
  retry_join {{
    leader_api_addr = "https://{first.name}:8200"
    leader_ca_cert_file = "{layout.CA}"
  }}
}}
"""


class PackagedWorld(World):
    """`balancer` is the api_addr of the first hosts."""

    layout = LAYOUT
    # update-ca-certificates needs openssl.
    _strip = NO_MIRROR

    def _set_up_seal(self):
        self._servers, self.balancer = ExitStack(), ""
        self.lab.on_stop(self._servers.close)
        self._seal_authority = Authority(self.lab.directory / "seal-pki", "seal CA")
        transit = VaultCluster(self.lab.directory / "transit", self._seal_authority, nodes=1, name="transit")
        self._seal_authority.issue(transit.nodes[0].name, ["127.0.0.1", "localhost", self.lab.address])
        self._servers.callback(transit.stop)
        transit.start()
        transit.initialize()
        client = transit.client()
        client.sys.enable_secrets_engine("transit")
        client.secrets.transit.create_key("seal")
        options = {"address": self._publish(transit.nodes), "mount_path": "transit/", "key_name": "seal"}
        self._seal, self.withheld = format_seal("transit", options), {"VAULT_TOKEN": transit.root_token}

    def _publish(self, nodes):
        port = self._servers.enter_context(balance_connections(nodes, self.lab.address))
        return f"https://{self.lab.address}:{port}"

    def issue(self, host):
        return self.lab.authority.issue(host.name, [host.name, host.address, self.lab.address])

    def list_server_files(self, host):
        nodes = [SimpleNamespace(address=f"https://{one.address}:8200") for one in self.hosts]
        self.balancer = self.balancer or self._publish(nodes)
        config = _CONFIG.format(
            balancer=self.balancer, host=host, first=self.hosts[0], layout=LAYOUT, pid_file=PID_FILE
        )
        return {
            "/usr/lib/systemd/system/vault.service": UNIT,
            "/etc/systemd/system/vault.service.d/seal.conf": f"[Service]\nEnvironmentFile={TOKEN_FILE}\n",
            "/etc/systemd/system/vault.service.d/strict.conf": _STRICT,
            "/etc/tmpfiles.d/vault.conf": "d /run/vault 0750 vault vault\n",
            "/etc/logrotate.d/vault": "/var/log/vault/*.log {\n  daily\n}\n",
            "/etc/vault.d/vault.env": "GOMAXPROCS=1\n",
            "/usr/local/share/ca-certificates/seal.crt": self._seal_authority.ca_file.read_text(),
            TOKEN_FILE: f"VAULT_TOKEN={self.withheld['VAULT_TOKEN']}\n",
            LAYOUT.CONFIG: config + self._seal,
        }
