# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Accepted findings, and the files that the collection writes itself."""

from __future__ import annotations

import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError, DetectionError
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet import acceptance
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.state import accepted

pytestmark = pytest.mark.slow

KEYS, UNIT = "/root/.ssh/authorized_keys", "/etc/systemd/system/fluent-bit.service"
LINK = "/etc/systemd/system/multi-user.target.wants/fluent-bit.service"


@pytest.mark.parametrize("path", ["/etc/cron.d/new", "/etc/cron.d/old", "/usr/bin/tool", "/etc/cron.d/a\nb"])
def test_an_id_accepts_only_that_content_and_nothing_else(make_host, path):
    first, same, different = map(make_host, ("first", "same", "different"))
    for host, content in ((first, "a"), (same, "a"), (different, "b")):
        host.file(path, content, 0o755)
    ((subject, change),) = first.scan().items()
    same.file(KEYS, "ssh-ed25519 AAAA intruder\n")
    same.file("/usr/bin/backdoor", "x", 0o755)
    assert (same.accept(change), different.accept(change)) == ([change], [])
    assert set(same.scan()) == {KEYS, "/usr/bin/backdoor"}
    assert set(different.scan()) == {subject}
    same.file(path, "later", 0o755)
    assert subject in same.scan()


def test_a_file_that_changed_after_the_view_is_not_accepted(host):
    host.file(KEYS, "ssh-ed25519 AAAA colleague\n")
    seen = host.scan()[KEYS]
    host.file(KEYS, "ssh-ed25519 BBBB colleague\n")
    assert host.accept(seen) == []
    assert KEYS in host.scan()


def test_a_deletion_a_listener_and_a_past_event_can_be_accepted(host):
    host.real_path("/etc/cron.d/old").unlink()
    host.proc.socket("tcp", ("0.0.0.0", 4444), 77)
    host.file("/log/alerts.log", "", 0o600)
    found = host.scan()
    assert len(host.accept(*found.values())) == 3
    assert host.scan() == {}
    host.file("/etc/cron.d/old", "0 1 * * * root old\n")
    assert set(host.scan()) == {"/etc/cron.d/old"}


def test_an_accepted_listener_may_get_another_random_port_but_not_another_script(host):
    def listen(pid, script):
        host.file("/proc/net/tcp", "  sl  local_address\n")
        host.proc.process(pid, "node", "/usr/bin/node", ["node", script], sockets=[pid])
        host.proc.socket("tcp", ("0.0.0.0", 40000 + pid), pid)
        return host.scan()

    assert host.accept(*listen(101, "/opt/shop.js").values())
    assert not listen(102, "/opt/shop.js")
    assert listen(103, "/opt/other.js")


def test_the_log_and_the_period_name_the_operator(host):
    host.file(KEYS, "x")
    (change,), moment = host.accept(host.scan()[KEYS]), host.now
    host.scan()
    event = json.loads(host.real_path("/log/alerts.log").read_text().splitlines()[-1])
    assert (event["state"], event["subject"], event["accepted_by"]) == ("resolved", KEYS, "ada")
    answer = host.answer(500)
    assert (answer.accepted, answer.findings) == ({(change, KEYS, "ada"): moment}, {})


def test_an_id_that_no_baseline_can_hold_is_refused_with_the_others(host):
    host.file(KEYS, "x")
    host.file("/etc/ld.so.preload", "/lib/evil.so\n")
    found = host.scan()
    with pytest.raises(DetectionError, match="host_detection_allow"):
        host.accept(*found.values())
    assert host.scan() == found


def test_an_acceptance_ends_with_its_baseline(host):
    host.file(KEYS, "x")
    host.accept(host.scan()[KEYS])
    host.real_path(KEYS).unlink()
    host.rebaseline()
    host.file(KEYS, "x")
    assert KEYS in host.scan()


@pytest.mark.parametrize("content", ["{", '{"format": 2}', '{"accepted": [{}]}'])
def test_an_unreadable_record_makes_the_host_blind(host, content):
    host.file("/state/accepted.json", content)
    host.scan()
    assert [kind for kind, _text in host.answer().problems] == ["scan incomplete"]


@pytest.mark.parametrize("value", ["", "all", "f123", [], None, "f0123456789abcde,*"])
def test_an_invalid_id_is_refused(value):
    with pytest.raises(ConfigError):
        accepted.parse_ids(value)


@pytest.mark.parametrize(
    ("reply", "fails"),
    [
        ({"answer": '{"accepted": ["f1"]}'}, False),
        ({"answer": '{"earlier": ["f1"]}'}, False),
        ({"answer": '{"accepted": []}'}, True),
        ({"answer": "[]"}, True),
        ({}, True),
    ],
)
def test_a_run_fails_unless_a_host_has_accepted_the_id(reply, fails):
    assert bool(acceptance.summarize(["f1"], [("web", reply)], check_mode=False)[1]) == fails


def test_our_own_files_are_quiet_until_somebody_else_changes_them(host):
    host.install(UNIT, "first")
    host.install("/usr/bin/vault", "program")
    host.link(LINK, UNIT)
    assert host.scan() == {}
    host.install(UNIT, "second")
    assert host.scan() == {}
    host.file(UNIT, "first", 0o755)
    host.file("/usr/bin/vault", "patched program", 0o755)
    host.real_path(LINK).unlink()
    found = host.scan()
    assert set(found) == {UNIT, LINK, "/usr/bin/vault"}
    host.accept(found[UNIT])
    assert UNIT not in host.scan()
    host.install(UNIT, None)
    assert set(host.scan()) == {"/usr/bin/vault"}


def test_a_link_with_our_name_and_another_target_is_a_finding(host):
    host.install(UNIT, "ours")
    host.link(LINK, "/tmp/fluent-bit.service")
    assert set(host.scan()) == {LINK}


@pytest.mark.parametrize(("previous", "expected"), [("ours", set()), ("an intruder's", {UNIT})])
def test_a_rollback_vouches_only_for_our_own_earlier_file(host, previous, expected):
    host.install(UNIT, "ours")
    host.file(UNIT, previous)
    host.install(UNIT, "broken")
    host.install(UNIT, previous, is_rollback=True)
    assert set(host.scan()) == expected
