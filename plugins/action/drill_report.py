# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write a report covering all drills. The plugin runs on the controller, which has the records and Jinja2."""

from __future__ import annotations

from datetime import date, datetime, timezone
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import (
    explain,
    new_file,
    read_regular,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError, FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.untrusted import MAX_BYTES
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history import chain
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history.report import (
    render_checked,
    render_html,
    render_markdown,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action

SPEC: dict[str, dict[str, Any]] = {
    "directory": {"type": "path", "required": True},
    "html": {"type": "path"},
    "markdown": {"type": "path"},
    "today": {"type": "str"},
}


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        options = self.validate_argument_spec(argument_spec=SPEC, required_one_of=[("html", "markdown")])[1]
        try:
            today = str(date.fromisoformat(options["today"]) if options["today"] else datetime.now(timezone.utc).date())
        except ValueError:
            return {"failed": True, "msg": "Cannot write the report: set today to a date such as 2026-12-31."}
        try:
            records = chain.read_records(Path(options["directory"]).absolute())
            problems = chain.find_problems(records)
            written = []
            for name, render in (("html", render_html), ("markdown", render_markdown)):
                if options[name] and self._write(
                    Path(options[name]).absolute(), render_checked(render, records, problems, today)
                ):
                    written.append(options[name])
        except (DrillError, FileError) as error:
            return {"failed": True, "msg": str(error), "error_type": type(error).__name__}
        return {"changed": bool(written), "written": written, "problems": problems, "records": len(records)}

    def _write(self, dest: Path, content: str) -> bool:
        """Write the file if its content differs. Return whether it changed, or would change in check mode."""
        try:
            if read_regular(dest, MAX_BYTES).decode() == content:
                return False
        except FileNotFoundError:
            pass
        except (OSError, ValueError) as error:
            raise FileError(
                f"Cannot read {dest} to compare it with the new report: {_explain(error)}. It was not changed."
            ) from error
        if not self._task.check_mode:
            with new_file(dest) as file:
                file.write(content.encode())
        return True


def _explain(error: Exception) -> str:
    """Return why a file cannot be read or decoded."""
    return explain(error) if isinstance(error, OSError) else str(error)
