# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Truncate records that Loki would reject.

Loki returns 400 for a line of more than 256 KiB, and Fluent Bit then counts the whole chunk as dropped. The line is
the record as JSON, with all its fields. The limit of the tail input does not cover that: it applies before Fluent Bit
5.1.1 joins the parts of a container's line, and before JSON makes one byte up to six bytes long.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from .lua import build_lua_filter

MAX_FIELD_BYTES = 192 * 1024
MAX_JSON_BYTES = 250_000
_MAX_TAILED_BYTES = 192_000
"""`inputs.MAX_LINE`, as Fluent Bit reads it."""

# Fluent Bit escapes a control character with up to six bytes, and a non-ASCII byte with up to three.
# `fit` returns the length of the longest prefix that fits the limit, and that prefix's size in JSON.
# `shrink` takes the smallest fields first, and gives each field at most an equal share of the remaining bytes. It
# returns the bytes that it used. A dictionary stays a dictionary, because a search server may have mapped its fields.
# The journal returns a repeated field as a list, which `text` joins. Its separators are as long as those of JSON.
# The result 0 keeps a record unchanged.
_CODE = f"""
local function text(value)
  if type(value) ~= "table" then return tostring(value) end
  local parts = {{}}
  for key, item in pairs(value) do
    parts[#parts + 1] = (type(key) == "string" and key .. " = " or "") .. text(item) .. " | "
  end
  return table.concat(parts)
end
local function fit(value, limit)
  local size, length = 0, 0
  for index = 1, math.min(#value, {MAX_FIELD_BYTES}) do
    local byte = value:byte(index)
    local cost = (byte == 9 or byte == 10 or byte == 34 or byte == 92) and 2
      or (byte < 32 or byte == 127) and 6 or byte > 127 and 3 or 1
    if size + cost > limit then break end
    size, length = size + cost, index
  end
  for _ = 1, 3 do
    local byte = value:byte(length + 1) or 0
    if length > 0 and byte > 127 and byte < 192 then length = length - 1 end
  end
  return length, size
end
local function shrink(node, limit)
  local fields, left, result = {{}}, limit, 0
  for key, value in pairs(node) do
    local content = text(value)
    local _, size = fit(content, math.huge)
    fields[#fields + 1] = {{key = key, value = value, content = content, size = size}}
  end
  table.sort(fields, function(a, b) return a.size < b.size end)
  for index, field in ipairs(fields) do
    local share = left / (#fields - index + 1)
    local _, overhead = fit(text(field.key) .. "......", math.huge)
    local length, size = fit(field.content, share - overhead)
    if overhead > share then
      node[field.key], result, overhead, size = nil, 2, 0, 0
    elseif length < #field.content and type(field.value) == "table" and field.value[1] == nil then
      local used, code = shrink(field.value, share - overhead)
      size, result = used, math.max(result, code)
    elseif length < #field.content then
      node[field.key], result = field.content:sub(1, length), 2
    end
    left = left - overhead - size
  end
  return limit - left, result
end
function filter(tag, time, record)
  local bytes = 0
  for key, value in pairs(record) do bytes = bytes + #text(key) + #text(value) + 1 end
  if bytes * 6 < {MAX_JSON_BYTES} then return 0, time, record end
  local _, result = shrink(record, {MAX_JSON_BYTES})
  record.truncated = true
  return result, time, record
end
"""
FILTER = build_lua_filter("truncate", "*", _CODE)


def is_cut(record: Mapping[str, Any]) -> bool:
    """Return whether a record lacks its end. The tail input marks no line that it cuts, so the length must tell."""
    if record.get("truncated") is True:
        return True
    line = record.get("log")
    if not isinstance(line, str) or len(line) < _MAX_TAILED_BYTES // 8:
        return False
    # The input cuts before a character. A redaction can shorten the line afterward.
    margin = _MAX_TAILED_BYTES // 4 if "[REDACTED:" in line else 4
    return len(line.encode(errors="replace")) >= _MAX_TAILED_BYTES - margin
