# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A node of a configuration snapshot becomes a saved server that the recovery can plan for any host."""

import json
import re
import shutil
from pathlib import Path
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.servers import collect_servers
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import server_tasks
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.saved import (
    describe_footprint,
    make_root_entry,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild import (
    conversion,
    rewrite,
    survey,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild.progress import RebuildRun
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild.rewrite_secrets import (
    fill_secrets,
)

RELEASED_OPTIONS = Path(__file__).parents[3] / "released/7d3df535/vault-server.json"
SEAL_KEY, PLUGIN = "/etc/seal/key", "/opt/plugins/one"
CONFIG = f"""
api_addr = "https://new-1:8200"
storage "raft" {{ path = "/opt/openbao/data" }}
listener "tcp" {{ address = "0.0.0.0:8200" }}
seal "static" {{ current_key = "file://{SEAL_KEY}" }}
service_registration "consul" {{ token = "in-the-registration" }}
telemetry {{ circonus_api_token = "in-the-configuration" }}
"""
PROGRAM = {**make_root_entry("large", "/usr/bin/bao", "0755"), "sha256": "0" * 64, "size": 1, "machine": ""}


@pytest.fixture
def convert(tmp_path):
    files = {
        "etc/custodes/vault-server.json": "",
        "etc/openbao/openbao.hcl": 'api_addr      = "https://old.example.com:8200"\n',
        "etc/systemd/system/openbao.service.d/local.conf": "",
        PLUGIN[1:]: "plugin",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    shutil.copy(RELEASED_OPTIONS, tmp_path / "etc/custodes")

    def convert(environment, installed=(), has_own_certificate=False):
        source = conversion.Source(
            "vault-1", str(tmp_path), [PLUGIN], [SEAL_KEY], not environment, has_own_certificate, url=""
        )
        deployment = conversion.Deployment(
            program="/usr/bin/bao",
            account={"name": "openbao", "groups": ["openbao"], "home": "/etc/openbao", "shell": "/usr/sbin/nologin"},
            directories=[{"path": "/opt/openbao/data", "mode": "0700", "user_owned": True}],
            config_file="/etc/openbao/openbao.hcl",
            config=CONFIG,
            unit_file="/etc/systemd/system/openbao.service",
            unit="[Service]\nExecStart=/usr/bin/bao server\n",
            environment_file="/etc/vault-environment/openbao.env",
            environment=environment,
            ca_file="/etc/openbao/ca.pem",
            ca="",
            options=json.loads(RELEASED_OPTIONS.read_text())
            | {"vault_server_archive": "https://user:in-the-url@example.com"},
        )
        program = {"product": "OpenBao", "version": "2.6.2", "path": "/usr/bin/bao", "entries": [PROGRAM, *installed]}
        return conversion.convert(source, deployment, program)

    return convert


def test_the_secrets_stay_out_of_the_server_and_reach_the_host(convert):
    converted = convert('AWS_SECRET_ACCESS_KEY="in-the-environment"\nAWS_REGION="eu-west-1"\n')
    assert "in-the-" not in json.dumps(converted.server)

    plan = rewrite.plan_hosts({"new-1": converted.server}, [rewrite.NewHost("new-1", "192.0.2.1")], is_seal_lost=False)
    installed = str(fill_secrets(plan["new-1"], converted.secrets, [SEAL_KEY])["entries"])

    for text in ("in-the-configuration", "in-the-environment", "eu-west-1", "https://192.0.2.1:8200"):
        assert text in installed


def test_the_recovery_asks_for_what_a_released_snapshot_lacks(convert):
    converted = convert("")
    asked = {need["name"] for need in converted.server["needs"]} - converted.secrets.keys()
    assert asked == {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", SEAL_KEY}
    assert ["local.conf" in gap["text"] for gap in converted.server["gaps"]] == [True]


def test_a_drop_in_on_the_new_host_is_kept_and_not_asked_for_again(convert):
    path = "/etc/systemd/system/openbao.service.d/local.conf"
    server = convert("", [make_root_entry("secret", path, "0644")]).server
    assert (path in describe_footprint([server])["secret_files"], server["gaps"]) == (True, [])


def test_the_certificate_of_another_tool_stays_and_the_peers_have_a_ca(convert):
    server = convert("", has_own_certificate=True).server
    plan = rewrite.plan_hosts({"a": server}, [rewrite.NewHost("a", "192.0.2.1")], is_seal_lost=False)["a"]
    assert plan["server"]["tls"] == []
    assert plan["join_ca_file"] in [entry["path"] for entry in plan["server"]["entries"] if "content" in entry]


def test_a_chosen_node_id_and_address_reach_the_configurations(convert):
    hosts = [rewrite.NewHost("a", "a.example.com", "", "id-a", "https://a.example.com:443"), rewrite.NewHost("b", "b")]
    plans = rewrite.plan_hosts({"a": convert("").server}, hosts, is_seal_lost=False)
    own, other = (rewrite.read_config(plans[name]["server"]) for name in "ab")
    assert (own.raft_options["node_id"], other.raft_options["node_id"]) == ("id-a", "b")
    assert own.api_addr == "https://a.example.com:443"
    assert "https://a.example.com:443" in str(plans["b"]["server"]["entries"])


def test_each_node_keeps_its_registration_and_the_name_in_its_certificate(convert):
    converted, names = convert('AWS_REGION="eu-west-1"\n'), {"a": "a.tls", "b": "b.tls", "c": "c.tls"}
    progress = RebuildRun(dict.fromkeys(names, converted.server), tls_names=names, order=list(names))
    progress.node_ids, progress.urls, progress.addresses = names, dict.fromkeys(names, ""), {one: one for one in names}
    progress.reports = {name: {"survey": {"resolved": {}, "ip": ""}} for name in names}

    plan = survey.plan_servers(progress, is_seal_lost=False)["b"]

    installed = str(fill_secrets(plan, converted.secrets, [SEAL_KEY])["entries"])
    assert re.findall(r'leader_tls_servername = "(.+?)"', installed) == ["a.tls", "c.tls"]
    assert ("b.tls" in plan["server"]["names"], "in-the-registration" in installed) == (True, True)
    assert "service_registration" not in str([plan["notes"], plan["todo"]])


def test_the_server_is_valid_and_names_the_old_node(convert):
    converted = convert("")
    assert collect_servers({"new-1": {"server": converted.server}}).unsaved == {}
    assert rewrite.list_old_urls({"new-1": converted.server}) == [
        "https://old.example.com:8200",
        "https://vault-1:8200",
    ]
    assert [Path(path).read_text() for path in converted.files.values()] == ["plugin"]


def test_the_survey_also_looks_for_a_program_on_the_cluster_port(convert, tmp_path):
    host = SimpleNamespace(name="new-1", url="")
    settings = SimpleNamespace(directory=str(tmp_path), hosts=[host], tls_server_name="")
    (operation,) = survey.request_survey(settings, {"new-1": convert("").server}, {"new-1": {}})
    assert operation["options"]["footprint"]["ports"] == [8200, 8201]


def test_the_program_is_described_with_the_operators_drop_ins(tmp_path):
    task = SimpleNamespace(run_program=lambda _command: SimpleNamespace(stdout="OpenBao v2.7.2"))
    (drop_in := tmp_path / "openbao.service.d/own.conf").parent.mkdir()
    arguments = task, shutil.copy("/bin/true", tmp_path), f"{tmp_path}/openbao.service"
    drop_in.write_text('[Service]\nEnvironment="BAO_CLUSTER_ADDR=https://192.0.2.1:8201"\n')
    program = server_tasks.describe_program(*arguments)["program"]
    assert (program["version"], str(drop_in) in [entry["path"] for entry in program["entries"]]) == ("2.7.2", True)
