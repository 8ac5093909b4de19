# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure fail_over_vault and fail_back_vault on two sites of three hosts, while a client writes to every node.

    python -m benchmarks.failover --server openbao --case killed delayed --repeats 1

planned   there and back with both sites alive
killed    site A loses its power; on Vault, compared with recover_vault from a local file on the hosts of site B
delayed   killed, with a simulated round trip of 40 ms between the sites (OpenBao)
large     killed, with 512 MiB of data (OpenBao)

The servers have their default timings, and each playbook opens new ssh connections. The failover starts as soon as site
A is off, so the longest pause includes no time for a decision. Vault loses every write since its staged snapshot, which
is taken just before the client starts. The recovery starts with running, empty servers. Both playbooks have 10 forks,
as in a kit.

Only the failover inspects both sites and blocks the old one. The recovery that it is compared with has neither step.
"""

from __future__ import annotations

import argparse
import statistics
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

import yaml
from benchmarks._measure import Cost, Row, main, note
from lab.estate import SECRET
from lab.failover import TIMEOUT, bring_up_to_date, list_snapshots, protected_sites, switch
from lab.playbook import Playbook
from lab.processes import wait_for
from lab.site_network import NAMES
from lab.sites import Sites, check
from lab.writer import Writer

RATIO_GOAL = 1.2
SECONDS_GOAL = 30.0
INTERVAL = 0.15
"""Seconds between two writes to one node."""
KILLED = {"killed": (1, 0), "delayed": (1, 40), "large": (512, 0)}
"""MiB of data, and milliseconds between the sites."""

_START_EMPTY = """
rm -rf /etc/custodes/site.json /etc/systemd/system/vault.service.d
systemctl daemon-reload
systemctl start vault
"""


@dataclass(frozen=True)
class Timing:
    """One run. `first_write` and `total` are seconds since the command."""

    first_write: float
    total: float
    pause: float
    writes: int
    lost: int


def run_playbook(sites: Sites, writer: Writer, playbook: Playbook, to: str) -> Timing:
    """Run the playbook, and wait until the site accepts writes."""
    sites.network.forget_connections()
    start = time.monotonic()
    finished = check(playbook.run("--forks=10", timeout=TIMEOUT))
    total = time.monotonic() - start
    writer.wait_accepted(NAMES[to])
    writer.stop()
    first_write = writer.list_accepted(NAMES[to], start)[0].acknowledged - start
    lost = writer.list_lost(sites.list_keys(writer.prefix, to))
    timing = Timing(first_write, total, writer.longest_pause, len(writer.writes), len(lost))
    print(*(f"  {step['seconds']:6.1f} s  {step['name']}" for step in finished.record["steps"]), sep="\n")
    print(f"{playbook.name}: {timing}", flush=True)
    return timing


def prepare_recovery(sites: Sites, directory: Path) -> Playbook:
    """Turn site B into empty nodes of the group `vault`, and return their recovery from the newest snapshot."""
    name = max(list_snapshots(sites, "a"))
    for file in (name, f"{name}.json"):
        (directory / file).write_bytes(sites.read_object(f"prod/{file}"))
    groups = yaml.safe_load(sites.inventory.read_text())
    (inventory := directory / "inventory.yml").write_text(
        yaml.safe_dump({"all": groups["all"], "vault": groups["vault_site_b"]})
    )
    sites.network.run(NAMES["b"], _START_EMPTY)
    wait_for("empty nodes", lambda: all(sites.ask(host, "sys/health").get("status") == 501 for host in NAMES["b"]))
    playbook = sites.playbook(
        "recover_vault",
        directory / "recovery",
        vault_recovery_snapshot=str(directory / name),
        vault_recovery_directory=str(directory / "recovery"),
        vault_recovery_auth={"token": sites.state["token"]},
        vault_key_shares=sites.key_shares,
        vault_recovery_canaries=[SECRET],
        vault_recovery_origin_isolated=True,
        vault_recovery_method="write",
    )
    return replace(playbook, inventory=inventory)


def kill_site(sites: Sites, case: str, *, recovers: bool = False) -> Timing:
    """Power site A off under writes. Fail over, or else recover on the hosts of site B."""
    mebibytes, milliseconds = KILLED[case]
    sites.reset()
    sites.fill(mebibytes)
    bring_up_to_date(sites)
    sites.network.delay(milliseconds)
    directory = Path(tempfile.mkdtemp(prefix="run-", dir=sites.directory))
    if recovers:
        playbook = prepare_recovery(sites, directory)
    else:
        playbook = switch(sites, "b", directory / "failover", vault_failover_lost=NAMES["a"])
    with sites.writer(INTERVAL) as writer:
        writer.wait_accepted(NAMES["a"], 100)
        sites.network.power_off("a")
        return run_playbook(sites, writer, playbook, "b")


def summarize(case: str, timings: Sequence[Timing], lost_goal: int | None = None) -> Iterator[Row]:
    """Yield the worst pause and duration, and the lost writes of all runs."""
    yield Row(f"{case}: longest pause of the writes", max(one.pause for one in timings), "s")
    label = f"{case}: lost of {sum(one.writes for one in timings)} acknowledged"
    yield Row(label, sum(one.lost for one in timings), "writes", lost_goal)
    yield Row(f"{case}: until the playbook has ended", max(one.total for one in timings), "s")


def measure_planned(sites: Sites, repeats: int) -> Iterator[Row]:
    sites.reset()
    timings: dict[str, list[Timing]] = {"b": [], "a": []}
    for to, source in ("ba", "ab") * repeats:
        directory = Path(tempfile.mkdtemp(prefix="run-", dir=sites.directory))
        with sites.writer(INTERVAL) as writer:
            writer.wait_accepted(NAMES[source])
            timings[to].append(run_playbook(sites, writer, switch(sites, to, directory / "failover"), to))
    for to, name in (("b", "failover"), ("a", "failback")):
        yield from summarize(f"planned {name} on {sites.state['server']}", timings[to], lost_goal=0)


def measure_killed(sites: Sites, case: str, repeats: int) -> Iterator[Row]:
    mebibytes, milliseconds = KILLED[case]
    label = f"site A killed, {sites.state['server']}, {mebibytes} MiB"
    label += f", simulated {milliseconds} ms between the sites" if milliseconds else ""
    ours, theirs = [], []
    for _repeat in range(repeats):
        ours.append(kill_site(sites, case))
        theirs += [] if sites.follows else [kill_site(sites, case, recovers=True)]
    slowest = max(one.first_write for one in ours)
    goal = SECONDS_GOAL if sites.follows else None
    yield Row(f"{label}: from the command to the first write, the slowest of {repeats}", slowest, "s", goal)
    if theirs:
        pairs = [(one.first_write, other.first_write) for one, other in zip(ours, theirs, strict=True)]
        costs = [Cost(statistics.median(side)) for side in zip(*pairs, strict=True)]
        value = statistics.median(one / other for one, other in pairs)
        what = f"{label}: until the first write, vs recover_vault from a local file"
        yield Row(what, value, "x", RATIO_GOAL, ours=costs[0], theirs=costs[1])
    yield from summarize(label, ours)


def measure(arguments: argparse.Namespace) -> Iterator[Row]:
    for product in arguments.server:
        with protected_sites(product, auto_unseal=arguments.seal == "auto") as sites:
            note(f"failover: {sites.state['server']} with the seal {sites.state['seal']}, six hosts on this machine")
            for case in arguments.case:
                repeats = arguments.repeats or (3 if case == "killed" else 1)
                if case == "planned":
                    yield from measure_planned(sites, repeats)
                elif sites.follows or case == "killed":
                    yield from measure_killed(sites, case, repeats)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", nargs="+", choices=["openbao", "vault"], default=["openbao", "vault"])
    parser.add_argument("--case", nargs="+", choices=["planned", *KILLED], default=["planned", *KILLED])
    parser.add_argument("--seal", choices=["auto", "shamir"], default="auto")
    parser.add_argument("--repeats", type=int, help="by default 3 for killed, and else 1")
    parsed = parser.parse_args()
    sys.exit(main(lambda: measure(parsed)))
