# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Convert untrusted JSON values to a known structure with bounded sizes."""

from __future__ import annotations

import re
from itertools import islice
from typing import Any

MAX_ITEMS = 256
MAX_TEXT_LENGTH = 512
MAX_NUMBER = 2**37
"""Upper limit for numeric values, chosen so that each value can be converted to a date."""


def sanitize(value: object, schema: Any) -> Any:
    """Return the value with the structure of the schema. Missing and invalid values become empty or zero.

    Args:
        value: any JSON value.
        schema: `str`, `int`, ``[schema]`` for a list, ``{str: schema}`` for a map, or a dict of field schemas.
    """
    if schema is str:
        text = value[:MAX_TEXT_LENGTH] if isinstance(value, str) else ""
        return text if text.isprintable() else re.sub(r"[^ -~]", "?", text)
    if schema is int:
        return int(value) if isinstance(value, (int, float)) and 0 <= value < MAX_NUMBER else 0
    if isinstance(schema, list):
        return [sanitize(item, schema[0]) for item in value[:MAX_ITEMS]] if isinstance(value, list) else []
    fields = value if isinstance(value, dict) else {}
    if str in schema:
        return {sanitize(key, str): sanitize(item, schema[str]) for key, item in islice(fields.items(), MAX_ITEMS)}
    return {name: sanitize(fields.get(name), field_schema) for name, field_schema in schema.items()}
