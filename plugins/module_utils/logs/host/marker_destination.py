# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose a place for the marker line that an input of the pipeline reads.

The first input that can carry the line wins: the journal, a new file that matches a wildcard, a syslog or OTLP port
without TLS, or an existing file that an input names.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import product
from typing import Any, Optional

from ...base.errors import LogsError
from ...net.addresses import to_connectable
from .. import marker
from ..config import inputs, local_file, option_types
from ..config.formats import Section
from ..config.listeners import PORTS
from . import other_config
from .tailed_files import WILDCARD, Search, Tail, is_searchable

NO_DESTINATION = (
    "Cannot verify log delivery: no input can take a marker line. No input reads the journal or listens without "
    "TLS, and no path matches a file that can be safely created or extended in an existing directory. Nothing was "
    "changed. Create the directory of a path, add {type: journal} to fluent_bit_inputs, or set "
    "log_pipeline_marker_file (in a drill, dr_drill_logs_marker_file) to a file whose lines reach Fluent Bit."
)

_CONTAINER = f"marker-{'0' * 64}"
_FILLERS = {
    "plain": (marker.FILE_NAME, f"{marker.FILE_NAME}.log", ""),
    "cri": (
        f"{marker.FILE_NAME}_custodes_{_CONTAINER}",
        f"{marker.FILE_NAME}_custodes_{_CONTAINER}.log",
        f"custodes_{_CONTAINER}",
        marker.FILE_NAME,
        _CONTAINER,
        "",
    ),
}
"""Texts that can replace a * in a file name, for each format of the line."""
_MAX_STARS = 4
_MAX_DIRECTORIES = 100
_KUBELET_NAME = re.compile(r"[^_]+_[^_]+_[^_]+-[0-9a-f]{64}\.log")


def choose(sections: Sequence[Section]) -> Optional[marker.Destination]:
    """Return the destination that disturbs other programs least, or None if no input can take a marker."""
    return next(_list_destinations(sections), None)


def choose_for_other(pipeline: other_config.Pipeline) -> marker.Destination:
    """Return the destination for a pipeline that this collection did not write.

    The TLS settings and the framing of its listeners are unknown. The journal is the last resort, because it may
    reach the pipeline in a way that the inputs do not show.
    """
    sections = []
    for description in pipeline.inputs:
        name, _space, detail = description.partition(" ")
        if name in ("systemd", "tail"):
            sections.append({"name": name, "path": detail[1:-1]})
    return choose(sections) or marker.Journal()


def build_planned(specs: Sequence[Mapping[str, Any]]) -> list[Section]:
    """Return the sections for inputs in the form of fluent_bit_inputs. Raises LogsError."""
    converted = [option_types.convert_input(number, spec).options for number, spec in enumerate(specs)]
    return inputs.build_inputs({"inputs": converted, "local_file": {"path": local_file.DIRECTORY}})


def _list_destinations(sections: Sequence[Section]) -> Iterator[marker.Destination]:
    if any(section["name"] == "systemd" for section in sections):
        yield marker.Journal()
    tails = [section for section in sections if section["name"] == "tail"]
    for section in tails:
        yield from filter(_is_writable, _list_own_files(section))
    for section in sections:
        if section["name"] in PORTS and section.get("tls") != "on":
            host = to_connectable(section["listen"])
            yield marker.Listener(section["name"], host, int(section["port"]), section.get("format", ""))
    for section in tails:
        yield from filter(_is_writable, _list_named_files(section))


def _list_own_files(section: Section) -> Iterator[marker.File]:
    tail = Tail(section)
    for pattern in filter(is_searchable, tail.patterns):
        parent, name_pattern = pattern.rsplit("/", 1)
        line_format = _get_format(section, pattern)
        names = list(_invent_names(name_pattern, line_format))
        directories = [path for path in Search(parent).paths if os.path.isdir(path)]
        for directory, name in product(directories[:_MAX_DIRECTORIES], names):
            path = f"{directory}/{name}"
            if tail.reads(path):
                yield marker.File(path, line_format)


def _invent_names(pattern: str, line_format: str) -> Iterator[str]:
    first, *others = pattern.split("*")
    if not 0 < len(others) <= _MAX_STARS:
        return
    for fillers in product(_FILLERS[line_format], repeat=len(others)):
        name = first + "".join(filler + text for filler, text in zip(fillers, others))
        # A set of characters becomes its first member.
        name = re.sub(r"\[(.)[^\]]*\]", r"\1", name).replace("?", "x")
        has_valid_form = line_format == "plain" or _KUBELET_NAME.fullmatch(name)
        if name.count(marker.FILE_NAME) == 1 and has_valid_form:
            yield name


def _list_named_files(section: Section) -> Iterator[marker.File]:
    tail = Tail(section)
    for path in filter(is_searchable, tail.patterns):
        if not WILDCARD.search(path) and os.path.isfile(path) and tail.reads(path):
            yield marker.File(path, _get_format(section, path))


def _get_format(section: Section, pattern: str) -> str:
    is_of_kubelet = os.path.dirname(pattern) == os.path.dirname(inputs.CONTAINERS)
    return "cri" if is_of_kubelet or section.get("tag") == "containers" else "plain"


def _is_writable(file: marker.File) -> bool:
    try:
        file.check()
    except LogsError:
        return False
    return True
