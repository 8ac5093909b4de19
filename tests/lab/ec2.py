# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Vault as HashiCorp's Terraform modules for EC2 set it up. Every host boots from an image with the package.

All nodes share one certificate, which names only the cluster and its load balancer. The package, the image and the KMS
are simulated. node_exporter is real, and runs as the community's Ansible role starts it.
"""

import urllib.request
from contextlib import ExitStack
from types import SimpleNamespace

from .balancer import balance_connections
from .binaries import server
from .debian import debian_program
from .packaged import LAYOUT, UNIT
from .pki import Authority
from .total_loss import World

SHARED_NAME = "vault.cluster.test"
UNIT_FILE, ENVIRONMENT_FILE = "/usr/lib/systemd/system/vault.service", "/etc/vault.d/vault.env"
PACKAGE_CONFIG = f"""\
disable_mlock = true
storage "file" {{
  path = "/opt/vault/data"
}}
listener "tcp" {{
  address = "0.0.0.0:8200"
  tls_cert_file = "{LAYOUT.CERTIFICATE}"
  tls_key_file = "{LAYOUT.KEY}"
}}
"""
_EXPORTER_UNIT = """\
[Service]
User=node-exp
Group=node-exp
ExecStart=/usr/local/bin/node_exporter '--collector.disable-defaults' '--collector.textfile' \\
    '--collector.textfile.directory=/var/lib/node_exporter'
ProtectSystem=strict

[Install]
WantedBy=multi-user.target
"""
_BUILD_IMAGE = f"""
useradd --system --user-group --shell /bin/false vault
install /mnt/package {LAYOUT.PROGRAM}
mkdir /opt/vault/data
chown -R vault:vault /etc/vault.d /opt/vault
chmod -R go= /opt/vault/tls
useradd --system --user-group node-exp
install -d -o node-exp -g node-exp -m 775 /var/lib/node_exporter
install /mnt/exporter /usr/local/bin/node_exporter
systemctl enable --quiet --now node_exporter
"""
_CONFIG = """\
api_addr = "https://{host.address}:8200"
cluster_addr = "https://{host.address}:8201"
disable_mlock = true
listener "tcp" {{
  address = "0.0.0.0:8200"
  tls_cert_file = "{layout.CERTIFICATE}"
  tls_key_file = "{layout.KEY}"
  tls_client_ca_file = "{layout.CA}"
}}
storage "raft" {{
  path = "/opt/vault/data"
  node_id = "i-{host.name}"
  performance_multiplier = 1
  retry_join {{
    leader_api_addr = "https://{first.address}:8200"
    leader_tls_servername = "{name}"
    leader_ca_cert_file = "{layout.CA}"
    leader_client_cert_file = "{layout.CERTIFICATE}"
    leader_client_key_file = "{layout.KEY}"
  }}
}}
"""
_SET_UP = """
install -d -o vault -g vault /var/log/vault
chown -R vault:vault /opt/vault/tls
systemctl enable --quiet vault
"""


class Ec2World(World):
    """`package_key` is the private key of the image's self-signed certificate."""

    layout = SimpleNamespace(**{**vars(LAYOUT), "SET_UP": _SET_UP})
    server_name = SHARED_NAME

    def __init__(self, lab, network, *, quick):
        super().__init__(lab, network, quick=quick)
        self._shared = lab.authority.issue("shared", [SHARED_NAME, lab.address])
        files = Authority(lab.directory / "package-pki", "Vault").issue("package")
        self._package_certificate, self.package_key = (file.read_text() for file in files)

    def install(self, size):
        super().install(size)
        servers = ExitStack()
        self.lab.on_stop(servers.close)
        nodes = [SimpleNamespace(address=f"https://{host.address}:8200") for host in self.hosts]
        port = servers.enter_context(balance_connections(nodes, self.lab.address))
        self.environment["VAULT_ADDR"] = f"https://{self.lab.address}:{port}"

    def issue(self, _host):
        return self._shared

    def list_server_files(self, host):
        environment = {"GOMAXPROCS": "1", "AWS_EC2_METADATA_DISABLED": "true", **self.withheld}
        config = _CONFIG.format(host=host, first=self.hosts[0], layout=LAYOUT, name=SHARED_NAME)
        return {
            ENVIRONMENT_FILE: "".join(f"{name}={value}\n" for name, value in environment.items()),
            LAYOUT.CONFIG: config + self._seal,
        }

    def scrape(self, host):
        """Return the metrics of the host's node_exporter."""
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://{host.address}:9100/metrics", timeout=60) as response:
            return response.read().decode()

    def _add_host(self, name, options):
        exporter = debian_program("prometheus-node-exporter", "prometheus-node-exporter")
        volumes = [f"--volume={server().path}:/mnt/package:ro", f"--volume={exporter}:/mnt/exporter:ro"]
        host = super()._add_host(name, [*options, *volumes])
        files = {
            UNIT_FILE: UNIT,
            ENVIRONMENT_FILE: "",
            LAYOUT.CONFIG: PACKAGE_CONFIG,
            LAYOUT.CERTIFICATE: self._package_certificate,
            LAYOUT.KEY: self.package_key,
            "/etc/systemd/system/node_exporter.service": _EXPORTER_UNIT,
        }
        self._write_files(host, files)
        self.run(host, _BUILD_IMAGE)
        return host
