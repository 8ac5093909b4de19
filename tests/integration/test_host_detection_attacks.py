# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Imitate the variants in lab/attacks.yml on a disposable host, and check that the real agent reports each of them."""

from __future__ import annotations

import json
import shlex
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.rules import RULES
from lab.attacks import ATTACKS, FUNCTIONS, Attack
from lab.hosts import Hosts, debs

PACKAGES = ("busybox", "gawk", "inetutils-telnet", "libcap2-bin", "ncat", "netcat-traditional", "rpm", "socat", "tcc")
OPTIONS = ("--cap-add=NET_RAW", "--cgroupns=private")
IMITATED = [attack for attack in ATTACKS if attack.rule]
QUIET = ("info", "low")

INSTALL = """
dpkg --force-depends --install /debs/*.deb
install /lab/custodes /usr/local/bin
mkdir /opt/lab
echo 'int unused;' | tcc -shared -nostdlib -o /opt/lab/empty.so -
systemctl stop cron.service timers.target '*.timer'
mount -o remount,exec /run
"""
PEER = """
hold "[create_server(('::', port), family=AF_INET6, dualstack_ipv6=True, backlog=99) for port in (3333, 14444, 9001)]"
until ss -Hltn | grep -q :9001; do sleep 0.05; done
"""
RESET = """
! mountpoint -q $state || umount $state
rm -rf $state $logs $config /run/custodes*
install -d -m 700 $state $logs ${config%/*}
echo '{}' > $config
"""
BASELINE = f"{RESET} scan > /dev/null"
# The imitations are ready when all processes wait, in several samples.
SETTLE = """
for ((quiet = 0; quiet < 3; quiet++)); do
    sleep 0.1
    ps -e -o stat=,comm= | grep -E '^[RD]' | grep -qvwE 'ps|grep|bash$' && quiet=-1
done
"""

Finding = dict[str, Any]


class Result(NamedTuple):
    """The exit code and the output of a variant's script, its processes, and the new findings of the next scan."""

    code: int
    output: str
    pids: set[int]
    findings: list[Finding]


class Victim:
    """A disposable host with the agent."""

    def __init__(self, hosts: Hosts, shared: Path) -> None:
        self._hosts, self._shared = hosts, shared

    def run(self, script: str) -> str:
        return self._hosts.run("victim", "timeout", "300", "bash", "-ec", FUNCTIONS + script)

    def scan(self, before: str = "") -> list[Finding]:
        """Run a script and then a scan. The exit code does not matter, because some variants make the run fail."""
        output = self.run(f"{{ :\n{before}\n}} > /dev/null; scan 2> /opt/lab/error || [ $? = 1 ] || cat /opt/lab/error")
        return json.loads(output)["findings"] if output.startswith("{") else [{"failure": output, "fingerprint": ""}]

    def start(self, attacks: Sequence[Attack], field: str) -> list[tuple[int, str, set[int]]]:
        """Run a script of each variant in its own session. Return its exit code, its output and its processes."""
        for number, attack in enumerate(attacks):
            script = f"f={shlex.quote(attack.subject)}\n{FUNCTIONS}{getattr(attack, field)}\n"
            (self._shared / f"{number}.sh").write_text(script)
        output = self.run(f"""
            for number in $(seq 0 {len(attacks) - 1}); do
                code=0; setsid --wait timeout --foreground 60 bash -e /lab/$number.sh < /dev/null \\
                    &> /opt/lab/$number.log & wait $! || code=$?
                echo $! $code $(tail -c 300 /opt/lab/$number.log | tr -cd '[:print:]')
            done
            {SETTLE}
            ps -e -o sid=,pid=""")
        lines = output.splitlines()
        processes = [line.split() for line in lines[len(attacks) :]]
        outcomes = (f"{line} ".split(" ", 2) for line in lines[: len(attacks)])
        return [(int(code), text, {int(pid) for sid, pid in processes if sid == own}) for own, code, text in outcomes]

    def play(self, attacks: Sequence[Attack], previous: Sequence[Finding], then: str = "") -> dict[Attack, Result]:
        """Imitate the variants, run the script `then`, and scan."""
        outcomes = self.start(attacks, "run")
        known = {finding["fingerprint"] for finding in previous}
        self.findings = self.scan(then)
        new = [finding for finding in self.findings if finding["fingerprint"] not in known]
        return {attack: Result(*outcome, new) for attack, outcome in zip(attacks, outcomes)}


@pytest.fixture(scope="module")
def victim(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Victim]:
    directory = tmp_path_factory.mktemp("attacks")
    shared = directory / "shared"
    shared.mkdir()
    (shared / "custodes").write_bytes(zipapp.build("/usr/bin/python3"))
    with Hosts(directory / "hosts", ["victim"], {debs(*PACKAGES): "/debs", shared: "/lab"}, OPTIONS) as hosts:
        host = Victim(hosts, shared)
        host.run(INSTALL)
        yield host


@pytest.fixture(scope="module")
def results(victim: Victim) -> dict[Attack, Result]:
    def select(scan: str) -> list[Attack]:
        return [attack for attack in IMITATED if attack.scan == scan]

    played = {}
    for attack in select("own"):
        played.update(victim.play([attack], victim.scan(f"{RESET} scan; scan")))
        if played[attack].pids:
            victim.run(f"kill {' '.join(map(str, played[attack].pids))}")
    prepared = victim.start([attack for attack in IMITATED if attack.prepare], "prepare")
    assert [output for code, output, _pids in prepared if code] == []
    before = victim.scan(f"exec 2> /dev/null\n{PEER}{BASELINE}")
    assert [finding for finding in before if finding["severity"] not in QUIET] == []
    played.update(victim.play(select("first"), before))
    played.update(victim.play(select("second"), victim.findings))
    played.update(victim.play(select("sweep"), victim.findings, "custodes detect --sweep --config $config"))
    return played


def is_own(finding: Finding, attack: Attack, pids: set[int]) -> bool:
    if attack.subject:
        return attack.subject in finding.get("subject", "")
    evidence = finding.get("evidence", {})
    return not pids.isdisjoint([*evidence.get("pids", ()), evidence.get("pid")])


@pytest.mark.parametrize("attack", IMITATED, ids=lambda attack: attack.variant)
def test_reports_the_variant(results: dict[Attack, Result], attack: Attack) -> None:
    code, output, pids, findings = results[attack]
    assert code == 0, f"The imitation failed: {output}"
    assert attack.subject or pids, f"The imitation has ended: {output}"
    own = {(finding["rule"], finding["severity"]) for finding in findings if is_own(finding, attack, pids)}
    failures = [finding["failure"] for finding in findings if "failure" in finding]
    assert (attack.rule, attack.severity or RULES[attack.rule].severity) in own, failures


def test_every_variant_is_imitated_or_is_one_of_few_exceptions() -> None:
    for attack in ATTACKS:
        assert bool(attack.rule) == bool(attack.run) != bool(attack.out_of_scope), attack.variant
    assert len({attack.variant for attack in ATTACKS}) == len(ATTACKS)
    assert len(IMITATED) >= 0.9 * len(ATTACKS)


def test_every_rule_for_an_attack_technique_has_a_variant() -> None:
    # The unit tests cover the limits of the scan and its gaps, which take too long to reach here.
    limits = {"scan.blind_spot", "scan.interrupted", "state.full"}
    assert {name for name, rule in RULES.items() if rule.technique} - limits <= {attack.rule for attack in IMITATED}
