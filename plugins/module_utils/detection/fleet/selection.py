# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""On the controller, find out whether a run has all the hosts that the operator meant.

Ansible only warns about a source that it cannot read and about a pattern that matches nothing, and runs on the rest.
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import suppress

from ...base.disk.files import read_regular
from ...base.host.commands import NOT_STARTED, TIMED_OUT, run_program
from ...base.playbooks.inventory_files import is_encrypted
from ...base.untrusted import MAX_BYTES
from ...net.addresses import is_address
from ..findings import one_line
from .rollout import name_hosts

_MAX_SECONDS = 120
_STRICT = {"ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED": "true", "ANSIBLE_NOCOLOR": "true"}


def find_empty_patterns(patterns: Iterable[str], match: Callable[[str], Sequence[str]]) -> Iterator[str]:
    """Yield a sentence for each part of a host pattern or of --limit that selects no host of the inventory."""
    for term in dict.fromkeys(term for pattern in patterns for term in _iter_terms(pattern)):
        # A wrong exclusion only adds hosts, and a wrong intersection leaves none.
        if not term.startswith(("!", "&")) and term != "localhost" and not match(term):
            yield f"No host of the inventory matches {one_line(term)}."


def _iter_terms(pattern: str) -> Iterator[str]:
    """Split a pattern as Ansible does: at commas, or else at colons, unless it is one address."""
    terms = pattern.split(",")
    if len(terms) == 1 and not is_address(pattern):
        terms = re.findall(r"(?:[^\s:\[\]]|\[[^\]]*\])+", pattern)
    for term in filter(None, map(str.strip, terms)):
        if term.startswith("@"):
            with suppress(OSError):
                yield from os.fsdecode(read_regular(os.path.realpath(term[1:]), MAX_BYTES)).split()
        else:
            yield term


def find_unread_sources(sources: Sequence[str], hosts: Collection[str]) -> Iterator[str]:
    """Read the inventory again, because a play cannot learn that a source has failed. `hosts` are those of this run."""
    readable = [source for source in sources if _can_read_again(source)]
    if not readable:
        return
    command = [sys.executable, "-m", "ansible", "inventory", "--graph", *(f"--inventory={one}" for one in readable)]
    result = run_program(command, _STRICT, timeout=_MAX_SECONDS, has_terminal=False)
    if result.status in (TIMED_OUT, NOT_STARTED):
        yield f"Cannot check the inventory with ansible-inventory: {result.reason}."
        return
    if result.status:
        # The other lines quote the source, which may have a password.
        error_line = re.search(r"(?m)^(?:ERROR!|\[ERROR\]:) (.*)", result.stderr)
        response = error_line[1] if error_line else f"exit status {result.status}"
        yield f"Ansible cannot read the whole inventory: {one_line(response).rstrip('.')}."
        return
    listed = re.findall(r"(?m)^[ |]*\|--([^@].*)$", result.stdout)
    if missing := sorted(set(listed).difference(hosts)):
        yield f"A second reading of the inventory has hosts that this run lacks: {name_hosts(missing)}."


def is_static(source: str) -> bool:
    """Return whether a source is a plain file with hosts, and no script or configuration of an inventory plugin."""
    if os.path.isfile(source) and _can_read_again(source) and not os.access(source, os.X_OK):
        with suppress(OSError):
            return b"plugin" not in read_regular(os.path.realpath(source), MAX_BYTES)
    return False


def _can_read_again(source: str) -> bool:
    """A pipe has been used up, and another process lacks the password of an encrypted file."""
    is_pipe = os.path.exists(source) and not (os.path.isfile(source) or os.path.isdir(source))
    return not is_pipe and not source.startswith(("/dev/fd/", "/dev/stdin")) and not is_encrypted(source)
