# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""``custodes kit-record``: write the record or the content of the recovery kit to the stores of the agent."""

from __future__ import annotations

import json
import sys
import time
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, TextIO

from ..base.disk.files import read_regular
from ..base.errors import ConfigError, CustodesError, FileError
from ..services.config import enable_site_packages, read_config, switch_to_directory_owner, use_agent_proxies
from .snapshot import CONFIG

if TYPE_CHECKING:
    import argparse

    from ..report.model import Remark
    from ..vault.catalog.kit_record import KitRecord

_REQUEST = {
    "cluster_id": str,
    "versions": [str],
    "nodes": {str: str},
    "obstacle": str,
    "has_program": bool,
    "files": [str],
    "edition": dict,
    "former_stores": [dict],
    "content": {"name": str, "token": str, "replaces": bool, "known": [str]},
}
_MAX_METRICS_BYTES = 16 * 2**20


class RecordKit:
    """Record in each store which cluster the recovery kit describes. Only the playbooks need this command."""

    name = "kit-record"

    @staticmethod
    def add_arguments(parser: argparse.ArgumentParser) -> None:
        """Add this command's options."""
        parser.add_argument("--config", default=CONFIG, metavar="FILE", help="default: %(default)s")
        parser.add_argument("--record", metavar="JSON", help="default: the standard input")
        parser.add_argument("--parts", metavar="DIRECTORY", help="the token of the content, in several files")

    @staticmethod
    def run(options: argparse.Namespace, environ: Mapping[str, str], out: TextIO) -> int:
        """Read the arguments of `describe_kit` as JSON. Return the exit code. Raises ConfigError.

        The further field ``former_stores`` has the stores that get the note of a move. A request with the field
        ``content`` is one for `put_everywhere` instead.
        """
        enable_site_packages()
        from ..base.untrusted import DataError, load_json  # noqa: PLC0415
        from ..report.outcome import REMARKS, Outcome  # noqa: PLC0415
        from ..vault.backup.kit_upkeep import put_everywhere  # noqa: PLC0415
        from ..vault.backup.settings import Settings  # noqa: PLC0415
        from ..vault.catalog.kit_record import describe_kit, write_everywhere  # noqa: PLC0415 - detection runs without hvac

        config = read_config(options.config, environ)
        config.pop("heartbeat", None)
        switch_to_directory_owner(config.get("state_directory"))
        try:
            settings = Settings.from_config(config, environ)
        except CustodesError as error:
            raise ConfigError(f"{options.config}: {error}") from error
        try:
            request = load_json(options.record or sys.stdin.read(), _REQUEST)
            if content := request.get("content"):
                if options.parts:
                    content["token"] = "".join(part.read_text() for part in sorted(Path(options.parts).glob("part-*")))
                has_changed, problems = put_everywhere([one.options for one in settings.destinations], content)
                out.write(json.dumps({"changed": has_changed, "problems": problems}) + "\n")
                return Outcome([], " ".join(problems)).exit_code
            former = request.pop("former_stores", None) or []
            record = describe_kit(**request)
        except (DataError, TypeError) as error:
            raise ConfigError(f"Cannot use the record: {error}. Nothing was changed.") from error
        stores = [destination.store for destination in settings.destinations]
        # The notes come first, because a former store may be a current one under another name.
        remarks = _leave_notes(former, record, [store.label for store in stores])
        has_changed, problems = write_everywhere(stores, record, time.time())
        if settings.metrics_file and not problems:
            _end_alert(str(settings.metrics_file))
        result = {"changed": has_changed, "problems": problems, REMARKS: [remark.to_dict() for remark in remarks]}
        out.write(json.dumps(result) + "\n")
        return Outcome(remarks, " ".join(problems)).exit_code


def _leave_notes(former: list[dict[str, Any]], record: KitRecord, moved_to: list[str]) -> list[Remark]:
    from ..report.model import OpenPoint  # noqa: PLC0415
    from ..vault.catalog.kit_record import explain_missing_note, leave_note  # noqa: PLC0415
    from ..vault.stores.spec import StoreSpec  # noqa: PLC0415

    remarks: list[Remark] = []
    use_agent_proxies(former)
    for store in map(StoreSpec, former):
        try:
            leave_note(store, record, moved_to, time.time())
        except FileError as error:
            remarks.append(OpenPoint(explain_missing_note(store.label, error)))
    return remarks


def _end_alert(path: str) -> None:
    """Remove the verdict on the previous kit from the metrics, because the next backup may be a day away."""
    from ..base.host import textfile  # noqa: PLC0415

    with suppress(OSError, FileError):
        lines = read_regular(path, _MAX_METRICS_BYTES).decode(errors="replace").splitlines(keepends=True)
        kept = [line for line in lines if not _reports_outdated_kit(line)]
        if kept != lines:
            textfile.write(path, "".join(kept))


def _reports_outdated_kit(line: str) -> bool:
    return line.startswith("vault_snapshot_kit_outdated") and line.endswith(" 1\n")
