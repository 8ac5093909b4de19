# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare a snapshot under the present server program and under a new one.

In every namespace, the comparison covers the mounts, the database plugins, the stored objects, and the rights from
templated policies. The new program must decrypt a ciphertext of each transit key, sign with each PKI issuer, and accept
an earlier token, AppRole and password. Finally, the present program starts on the upgraded data, which shows whether
there is a way back.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from ...base.disk.files import new_file
from ...base.errors import CustodesError, NodeStartError, VaultConfigError, VaultError
from ...base.text import join_names
from ...vault_api.client import VaultClient
from ...vault_api.login.generate_root import generate_root
from ...vault_api.mounts.dead import Mount, format_mounts, is_external
from ...vault_api.nodes.health import read_health
from ..backup.download import SNAPSHOT_API
from ..objects.secrets_objects import Cluster
from ..sandbox.node import Restored, choose_binary
from ..snapshot.archive import verify_file
from . import probes
from .access import Access, compare_access, read_access
from .bench import Bench, Request, Subject
from .content import Content, Tally, compare, read_content, read_mounts
from .startup import Startup

SAFE, BREAKS, UNKNOWN = "safe", "breaks", "unknown"
_OLD_PROGRAM_SECONDS = 30.0
"""The present program must be active again within this time, plus that of the restore."""
_LOCAL_TYPES = ("approle", "userpass", "token", "ns_token")
_MAX_LISTED = 10


class Server(NamedTuple):
    """A server program."""

    product: str = ""
    version: str = ""

    def __str__(self) -> str:
        """Return the name for a message."""
        return f"{self.product} {self.version}".strip() or "the new program"


@dataclass
class Upgrade:
    """The result of the comparison. Each text is a sentence.

    Attributes:
        gaps: what could break unnoticed, so that the verdict cannot be SAFE.
        limits: what no isolated node can test.
        old_program_works: whether the present program runs on the data afterward, or None if that was not tried.
    """

    old: Server = field(default_factory=Server)
    new: Server = field(default_factory=Server)
    breaks: list[str] = field(default_factory=list)
    gaps: list[str] = field(default_factory=list)
    limits: list[str] = field(default_factory=list)
    dead_mounts: list[str] = field(default_factory=list)
    tallies: list[Tally] = field(default_factory=list)
    old_program_works: bool | None = None
    way_back: str = "Keep a snapshot from before the change, and the present program."

    @property
    def verdict(self) -> str:
        """SAFE, BREAKS or UNKNOWN."""
        return BREAKS if self.breaks else UNKNOWN if self.gaps else SAFE

    def to_dict(self) -> dict[str, Any]:
        """Return the part of the record."""
        return {
            "verdict": self.verdict,
            "from": str(self.old),
            "to": str(self.new),
            "breaks": self.breaks,
            "dead_mounts": self.dead_mounts,
            "not_tested": [*self.gaps, *self.limits],
            "compared": [
                {"kind": one.kind, "total": one.total, "different": len(one.different)} for one in self.tallies
            ],
            "old_program_works": self.old_program_works,
            "way_back": self.way_back,
        }


class _Baseline(NamedTuple):
    """What the present program has shown. `subject` is the snapshot with the probes and with the `token`."""

    subject: Subject
    token: str
    content: Content
    probes: Sequence[probes.Probe]
    has_kit_login: bool
    access: Access


class Comparison:
    """One comparison. `quorum` has just enough of today's key shares."""

    def __init__(self, request: Request, bench: Bench, quorum: Sequence[str]) -> None:
        self._request, self._bench, self._quorum = request, bench, quorum
        self._result = Upgrade()

    def run(self, restorable: Sequence[Subject], seal_type: str) -> Upgrade:
        """Use the first form of the snapshot with whose seal the new program starts. `seal_type` is the cluster's."""
        result = self._result
        if not restorable:
            result.gaps.append("The present program has not restored the snapshot, so nothing was compared.")
        for subject in restorable:
            try:
                self._compare(self._observe_old(subject))
            except NodeStartError as error:
                seal = "" if subject.is_shamir else f" with the {subject.passport['seal_type']} seal"
                result.breaks.append(f"The new program does not start{seal}. {error}")
                continue
            except CustodesError as error:
                result.gaps.append(f"The comparison has stopped. {error}")
            break
        if restorable:
            self._check_configurations(restorable[0])
        if restorable and restorable[0].is_shamir and seal_type != "shamir":
            result.gaps.append(f"The new program was not started with the {seal_type} seal.")
        return result

    def _observe_old(self, subject: Subject) -> _Baseline:
        result = self._result
        with self._bench.restore(subject) as node:
            admin, result.old = self._log_in(node), _identify(node)
            mounts = read_mounts(admin)
            skipped: list[str] = []
            made = probes.make_probes(admin, [one for one in mounts.mounts if one not in mounts.dead], skipped)
            has_kit_login = self._accepts_kit(admin)
            content, path = read_content(admin), self._bench.directory / "probed.snap"
            with admin.download(SNAPSHOT_API, self._bench.options.restore_timeout) as chunks, new_file(path) as file:
                file.writelines(chunks)
            access = read_access(admin)
        if skipped:
            result.limits.append(f"Even the present program cannot use {join_names(skipped, _MAX_LISTED)}.")
        probed = replace(subject, snapshot=replace(subject.snapshot, path=path, info=verify_file(path)))
        return _Baseline(probed, str(admin.token), content, made, has_kit_login, access)

    def _log_in(self, node: Restored) -> VaultClient:
        anonymous = VaultClient(node.client.connection)
        token = node.client.token or (generate_root(anonymous, self._quorum) if self._quorum else self._request.token)
        if not token:
            raise VaultConfigError("It needs key shares, or an administrator's token that the snapshot contains.")
        return VaultClient(node.client.connection, token)

    def _accepts_kit(self, admin: VaultClient) -> bool:
        if self._request.recovery.login.get("auth_method") not in ("approle", "userpass"):
            return False
        try:
            self._request.log_in(admin.connection)
        except VaultError:
            return False
        return True

    def _compare(self, baseline: _Baseline) -> None:
        """Raise NodeStartError if the new program does not start with the seal."""
        result, program = self._result, self._request.new_program
        step = "restore the snapshot"
        try:
            with self._bench.restore(baseline.subject, program) as node:
                result.new, step = _identify(node), "start a second time"
                node.restart(program, self._bench.options.restore_timeout)
                admin, step = VaultClient(node.client.connection, baseline.token), "answer with an earlier token"
                self._compare_content(baseline.content, read_content(admin), admin)
                self._try_probes(baseline, admin)
                self._compare_access(baseline.access, admin)
                self._go_back(node, baseline)
        except NodeStartError:
            raise
        except CustodesError as error:
            result.breaks.append(f"The new program does not {step}. {error}")
        self._note_gaps(baseline)

    def _compare_content(self, old: Content, new: Content, admin: VaultClient) -> None:
        result = self._result
        was_dead, is_alive = _list_paths(old.dead), _list_paths(new.mounts) - _list_paths(new.dead)
        lost = [mount for mount in old.mounts if mount["path"] not in was_dead | is_alive]
        result.dead_mounts = sorted(_list_paths(lost))
        if lost:
            result.breaks.append(f"These mounts do not work, because their plugin is missing: {format_mounts(lost)}.")
        plugins = (Cluster(admin).read("sys/plugins/catalog") or {}).get("database") or []
        orphans = [f"{path} ({plugin})" for path, plugin in old.databases.items() if plugin not in plugins]
        if orphans:
            result.breaks.append(
                f"The plugin of these database connections is missing: {join_names(orphans, _MAX_LISTED)}."
            )
        result.tallies += [
            Tally("mounts and auth methods", len(old.mounts), result.dead_mounts),
            Tally("database plugins", len(old.databases), orphans),
        ]
        for tally in compare(old, new):
            self._add(tally, f"These {tally.kind} are missing or different")

    def _try_probes(self, baseline: _Baseline, admin: VaultClient) -> None:
        dead = tuple(self._result.dead_mounts)
        for kind in (probes.TRANSIT, probes.PKI, probes.LOGINS):
            own = [probe for probe in baseline.probes if probe.kind == kind and not probe.path.startswith(dead)]
            failed = [probe.path for probe in own if not probe.works(admin)]
            total = len(own)
            if kind == probes.LOGINS:
                # The administrator's token is from the present program, and has just worked.
                total += 1 + baseline.has_kit_login
                failed += ["the recovery's login"] if baseline.has_kit_login and not self._accepts_kit(admin) else []
            self._add(Tally(kind, total, failed), f"These are no longer among the {kind}")

    def _compare_access(self, old: Access, admin: VaultClient) -> None:
        tally, untested = compare_access(old, admin)
        self._add(tally, "A templated policy gives these entities other rights")
        if untested:
            self._result.gaps.append(
                f"The rights from templated policies were not compared for {join_names(untested, _MAX_LISTED)}."
            )

    def _add(self, tally: Tally, problem: str) -> None:
        self._result.tallies.append(tally)
        if tally.different:
            self._result.breaks.append(f"{problem}: {join_names(tally.different, _MAX_LISTED)}.")

    def _go_back(self, node: Restored, baseline: _Baseline) -> None:
        result, old = self._result, baseline.content
        program = choose_binary(self._bench.options, node.snapshot.manifest or {})
        try:
            node.restart(program, _OLD_PROGRAM_SECONDS + sum(node.seconds.values()))
            found = read_mounts(VaultClient(node.client.connection, baseline.token))
            lost = (
                _list_paths(old.mounts) - _list_paths(old.dead) - (_list_paths(found.mounts) - _list_paths(found.dead))
            )
            problem = f"has lost {len(lost)} mounts" if lost else ""
        except CustodesError:
            problem = "does not serve requests"
        result.old_program_works = not problem
        restore = f"recover a snapshot from before the change onto empty nodes with {result.old}"
        result.way_back = (
            f"There is no way back in place: on data that {result.new} has opened, {result.old} {problem}. To go back, "
            f"{restore}. That loses all later writes."
            if problem
            else f"{result.old} still ran on the data afterward, but no vendor promises that. To be sure, {restore}."
        )

    def _check_configurations(self, subject: Subject) -> None:
        bench, request = self._bench, self._request
        seal = bench.options.get_seal(subject.passport, bench.environ)
        old_program = choose_binary(bench.options, subject.snapshot.manifest or {})
        findings = Startup(bench, seal, old_program, request.new_program).check(request.configs)
        self._result.breaks += findings.breaks
        self._result.gaps += findings.gaps

    def _note_gaps(self, baseline: _Baseline) -> None:
        result, old = self._result, baseline.content
        version = (baseline.subject.snapshot.manifest or {}).get("vault_version")
        if version and version != result.old.version:
            result.gaps.append(f"The cluster runs {version}, but the present program here is {result.old}.")
        if external := list(filter(is_external, old.dead)):
            result.gaps.append(f"The external plugins of {format_mounts(external)} do not run on this machine.")
        if old.unreadable:
            result.gaps.append(f"The present program does not show {join_names(old.unreadable, _MAX_LISTED)}.")
        remote = [one for one in old.mounts if _is_auth_method(one) and one["type"] not in _LOCAL_TYPES]
        if remote := [one for one in remote if one["path"] not in result.dead_mounts]:
            result.limits.append(f"No login was tried at {format_mounts(remote)}, which need other systems.")
        if old.databases:
            result.limits.append("No database was contacted.")
        result.limits.append("One node without load says nothing about a rolling upgrade, or about your clients.")


def _identify(node: Restored) -> Server:
    health = read_health(node.client, use_token=False)
    return Server(health.product or "", health.version or "")


def _is_auth_method(mount: Mount) -> bool:
    return str(mount["path"]).startswith(f"{mount['namespace']}auth/")


def _list_paths(mounts: Sequence[Mount]) -> set[str]:
    return {mount["path"] for mount in mounts}
