# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Roll out, assess and accept on real hosts with systemd. The tests continue each other's story."""

from __future__ import annotations

import json
import os

import pytest
from lab.default_output import count_other_lines, use_defaults
from lab.hosts import Hosts, debs
from lab.playbook import Playbook

SCAN = "systemctl start custodes-detection.service"
CRON, KEYS = "/etc/cron.d/backup", "/root/.ssh/authorized_keys"
KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl intruder"
LIVING = ["broken", "keyed", "mined"]
START_EXPORTER = """
dpkg-deb -x /debs/prometheus-node-exporter_*.deb /opt/exporter
install -d -o nobody /var/lib/node_exporter
systemd-run --unit=exporter --uid=nobody -p Type=exec /opt/exporter/usr/bin/prometheus-node-exporter \\
  --web.listen-address=127.0.0.1:9100 --collector.textfile.directory /var/lib/node_exporter
"""
METRICS = "curl -s --retry 30 --retry-connrefused --retry-delay 1 http://127.0.0.1:9100/metrics"
SIMULATED_FLUENT_BIT = """#!/bin/sh
[ "$1" = -c ] || exit 0
exec python3 -m http.server --bind 127.0.0.1 --directory /opt/simulated 2020
"""


class Fleet:
    def __init__(self, directory, hosts):
        self.directory, self.hosts = directory, hosts
        connections = {host.name: hosts.connection(host) for host in hosts.hosts}
        # Nothing listens on this port.
        dead = {**connections["broken"], "ansible_port": 2222}
        variables = {
            "host_detection_assess_directory": str(directory),
            "host_detection_rollout_directory": str(directory),
            # The timer is active, but only the tests start scans.
            "host_detection_randomized_delay": "1y",
        }
        self.inventory = directory / "inventory.json"
        self.inventory.write_text(json.dumps({"all": {"hosts": {"dead": dead, **connections}, "vars": variables}}))

    def sh(self, host, script):
        return self.hosts.run(host, "sh", "-ec", script)

    def run(self, name, *arguments, env=None, **variables):
        return Playbook(variables, self.directory / "run", self.inventory, name, env or {}).run(*arguments)

    def deploy(self, *arguments, **variables):
        return self.run("custodes.security_dr.deploy_host_detection", *arguments, **variables)

    def assess(self, *arguments, rc=0, **variables):
        result = self.run("custodes.security_dr.assess_hosts", *arguments, **variables)
        assert result.rc == rc, result.output
        return self.read("host-assessment.json")

    def read(self, name):
        return json.loads((self.directory / name).read_text())

    def list_states(self):
        return {name: host["state"] for name, host in self.read("summary.json")["hosts"].items()}


@pytest.fixture(scope="module")
def fleet(tmp_path_factory):
    directory = tmp_path_factory.mktemp("fleet")
    with Hosts(directory / "hosts", LIVING, {debs("prometheus-node-exporter"): "/debs"}) as hosts:
        fleet = Fleet(directory, hosts)
        fleet.sh("keyed", START_EXPORTER + METRICS)
        fleet.rollout = fleet.deploy(host_detection_batches=[1, "100%"])
        yield fleet


def list_reasons(assessment):
    return {host["name"]: {one["kind"] for one in host["reasons"]} for host in assessment["hosts"] if host["reasons"]}


def list_rows(assessment):
    return [(row["subject"], row["state"], row["hosts"]) for row in assessment["findings"] if row["severity"] != "low"]


def test_a_dead_first_host_does_not_stop_the_rollout(fleet):
    assert fleet.list_states() == {"dead": "unreachable", **dict.fromkeys(LIVING, "changed")}, fleet.rollout.output
    assert fleet.rollout.rc != 0
    assert (fleet.directory / "unfinished").read_text() == "dead\n"


def test_the_running_exporter_serves_the_metrics_and_the_other_hosts_are_named(fleet):
    assert "\nhost_detection_last_run_success 1\n" in fleet.sh("keyed", METRICS)
    hosts = fleet.read("summary.json")["hosts"]
    assert [name for name, host in hosts.items() if host.get("cannot_notify")] == ["broken", "mined"]


def test_a_rollout_repairs_a_changed_scanner_and_its_own_units_cause_no_finding(fleet):
    fleet.sh("mined", f"echo '# x' >> /etc/systemd/system/custodes-sweep.service; systemctl daemon-reload; {SCAN}")
    inventory = json.loads(fleet.inventory.read_text())
    inventory["all"]["hosts"]["broken"]["host_detection_memory_max"] = "200M"
    fleet.inventory.write_text(json.dumps(inventory))
    fleet.sh("keyed", "systemctl stop exporter")
    # Another controller lacks the key of the digests, and takes it from the hosts.
    key = (fleet.directory / "digest.key").read_text().strip()
    (fleet.directory / "digest.key").unlink()
    result = fleet.deploy("--limit=!dead", "--diff", "-vvv", host_detection_batches=["100%"])
    assert result.rc == 0, result.output
    assert key == (fleet.directory / "digest.key").read_text().strip()
    assert key not in result.output
    assert fleet.list_states() == {"broken": "changed", "dead": "unreachable", "keyed": "unchanged", "mined": "changed"}
    for host in fleet.read("summary.json")["hosts"].values():
        assert [one for one in host.get("findings", []) if one["subject"].startswith("/etc/")] == []


def test_only_a_host_with_another_agent_gets_the_code(fleet):
    """After an upload, the run removes every directory of that name."""
    marker = "/tmp/custodes-code-marker"
    fleet.sh("keyed", f"mkdir {marker}")
    fleet.sh("mined", f"mkdir {marker}; sed -i 's/class Scanner:/class Changed:/' /usr/local/bin/custodes")
    assert list_reasons(fleet.assess("--limit=keyed,mined")).keys() == {"mined"}
    result = fleet.deploy("--limit=keyed,mined")
    assert [fleet.list_states()[host] for host in ("keyed", "mined")] == ["unchanged", "changed"], result.output
    fleet.sh("keyed", f"rmdir {marker}")
    fleet.sh("mined", f"! test -e {marker}")


def test_the_view_shows_all_five_and_accepting_the_cron_job_leaves_the_key(fleet):
    fleet.sh("keyed", f"mkdir -p /root/.ssh; echo {KEY} > {KEYS}")
    fleet.sh("mined", "cp /bin/sleep /tmp/xmrig; systemd-run --unit=miner -p Type=exec /tmp/xmrig 1000")
    for host in LIVING:
        fleet.sh(host, f"echo '0 3 * * * root /usr/local/bin/backup --password=x' > {CRON}; {SCAN}")
    fleet.sh("mined", f"systemctl stop miner; rm /tmp/xmrig; {SCAN}")
    fleet.sh("broken", f"chmod 777 /var/log/security; ! {SCAN}")

    # The period of the first host applies to all.
    period = fleet.directory / "period.ini"
    period.write_text("dead host_detection_since=4h")
    before = fleet.assess(f"--inventory={period}", host_detection_fail_on="blind", rc=2)
    assert list_reasons(before) == {"dead": {"unreachable"}, "broken": {"scan failing"}}
    assert [host["verdict"] for host in before["hosts"]] == ["blind", "blind", "findings", "findings"]
    rows = list_rows(before)
    assert rows[0] == ("/tmp/xmrig", "ended", ["mined"])
    assert [row for row in rows if row[1] == "open"] == [(KEYS, "open", ["keyed"]), (CRON, "open", LIVING)]

    (cron_id,) = (row["id"] for row in before["findings"] if row["subject"] == CRON)
    result = fleet.deploy(
        host_detection_accept=cron_id, host_detection_batchs=1, custodes_accept_risks="ignored:host_detection_batchs"
    )
    assert "Accepted risk: host_detection_batchs" in result.output
    assert result.rc != 0, "the dead host has not accepted it"
    shown = fleet.run("custodes.security_dr.assess_hosts", "--limit=!dead", env=use_defaults(fleet.directory))
    assert shown.rc == 0, shown.output
    assert count_other_lines(shown.output, "(clean: ") <= 25, shown.output
    after = fleet.read("host-assessment.json")
    assert list_rows(after) == [(KEYS, "open", ["keyed"])], result.output
    assert [host["name"] for host in after["hosts"] if host["verdict"] == "clean"] == ["mined"]
    (record,) = json.loads(fleet.sh("keyed", "cat /var/lib/custodes/detection/accepted.json"))["accepted"]
    assert (record["id"], record["by"].rpartition("@")[2]) == (cron_id, os.uname().nodename)


def test_check_mode_does_not_call_a_failing_scanner_unchanged(fleet):
    fleet.sh("broken", f"chmod 777 /var/log/security; ! {SCAN}")
    result = fleet.deploy("--check", "--limit=broken")
    assert result.rc != 0
    assert "/var/log/security" in result.output


@pytest.mark.parametrize("state", ["present", "absent"])
def test_the_files_of_the_log_role_cause_no_finding(fleet, state):
    script = f"""
        mkdir -p /opt/simulated/api/v2/metrics; cd /opt/simulated
        echo 'name="primary" name="secondary"' > api/v2/metrics/prometheus
        echo '{SIMULATED_FLUENT_BIT}' > fluent-bit; chmod 755 fluent-bit
    """
    fleet.sh("mined", script)
    playbook = fleet.directory / "logs.yml"
    playbook.write_text("[{hosts: mined, become: true, gather_facts: false, roles: [custodes.security_dr.fluent_bit]}]")
    result = fleet.run(
        str(playbook),
        fluent_bit_state=state,
        fluent_bit_binary="/opt/simulated/fluent-bit",
        fluent_bit_metrics_listen="127.0.0.1",
        fluent_bit_primary={"type": "opensearch", "host": "keyed", "port": 9200, "index": "logs"},
        fluent_bit_secondary={"type": "opensearch", "host": "broken", "port": 9200, "index": "logs"},
    )
    assert result.rc == 0, result.output
    units = fleet.sh("mined", f"{SCAN}; ls /etc/systemd/system")
    assert ("custodes-dead-letters.timer" in units) == (state == "present")
    assessment = fleet.assess("--limit=mined")
    assert list_reasons(assessment) == {}
    assert [row["subject"] for row in assessment["findings"] if row["subject"].startswith("/etc/systemd")] == []


def list_kinds(fleet, host):
    return list_reasons(fleet.assess(f"--limit={host}")).get(host, set())


def drop_in(text):
    """Return a script that gives the scan's services these settings."""
    return f"""
        for unit in detection resident; do
            mkdir -p /run/systemd/system/custodes-$unit.service.d
            printf '[Service]\\n{text}\\n' > /run/systemd/system/custodes-$unit.service.d/test.conf
        done
        systemctl daemon-reload; systemctl stop custodes-resident
    """


def test_a_failed_scan_stays_blind_after_reset_failed_and_a_hidden_place_is_not_scanned(fleet):
    # The record has whole seconds.
    fleet.sh("keyed", f"{drop_in('ExecStartPre=/bin/false')} sleep 1; ! {SCAN}; systemctl reset-failed")
    assert list_kinds(fleet, "keyed") == {"scan failing"}
    fleet.sh("keyed", drop_in("ProtectHome=yes") + SCAN)
    assert list_kinds(fleet, "keyed") == {"scan incomplete"}
    fleet.sh(
        "keyed",
        f"rm -r /run/systemd/system/custodes-*; systemctl daemon-reload; systemctl stop custodes-resident; {SCAN}",
    )
    assert list_kinds(fleet, "keyed") == set()


def test_the_real_crontab_shows_only_the_new_job(fleet):
    for host in ("keyed", "mined"):
        fleet.sh(host, f"echo '@daily /bin/echo {host}' | crontab -; {SCAN}; custodes detect --rebaseline --yes")
        fleet.sh(host, f"(crontab -l; echo '@daily /bin/true') > /root/{host}; crontab /root/{host}; {SCAN}")
    (row,) = (row for row in fleet.assess("--limit=keyed,mined")["findings"] if "crontabs" in row["subject"])
    assert (row["hosts"], row["excerpt"]) == (["keyed", "mined"], ["+ @daily /bin/true"])


def test_a_failing_source_a_wrong_group_and_a_second_name_are_reported(fleet):
    source, alias = fleet.directory / "cloud.sh", fleet.directory / "alias.json"
    source.write_text("#!/bin/sh\nexit 1\n")
    source.chmod(0o700)
    alias.write_text(json.dumps({"all": {"hosts": {"alias": fleet.hosts.connection(fleet.hosts.host("mined"))}}}))
    variables = {"host_detection_hosts": "mined,keyed,alias,dbb", "host_detection_fail_on": "blind"}
    assessment = fleet.assess(f"--inventory={source}", f"--inventory={alias}", rc=2, **variables)
    assert list_reasons(assessment) == {}
    assert ["cloud.sh" in assessment["incomplete"][0], "dbb" in assessment["incomplete"][1]] == [True, True]
    assert assessment["same_machine"] == [["mined", "alias"]]


def test_a_full_disk_and_a_hanging_python_do_not_stop_the_others(fleet):
    fleet.sh("broken", "chmod 700 /var/log/security; mount -t tmpfs -o size=1m,mode=700 full /var/log/security")
    fleet.sh("keyed", "printf '#!/bin/sh\\nexec sleep 100\\n' > /opt/hanging; chmod 755 /opt/hanging")
    hanging = fleet.directory / "hanging.ini"
    hanging.write_text("keyed ansible_python_interpreter=/opt/hanging")
    result = fleet.deploy(f"--inventory={hanging}", "--limit=!dead", host_detection_log_keep=6)
    assert result.rc != 0
    assert [fleet.list_states()[host] for host in LIVING] == ["failed", "failed", "changed"], result.output
    assert "/var/log/security is full" in result.output.rpartition("TASK [")[2]


def test_a_machine_from_a_prepared_image_takes_its_baseline_after_the_first_boot(fleet):
    """A reboot of the prepared host stands for the first boot, and a slow unit for cloud-init."""
    setup = f"""
        cat > /etc/systemd/system/setup.service <<'END'
[Service]
Type=oneshot
ExecStart=sh -ec '{SCAN}; mkdir -p /root/.ssh; echo {KEY} > {KEYS}; useradd -G sudo cloud; : > /var/log/wtmp'
END
        systemctl add-wants multi-user.target setup.service
    """
    fleet.sh("mined", f"{setup} custodes detect --prepare-image --yes")
    fleet.hosts.reboot()
    fleet.sh("mined", f"systemctl is-system-running --wait || true; id cloud; {SCAN}; {SCAN}")
    assessment = fleet.assess("--limit=mined")
    assert ([host["verdict"] for host in assessment["hosts"]], assessment["findings"]) == (["clean"], [])
    # Neither that unit nor the timer may start a scan before the assessment.
    fleet.sh("mined", "systemctl disable setup.service")
    drop_ins = "/etc/systemd/system/custodes-detection.timer.d"
    fleet.sh("mined", f"mkdir {drop_ins}; printf '[Timer]\\nOnCalendar=\\nOnBootSec=1000d\\n' > {drop_ins}/late.conf")
    fleet.hosts.reboot()
    assert "scan old" in list_kinds(fleet, "mined")
