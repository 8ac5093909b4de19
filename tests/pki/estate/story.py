# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build an estate, replace its root, retire the old root, and record what has happened. The tests judge the record."""

from __future__ import annotations

import re
import time
from dataclasses import dataclass, field

from lab.hosts import Hosts
from lab.processes import LabError

from . import agents, configs, site
from .authority import DOMAIN, NEW_ROOT, OLD_ROOT
from .ledger import Ledger, Loss, verify_chain
from .operator import Operator
from .plan import Plan, Procedure

PARTNER = f"partner.{DOMAIN}"
"""The name of a certificate that no host has."""
_MAX_PASTES = 3


@dataclass(frozen=True)
class Run:
    """One run of a playbook. The requests are those since the previous run."""

    rc: int
    output: str
    has_changed_signer: bool
    requests: int
    lost: list[Loss]

    @property
    def is_complete(self):
        """A rotation cannot publish the kit's new CAs, so that alone may stay open."""
        text = " ".join(self.output.split())
        asks_for_kit = "The copies of the recovery kit have the previous CAs" in text
        return self.rc == 0 or (asks_for_kit and bool(re.search(r"(ROTATED|RECOVERED)\. 1 open point\.", text)))

    @property
    def blames_renewal(self):
        return self.rc != 0 and bool(re.search(r"renewal install|chain the renewal", " ".join(self.output.split())))


@dataclass
class Stage:
    """The runs of the replacement or of the retirement, and the estate after one of them has completed.

    Attributes:
        lost: the lost requests of all runs, and of the checks after them.
        unrenewed: the hosts and servers without a certificate of the new root.
        agent_problems: the problem of each of the collection's own parts, or an empty string.
        roots: the text of each file of trusted roots, by host and path.
    """

    runs: list[Run] = field(default_factory=list)
    lost: list[Loss] = field(default_factory=list)
    unrenewed: list[str] = field(default_factory=list)
    agent_problems: dict[str, str] = field(default_factory=dict)
    roots: dict[tuple[str, str], str] = field(default_factory=dict)
    login_roots: str = ""

    @property
    def is_complete(self):
        return bool(self.runs) and self.runs[-1].is_complete


@dataclass(frozen=True)
class Record:
    plan: Plan
    old_root: str
    other_root: str
    replacement: Stage
    retirement: Stage


def play(plan, directory):
    """Return the record of this estate. Its hosts exist only during the call."""
    mounts = site.list_mounts(directory / "hosts")
    if plan.has_agents:
        mounts |= agents.list_mounts(directory)
    print(f"\n{plan}: the output of each run is below {directory}")
    with Hosts(directory / "hosts", site.HOSTS, mounts) as hosts:
        estate = site.Site(plan, hosts, directory)
        estate.build()
        return _Story(estate, Operator(estate, directory)).play()


class _Story:
    def __init__(self, estate, operator):
        self._site = estate
        self._operator = operator
        self._ledger = Ledger(estate)
        self._agents = agents.Agents(estate, operator) if estate.plan.has_agents else None

    def play(self):
        authority = self._site.authority
        authority.issue(PARTNER)
        if self._agents:
            self._agents.install()
        self._site.start_client()
        self._require_health()
        if self._site.plan.procedure is Procedure.RECOVERY:
            authority.lose()
            authority.create(NEW_ROOT)
        replacement = self._play_stage("replacement")
        retirement = Stage()
        if replacement.is_complete:
            retirement = self._play_stage("retirement", ca_rotation_retire=OLD_ROOT)
        return Record(self._site.plan, self._site.old_root, self._site.other_root, replacement, retirement)

    def _require_health(self):
        """Raise LabError unless everything works before the first run, so that a later failure is the run's."""
        problems = self._agents.check() if self._agents else {}
        _requests, lost = self._ledger.take()
        if lost or any(problems.values()):
            raise LabError(f"The estate fails before the first run. Lost requests: {lost}. Agents: {problems}")

    def _play_stage(self, name, **variables):
        """Run the playbook, and do what it asks for, until it completes or asks for nothing new."""
        stage = Stage()
        pastes = 0
        has_restarted = has_repaired = False
        while True:
            run = self._run(name, variables)
            stage.runs.append(run)
            stage.lost += run.lost
            if stage.is_complete:
                self._inspect(stage)
                return stage
            if pastes < _MAX_PASTES and (lines := self._operator.paste(run.output)):
                pastes += 1
                print(*(f"    pasted {line}" for line in lines), sep="\n")
            elif not has_repaired and run.blames_renewal:
                has_repaired = True
                self._site.repair_renewal()
                print("    repaired the renewal")
            elif not has_restarted and self._names_vault_listener(run.output):
                has_restarted = True
                self._ledger.excuse_vault(*self._site.restart_vault())
                print("    restarted OpenBao")
            else:
                return stage

    def _names_vault_listener(self, output):
        """Return whether the output names the listener of OpenBao that reads its client CAs only at its start."""
        port = self._site.mutual_ports.get("bao")
        return port is not None and f":{port}" in output

    def _run(self, name, variables):
        signer = self._read_signer()
        start = time.monotonic()
        finished = self._operator.run_procedure(**variables)
        seconds = time.monotonic() - start
        requests, lost = self._ledger.take()
        lines = len(finished.output.splitlines())
        print(f"  {name}: exit {finished.rc}, {seconds:.0f} s, {lines} lines, lost {len(lost)} of {requests}")
        return Run(finished.rc, finished.output, self._read_signer() != signer, requests, lost)

    def _read_signer(self):
        # A rebuilt CA signs with the new root from the start, so only the certificates of the hosts can change.
        if self._site.plan.procedure is Procedure.RECOVERY:
            return self._site.read_chains()
        return self._site.authority.read_signer()

    def _inspect(self, stage):
        if self._agents:
            stage.agent_problems = self._agents.check()
        _requests, lost = self._ledger.take()
        stage.lost += lost
        new_root = self._site.hosts.directory / "new-root.pem"
        new_root.write_text(self._site.authority.read_root(NEW_ROOT))
        for host, chain in self._site.read_chains().items():
            if reason := verify_chain(chain, new_root):
                stage.unrenewed.append(f"the file on {host}: {reason}")
        stage.unrenewed += self._ledger.list_unrenewed_servers()
        files = {(host, configs.SYSTEM_ROOTS) for host in site.HOSTS}
        files |= {(host, configs.find_roots(host, trust)) for host, trust in self._site.trusts.items()}
        stage.roots = {file: self._site.read(*file) for file in files}
        stage.login_roots = self._site.authority.read_login_roots()
