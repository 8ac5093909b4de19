# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Access that is removed and returns, and the passwords of administrators."""

from __future__ import annotations

import shutil

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.detection import job
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes import baseline

pytestmark = pytest.mark.slow

GROUP, SHADOW, KEYS, SUDOERS = "/etc/group", "/etc/shadow", "/home/ada/.ssh/authorized_keys", "/etc/sudoers"
ADA, BOB, EVE = (f"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI{name:A<43} {name}\n" for name in ("ada", "bob", "eve"))
RULE = "root ALL=(ALL) ALL\n"


def write(host, path, content):
    if content is None:
        host.real_path(path).unlink()
    else:
        host.file(path, content, 0o600)


def begin(host, files):
    for path, content in files.items():
        write(host, path, content)
    host.rebaseline()
    assert host.scan() == {}


def list_severities(host):
    host.scan()
    return [one["severity"] for one in job.load_last_report(host.settings)["findings"] if one["severity"] != "info"]


@pytest.mark.parametrize(
    ("path", "original", "reduced", "severity"),
    [
        (GROUP, "sudo:x:27:ada\n", "sudo:x:27:\n", "high"),
        (GROUP, "docker:x:99:ada\n", "", "high"),
        (KEYS, ADA + BOB, ADA, "high"),
        (KEYS, ADA, BOB, "high"),
        (KEYS, ADA, None, "high"),
        (SUDOERS, f"{RULE}zoe ALL=(ALL) ALL\n", RULE, "high"),
        ("/etc/cron.d/job", "0 1 * * * root job\n", None, "high"),
        (SHADOW, "root:$y$a:1\n", "root:!$y$a:1\n", "high"),
        (SHADOW, "ada:$y$a:1\n", "ada:!$y$a:1\n", "low"),
    ],
)
def test_a_return_is_a_finding_until_it_is_accepted(host, path, original, reduced, severity):
    begin(host, {path: original})
    write(host, path, reduced)
    assert host.scan()
    write(host, path, original)
    assert [list_severities(host), list_severities(host)] == [[severity]] * 2
    assert host.accept(*host.scan().values())
    assert host.scan() == {}


def test_a_key_that_returns_with_another_edit_is_shown(host):
    begin(host, {KEYS: ADA + BOB})
    write(host, KEYS, ADA)
    host.scan()
    write(host, KEYS, f"# Team\n{BOB}{ADA}")
    host.scan()
    (finding,) = (one for one in job.load_last_report(host.settings)["findings"] if one["subject"] == KEYS)
    assert "bob" in str(finding["evidence"]["lines"])


def test_a_new_baseline_lists_a_return_and_ends_it(host):
    begin(host, {GROUP: "sudo:x:27:ada\n"})
    for members in ("", "ada"):
        write(host, GROUP, f"sudo:x:27:{members}\n")
        host.scan()
    lines = []
    job.rebaseline(host.settings, host.now, lambda changes: not lines.extend(changes), str(host.root))
    assert (["ada in sudo" in line for line in lines], host.scan()) == ([True], {})


@pytest.mark.parametrize(
    ("path", "original", "extended"), [(KEYS, ADA, ADA + EVE), (GROUP, "sudo:x:27:\n", "sudo:x:27:ada\n")]
)
def test_removing_an_intruder_resolves_the_finding(host, path, original, extended):
    begin(host, {path: original, SHADOW: "ada:$y$a:1\n"})
    write(host, path, extended)
    assert list_severities(host) == ["high"]
    write(host, path, original)
    assert host.scan() == {}


def test_a_home_that_is_mounted_again_is_no_return(host):
    begin(host, {KEYS: ADA})
    shutil.move(host.real_path("/home/ada"), host.real_path("/unmounted"))
    assert KEYS in host.scan()
    shutil.move(host.real_path("/unmounted"), host.real_path("/home/ada"))
    assert host.scan() == {}


@pytest.mark.parametrize(
    ("group", "before", "after", "severities"),
    [
        ("sudo:x:27:ada", "$y$a", "$y$b", ["high"]),
        ("wheel:x:1000:", "$y$a", "$y$b", ["high"]),
        ("lxd:x:27:ada", "!", "$y$b", ["high", "low"]),
        ("sudo:x:27:ada", "$y$a", "!$y$a", ["low", "low"]),
        ("users:x:100:ada", "$y$a", "$y$b", []),
    ],
)
def test_the_new_password_of_an_administrator_is_a_finding(host, group, before, after, severities):
    begin(host, {GROUP: f"{group}\n", SHADOW: f"ada:{before}:1\n"})
    write(host, SHADOW, f"ada:{after}:1\n")
    assert list_severities(host) == severities
    host.accept(*host.scan().values())
    assert host.scan() == {}


def test_an_earlier_baseline_gets_the_passwords_without_a_finding(host):
    begin(host, {GROUP: "sudo:x:27:ada\n", SHADOW: "ada:$y$a:1\n"})
    current = baseline.load(host.settings.baseline_file)
    earlier = {
        path: item for path, item in current.items.items() if path == f"{SHADOW}:ada" or f"{SHADOW}:ada" not in path
    }
    baseline.write(host.settings.baseline_file, earlier, host.now)
    assert host.scan() == {}
    write(host, SHADOW, "ada:$y$b:1\n")
    assert list_severities(host) == ["high"]
