# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let real programs judge a node's configuration. They run in a sandbox without a route."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.process import ServerProcess
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.public_config import make_public
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.bench import Bench
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.startup import Startup
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.configuration import Configuration
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.seal import Seal
from lab.binaries import OPENBAO, OPENBAO_2_7, VAULT, VAULT_1_19, VAULT_2_0, binary
from lab.debian import install_programs

CONFIG = r"""
ui = true
api_addr = "https://{{ GetPrivateIP }}:8200"
cluster_addr = "https://vault-1.invalid:8201"
plugin_directory = "/opt/vault/plugins"
log_file = "/var/log/vault/vault.log"
log_format = "json"
storage raft {
  path = "/opt/vault/data"
  retry_join {
    leader_api_addr = "https://127.0.0.1:8300"
    leader_ca_cert_file = "/opt/vault/tls/ca.pem"
  }
  retry_join { auto_join = "provider=none secret_access_key=dummy" }
}
listener "tcp" {
  address = "192.0.2.5:443"
  tls_cert_file = "/opt/vault/tls/tls.crt"
  tls_key_file = "/opt/vault/tls/tls.key"
}
listener "unix" { address = "/run/vault/api.sock" }
telemetry { dogstatsd_addr = "metrics.invalid:8125" }
"""
MLOCK = "disable_mlock = true\n"


def check(directory, old, new, addition, seal=None):
    install_programs({"bwrap": "bubblewrap"}, "Restored nodes")
    server = ServerProcess(0, 0, [], ["vault", "server", "-config", "/etc/vault.d", "-log-level", "warn"], {})
    config = make_public(Configuration.parse(CONFIG + addition), server)
    startup = Startup(Bench(NodeOptions(), directory, {}), seal or Seal("shamir"), str(binary(old)), str(binary(new)))
    return startup.check({"vault-1": config})


@pytest.mark.vault
@pytest.mark.parametrize(
    ("old", "new", "addition", "word"),
    [
        (VAULT_1_19, VAULT, "", "disable_mlock"),
        (VAULT_1_19, VAULT, "disable_mlock = false", ""),
        (VAULT, VAULT_2_0, MLOCK, ""),
        (VAULT_1_19, VAULT_2_0, MLOCK + "ui = false", "ui"),
        (VAULT, OPENBAO_2_7, MLOCK + 'service_registration "consul" { token = "dummy" }', "consul"),
    ],
    ids=["required", "locks-memory", "accepted", "repeated", "removed"],
)
def test_the_new_program_judges_the_settings(tmp_path, old, new, addition, word):
    breaks, gaps = check(tmp_path, old, new, addition)
    assert ([word in text for text in breaks], gaps) == ([True] if word else [], []), breaks


def test_the_seal_gets_the_key_of_the_proof(tmp_path):
    stanza = 'seal static { current_key_id = "one", current_key = "file:///etc/seal.key" }'
    seal = Seal("static", {"current_key_id": "one", "current_key": "ab" * 32})
    assert check(tmp_path, OPENBAO, OPENBAO_2_7, stanza, seal) == ([], [])


def test_a_trial_that_the_present_program_fails_is_a_gap(tmp_path):
    breaks, gaps = check(tmp_path, OPENBAO, OPENBAO_2_7, 'max_lease_ttl = "soon"')
    assert (breaks, ["soon" in text for text in gaps]) == ([], [True])
