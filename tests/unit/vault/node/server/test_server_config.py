# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that the files of a server are found and merged as the server does it."""

import os

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import checks
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server import seal as server_seal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.config import read_configuration
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.process import ServerProcess
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection import host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.configuration import Configuration


def make_server(directory, files, *arguments):
    for name, text in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text)
    return ServerProcess(os.getpid(), os.getuid(), [os.getgid()], ["bao", "server", *arguments], {}, str(directory))


@pytest.mark.parametrize(
    "text",
    [
        r'seal awskms { kms_key_id = "a\"}" }',
        r'"Seal" "AWSKMS" { "kms_key_id" = "a\"}" }',
        r'seal awskms { disabled = "true" kms_key_id = "old" } seal awskms { kms_key_id = "a\"}" }',
        r'seal awskms { kms_key_id = "a\"}" } seal awskms { disabled = true kms_key_id = "old" }',
        r'{"seal": {"awskms": {"kms_key_id": "a\"}"}}}',
        r'{"seal": [{"awskms": {"kms_key_id": "\u0061\"}"}}]}',
        '/* seal awskms {} */\r\nSeal "AWSKMS" { // }\r\nkms_key_id = "\\x61\\"}",\r\n}\r\n',
    ],
)
def test_finds_the_seal_behind_a_relative_path(tmp_path, text):
    server = make_server(tmp_path, {"a.conf": text}, "-config", "a.conf")
    assert server_seal.read_seals(server, read_configuration(server))["awskms"].options == {"kms_key_id": 'a"}'}


def test_a_later_file_replaces_the_storage_and_adds_listeners(tmp_path):
    files = {
        "first": 'API_ADDR = "a" storage consul { token = "t" } listener tcp {}',
        "d/b.hcl": 'api_addr = "" backend raft { node_id = "n" } listener unix { api_addr = "b" node_id = "x" }',
        **dict.fromkeys(["d/.#b.hcl", "d/b.hcl~", "d/old.hcl/c.hcl"], "invalid"),
    }
    config = read_configuration(make_server(tmp_path, files, "-config=first", "--config=d/", "-config=./d/b.hcl"))
    assert (config.api_addr, config.raft_options) == ("a", {"node_id": "n"})
    assert config.get_stanza("storage").type == "raft"
    assert [stanza.type for stanza in config.list_stanzas("listener")] == ["tcp", "unix"]


def test_another_node_gets_absolute_paths_and_the_same_stanzas(tmp_path):
    text = """plugin_directory = "p" plugin kms a { command = "}" } plugin auth b {}
        seal static { current_key = "file://k" } audit { type = "file" path = "m/" options = { file_path = "/a" } }"""
    server = make_server(tmp_path, {"a": text}, "-config=a")
    config = read_configuration(server)
    copy = Configuration.parse(server_seal.read_plugin_config(server, config) + server_seal.read_audit_config(config))
    assert copy.get_text("plugin_directory") == f"{tmp_path}/p"
    assert [stanza.options for stanza in copy.list_stanzas("plugin")] == [{"command": "}"}]
    assert copy.audit_devices == {'audit "file" "m"': {"file_path": "/a"}}
    assert server_seal.read_seals(server, config)["static"].options == {"current_key": f"file://{tmp_path}/k"}


@pytest.mark.parametrize("files", [{}, {"b": "seal awskms {"}])
def test_a_file_that_cannot_be_read_is_reported(tmp_path, monkeypatch, files):
    server = make_server(tmp_path, {"a": "ui = true", **files}, f"-config={tmp_path}/a", f"-config={tmp_path}/b")
    monkeypatch.setattr(host, "find_server_unit", lambda *_arguments: (server, ""))
    assert f"{tmp_path}/b" in host._inspect_server(None, None, 0)["config_problem"]
    warnings = []
    assert checks.inspect_server(server, {}, [], [], False, warnings.append)["audit_stanzas"] is None
    assert f"{tmp_path}/b" in warnings[0].text
