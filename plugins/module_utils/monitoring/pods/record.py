# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Remember in the PrometheusRule what its rules watch. A system that a later run does not find may have failed."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass, field

from ...base.errors import AlertingError
from ...base.formats import check_format
from ...base.untrusted import load_json
from ...net.kubernetes_objects import Object, get_field
from .workloads import Workload

ANNOTATION = "custodes/watched"
FORMAT = 1
_BY_KIND = {str: [str]}
_SCHEMA = {"prometheus": str, "components": [str], "jobs": _BY_KIND, "instances": _BY_KIND, "containers": _BY_KIND}


@dataclass
class Record:
    """The systems of one Prometheus resource.

    Attributes:
        components, jobs: those that the metrics have shown, apart from the workloads.
        instances, containers: the targets of each kind that shares a job with other systems.
    """

    prometheus: str
    workloads: list[Workload] = field(default_factory=list)
    components: list[str] = field(default_factory=list)
    jobs: dict[str, list[str]] = field(default_factory=dict)
    instances: dict[str, list[str]] = field(default_factory=dict)
    containers: dict[str, list[str]] = field(default_factory=dict)

    def select(self, kind: str) -> list[Workload]:
        """Return the workloads of a kind."""
        return [one for one in self.workloads if one.kind == kind]

    def list_jobs(self, kind: str) -> list[str]:
        """Return all jobs of a kind."""
        of_workloads = [one.job for one in self.select(kind) if one.job]
        return sorted({*self.jobs.get(kind, ()), *of_workloads})

    def format(self) -> str:
        """Return the value of the annotation."""
        return json.dumps({"format": FORMAT, **asdict(self)}, sort_keys=True)


def read_record(rules: Object | None, prometheus: str) -> Record:
    """Return the record of the installed PrometheusRule, or an empty one. Raises AlertingError and FileError."""
    text = get_field(rules, "metadata", "annotations", ANNOTATION)
    if not text:
        return Record(prometheus)
    source = f"the annotation {ANNOTATION} of the PrometheusRule"
    try:
        saved = load_json(text, _SCHEMA)
        check_format(saved, source, FORMAT)
        workloads = [Workload(**one) for one in saved["workloads"]]
        return Record(workloads=workloads, **{name: saved[name] for name in _SCHEMA})
    except (ValueError, KeyError, TypeError) as error:
        raise AlertingError(f"Cannot read {source}: {error}. Delete that annotation.") from error
