# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that systemd and Vault can read the environment file and configuration that the vault_server role renders."""

from __future__ import annotations

import json
import re
import sys
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.logs.install import environment_file
from lab import Lab
from lab.hosts import Hosts
from lab.playbook import Playbook
from lab.vault import VaultCluster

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


def render_template(directory: Path, template: str, **variables: Any) -> str:
    """Render a template of the role with the role's defaults, on a host of the group `vault`."""
    directory.mkdir(exist_ok=True)
    play = {
        "hosts": "vault",
        "gather_facts": False,
        "vars_files": [str(ROLE / "defaults" / "main.yml"), str(ROLE / "vars" / "main.yml")],
        "tasks": [
            {
                "name": "Render the template",
                "ansible.builtin.copy": {
                    "content": f"{{{{ lookup('ansible.builtin.template', '{ROLE}/templates/{template}') }}}}",
                    "dest": str(directory / "rendered"),
                },
            }
        ],
    }
    (directory / "play.json").write_text(json.dumps([play]))
    inventory = directory / "inventory.json"
    host = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}
    inventory.write_text(json.dumps({"vault": {"hosts": {"vault-1": host}}}))
    result = Playbook(variables, directory / "run", inventory, str(directory / "play.json")).run()
    assert result.rc == 0, result.output
    return (directory / "rendered").read_bytes().decode()


def test_systemd_reads_every_value_unchanged(tmp_path: Path) -> None:
    variables = {**TEXTS, "STRUCTURE": JSON_KEY, "NUMBER": 8}
    files = {
        "vault.env": render_template(
            tmp_path / "role", "vault.env.j2", vault_api_addr="https://v:8200", vault_server_environment=variables
        ),
        "custodes.env": environment_file(TEXTS),
    }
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


def test_vault_starts_on_an_ipv6_address(lab: Lab, tmp_path: Path) -> None:
    cluster = VaultCluster(tmp_path / "vault", lab.authority, nodes=1, name="rendered")
    [node] = cluster.nodes
    cert_file, key_file = lab.authority.issue("rendered", ["::1"])
    config = render_template(
        tmp_path / "role",
        "vault.hcl.j2",
        vault_api_addr=f"https://[::1]:{node.port}",
        vault_server_listen_address=f"[::1]:{node.port}",
        vault_server_cluster_listen_address=f"[::1]:{node.cluster_port}",
        vault_server_data_path=str(node.data),
        vault_server_ca_cert="",
        vault_server_tls_cert_file=str(cert_file),
        vault_server_tls_key_file=str(key_file),
        vault_server_http_read_timeout="20m",
    )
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


def test_listener_matches_the_node_address(tmp_path: Path) -> None:
    config = render_template(tmp_path / "role", "vault.hcl.j2", vault_api_addr="https://[2001:db8::1]:8200")
    assert re.findall(r'address +=\s+"(.+)"', config) == ["[::]:8200", "[::]:8201"]
    # Vault's default of 30s would abort the restore of a large snapshot.
    assert 'http_read_timeout = "15m"' in config
    assert 'cluster_addr  = "https://[2001:db8::1]:8201"' in config


def test_boolean_strings_and_unknown_fields_are_not_rendered(tmp_path: Path) -> None:
    variables = {"vault_product": "openbao", "vault_server_ui": "no", "vault_server_metrics_unauthenticated": "false"}
    config = render_template(tmp_path / "role", "vault.hcl.j2", vault_api_addr="https://v:8200", **variables)
    assert re.search("ui += false", config)
    assert '"/opt/openbao/data"' in config
    assert "unauthenticated" not in config
    assert "mlock" not in config
