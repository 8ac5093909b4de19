# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that systemd and Vault can read the environment file and configuration that the vault_server role renders."""

from __future__ import annotations

import json
import re
import sys
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.install import environment_file
from lab import Lab
from lab.hosts import Hosts
from lab.playbook import Playbook
from lab.vault import VaultNode

ROLE = Path(__file__).resolve().parents[2] / "roles" / "vault_server"
JSON_KEY = {"private_key": "-----BEGIN-----\nMII\\n=\n", "list": ["$HOME", 'a"b', 1]}
TEXTS = {
    "PEM": "-----BEGIN CERTIFICATE-----\nMIIB+/=\n\n-----END CERTIFICATE-----\n",
    "JSON": json.dumps(JSON_KEY),
    "QUOTES": 'it\'s "quoted" and `ticked`',
    "BACKSLASHES": "a\\b\\\\c\\nd\\",
    "DOLLARS": "$HOME ${PATH} $$ \\$X",
    "PERCENT": "100% %n %% %h",
    "COMMENT": "#a ;b # c",
    "SPACES": " \t leads and trails \t ",
    "CONTROL": "a\tb\rc\x1b",
    "UNICODE": "pässwörd ☃ 日本",
    "ASSIGNMENT": "a=b=c",
    "EMPTY": "",
}


@pytest.fixture(scope="module")
def node(lab: Lab) -> VaultNode:
    return lab.cluster("rendered", nodes=1, awskms=False, start=False).nodes[0]


@pytest.fixture(scope="module")
def rendered(lab: Lab, node: VaultNode, tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    """Render the role's templates with its defaults, for all tests in one run. Return the text of each case."""
    cert_file, key_file = lab.authority.issue("rendered-ipv6", ["::1"])
    cases = {
        "environment": {"vault_server_environment": {**TEXTS, "STRUCTURE": JSON_KEY, "NUMBER": 8}},
        "loopback": {
            "vault_api_addr": f"https://[::1]:{node.port}",
            "vault_server_listen_address": f"[::1]:{node.port}",
            "vault_server_cluster_listen_address": f"[::1]:{node.cluster_port}",
            "vault_server_data_path": str(node.data),
            "vault_server_ca_cert": "",
            "vault_server_tls_cert_file": str(cert_file),
            "vault_server_tls_key_file": str(key_file),
            "vault_server_http_read_timeout": "20m",
        },
        "ipv6": {"vault_api_addr": "https://[2001:db8::1]:8200"},
        "openbao": {
            "vault_product": "openbao",
            "vault_server_ui": "no",
            "vault_server_metrics_unauthenticated": "false",
        },
    }
    directory = tmp_path_factory.mktemp("rendered")
    tasks = []
    for case, variables in cases.items():
        template = ROLE / "templates" / ("vault.env.j2" if case == "environment" else "vault.hcl.j2")
        fact = {f"rendered_{case}": f"{{{{ lookup('ansible.builtin.template', '{template}') }}}}"}
        tasks.append({"ansible.builtin.set_fact": fact, "vars": variables})
    texts = ", ".join(f"rendered_{case}" for case in cases)
    file = directory / "rendered.json"
    tasks.append({"ansible.builtin.copy": {"content": f"{{{{ [{texts}] | to_json }}}}", "dest": str(file)}})
    files = [str(ROLE / name / "main.yml") for name in ("defaults", "vars")]
    play = {"hosts": "vault", "gather_facts": False, "vars_files": files, "tasks": tasks}
    (directory / "play.json").write_text(json.dumps([play], ensure_ascii=False))
    host = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}
    hosts = {"vault-1": {**host, "vault_api_addr": "https://v:8200"}}
    (inventory := directory / "inventory.json").write_text(json.dumps({"vault": {"hosts": hosts}}))
    result = Playbook({}, directory / "run", inventory, str(directory / "play.json")).run()
    assert result.rc == 0, result.output
    return dict(zip(cases, json.loads(file.read_text()), strict=True))


def test_systemd_reads_every_value_unchanged(rendered: dict[str, str], tmp_path: Path) -> None:
    files = {"vault.env": rendered["environment"], "custodes.env": environment_file(TEXTS)}
    program = "import json, os; print(json.dumps(dict(os.environ)))"
    environments = {}
    directory = tmp_path / "files"
    directory.mkdir()
    with Hosts(tmp_path / "hosts", ["vault-1"], {directory: "/srv/files"}) as hosts:
        for name, content in files.items():
            (directory / name).write_bytes(content.encode())
            file = f"--property=EnvironmentFile=/srv/files/{name}"
            command = ["systemd-run", "--quiet", "--collect", "--wait", "--pipe", file, "python3", "-c", program]
            environments[name] = json.loads(hosts.run("vault-1", *command))
    for name, environment in environments.items():
        assert {key: environment.get(key) for key in TEXTS} == TEXTS, name
    assert json.loads(environments["vault.env"]["STRUCTURE"]) == JSON_KEY
    assert environments["vault.env"]["NUMBER"] == "8"


def test_vault_starts_on_an_ipv6_address(rendered: dict[str, str], node: VaultNode) -> None:
    config = rendered["loopback"]
    assert f'cluster_addr  = "https://[::1]:{node.cluster_port}"' in config
    assert 'http_read_timeout = "20m"' in config
    # Use the suffix .hcl, because Vault would parse a .json file as JSON.
    node.config_file = node.config_file.with_suffix(".hcl")
    node.config_file.write_text(config)
    node.command = [*node.command[:-1], str(node.config_file)]
    node.address = f"https://[::1]:{node.port}"
    node.data.mkdir(parents=True)
    try:
        node.start()
        assert node.health() == 501
    finally:
        node.stop()


def test_listener_matches_the_node_address(rendered: dict[str, str]) -> None:
    config = rendered["ipv6"]
    assert re.findall(r'address +=\s+"(.+)"', config) == ["[::]:8200", "[::]:8201"]
    # Vault's default of 30s would abort the restore of a large snapshot.
    assert 'http_read_timeout = "15m"' in config
    assert 'cluster_addr  = "https://[2001:db8::1]:8201"' in config


def test_boolean_strings_and_unknown_fields_are_not_rendered(rendered: dict[str, str]) -> None:
    config = rendered["openbao"]
    assert re.search("ui += false", config)
    assert '"/opt/openbao/data"' in config
    assert "unauthenticated" not in config
    assert "mlock" not in config
