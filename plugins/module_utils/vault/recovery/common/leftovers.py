# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Remove the snapshots and the keys that a successful recovery no longer needs."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from ....base.disk.files import explain, read_json
from ....base.disk.paths import remove_tree
from ....base.errors import FileError
from ....report.model import OpenPoint
from ..engine.context import Context
from ..engine.journal import DOWNLOADS, IS_TEMPORARY


def remove_leftovers(context: Context) -> None:
    """Remove them, also those of earlier attempts. A file that remains is an open point."""
    if context.run.check_mode:
        return
    for path in _find_leftovers(context):
        try:
            remove_tree(path)
        except OSError as error:
            context.report(OpenPoint(f"Cannot remove {path}: {explain(error)}. Remove it yourself."))


def _find_leftovers(context: Context) -> Iterator[Path]:
    settings, downloads = context.settings, context.directory / DOWNLOADS
    sources = [store["path"] for store in settings.stores if store.is_directory]
    if settings.request.is_path:
        sources.append(settings.snapshot)
    # The operator's own file may be the last copy.
    if not any(Path(source).resolve().is_relative_to(downloads.resolve()) for source in sources):
        yield downloads
    for file in sorted(context.directory.glob("init*.json")):
        # A file without this field may have the only keys of a real cluster.
        with suppress(FileError, OSError):
            if read_json(file).get(IS_TEMPORARY):
                yield file
