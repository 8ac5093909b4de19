# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The tasks of the role fluent_bit. Its meta/argument_specs.yml describes the options."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field
from typing import Annotated, Any, Literal

from ..base.door.marks import FilePath, Flat, Secret, on_host
from ..base.door.tasks import HostTask
from ..base.durations import WHOLE_SECONDS
from . import pipeline
from .host.takeover import Service

ROOT = "/"
"""The directory that is used as "/". Tests replace it."""


@dataclass(frozen=True, repr=False)
class Settings:
    """The options that hosts and pods have in common.

    Attributes:
        ca_certificates: PEM by the alias of an output. An absolute ``ca_file`` that exists on the host wins.
        binary: the program that validates the configuration. If it is missing, a note says so.
    """

    primary: dict[str, Any]
    secondary: dict[str, Any]
    inputs: Sequence[dict[str, Any]] = ()
    s3: dict[str, Any] = field(default_factory=dict)
    local_file: dict[str, Any] = field(default_factory=dict)
    redact: Sequence[object] = ()
    snippet: dict[str, Any] = field(default_factory=dict)
    queue_max_bytes: int = 3_000_000_000
    outage_seconds: Annotated[int, {"type": WHOLE_SECONDS}] = 14400
    bytes_per_second: int = 100_000
    storage_path: FilePath = "/var/lib/fluent-bit/storage"
    metrics_listen: str | None = None
    metrics_port: int = 2020
    secrets: Secret[dict[str, Any]] = field(default_factory=dict)
    ca_certificates: dict[str, str] = field(default_factory=dict)
    format: Literal["yaml", "classic"] = "yaml"
    config_directory: FilePath = "/etc/fluent-bit"
    binary: FilePath = "/opt/fluent-bit/bin/fluent-bit"
    state: Literal["present", "absent"] = "present"


@on_host
def check_service(task: HostTask, config: FilePath) -> dict[str, Any]:
    """Stop before the role changes a host that ships logs with its own Fluent Bit. Return whether one ``exists``."""
    service = Service(task.run_program, "/")
    service.reject_drop_in(config)
    task.consent.require(*service.list_takeover_risks())
    state = service.read_state()
    return {"exists": state.is_running or bool(state.unit_file)}


@on_host
def configure_host(
    task: HostTask,
    settings: Flat[Settings],
    unit: str | None = None,
    dead_letter_max_bytes: int = 0,
    is_new_service: bool = False,
) -> dict[str, Any]:
    """Write the files, restart Fluent Bit, and wait until its metrics show both outputs. A failure restores all files.

    Args:
        unit: the content of fluent-bit.service. Without it, the service is not managed.
        dead_letter_max_bytes: Fluent Bit 5.1 does not enforce this limit, so it needs the role's timer.
        is_new_service: whether this run has installed the package. A service that the package has started is no risk.
    """
    options = {"unit": unit, "dead_letter_max_bytes": dead_letter_max_bytes, "is_new_service": is_new_service}
    return _configure(task, {**asdict(settings), **options, "manifest": None})


@on_host
def write_manifest(
    task: HostTask, settings: Flat[Settings], manifest: FilePath, namespace: str | None = None
) -> dict[str, Any]:
    """Write the configuration as a ConfigMap. With the `namespace` of the Helm chart, also write the chart's values."""
    return _configure(task, {**asdict(settings), "manifest": manifest, "namespace": namespace, "unit": None})


def _configure(task: HostTask, params: Mapping[str, Any]) -> dict[str, Any]:

    result = pipeline.configure(params, task.run_program, task.consent, check_mode=task.check_mode, root=ROOT)
    task.report(*result.pop("remarks"))
    return result
