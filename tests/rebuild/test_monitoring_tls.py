# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The monitoring on two hosts gets TLS from its own CA, on new hosts and from the release 2.0.0."""

import json
import re
import time

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import infrastructure
from lab.processes import wait_for
from rebuild.test_upgrade_monitoring import CA, MONITORS, start_estate

WITHOUT_TLS = "96546a34"
"""The release 2.0.0."""
_OF_THIS_MACHINE = ("HostClockNotSynchronized", "FilesystemAlmostFull", "FilesystemFillingUp")


def list_targets(estate, host):
    """Return the job, the scheme and the health of each target."""
    targets = json.loads(estate.run(host, f"{estate.curl} localhost:9090/api/v1/targets"))["data"]["activeTargets"]
    return sorted((one["labels"]["job"], one["scrapeUrl"].partition(":")[0], one["health"]) for one in targets)


def check_page(estate):
    since = time.time()
    estate.run("mon-1", "systemctl stop prometheus-alertmanager")
    wait_for(
        "the page", lambda: "AlertmanagerDown" in json.dumps(estate.receiver.arrived("first")[-1:], default=vars), 240
    )
    assert estate.list_pages(since)


class TestNewServers:
    @pytest.fixture(scope="class")
    @staticmethod
    def estate(tmp_path_factory):
        with start_estate(tmp_path_factory.mktemp("new")) as estate:
            TestNewServers.prepare(estate)
            estate.play("deploy_monitoring")
            yield estate

    @staticmethod
    def prepare(estate):
        """Derive the targets. The team has its own node_exporter on mon-2."""
        inventory = yaml.safe_load(estate.variables.read_text())
        overrides = {name: {"enabled": False} for name in _OF_THIS_MACHINE}
        inventory["prometheus"]["vars"] = {"monitoring_rules_install": True, "monitoring_rules_overrides": overrides}
        # Only the role can render this variable.
        labels = {"replica": "{{ monitoring_rules_name }}"}
        inventory["prometheus"]["vars"]["monitoring_rules_config"] = {"global": {"external_labels": labels}}
        estate.variables = estate.directory / "derived.json"
        estate.variables.write_text(json.dumps(inventory))
        estate.run("mon-2", "apt-get install -y --no-install-recommends prometheus-node-exporter")

    def test_only_the_teams_own_exporter_is_scraped_without_tls(self, estate):
        servers = [(job, "https", "up") for job in ("alertmanager", "node", "prometheus") for _host in MONITORS]
        expected = sorted([*servers, ("node", "http", "up")])
        wait_for("the scrapes", lambda: all(list_targets(estate, host) == expected for host in MONITORS), 120)
        assert estate.list_anonymous_statuses() == {"401"}

    def test_an_exporter_answers_only_prometheus(self, estate):
        address = estate.hosts.host("bastion").address
        request = f"curl -s -o /dev/null -w '%{{http_code}}' --cacert {CA} https://{address}:9100/metrics"
        for certificate, status in (("", "000"), ("server", "000"), ("scraper", "200")):
            option = certificate and f"--cert /etc/custodes/monitoring/{certificate}.pem"
            assert estate.run("mon-1", f"{request} {option} || true") == status

    def test_a_run_on_one_server_remembers_the_exporters_and_changes_nothing(self, estate):
        output = estate.play("deploy_monitoring", "--limit", "mon-1,localhost")
        assert set(re.findall(r"changed=(\d+)", output)) == {"0"}

    def test_an_alert_arrives(self, estate):
        check_page(estate)

    def test_the_exporters_stay_open_for_a_job_with_its_own_connection(self, estate):
        options = {"monitoring_rules_scrape_options": {"node": {"scheme": "http"}}}
        estate.play("deploy_monitoring", "--limit", "bastion,mon-1,localhost", "-e", json.dumps(options))
        wait_for("the scrapes", lambda: list_targets(estate, "mon-1").count(("node", "http", "up")) == 3, 120)


class TestUpgrade:
    @pytest.fixture(scope="class")
    @staticmethod
    def estate(tmp_path_factory):
        with start_estate(tmp_path_factory.mktemp("upgrade")) as estate:
            estate.install_release(WITHOUT_TLS)
            yield estate

    def test_the_servers_get_tls_and_page_nobody(self, estate):
        output = estate.play("deploy_monitoring", "-vvv", "--diff")
        assert estate.list_anonymous_statuses() == {"401"}
        assert "PRIVATE KEY" not in output
        assert estate.run("mon-1", "cat /etc/custodes/monitoring/ca-secret") not in output
        wait_for("the heartbeats after the restarts", estate.is_quiet, 240)
        assert estate.list_pages(estate.upgraded_at) == []
        assert "Watchdog" in estate.run("mon-2", "amtool alert query")

    def test_a_scanner_with_the_old_address_reports_no_failure(self, estate):
        checks = {"prometheus": [{"name": "a", "url": f"http://{estate.hosts.host('mon-1').address}:9090"}]}
        assert infrastructure.scan(infrastructure.Options.from_config(checks), time.time())[0].findings == []

    def test_the_dead_mans_switch_has_seen_no_gap(self, estate):
        beats = [one.time for one in estate.receiver.arrived("heartbeat") if one.time > estate.upgraded_at]
        times = [estate.upgraded_at, *sorted(beats), time.time()]
        assert max(later - earlier for earlier, later in zip(times, times[1:], strict=False)) < 150

    def test_the_roles_agree_with_the_clients_that_have_followed(self, estate):
        assert set(re.findall(r"changed=(\d+)", estate.play("deploy_monitoring"))) == {"0"}

    def test_the_host_of_a_fault_has_a_login_only_during_the_fault(self, estate):
        unit = "printf '[Service]\\nExecStart=/bin/sleep infinity\\n' > /etc/systemd/system/drilled.service"
        estate.run("bastion", f"{unit} && systemctl start drilled")
        moments = {"begin": time.time() - 3600, "end": time.time() + 3600}
        variables = {
            "dr_drill_mode": "drill",
            "dr_drill_environment": "lab",
            "dr_drill_confirm": "lab",
            "dr_drill_window": {
                name: time.strftime("%Y-%m-%dT%H:%MZ", time.gmtime(at)) for name, at in moments.items()
            },
            "dr_drill_parts": ["alerting", "monitoring"],
            "dr_drill_alertmanagers": [f"http://{estate.hosts.host(host).address}:9093" for host in MONITORS],
            "dr_drill_receiver": {"type": "webhook", "url": f"{estate.receiver.http}/control/first"},
            "dr_drill_monitoring_fault": {"host": "bastion", "systemd_unit": "drilled.service"},
            "dr_drill_monitoring_objective": 5,
        }
        # The fault causes no alert, so its part fails.
        estate.play("dr_drill", "-e", json.dumps(variables), rc=2)
        (record,) = estate.directory.glob("dr-drills/drill-*.json")
        alerting, monitoring = json.loads(record.read_text())["parts"]
        assert (alerting["verdict"], monitoring["fault"]["rolled_back_by"]) == ("passed", "drill")
        for host in MONITORS:
            assert "custodes-drill" not in estate.run(host, "cat /etc/custodes/monitoring/web*.yml")

    def test_the_delivery_test_finds_the_ca(self, estate):
        estate.play("test_alert_delivery", "-e", "alert_delivery_confirm=true", "-e", "alert_delivery_receivers=first")

    def test_an_alert_arrives(self, estate):
        check_page(estate)
