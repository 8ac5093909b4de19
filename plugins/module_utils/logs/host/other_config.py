# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read a Fluent Bit configuration that this collection did not write, far enough to name its plugins and fields.

Hosts have no YAML library, so the YAML format is read line by line. Only an Entry may contain a secret.
"""

from __future__ import annotations

import glob
import os
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Optional

from ...base.disk.files import read_regular
from ...base.untrusted import MAX_BYTES

_CLASSIC_SECTION = re.compile(r"(?im)^\s*\[(\w+)\]")
_YAML_LIST = re.compile(
    r"(?m)^( *)(inputs|filters|outputs|parsers|includes): *(?:#.*)?\n((?:(?:\1[ -].*| *(?:#.*)?)\n)*)"
)
_PROCESSORS = re.compile(r"(?m)^( *)processors:.*\n(?:\1 .*\n)*")
_PARSERS_FILE = re.compile(r"(?im)^\s*parsers_file:?[ \t]+(\S+)")


@dataclass
class Entry:
    """The text of one section. `kind` is a plural such as inputs."""

    kind: str
    text: str = field(repr=False)

    def get(self, option: str) -> str:
        """Return the first word of an option's value, or "" if the option is not set."""
        return _find_value(_PROCESSORS.sub("", self.text), option)

    def is_on(self, option: str) -> bool:
        """Return whether a Boolean option is set to true."""
        return self.get(option).lower() in ("on", "true", "yes")

    def has_processors(self) -> bool:
        """Return whether the section has processors, whose options the other methods ignore."""
        return _PROCESSORS.search(self.text) is not None

    def list_words(self, *options: str) -> list[list[str]]:
        """Return the words of each value of these options, which may be repeated or have a YAML list."""
        pattern = rf"(?im)(?:^[ \t]*|[{{,] *)(?:{'|'.join(options)})(?::|[ \t])(.*)((?:\n *- .*)*)"
        values: list[str] = []
        for first, items in re.findall(pattern, _PROCESSORS.sub("", self.text)):
            # In YAML's flow style, the next option follows on the same line.
            value = re.split(r", *[\w.]+: | #", first)[0].strip(" \t}")
            values += value.strip("[]").split(",") if value.startswith("[") else [value]
            values += re.findall(r"- ([^#\n]*)", items)
        words = [[word.strip("'\"") for word in value.split()] for value in values]
        return [one for one in words if one]


@dataclass
class Pipeline:
    """The files of a configuration, and a short description of each input and output.

    `lossy_outputs` are the outputs to a host that drop lines after at most three retries.
    """

    files: list[str] = field(default_factory=list)
    inputs: list[str] = field(default_factory=list)
    outputs: list[str] = field(default_factory=list)
    lossy_outputs: list[str] = field(default_factory=list)
    entries: list[Entry] = field(default_factory=list)


def find_config(command: Sequence[str]) -> Optional[str]:
    """Return the configuration file in a command line of Fluent Bit."""
    files = _list_arguments(command, "-c", "--config")
    return files[-1] if files else None


def read(command: Sequence[str], root: str) -> Pipeline:
    """Return the pipeline that a command line runs. `root` is used as "/". A file that is unreadable adds nothing."""
    pipeline = Pipeline()
    pipeline.inputs += [name.partition(":")[0] for name in _list_arguments(command, "-i", "--input")]
    pipeline.outputs += [name.partition(":")[0] for name in _list_arguments(command, "-o", "--output")]
    config = find_config(command)
    if config:
        _read_file(config, root.rstrip("/"), pipeline)
    return pipeline


def _list_arguments(command: Sequence[str], short: str, long: str) -> list[str]:
    return re.findall(rf"(?:^| )(?:{short} ?|{long}[ =])([^\s'\";]+)", " ".join(command))


def _read_file(path: str, root: str, pipeline: Pipeline) -> None:
    if path in pipeline.files:
        return
    pipeline.files.append(path)
    text = _read_text(root + path)
    for name in _PARSERS_FILE.findall(text):
        parsers = os.path.join(os.path.dirname(path), name.strip("'\""))
        pipeline.entries += [Entry(*parsed) for parsed in _parse(parsers, _read_text(root + parsers))]
    for kind, entry in _parse(path, text):
        pipeline.entries.append(Entry(kind, entry))
        if kind == "inputs":
            pipeline.inputs.append(_describe(entry, "path", "port"))
        elif kind == "outputs":
            pipeline.outputs.append(_describe(entry, "host", "bucket"))
            retries = _find_value(entry, "retry_limit").lower() or "1"
            if _find_value(entry, "host") and retries in ("no_retries", "0", "1", "2", "3"):
                pipeline.lossy_outputs.append(_describe(entry, "host"))
        elif kind == "includes":
            pattern = os.path.join(os.path.dirname(path), entry.strip(" \n'\""))
            for included in sorted(glob.glob(root + pattern)):
                _read_file(included.removeprefix(root), root, pipeline)


def _read_text(path: str) -> str:
    try:
        content = read_regular(os.path.realpath(path), MAX_BYTES)
    except OSError:
        return ""
    return content.decode("utf-8-sig", errors="replace").replace("\r", "") + "\n"


def _parse(path: str, text: str) -> Iterator[tuple[str, str]]:
    return _parse_yaml(text) if path.endswith((".yaml", ".yml")) else _parse_classic(text)


def _parse_classic(text: str) -> Iterator[tuple[str, str]]:
    parts = _CLASSIC_SECTION.split(text)
    for name, body in zip(parts[1::2], parts[2::2]):
        yield f"{name.lower()}s", body
    for pattern in re.findall(r"(?im)^\s*@INCLUDE\s+(\S+)", text):
        yield "includes", pattern


def _parse_yaml(text: str) -> Iterator[tuple[str, str]]:
    for _indent, kind, body in _YAML_LIST.findall(text):
        first_item = re.search(r"(?m)^ *- ", body)
        if first_item:
            for entry in re.split(rf"(?m)^{first_item[0]}", body)[1:]:
                yield kind, entry


def _describe(entry: str, *details: str) -> str:
    """Return the plugin's name, with the first of the options `details` that is set."""
    name = _find_value(entry, "name") or "unnamed"
    values = [value for option in details if (value := _find_value(entry, option))]
    # A host may start with a user and a password.
    return f"{name} ({values[0].rpartition('@')[2]:.100})" if values else name


def _find_value(entry: str, option: str) -> str:
    match = re.search(rf"(?im)(?:^[ \t]*|[{{,] *){option}:?[ \t]+['\"]?([^\s'\"}}]+)", entry)
    return match[1].rstrip(",") if match else ""
