# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A reader of the findings cannot test a guess of a password. The hosts are simulated."""

from __future__ import annotations

import hashlib
import json
import re

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.detection import health, job, keyed
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.findings import create_finding
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet import installation, view
from ansible_collections.custodes.security_dr.plugins.plugin_utils.detection.hosts import Request

pytestmark = pytest.mark.slow

OURS, GUESSER = "1" * 64, "2" * 64
JOB, SECRET_JOB = "/etc/cron.d/old", "0 1 * * * root mysqldump --password=hunter2\n"


def with_key(host, key):
    host.config["digest_key"] = key
    host.install(health.CONFIG, json.dumps(host.config))
    host.scan()
    return host


def read_events(host):
    events = map(json.loads, host.real_path("/log/alerts.log").read_text().splitlines())
    return [event for event in events if event["rule"] != "baseline.written"]


def list_digests(host):
    """Return all hexadecimal values in the log, in the report and in the answer to the controller."""
    findings = job.load_last_report(host.settings)["findings"]
    published = json.dumps([read_events(host), findings, json.loads(host.reply()["answer"])["findings"]])
    assert "hunter2" not in published
    return set(re.findall(r'\b[0-9a-f]{16,}\b|(?<="application_id": ")\w+', published))


def remove_job(host):
    host.file(JOB, SECRET_JOB)
    host.rebaseline()
    host.real_path(JOB).unlink()


@pytest.mark.parametrize(
    "change",
    [
        lambda host: host.file(JOB, SECRET_JOB),
        lambda host: host.file(JOB, "# The password is hunter2.\n0 2 * * * root new\n"),
        lambda host: host.file("/etc/cron.d/binary", "\0hunter2"),
        lambda host: host.file("/usr/bin/tool", "#!/bin/sh\nlogin hunter2\n", 0o755),
        remove_job,
    ],
)
def test_the_right_guess_on_another_host_gives_no_published_digest(make_host, change):
    victim, guesser = with_key(make_host("victim"), OURS), with_key(make_host("guesser"), GUESSER)
    for host in (victim, guesser):
        change(host)
        assert host.scan()
    is_whole_change_shown = not any(group.shown.caveat for group in victim.answer().findings)
    # The digest of the shown lines, and its ID, reveal only those lines.
    assert len(list_digests(victim) & list_digests(guesser)) == (2 if is_whole_change_shown else 0)


def test_a_scanner_without_a_configured_key_makes_its_own(make_host):
    hosts = [make_host("a"), make_host("b")]
    for host in hosts:
        del host.config["digest_key"]
        host.real_path("/state/state.json").unlink()
        host.real_path("/log/degraded-mode.log").unlink()
        host.file(JOB, SECRET_JOB)
        assert host.scan() == host.scan()
    assert not list_digests(hosts[0]) & list_digests(hosts[1])


def test_hosts_with_one_key_share_a_row_and_its_acceptance(make_host):
    hosts = {name: with_key(make_host(name), OURS) for name in ("a", "b", "other_password")}
    for name, host in hosts.items():
        host.file(JOB, SECRET_JOB.replace("2", "3") if name == "other_password" else SECRET_JOB)
        host.scan()
    alone, shared = view.assess([(name, host.answer()) for name, host in hosts.items()], 1e9, None, "all")["findings"]
    assert (alone["hosts"], shared["hosts"]) == (["other_password"], ["a", "b"])
    assert [host.accept(shared["id"]) for host in hosts.values()] == [[shared["id"]], [shared["id"]], []]
    assert hosts["a"].scan() == {}
    new, resolved = read_events(hosts["a"])
    assert (resolved["state"], resolved["fingerprint"]) == ("resolved", new["fingerprint"])


def test_a_new_key_neither_repeats_nor_ends_a_finding(host):
    with_key(host, OURS).file(JOB, SECRET_JOB)
    host.scan()
    with_key(host, GUESSER)
    assert host.accept(host.scan()[JOB])
    host.scan()
    new, resolved = read_events(host)
    assert (resolved["accepted_by"], resolved["fingerprint"]) == ("ada", new["fingerprint"])


@pytest.mark.parametrize("path", ["/usr/bin/tool", "/etc/cron.hourly/tool"])
def test_a_compiled_program_keeps_its_checksum_for_a_search_for_malware(host, path):
    host.file(path, "\x7fELF\0", 0o755)
    host.scan()
    assert hashlib.sha256(b"\x7fELF\0").hexdigest() in list_digests(host)


def test_a_listener_does_not_reveal_the_code_on_its_command_line():
    finding = create_finding("listener.unexpected", "tcp *:80 python3", "", {"application_id": "0123abcd"}, [])
    published = {keyed.make_evidence(key, finding)["application_id"] for key in (OURS, GUESSER)}
    assert len(published - {"0123abcd"}) == 2


def test_the_record_of_a_rollout_depends_on_the_key(host):
    def record(key):
        scanner = host.scanner()
        scanner.config["digest_key"] = key
        installation.inspect(scanner, "the digest of a request with a weak password", "", record=True)
        return host.real_path("/state/installed.json").read_text()

    assert record(OURS) == record(OURS) != record(GUESSER)


def test_the_key_of_the_operator_replaces_that_of_a_host_unless_it_is_short():
    def install(secret):
        request = Request("detect", "", {}, {}, [], verify=True, state="present", purge=False, digest_key=secret)
        return request.to_arguments(usual_key=OURS)["config"]["digest_key"]

    assert install("") == OURS
    assert re.fullmatch(installation.KEY_PATTERN, install("x" * 32))
    assert len({OURS, install("x" * 32), install("y" * 32)}) == 3
    with pytest.raises(ConfigError, match="32 characters"):
        install("hunter2")
