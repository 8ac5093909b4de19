# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the open points, the notes and the answers of a run, until its job shows them.

Each task has its own process, so the tasks share files in the private directory of the run, which Ansible removes.
Each host of a fleet can add remarks, so they are only appended. A remark must have no secret.
"""

from __future__ import annotations

import atexit
import fcntl
import hmac
import json
import secrets
from collections.abc import Container, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import asdict, dataclass, field, replace
from itertools import chain
from multiprocessing import parent_process
from pathlib import Path
from typing import BinaryIO

from ansible import constants
from ansible.utils.display import Display

from ..module_utils.base.text import escape_line, join_names
from ..module_utils.base.untrusted import load_json
from ..module_utils.report.model import Note, OpenPoint, Remark, load_remark
from ..module_utils.report.terminal import Line, render_remarks
from .terminal.prompts import ask

_KINDS = (OpenPoint.kind, Note.kind)
_HAS_EXIT_HANDLER = parent_process() is None
"""ansible-playbook imports the action of a task before its worker starts, but not one that meta/runtime.yml selects."""


@dataclass
class _State:
    """The content of the file "state".

    Attributes:
        is_in_job: a playbook of the collection has begun, and will show the remarks at its end.
        answers: the operator's answers by their questions.
        secret: the seed of `get_secret`.
        shown: the text of each note that is on the screen already.
    """

    is_in_job: bool = False
    answers: dict[str, str] = field(default_factory=dict)
    secret: str = ""
    shown: list[str] = field(default_factory=list)


def _locate(name: str) -> Path:
    return Path(constants.DEFAULT_LOCAL_TMP, f"custodes-run-{name}")


@contextmanager
def _open(name: str) -> Iterator[BinaryIO]:
    # Not through base/: the directory is private to this run.
    with _locate(name).open("a+b") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        file.seek(0)
        yield file


def _take_entries(kind: str, hosts: Container[str] | None = None) -> list[dict[str, str]]:
    """Remove and return the remarks of these hosts, or of all. Each is a line of JSON with its ``host``."""
    taken = []
    with _open(kind) as file:
        lines = file.readlines()
        file.truncate(0)
        for line in lines:
            entry = load_json(line, surrogates=True)
            if hosts is None or entry["host"] in hosts:
                taken.append(entry)
            else:
                file.write(line)
    return taken


@contextmanager
def _open_state() -> Iterator[_State]:
    with _open("state") as file:
        state = _State(**load_json(file.read() or b"{}", surrogates=True))
        yield state
        file.truncate(0)
        file.write(json.dumps(asdict(state)).encode())


def begin_job() -> None:
    """Let the open points of all later tasks wait for `end_job`."""
    with _open_state() as state:
        state.is_in_job = True


def is_in_job() -> bool:
    """Return whether a playbook of the collection will show the remarks."""
    with _open_state() as state:
        return state.is_in_job


def report(*remarks: Remark, host: str = "") -> None:
    """Add remarks to the result of the run. The text of a remark about a `host` does not name it."""
    if not _HAS_EXIT_HANDLER:
        notes = omit_shown(_name_hosts(one, [host]) for one in remarks if isinstance(one, Note))
        show_lines(render_remarks(notes))
        mark_shown(notes)
        remarks = tuple(one for one in remarks if not isinstance(one, Note))
    for remark in remarks:
        with _open(remark.kind) as file:
            file.write(json.dumps({**remark.to_dict(), "host": host}).encode() + b"\n")


def end_job() -> list[Remark]:
    """Return the remarks for the caller to show. One that is equal for several hosts stands once, with their names."""
    with _open_state() as state:
        state.is_in_job = False
    hosts: dict[Remark, set[str]] = {}
    for entry in chain.from_iterable(map(_take_entries, _KINDS)):
        hosts.setdefault(load_remark(entry), set()).add(entry["host"])
    return [_name_hosts(remark, names) for remark, names in hosts.items()]


def mark_shown(remarks: Iterable[Remark]) -> None:
    """Keep these notes from appearing on the screen again."""
    with _open_state() as state:
        state.shown += [remark.text for remark in remarks if isinstance(remark, Note)]


def omit_shown(remarks: Iterable[Remark]) -> list[Remark]:
    """Return the remarks without the notes of `mark_shown`, which may begin with a host now. An open point stays."""
    with _open_state() as state:
        shown = tuple(state.shown)
    return [remark for remark in remarks if not (isinstance(remark, Note) and remark.text.endswith(shown))]


def _name_hosts(remark: Remark, hosts: Iterable[str]) -> Remark:
    names = sorted(filter(None, hosts))
    return replace(remark, text=f"{join_names(names)}: {remark.text}") if names else remark


def take_open_points(host: str) -> list[Remark]:
    """Return the open points of a host and of the controller, for the caller to show."""
    return list(map(load_remark, _take_entries(OpenPoint.kind, (host, ""))))


def ask_once(question: str, host: str = "") -> str | None:
    """Return the answer, or None if no operator can answer. A question that is equal for many hosts is asked once."""
    place = f"On {escape_line(host)}, and on each other host of this run with the same risk:\n" if host else ""
    with _open_state() as state:
        answer = state.answers.get(question) or ask(place + question, is_secret=False)
        if answer and answer.strip().lower() in ("yes", "no"):
            state.answers[question] = answer
    return answer


def get_secret(purpose: str, size: int) -> str:
    """Return up to 32 random bytes in hexadecimal. All hosts of this run get the same ones for a purpose."""
    with _open_state() as state:
        state.secret = state.secret or secrets.token_hex(32)
        return hmac.digest(state.secret.encode(), purpose.encode(), "sha256")[:size].hex()


def keep_file(name: str, text: str) -> str:
    """Return the path of a private file on the controller with this text. It ends with the run."""
    with _open(name) as file:
        file.truncate(0)
        file.write(text.encode())
    return str(_locate(name))


def show_lines(lines: Iterable[Line]) -> None:
    """Print rendered lines."""
    for line in lines:
        Display().display(line.text, color=line.color)


@atexit.register
def _show_rest() -> None:
    """Show the remarks of a run that has failed before its result, and the notes of a role in a user's playbook.

    A worker ends without these handlers.
    """
    if any(_locate(kind).exists() for kind in _KINDS):
        show_lines(render_remarks(omit_shown(end_job())))
