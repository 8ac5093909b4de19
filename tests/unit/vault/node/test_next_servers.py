# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a node's settings mean for its membership, its log and its proof. No server runs."""

import json
import socket

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.entries import parse_entry
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import living_node
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.inspection import describe_membership
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.process import ServerProcess
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.seal import mark_server
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.entries import RaftLogError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.files import NodeLog
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild.rewrite_config import (
    Identity,
    rewrite_config,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.configuration import Configuration
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.cluster_name import is_generated
from unit.closed_port import CLOSED

UNUSED = int(CLOSED.rpartition(":")[2])


def make_server(program="bao", **environment):
    return ServerProcess(0, 0, [], [program, "server"], environment, "/")


def describe(tmp_path, address, listener='address = "0.0.0.0:8200"', **server):
    text = f'cluster_addr = "{address}"\nstorage "raft" {{ path = "{tmp_path}" }}\nlistener "tcp" {{ {listener} }}'
    return describe_membership(make_server(**server), Configuration.parse(text))


@pytest.mark.parametrize(
    ("address", "listener", "is_unserved"),
    [
        ("https://127.0.0.1:8201", 'address = "0.0.0.0:8200"', False),
        ("https://[::1]:8201", 'address = "[::]:8200"', False),
        ("https://localhost:8201", 'address = "127.0.0.2:8200"', False),
        ("https://127.0.0.1:9", 'address = "127.0.0.2:8200", cluster_address = ":9"', False),
        ("https://127.0.0.1:8201", 'address = "{{ GetPrivateIP }}:8200"', False),
        ("https://{{ GetPrivateIP }}:1", 'address = "0.0.0.0:8200"', False),
        ("https://127.0.0.1", 'address = "0.0.0.0:8200"', True),
        ("https://127.0.0.1:8200", 'address = "0.0.0.0:8200"', True),
        (f"https://127.0.0.1:{UNUSED}", 'address = "0.0.0.0:8200"', True),
        (f"https://127.0.0.1:{UNUSED}", f'address = "127.0.0.2:{UNUSED - 1}"', True),
    ],
    ids=range(10),
)
def test_a_cluster_address_must_reach_a_cluster_port(tmp_path, address, listener, is_unserved):
    assert describe(tmp_path, address, listener)["is_unserved"] is is_unserved


def test_a_proxy_may_serve_the_cluster_address(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as proxy:
        assert not describe(tmp_path, f"https://127.0.0.1:{proxy.getsockname()[1]}")["is_unserved"]


@pytest.mark.parametrize(("program", "has_doubt"), [("/usr/bin/bao", False), ("/usr/bin/vault", True)])
def test_only_openbao_reads_its_own_variable(tmp_path, program, has_doubt):
    member = describe(tmp_path, "https://localhost:1", program=program, BAO_CLUSTER_ADDR="https://127.0.0.2:8201")
    assert (member["address"], bool(member["doubt"])) == ("127.0.0.2:8201", has_doubt)


def test_the_mark_changes_with_the_seal_but_not_with_a_renewed_identity(tmp_path):
    key, identity = tmp_path / "key", tmp_path / "identity"
    config = Configuration.parse(f'seal "transit" {{ tls_client_key = "{key}" }}')

    def mark(key_text="a", identity_text="a", token="a", **others):
        key.write_text(key_text)
        identity.write_text(identity_text)
        return mark_server(make_server(VAULT_TOKEN=token, AWS_WEB_IDENTITY_TOKEN_FILE=str(identity), **others), config)

    assert mark() == mark(identity_text="b") == mark(INVOCATION_ID="restarted")
    assert len({mark(), mark(key_text="b"), mark(token="b")}) == 3


@pytest.mark.parametrize(
    ("option", "is_vault", "expected"),
    [
        ("", True, "raft_boltdb"),
        ("", False, ""),
        ("raft_wal = true", True, "raft_wal"),
        ('log_store = "raft_wal"', True, "raft_wal"),
    ],
)
def test_a_rebuilt_vault_keeps_the_old_log_unless_another_was_chosen(option, is_vault, expected):
    config = Configuration.parse(f'storage "raft" {{ {option} }}')
    texts = rewrite_config(config, Identity("a", "", "", "", []), is_seal_lost=False, is_vault=is_vault)
    assert Configuration(texts.items()).log_store == expected


@pytest.mark.parametrize(
    ("files", "option", "expected"),
    [
        ([], "", True),
        (["vault.db", "raft/raft.db"], "raft_wal = false", True),
        (["vault.db", "raft/raft.db"], "", False),
        (["vault.db", "raft/wal/segment"], "raft_wal = true", False),
    ],
)
def test_a_deployment_keeps_the_old_log_without_restarting_or_harming_a_node(tmp_path, files, option, expected):
    for name in files:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    (config := tmp_path / "vault.hcl").write_text(f'storage "raft" {{ {option} }}')
    wanted = living_node.Deployment("vault", 0, str(config), "", "", str(tmp_path), "a", [], protects_seal=True)
    assert living_node.keeps_old_log(wanted) is expected


def test_a_log_in_the_new_format_cannot_be_archived(tmp_path):
    (tmp_path / "raft/wal").mkdir(parents=True)
    with pytest.raises(RaftLogError, match=r"raft\.db"):
        NodeLog(tmp_path).check()


@pytest.mark.parametrize("flag", ["forwarding", "forwarded"])
def test_only_the_leaders_entry_of_a_forwarded_request_is_a_success(flag):
    request = {"id": "1", "operation": "update", "path": "kv/a"}
    entry = parse_entry(
        json.dumps({"time": "2026-01-01T00:00:00Z", "type": "response", "request": request, flag: True})
    )
    assert (entry.has_failed, entry.envelope) == (flag == "forwarding", {})


def test_the_names_and_the_joins_of_the_next_openbao_are_recognized():
    assert is_generated("openbao-cluster-0123abcd")
    join = 'retry_join { auto_join_plugin = { plugin = "discover" } }'
    assert Configuration.parse(f"storage raft {{ {join} }}").has_auto_join
