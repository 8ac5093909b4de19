# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Put the operator's secrets into the plan of a host. The result must reach only the module that installs it."""

from __future__ import annotations

import base64
import re
from collections.abc import Collection, Mapping

from ....base.errors import RecoveryError
from ....formats import hcl
from ....formats.hcl_tokens import Scalar
from ...node.server import texts as server_texts
from ...node.server.saved import PLACEHOLDER, Entry, Installation, describe_footprint
from .rewrite import HostPlan, redirect, rewrite_variables

_BINARY = "base64:"


def fill_secrets(plan: HostPlan, secrets: Mapping[str, str], present_files: Collection[str] = ()) -> Installation:
    """Return the job of the step ``install``. Raises RecoveryError.

    Args:
        secrets: the value of each need by its name. A setting whose secret is missing or empty is left out.
        present_files: the withheld files that the host already has.
    """
    server = plan["server"]
    given = {need["name"]: secrets[need["name"]] for need in server["needs"] if secrets.get(need["name"])}
    absent = {need["name"] for need in server["needs"] if need["is_file"]} - {*given, *present_files}
    filler = _Filler(plan, given, absent)
    return {
        "server": server,
        "account": server["account"],
        "entries": [filler.fill(entry) for entry in server["entries"] if entry["path"] not in absent],
        "footprint": describe_footprint([server]),
        "secrets": list(given.values()),
    }


class _Filler:
    def __init__(self, plan: HostPlan, secrets: Mapping[str, str], absent_files: set[str]) -> None:
        self._plan, self._secrets, self._absent_files = plan, secrets, absent_files

    def fill(self, entry: Entry) -> Entry:
        kind, path, text = entry["kind"], entry["path"], entry.get("content", "")
        if path in self._secrets:
            text = self._secrets[path]
            text = self._fill_script(path, text) if kind == "script" else _encode(path, text)
        elif kind == "config":
            text = server_texts.format_config(server_texts.map_options(hcl.parse(text).items, self._fill_option))
        elif kind == "unit":
            text = server_texts.map_directives(text, self._fill_directive)
            text = server_texts.map_variables(kind, text, self._fill_unit_variable)
        elif kind in ("environment", "script") and text:
            text = server_texts.map_variables(kind, text, lambda _name, value: self._fill_value(value))
        else:
            return entry
        return {**entry, "content": text}

    def _fill_script(self, path: str, content: str) -> str:
        text = base64.b64decode(_encode(path, content)).decode(errors="replace")
        return rewrite_variables("script", text, self._plan)

    def _fill_value(self, value: str) -> str | None:
        if match := PLACEHOLDER.fullmatch(value):
            # A file or a block of YAML adds the line break.
            return self._secrets.get(match[1], "").rstrip("\r\n") or None
        return None if value.removeprefix("file://") in self._absent_files else value

    def _fill_option(self, _keys: server_texts.Keys, value: Scalar) -> Scalar | None:
        return self._fill_value(value) if isinstance(value, str) else value

    def _fill_unit_variable(self, _name: str, value: str) -> str | None:
        filled = self._fill_value(value)
        # In a unit, a percent sign begins a specifier.
        return filled.replace("%", "%%") if filled and filled != value else filled

    def _fill_directive(self, name: str, value: str) -> str | None:
        filled = self._fill_value(value)
        if filled is None or self._absent_files.intersection(re.findall(r"/[\w./-]+", filled)):
            return self._plan["server"]["command"] if name == "ExecStart" else None
        return redirect(filled, self._plan)


def _encode(path: str, content: str) -> str:
    data = content.encode()
    if content.startswith(_BINARY):
        try:
            data = base64.b64decode("".join(content.removeprefix(_BINARY).split()), validate=True)
        except ValueError:
            raise RecoveryError(
                f"Cannot use the content of {path}: the text after '{_BINARY}' is not base64. Correct it."
            ) from None
    return base64.b64encode(data).decode()
