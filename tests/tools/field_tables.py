# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate the tables of the fields of records and manifests from the classes that declare them.

The docstring below a field is its meaning. A field whose docstring begins with ``(Internal)`` gets no row.
A path such as ``docs/reference/NAME.md#ANCHOR`` becomes a link.
"""

from __future__ import annotations

import ast
import inspect
import posixpath
import re
from enum import Enum

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.choice import Reason
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.record import RecoveryRecord
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.chosen import PassedOver
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.manifest import Manifest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.passport import Passport
from tools.checkout import ROOT

INTERNAL = "(Internal)"
_PAGE = re.compile(r"docs/[\w/-]+\.md(?:#[\w-]+)?")


def _get_name(statement: ast.stmt) -> str | None:
    """Return the name that a statement of a class declares, if any."""
    if isinstance(statement, ast.AnnAssign):
        return ast.unparse(statement.target)
    if isinstance(statement, ast.Assign):
        return ast.unparse(statement.targets[0])
    return None


def _read_meanings(declaration: type) -> dict[str, str]:
    """Return the docstring of each field of a class. Raises TypeError if a field has none."""
    (definition,) = ast.parse(inspect.getsource(declaration)).body
    assert isinstance(definition, ast.ClassDef)
    meanings = {}
    for statement, following in zip(definition.body, [*definition.body[1:], None], strict=True):
        name = _get_name(statement)
        if name is None:
            continue
        if not isinstance(following, ast.Expr):
            raise TypeError(
                f"Cannot document {declaration.__name__}.{name}: it has no docstring. Add one below the field, "
                f"and begin it with {INTERNAL} if the manual must omit the field."
            )
        meanings[name] = ast.literal_eval(following.value)
    return meanings


def _find_heading(page: str, anchor: str) -> str:
    """Return the heading with an anchor, or else the title of the page. Raises ValueError for an unknown anchor."""
    headings: list[str] = re.findall(r"(?m)^#+ (.+)$", (ROOT / page).read_text())
    if not anchor:
        return headings[0]
    for heading in headings:
        if re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") == anchor:
            return heading
    raise ValueError(f"Cannot link to {page}#{anchor}: the page has no such heading. Correct the field's docstring.")


def _render_link(path: re.Match[str]) -> str:
    page, _separator, anchor = path[0].partition("#")
    target = posixpath.relpath(path[0], "docs/reference")
    return f"[{_find_heading(page, anchor)}]({target})"


def _render_table(heading: str, meanings: dict[str, str]) -> str:
    rows = [f"| {heading} | meaning |", "| --- | --- |"]
    for name, meaning in meanings.items():
        if meaning.startswith(INTERNAL):
            continue
        line = " ".join(meaning.split()).replace("``", "`")
        rows.append(f"| `{name}` | {_PAGE.sub(_render_link, line)} |")
    return "\n".join(rows) + "\n"


def _read_values(declaration: type[Enum]) -> dict[str, str]:
    """Return the docstring of each value of an enumeration."""
    return {declaration[name].value: meaning for name, meaning in _read_meanings(declaration).items()}


def record_fields() -> str:
    """Return the table of the stable fields of a recovery record."""
    return _render_table("field", _read_meanings(RecoveryRecord))


def passed_over_fields() -> str:
    """Return the table of the fields of a state that was passed over."""
    return _render_table("field", _read_meanings(PassedOver))


def passed_over_reasons() -> str:
    """Return the table of the reasons to pass over a state."""
    return _render_table("reason", _read_values(Reason))


def manifest_fields() -> str:
    """Return the table of the fields of a manifest."""
    return _render_table("field", _read_meanings(Manifest))


def passport_fields() -> str:
    """Return the table of the fields of a passport."""
    return _render_table("field", _read_meanings(Passport))


TABLES = (record_fields, passed_over_fields, passed_over_reasons, manifest_fields, passport_fields)
