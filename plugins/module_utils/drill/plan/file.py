# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write drill.yml and its CA files. The file that the operator has reviewed is never replaced."""

from __future__ import annotations

import textwrap
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from ...base.disk.files import new_file, read_regular
from ...base.text import escape_line
from ...base.untrusted import MAX_BYTES
from ...vault.kit.yaml_text import format_yaml
from .draft import Draft
from .hosts import Json
from .proposal import CaFiles, Proposal
from .values import FORMAT, VARIABLE

NAME, FOUND_NAME = "drill.yml", "drill.found.yml"

_WIDTH = 116
_HEAD = """\
---
# The parts of the drill, as a rehearsal has found them. Review this file, and load it with -e @drill.yml.
# Delete a part or a host that the drill must leave alone. Each variable dr_drill_* that you set wins over this plan.
"""


def write_plan(directory: Path, draft: Draft, ca_files: CaFiles) -> Path:
    """Write the plan, and return its path. That is FOUND_NAME if NAME has another content. Raises FileError."""
    text = format_plan(draft)
    for path, pem in ca_files.contents.items():
        if str(path) in text:
            _write(directory / path.name, pem)
    path = directory / NAME
    if path.exists() and not _has_content(path, text):
        path = directory / FOUND_NAME
    _write(path, text)
    return path


def format_plan(draft: Draft) -> str:
    """Return the text of the file."""
    lines = [f"{VARIABLE}:", f"  format: {FORMAT}", *_format_values(draft.shared, "  ")]
    for name, proposal in draft.proposals.items():
        lines += ["", *_format_part(name, proposal)]
    to_type = dict(proposal.to_type for proposal in draft.proposals.values() if proposal.values and proposal.to_type)
    if to_type:
        lines += ["", "# Only you know these values (docs/guides/drills.md). Keep a token in an encrypted file."]
        lines += [f"# {name}: {example}" for name, example in to_type.items()]
    return _HEAD + "\n".join(lines) + "\n"


def _format_part(name: str, proposal: Proposal) -> Iterator[str]:
    if proposal.is_absent:
        yield from _comment(f"{name}: not found on the hosts.")
    elif proposal.lacks:
        yield from _comment(f"{name}: lacks {proposal.lacks}.")
    else:
        for sentence in (f"Covers {proposal.covers}.", *proposal.notes):
            yield from _comment(sentence)
        yield f"  {name}:"
        yield from _format_values(proposal.values, "    ")


def _format_values(values: Json, indent: str) -> Iterator[str]:
    for name, value in values.items():
        line = f"{indent}{name}: {format_yaml(value)}"
        if len(line) <= _WIDTH or not isinstance(value, (dict, list)):
            yield line
        elif isinstance(value, list):
            yield f"{indent}{name}:"
            yield from (f"{indent}  - {format_yaml(item)}" for item in value)
        else:
            yield f"{indent}{name}:"
            # A key can come from a host.
            entries = {key if key.isidentifier() else format_yaml(key): item for key, item in value.items()}
            yield from _format_values(entries, f"{indent}  ")


def _comment(text: str) -> list[str]:
    """The text can come from a host, so it must not be able to end the comment."""
    plain = escape_line(text).encode("ascii", "backslashreplace").decode()
    prefix = "  # "
    return textwrap.wrap(plain, _WIDTH, initial_indent=prefix, subsequent_indent=prefix, break_on_hyphens=False)


def _has_content(path: Path, text: str) -> bool:
    with suppress(OSError):
        return read_regular(path, MAX_BYTES) == text.encode()
    return False


def _write(path: Path, text: str) -> None:
    if not _has_content(path, text):
        with new_file(path) as file:
            file.write(text.encode())
