# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test how a drill finds the searches in the log backends: from the inventory, or from the installed pipeline."""

from __future__ import annotations

from datetime import datetime, timezone

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.preflight import check
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import fluent_bit
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.installed import find_installed
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.takeover import Service
from ansible_collections.custodes.security_dr.plugins.plugin_utils.logs.searches import (
    explain_missing_search,
    find_shared_search,
)
from lab.pki import Authority
from unit.drill.samples import CONFIRMED, NOW, settings
from unit.fake_systemd import answer
from unit.logs.config.test_fluent_bit_config import make_options

LOKI = {"type": "loki", "host": "loki-1", "port": 3100}
SECRETS = {"fluent_bit_secrets": {"LOGS_TOKEN": "secret"}}
FILE_NAMES = {"yaml": "custodes.yaml", "classic": "custodes.conf"}


@pytest.fixture
def variables(tmp_path, monkeypatch):
    """Return the variables of a drill that runs in the kit, with the inventory of another directory."""
    for name in ("kit", "site"):
        (tmp_path / name).mkdir()
    monkeypatch.chdir(tmp_path / "kit")
    sources = [str(tmp_path / name / "inventory.yml") for name in ("kit", "site")]
    hostvars = {host: {"fluent_bit_primary": {**LOKI, "ca_file": "ca.pem"}} for host in ("app-1", "app-2")}
    return {"playbook_dir": str(tmp_path / "kit"), "ansible_inventory_sources": sources, "hostvars": hostvars}


def install(root, config_name, text):
    """Return the service of a host on which Fluent Bit runs with this configuration."""
    (root / "proc/7").mkdir(parents=True)
    (root / "proc/7/cmdline").write_text(f"fluent-bit\0-c\0/{config_name}")
    (root / config_name).write_text(text)
    return Service(answer(0, "MainPID=7"), str(root))


def install_outputs(root, config_format, primary):
    options = make_options(outputs={"primary": primary, "secondary": {**LOKI, "host": "loki-2"}})
    return install(root, FILE_NAMES[config_format], fluent_bit.render(options, config_format))


def test_a_ca_file_is_found_beside_another_inventory(tmp_path, variables):
    (tmp_path / "site/ca.pem").touch()
    search = find_shared_search("primary", ["app-1", "app-2"], {}, variables)
    assert search["ca_cert"] == str(tmp_path / "site/ca.pem")


def test_the_drill_shows_the_real_error_of_a_search(variables):
    problem = explain_missing_search(["primary"], ["app-1"], {}, variables)
    with pytest.raises(DrillError, match=r"ca\.pem"):
        check(settings(logs_primary={}, logs_problem=problem), datetime.fromtimestamp(NOW, timezone.utc), CONFIRMED)


def test_hosts_with_different_backends_have_no_shared_search(variables):
    variables["hostvars"] = {host: {"fluent_bit_primary": {**LOKI, "host": host}} for host in ("app-1", "app-2")}
    assert explain_missing_search(["primary"], ["app-1", "app-2"], {}, variables)


def test_the_backends_of_the_plan_replace_those_of_the_inventory(variables):
    plan = {"logs": {"hosts": ["app-1"], "backends": {"primary": {**LOKI, "host": "installed"}}}}
    assert find_shared_search("primary", [], plan, variables)["url"] == "https://installed:3100"


@pytest.mark.parametrize("config_format", FILE_NAMES)
@pytest.mark.parametrize(
    "output",
    [
        {**LOKI, "tls": False},
        {**LOKI, "token_env": "LOGS_TOKEN", "tenant": "it's ours", "labels": {"team": "shop", "job": "apps"}},
        {**LOKI, "token_env": "LOGS_TOKEN", "user": "1234", "uri": "/logs/loki/api/v1/push"},
        {"type": "opensearch", "host": "search", "port": 9200, "index": "apps", "user": "u", "token_env": "LOGS_TOKEN"},
    ],
)
def test_the_installed_pipeline_gives_the_search_of_its_variables(tmp_path, variables, config_format, output):
    backends = find_installed(install_outputs(tmp_path, config_format, output)).describe_backends()
    del backends["primary"]["ca_pem"]
    variables["hostvars"] = {"app-1": {"fluent_bit_primary": output, **SECRETS}}
    expected = find_shared_search("primary", ["app-1"], {}, variables)
    assert find_shared_search("primary", ["app-1"], {"logs": {"backends": backends}}, variables) == expected


@pytest.mark.parametrize("config_format", FILE_NAMES)
def test_only_the_certificates_of_a_ca_file_leave_the_host(tmp_path, config_format):
    authority = Authority(tmp_path / "authority")
    root = authority.ca_file.read_text()
    key = authority.issue("loki")[1].read_text()
    (tmp_path / "ca.pem").write_text(key + root)
    service = install_outputs(tmp_path, config_format, {**LOKI, "ca_file": "/ca.pem"})
    assert find_installed(service).describe_backends()["primary"]["ca_pem"] == root


def test_the_configuration_of_the_team_is_not_read(tmp_path):
    assert find_installed(install(tmp_path, "own.conf", "[SERVICE]\n[OUTPUT]\n    name loki\n")) is None


@pytest.mark.parametrize(("environment", "expected"), [('HTTP_PROXY="http://proxy"', True), ('HTTP_PROXY=""', False)])
def test_a_proxy_is_found_in_the_environment(tmp_path, environment, expected):
    service = install_outputs(tmp_path, "yaml", LOKI)
    (tmp_path / "custodes.env").write_text(f"TOKEN=x\n{environment}\n")
    assert find_installed(service).uses_proxy() is expected


def test_the_program_is_that_of_the_unit_although_a_wrapper_runs_another(tmp_path):
    install_outputs(tmp_path, "yaml", LOKI)
    state = f"MainPID=7\nExecStart={{ argv[]=/opt/wrapper -c /{FILE_NAMES['yaml']} ; ignore_errors=no }}"
    assert find_installed(Service(answer(0, state), str(tmp_path))).binary == "/opt/wrapper"
