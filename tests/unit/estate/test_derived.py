# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The groups of an inventory give the unset variables, and an earlier installation gains nothing."""

import re
from types import SimpleNamespace

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ServiceError
from ansible_collections.custodes.security_dr.plugins.module_utils.estate import derived, node_exporter, servers
from ansible_collections.custodes.security_dr.plugins.module_utils.estate.host import choose_checks, write_certificates
from ansible_collections.custodes.security_dr.plugins.module_utils.estate.inventory import Inventory
from ansible_collections.custodes.security_dr.plugins.module_utils.estate.scraping import Installed, derive_scraping
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.inventory import list_unset
from lab.documented import ROOT, commands
from unit.fake_systemd import FakeSystemd

EXAMPLE = ROOT / "docs/examples/rollout"
GROUPS = {"vault": ["v1", "v2"], "prometheus": ["m1", "m2"], "alertmanager": ["m1", "m2"], "vault_canary": ["m1"]}
SHARED = {
    "vault_server_cluster_name": "prod",
    "vault_server_ca_cert": "ca.pem",
    "vault_server_metrics_unauthenticated": True,
    "monitoring_rules_install": True,
    "fluent_bit_primary": {"type": "loki", "host": "a", "port": 3100},
    "fluent_bit_secondary": {"type": "opensearch", "host": "b", "port": 9200, "index": "logs"},
}
VAULT_CA = "/etc/custodes/ca/vault.pem"


def make_inventory(by_host=None, groups=GROUPS, **shared):
    groups = {**groups, "all": sorted({host for hosts in groups.values() for host in hosts})}

    def read(host, name):
        return {**SHARED, **shared, **(by_host or {}).get(host, {})}.get(name)

    return Inventory(groups, read, groups.get, str, lambda path, _variable: path and f"PEM of {path}")


def list_defaults(role, **given):
    defaults = yaml.safe_load((ROOT / "roles" / role / "defaults/main.yml").read_text())
    return list_unset(role, {**defaults, **given})


def scrape(inventory, ca_files=(), **given):
    unset = list_defaults("monitoring_rules", **given)
    return derive_scraping(inventory, unset, given.get("monitoring_rules_targets", {}), Installed(ca_files, ""), 0)


def test_the_groups_give_the_targets_and_their_ca():
    by_host = {
        "v2": {"vault_api_addr": "https://two.example.com:8243/", "ansible_host": "2001:db8::2"},
        "m2": {"ansible_host": "127.0.0.1", "monitoring_rules_url": "http://127.0.0.1:9091"},
        "m1": {"fluent_bit_metrics_listen": "127.0.0.1"},
    }
    result = scrape(make_inventory(by_host))
    assert result.settings["monitoring_rules_targets"] == {
        "prometheus": ["m1:9090", "m2:9091"],
        "alertmanager": ["m1:9093", "m2:9093"],
        "loki-ready": ["https://a:3100/ready"],
        "vault": {"prod": ["v1:8200", "two.example.com:8243"]},
        "vault-health": {"prod": ["https://v1:8200/v1/sys/health", "https://two.example.com:8243/v1/sys/health"]},
        "node": {"prod": ["m1:9100", "m2:9100", "v1:9100", "[2001:db8::2]:9100"]},
        "fluent-bit": {"prod": ["m2:2020", "v1:2020", "[2001:db8::2]:2020"]},
    }
    assert result.settings["monitoring_rules_scrape_options"] == {"vault": {"tls_config": {"ca_file": VAULT_CA}}}
    assert result.certificates == {VAULT_CA: "PEM of ca.pem"}
    assert re.search("cannot scrape Fluent Bit on m1.*https://b:9200", " ".join(result.notes))


def test_the_order_of_a_group_changes_nothing():
    reordered = make_inventory(groups={name: hosts[::-1] for name, hosts in GROUPS.items()})
    reordered.groups["all"].reverse()
    assert scrape(reordered) == scrape(make_inventory())


def test_a_component_that_the_inventory_lacks_gets_no_alerts():
    groups = {"prometheus": ["m1"], "alertmanager": ["m1"]}
    components = scrape(make_inventory(groups=groups, fluent_bit_primary=None)).settings["monitoring_rules_components"]
    assert not {"vault", "vault_snapshot", "vault_canary", "fluent_bit", "loki"} & set(components)


def test_metrics_that_need_a_token_are_named_and_not_scraped():
    result = scrape(make_inventory(vault_server_metrics_unauthenticated=False))
    assert "vault" not in result.settings["monitoring_rules_targets"]
    assert "vault_server_metrics_unauthenticated" in result.notes[0]


def test_a_ca_from_the_shell_of_an_earlier_run_stays():
    result = scrape(make_inventory(vault_server_ca_cert=None), ca_files=[VAULT_CA])
    assert result.private["blackbox"]["modules"]["vault_health"]["http"]["tls_config"] == {"ca_file": VAULT_CA}
    assert result.certificates == {}


def test_an_inventory_with_its_own_targets_gains_nothing():
    typed = {
        "monitoring_rules_targets": {"prometheus": ["m1:9090"], "vault": {"prod": ["v1:8200"]}},
        "monitoring_rules_alertmanagers": ["m1:9093"],
    }
    inventory = make_inventory(**typed)
    assert scrape(inventory, **typed) == derived.Derived()
    assert derived.derive_metrics_address(inventory, list_defaults("fluent_bit"), "v1").settings == {}
    assert derived.derive_watchdog(inventory, list_defaults("watchdog", watchdog_alertmanager=[{}])).settings == {}


@pytest.mark.parametrize(("given", "peers"), [({}, ["m1:9094", "m2:9094"]), ({"alertmanager_routes_peers": []}, None)])
def test_a_set_variable_wins_even_if_it_is_empty(given, peers):
    result = derived.derive_peers(make_inventory(), list_defaults("alertmanager_routes", **given))
    assert result.settings.get("alertmanager_routes_peers") == peers


def test_the_watchdog_knows_each_prometheus_by_the_name_in_its_heartbeat():
    inventory = make_inventory({"m2": {"monitoring_rules_name": "second"}})
    servers = derived.derive_watchdog(inventory, list_defaults("watchdog")).settings["watchdog_prometheus"]
    assert servers == [{"name": "m1", "url": "http://m1:9090"}, {"name": "second", "url": "http://m2:9090"}]


def test_a_new_check_must_pass_once_and_an_installed_one_outlasts_an_outage():
    proposed = derived.propose_checks(make_inventory(), "m1").settings["host_detection_infrastructure"]

    def blocks_v2(section):
        return "It is unreachable." if "v2" in str(section) else ""

    first, (note,) = choose_checks(proposed, {}, blocks_v2)
    assert first == {
        "vault": [{"name": "v1", "url": "https://v1:8200", "ca_cert": VAULT_CA}],
        "log_store": {"url": "https://a:3100", "type": "loki"},
    }
    assert "https://v2:8200" in note
    assert choose_checks(proposed, first, lambda _section: "Everything is down.")[0] == first
    assert choose_checks(proposed, first, lambda _section: "")[0] == proposed


def test_check_mode_names_no_ca_file_that_it_has_not_written():
    settings = derived.propose_checks(make_inventory(), "m1").settings
    checks = derived.omit_ca_files(settings, [VAULT_CA])["host_detection_infrastructure"]
    assert checks["vault"] == [{"name": name, "url": f"https://{name}:8200"} for name in ("v1", "v2")]


def test_check_mode_keeps_a_ca_file_that_only_differs(tmp_path):
    old, new = tmp_path / "old.pem", tmp_path / "new.pem"
    old.write_text("the old root")
    result = write_certificates(SimpleNamespace(check_mode=True), {str(old): "the new root", str(new): "another root"})
    assert result == {"changed": True, "missing": [str(new)]}
    settings = {"checks": [{"ca_cert": str(old)}, {"ca_cert": str(new)}]}
    assert derived.omit_ca_files(settings, result["missing"]) == {"checks": [{"ca_cert": str(old)}, {}]}


BLANK_HOST = {"has_exporter": True, "has_vault": False, "has_stopped_shipper": False}


@pytest.mark.parametrize(
    ("seen", "jobs"),
    [
        pytest.param(BLANK_HOST, {"vault", "vault-health", "fluent-bit", "node"}, id="blank"),
        pytest.param({**BLANK_HOST, "has_vault": True}, {"fluent-bit", "node"}, id="Vault is installed"),
        pytest.param({**BLANK_HOST, "has_stopped_shipper": True}, {"vault", "vault-health", "node"}, id="shipper"),
        pytest.param(None, {"fluent-bit", "node"}, id="outside of --limit"),
        pytest.param({"unreachable": True}, set(), id="the host is down"),
    ],
)
def test_a_server_that_may_be_installed_is_not_awaited(seen, jobs):
    inventory = make_inventory({"v1": {"__monitoring_rules_exporter": seen}}, __monitoring_rules_exporter=BLANK_HOST)
    awaited = [key.split("/", 2) for key, deadline in scrape(inventory).private["plan"]["awaited"].items() if deadline]
    assert {job for kind, job, instance in awaited if kind == "target" and "v1:" in instance} == jobs
    assert ["target", "vault", "v2:8200"] in awaited
    assert "loki-ready" not in str(awaited)


def test_the_installation_of_an_awaited_server_does_not_change_the_rules():
    first = scrape(make_inventory(__monitoring_rules_exporter=BLANK_HOST)).private["plan"]
    inventory = make_inventory(__monitoring_rules_exporter={**BLANK_HOST, "has_vault": True})
    second = derive_scraping(inventory, list_defaults("monitoring_rules"), {}, Installed((), first["record"]), 60)
    assert second.private["plan"] == first


def test_an_exporter_that_cannot_serve_is_named():
    blank = node_exporter.Observation(is_running=False, reads_text_files=False, is_port_open=False, has_apt=True)
    node_exporter.check_installation(blank)
    with pytest.raises(ServiceError, match="another program listens on port 9100"):
        node_exporter.check_installation(blank._replace(is_port_open=True))
    with pytest.raises(ServiceError, match="only the package for apt"):
        node_exporter.check_installation(blank._replace(has_apt=False))
    (point,) = node_exporter.list_open_points(blank._replace(is_running=True, is_port_open=True))
    assert "reads no textfile directory" in point.text


def test_the_example_has_ten_commands_and_25_variables_and_no_address_twice():
    texts = [(EXAMPLE / name).read_text() for name in ("inventory/group_vars/all/main.yml", "drill.yml")]
    variables = {"vault_server_environment", *(name for text in texts for name in yaml.safe_load(text))}
    addresses = re.findall(r"[\w-]+\.example\.com[\w:/-]*", "".join(texts))
    assert len(commands((EXAMPLE / "README.md").read_text())) <= 10
    assert len(variables) <= 25
    assert len(addresses) == len(set(addresses)) > 0


@pytest.mark.parametrize(
    ("units", "has_vault", "has_stopped_shipper"),
    [
        ({}, False, False),
        ({"openbao": {"ActiveState": "failed"}}, True, False),
        ({"fluent-bit": {"UnitFileState": "enabled", "ActiveState": "activating"}}, False, True),
        ({"fluent-bit": {"UnitFileState": "enabled", "ActiveState": "active"}}, False, False),
        ({"fluent-bit": {"UnitFileState": "disabled", "ActiveState": "inactive"}}, False, False),
    ],
)
def test_a_simulated_systemd_names_the_servers_of_a_host(monkeypatch, units, has_vault, has_stopped_shipper):
    monkeypatch.setattr(servers, "find_installed", lambda _name: None)
    seen = servers.observe(FakeSystemd(units))
    assert seen == {"has_vault": has_vault, "has_stopped_shipper": has_stopped_shipper}
