# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the alerts about a new target or job from firing until it has worked once, or until its deadline.

The playbooks may run in any order, so a target can be in the inventory before it exists. The deadline keeps one that
never starts from staying unnoticed. The rule file has the deadlines in a comment, for the next run.

If Prometheus stops for more than an hour before the deadline, the target must work once more.
"""

from __future__ import annotations

import json
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from typing import Any, NamedTuple

from ...base.errors import AlertingError, FileError
from ...base.formats import check_format
from ...base.untrusted import load_json
from .declarations import Rule, RuleFile, map_rules
from .rules import DEFAULT_COMPONENT, rename_jobs, restrict_instances

FORMAT = 1
TARGET, SCANNER, BACKUP, CANARY = "target", "scanner", "backup", "canary"
GRACE_SECONDS = 86400

_NEVER = 2**33
_RECORD = "# Deadlines of the new targets, for the next run: "
_NEW, _STARTED = "security:new:info", "security:started:info"
_INITIALIZED = 'probe_http_status_code{job="vault-health"} > 0 != 501'
_HAS_RESPONDED = (
    'up{job=~"prometheus|alertmanager|node|fluent-bit"} == 1 or probe_success{job="loki-ready"} == 1 '
    f'or {_INITIALIZED} or up{{job="vault"}} and on (instance) (vault_core_unsealed == 1 '
    f'or label_replace({_INITIALIZED}, "instance", "$1", "instance", "https?://([^/]+)/.*"))'
)

Deadlines = Mapping[str, int]
"""The Unix time until which each subject is awaited, by `Subject.key`."""


class Subject(NamedTuple):
    """What is awaited. The backup and the canary have no job and no instance."""

    kind: str
    job: str = ""
    instance: str = ""

    @property
    def key(self) -> str:
        """The name in the record."""
        return "/".join(self)


class _Kind(NamedTuple):
    """`evidence` shows that a subject has started. `labels` connect it with the `alerts` that wait for it."""

    evidence: str
    labels: str
    alerts: tuple[str, ...]


_TARGET_ALERTS = (
    *("PrometheusDown", "AlertmanagerDown", "MonitoringTargetDown", "LogPipelineDown", "LokiNotReady"),
    *("VaultDown", "VaultSealed", "VaultNodeLost"),
)
_KINDS = {
    TARGET: _Kind(_HAS_RESPONDED, "job, instance", _TARGET_ALERTS),
    SCANNER: _Kind("host_detection_last_run_timestamp_seconds", "job, instance", ("HostDetectionMissing",)),
    BACKUP: _Kind("vault_snapshot_last_run_timestamp_seconds", "", ("VaultSnapshotMetricsMissing",)),
    CANARY: _Kind("vault_canary_last_run_timestamp_seconds", "", ("VaultCanarySilent",)),
}


def plan(
    subjects: Collection[Subject],
    optional: Collection[Subject],
    before: Deadlines,
    now: float,
    installed: Collection[Subject] = (),
) -> dict[str, int]:
    """Return the deadlines. A known subject keeps its own, and an `optional` one is awaited without an end.

    A new subject that is `installed` is not awaited, because its silence is a failure.
    """
    known = {subject.key: 0 for subject in installed}
    known.update({key: deadline for key, deadline in before.items() if deadline != _NEVER})
    deadlines = {subject.key: known.get(subject.key, int(now) + GRACE_SECONDS) for subject in subjects}
    deadlines.update({subject.key: _NEVER for subject in optional})
    if deadlines == before:
        return deadlines
    # The rules change anyway, so the expired subjects can leave them.
    return {key: deadline if deadline > now else 0 for key, deadline in deadlines.items()}


def format_record(deadlines: Deadlines) -> str:
    """Return the comment for the rule file."""
    return _RECORD + json.dumps({"format": FORMAT, "deadlines": deadlines}, sort_keys=True)


def read_record(rules: str) -> Deadlines:
    """Return the deadlines in the text of a rule file. Raises AlertingError."""
    comment = re.search(rf"(?m)^{_RECORD}(.*)", rules)
    if comment is None:
        return {}
    try:
        record = load_json(comment[1], {"deadlines": {str: int}})
        check_format(record, "the deadlines in the rule file", FORMAT)
        return dict(record["deadlines"])
    except (ValueError, KeyError, FileError) as error:
        raise AlertingError(
            f"Cannot read the comment about the deadlines in the rule file: {error}. Nothing was changed. Delete it."
        ) from error


def hold_alerts(rules: RuleFile, deadlines: Deadlines, job_names: Mapping[str, Any]) -> dict[str, Any]:
    """Return the rules in which the alerts wait for these subjects. `job_names` has the actual names of the jobs."""
    new = _select_new(deadlines)

    def hold(rule: Rule) -> Rule:
        name = next((name for name in new if rule.get("alert") in _KINDS[name].alerts), None)
        if name is None:
            return rule
        unless = f"unless on ({_KINDS[name].labels})"
        waiting = f'{_NEW}{{awaits="{name}"}} {unless} {_STARTED}{{awaits="{name}"}}'
        return {**rule, "expr": f"({rule['expr']}) {unless} ({waiting})"}

    records = [record for name in new for record in _iter_records(name, new[name])]
    records = [{**record, "expr": rename_jobs(record["expr"], job_names)} for record in records]
    first, *others = map_rules(rules, hold)["groups"]
    return {"groups": [{**first, "rules": [*records, *first["rules"]]}, *others]}


def _select_new(deadlines: Deadlines) -> dict[str, str]:
    """Return, by kind, an expression with a series for each subject before its deadline."""
    groups = defaultdict(list)
    for key, deadline in sorted(deadlines.items()):
        subject = Subject(*key.split("/", 2))
        if deadline:
            groups[subject.kind, subject.job, deadline].append(subject.instance)
    terms = defaultdict(list)
    for (kind, job, deadline), instances in groups.items():
        is_early = f"vector(time()) < {deadline}"
        targets = restrict_instances(f'up{{job="{job}"}}', {job: instances})
        terms[kind].append(f"{targets} and on () {is_early}" if job else is_early)
    return {kind: " or ".join(texts) for kind, texts in terms.items()}


def _iter_records(name: str, new: str) -> Iterator[Rule]:
    kind, labels = _KINDS[name], {"awaits": name, "component": DEFAULT_COMPONENT}
    yield {"record": _NEW, "expr": f"group by ({kind.labels}) ({new})", "labels": labels}
    # The series remembers itself, because a window of a day would load too many samples.
    has_started = f'{kind.evidence} or last_over_time({_STARTED}{{awaits="{name}"}}[1h])'
    expression = f'{_NEW}{{awaits="{name}"}} and on ({kind.labels}) ({has_started})'
    yield {"record": _STARTED, "expr": expression, "labels": labels}
