# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Install a set of files: compare them, validate copies, write them, show the diff, and roll them back."""

from __future__ import annotations

import tempfile
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from typing import Optional

from ..errors import CustodesError
from .files import explain
from .owned_files import Change, Content, put, read
from .paths import discard_tree, is_masked, make_temporary_directory

NOT_OURS = "(not written by this module, and not shown: it may hold secrets)\n"
"""The text that a diff shows instead of content from another author."""


def read_masked_as_empty(path: str) -> Optional[Content]:
    """Return a file as `read` does. A link to /dev/null counts as an empty file, because both mask a systemd unit."""
    return Content(b"", 0o644) if is_masked(path) else read(path)


def is_pending(change: Change) -> bool:
    """Return whether the file differs from the desired one in data, mode or a specified owner."""
    old, new = change.before, change.after
    if old is None or new is None:
        return old is not new
    return (old.data, old.mode) != (new.data, new.mode) or new.uid not in (-1, old.uid) or new.gid not in (-1, old.gid)


@contextmanager
def validation_directory(
    prefix: str, error_type: type[CustodesError], outcome: str = "Nothing was changed"
) -> Iterator[str]:
    """Yield a new directory with mode 0700 in TMPDIR, in which a program validates copies. Remove it afterwards.

    Raises `error_type` with a message that includes `outcome`.
    """
    parent = tempfile.gettempdir()
    try:
        directory = make_temporary_directory(parent, prefix)
    except OSError as error:
        raise error_type(
            f"Cannot create a temporary directory in {parent}: {explain(error)}. {outcome}. Set TMPDIR to another "
            "directory."
        ) from error
    try:
        yield directory
    finally:
        discard_tree(directory)


def apply_changes(changes: Iterable[Change]) -> None:
    """Write or delete the files in this order. Raises FileError."""
    for change in changes:
        put(change.path, change.after)


def roll_back(changes: Iterable[Change], *, require_owner: bool = True) -> None:
    """Restore the previous files with their permissions. For `require_owner` see `put`. Raises FileError."""
    for change in changes:
        put(change.path, change.before, require_owner=require_owner, is_rollback=True)


def build_diff(path: str, before: str, after: str) -> dict[str, str]:
    """Return one entry of Ansible's diff. The caller has hidden the secrets."""
    return {"before_header": path, "after_header": path, "before": before, "after": after}
