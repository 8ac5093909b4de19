# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the audit files that stay on the nodes, where an intruder or a disaster takes them with the cluster."""

from __future__ import annotations

import posixpath
from collections.abc import Iterator, Sequence
from enum import Enum
from typing import NamedTuple

from ...base.text import join_names
from ...logs.host.read_files import is_read
from ...report.commands import format_playbooks
from .estate import Estate, Finding
from .hosts import Host

FINDING = "audit_log_not_shipped"


class Gap(Enum):
    """Why the pipeline of this collection does not ship a file from a node."""

    UNSEEN = "the host was not inspected, which needs SSH and root"
    NO_PIPELINE = "the log pipeline is not installed"
    NO_INPUT = "no input of the log pipeline reads it"
    STOPPED = "Fluent Bit does not run"


class Case(NamedTuple):
    """A gap, and the other shippers that run on the node."""

    gap: Gap
    others: tuple[str, ...] = ()

    @property
    def is_certain(self) -> bool:
        """Whether nothing was seen that could ship the file."""
        return self.gap is not Gap.UNSEEN and not self.others

    def describe(self) -> str:
        """Return what was seen."""
        if self.others:
            return f"{self.gap.value}, but another shipper runs, whose inputs are unknown: {', '.join(self.others)}"
        return f"{self.gap.value}, and no other known shipper runs" if self.is_certain else self.gap.value


def check_audit_log(estate: Estate) -> Iterator[Finding]:
    """Yield a finding for each audit file that the pipeline does not ship from every node."""
    if estate.hosts is None or estate.cluster.pods:
        return
    nodes = [host for host in estate.hosts if host.is_node]
    seen = {path for node in nodes for path in node.audit_files}
    # Without a token, the servers still show their files.
    files = {device.file for device in estate.cluster.audit_devices if device.file} or seen
    for file in sorted(files):
        if not nodes:
            message = f"The audit log {file} may stay on the nodes. To check that, pass an inventory with -i."
            yield Finding(FINDING, message, checked=False)
            continue
        # An open file shows its path with the links resolved.
        names = [file, *(path for path in seen - files if posixpath.basename(path) == posixpath.basename(file))]
        cases: dict[Case, list[str]] = {}
        for node in nodes:
            if case := _find_case(node, names):
                cases.setdefault(case, []).append(node.name)
        if cases:
            yield _report(estate, file, cases)


def _find_case(node: Host, names: Sequence[str]) -> Case | None:
    shippers = node.shippers
    if shippers is None:
        return Case(Gap.UNSEEN)
    others = tuple(shippers["others"])
    if not shippers["has_pipeline"]:
        return Case(Gap.NO_PIPELINE, others)
    if not any(is_read(name, shippers["tails"]) for name in names):
        return Case(Gap.NO_INPUT, others)
    return None if shippers["is_running"] else Case(Gap.STOPPED, others)


def _report(estate: Estate, file: str, cases: dict[Case, list[str]]) -> Finding:
    other_devices = [device.name for device in estate.cluster.audit_devices if not device.file]
    is_certain = any(case.is_certain for case in cases) and not other_devices
    verb = "stays" if is_certain else "may stay"
    sentences = [f"The audit log {file} {verb} on the nodes, and would be lost with them."]
    sentences += [f"On {join_names(hosts)}, {case.describe()}." for case, hosts in cases.items()]
    if other_devices:
        sentences.append(f"It is not known where these audit devices send theirs: {join_names(other_devices)}.")
    gaps = {case.gap for case in cases}
    if Gap.NO_PIPELINE in gaps:
        sentences.append("Set fluent_bit_primary and fluent_bit_secondary, as in docs/guides/logs.md.")
    if Gap.NO_INPUT in gaps:
        sentences.append(
            f"If you set fluent_bit_inputs, or the pipeline has only the journal, list {{type: files, path: {file}, "
            "content: vault_audit} in that variable with the other inputs."
        )
    fix = "" if gaps == {Gap.UNSEEN} else format_playbooks("deploy_log_pipeline", inventory=estate.inventory)
    return Finding(FINDING, " ".join(sentences), fix, checked=is_certain)
