# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the stored lines that a new configuration would delete or leave behind.

`sections` is the result of fluent_bit.build_sections(), and `installed` is the text of the installed configuration.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from ...report.model import Fix, Note
from ...report.risks import Risk
from ..config.formats import Section, parse_sections
from ..config.queues import parse_size
from .archives import exceeds_limits

_RISK = "stored_lines_deleted"
_QUEUE_LIMIT = "storage.total_limit_size"
_ARCHIVE_LIMITS = ("rotate_max_size", "rotate_max_files", "rotate_gzip")


def list_risks(sections: Mapping[str, Any], installed: str, root: str) -> Iterator[Risk]:
    """Return a risk for each changed limit that the stored lines exceed. `root` is used as "/"."""
    root = root.rstrip("/")
    for old, new in _pair_outputs(sections["outputs"], installed):
        old_limit, limit = (parse_size(output.get(_QUEUE_LIMIT)) or 0 for output in (old, new))
        if 0 < limit < old_limit and _measure_queues(sections["service"], root) > limit:
            text = (
                f"The queues hold more than {limit} bytes, which is the new size of the {new['alias']} queue. "
                "Fluent Bit may drop its oldest lines."
            )
            advice = f"Wait until the backends have caught up, or set fluent_bit_queue_max_bytes to {old_limit}."
            yield Risk(f"{_RISK}:{new['alias']}", text, Fix(advice))
        has_other_limits = any(str(old.get(name)) != str(new.get(name)) for name in _ARCHIVE_LIMITS)
        # A new directory does not exist yet.
        with suppress(OSError):
            if new["alias"] == "local" and has_other_limits and exceeds_limits(new, root):
                text = (
                    f"The local copy in {new['path']} exceeds its new limits, so its oldest archives would be deleted."
                )
                advice = "Move the oldest archives to another directory, or raise fluent_bit_local_max_bytes."
                yield Risk(f"{_RISK}:{new['alias']}", text, Fix(advice))


def list_pod_risks(outputs: Sequence[Section], installed: str) -> Iterator[Risk]:
    """Return a risk for each limit that falls. The controller cannot see the lines that the pods have stored."""
    for old, new in _pair_outputs(outputs, installed):
        old_limit, limit = (parse_size(output.get(_QUEUE_LIMIT)) or 0 for output in (old, new))
        if 0 < limit < old_limit:
            text = (
                f"The {new['alias']} queue of each pod shrinks from {old_limit} to {limit} bytes, and the run cannot "
                "see its backlog. If a pod holds more, Fluent Bit drops its oldest lines."
            )
            advice = f"Check that the backends have caught up, or set fluent_bit_queue_max_bytes to {old_limit}."
            yield Risk(f"{_RISK}:{new['alias']}", text, Fix(advice))
        old_files, files = (int(output.get("rotate_max_files", 0)) for output in (old, new))
        if files < old_files and old.get("path") == new.get("path"):
            text = f"Each pod keeps {files} archives in {new['path']} instead of {old_files}, and deletes the oldest."
            yield Risk(f"{_RISK}:{new['alias']}", text, Fix("Copy the archives that you need from the nodes."))


def list_notes(sections: Mapping[str, Any], installed: str) -> Iterator[Note]:
    """Return a note if the local copy continues in another directory."""
    for old, new in _pair_outputs(sections["outputs"], installed):
        if new["alias"] == "local" and old.get("path") != new["path"]:
            text = (
                f"The local copy continues in {new['path']}. Its older lines stay in {old.get('path')}, where "
                "prove_log_pipeline does not read them."
            )
            yield Note(text, Fix("Delete that directory when you no longer need those lines."))


def _pair_outputs(new_outputs: Sequence[Section], installed: str) -> list[tuple[Section, Section]]:
    outputs = parse_sections(installed, "outputs")
    by_alias = {output["alias"]: output for output in outputs if "alias" in output}
    # The local copy has had other aliases, but only one file name.
    if copies := [output for output in outputs if output.get("file") == "all.log"]:
        by_alias.setdefault("local", copies[0])
    return [(by_alias[output["alias"]], output) for output in new_outputs if output.get("alias") in by_alias]


def _measure_queues(service: Section, root: str) -> int:
    """The outputs share their chunks, so this is the most that one queue can hold."""
    total = 0
    for chunk in Path(f"{root}{service['storage.path']}").glob("*/*.flb"):
        is_dead_letter = chunk.parent.name == service.get("storage.rejected.path")
        # Fluent Bit removes chunks while this runs.
        with suppress(FileNotFoundError):
            total += 0 if is_dead_letter else chunk.lstat().st_size
    return total
