# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the filter that removes secrets from log lines before Fluent Bit writes them to its queue.

Sources: the Fluent Bit 5.1.1 source code, and tests with that version. After an error in a Lua function, Fluent Bit
passes the whole batch on unchanged. The filter therefore catches its own errors, and replaces the affected string.

Any client of Vault chooses the paths, field names and numbers of an audit entry, which Vault does not hash. The precise
rules must leave such an entry valid JSON, and must not let it affect the next entries.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any

from ...base.errors import LogsError
from ...base.hiding.redaction import find_inline_secrets
from ..marker import PREFIX, format_message
from .formats import Section
from .linear_patterns import translate
from .lua import build_lua_filter, quote

_SCHEMES = ("basic", "bearer", "token", "apikey", "splunk", "negotiate")
_ESCAPES = (r"\\[bfnrt]", r"\\u00\w\w", r"%\w\w", r"[\d\[]m", "_")
"""The escapes of JSON and URLs, the end of a color code, and an underscore. No word boundary follows them."""
_PATTERNS = {
    # OpenBao and Vault before 1.10 issue tokens without hv.
    # One pattern for each letter is faster than [sr], because a line without "s." or "r." is then not searched.
    "vault_token": (r"hv[sbr]\.[\w-]{20,}", r"b\.AAAA[\w-]{20,}",
                    *(rf"{start}({kind}\.[A-Za-z0-9]{{24,}})" for start in (r"\b", *_ESCAPES) for kind in "sr")),
    "aws_key": (r"AKIA[A-Z0-9]{16}", r"ASIA[A-Z0-9]{16}", r"(?i)secret_?access_?key[\s\\\"'=:>]+([A-Za-z0-9/+]{40,})",
                r"(?i)session_?token[\s\\\"'=:>]+(\w[\w/+=%]{40,})", r"(?i)x-amz-security-token[=:] ?([\w/+=%]{40,})"),
    "authorization": (r"(?i)bearer +([\w.~+/=-]{16,})",
                      *(rf"(?i)authorization[\s\\\"'=:>\[]+{scheme} +([^\s\\\"']+)" for scheme in _SCHEMES),
                      r"(?i)authorization[\\\"']*[=:][\s\\\"'>\[]*([\w.~+/-]{16}[\w.~+/=-]*)"),
    "jwt": (r"eyJ[\w-]{10}[\w.-]{20,}",),
    "url_password": (),
    "key_value": (),
    "private_key": (),
}  # fmt: skip
"""The built-in rules. A rule consists of its patterns, and of the function of the same name in _CODE, if any."""
RULES = tuple(_PATTERNS)
PRECISE_RULES = tuple(name for name in RULES if name != "key_value")
"""The rules that apply unless NO_DEFAULTS is set. The rule key_value also replaces harmless words."""
NO_DEFAULTS = "no_defaults"
_SECRET_NAMES = (
    "password", "passwd", "passphrase", "secret", "token", "secret_id", "secret-id", "secretid", "_pass",
    *(f"{kind}{joint}key" for kind in ("api", "secret", "access", "private") for joint in ("", "_", "-")),
)  # fmt: skip
_NAME = re.compile(r"[a-z][a-z0-9_]{0,39}")

_CODE = r"""
local find, sub, match = string.find, string.sub, string.match

-- Every version of Vault and OpenBao writes these fields, through a file, the journal or a container's output.
local function is_audit_entry(text)
  return find(text, '"request":{', 1, true) and find(text, '"type":"re[qs]')
end

-- A span can begin inside a JSON escape, as with the r of \r. The rest of that escape would make the JSON invalid.
local function find_escape_start(text, first, limit)
  local start = first - #(match(sub(text, math.max(limit, first - 5), first - 1), "\\(u%x?%x?%x?)$") or "")
  while start > limit and text:byte(start - 1) == 92 do start = start - 1 end
  return start
end

-- Replace each span that search(text, position) returns: its first position, the position after it, and its quotes.
local function replace(text, label, search)
  local first, after, quote = search(text, 1)
  if not first then return text end
  local parts, position = {}, 1
  while first do
    first = find_escape_start(text, first, position)
    parts[#parts + 1] = sub(text, position, first - 1) .. (quote or "") .. label .. (quote or "")
    position = after
    first, after, quote = search(text, after)
  end
  return table.concat(parts) .. sub(text, position)
end

local function search_pattern(pattern)
  return function(text, position)
    while true do
      local _, last, first, after = find(text, pattern, position)
      if not last or after > first then return first, after end
      position = last + 1
    end
  end
end

-- In an audit entry, a number has no quotes, and the ID of an AWS key tells the review which key to revoke.
local function skip_identifiers(search)
  return function(text, position)
    while true do
      local first, after = search(text, position)
      if not first then return end
      local value = sub(text, first, after - 1)
      local is_key_id = #value == 20 and find(value, "^A[KS]IA")
      if not is_key_id and not find(value, "^[%d.eE+-]+$") then return first, after end
      position = after
    end
  end
end

local functions = {}

-- A password can contain an at sign, so it ends at the last one before the path.
local function search_url(text, position)
  while true do
    local _, last, first, rest = find(text, ":\\?/\\?/[^%s:/\"]*:()([^%s/\"]*)", position)
    if not last then return end
    local after = match(rest, "^.+()@")
    if after then return first, first + after - 1 end
    position = last
  end
end

function functions.url_password(text, lower, label)
  return find(text, "@", 1, true) and replace(text, label, search_url) or text
end

function functions.authorization(text, lower, label, record, key)
  return key and sub(key, -13) == "authorization" and label or text
end

local function skip_colors(text, position)
  while true do
    local after = match(text, "^\27%[[%d;]*m()", position) or match(text, "^\\+u001[bB]%[[%d;]*m()", position)
    if not after then return position end
    position = after
  end
end

local function find_value(text, position)
  position = skip_colors(text, position)
  local key_quote, first = match(text, "^([\\\"']*)[ \t]*[=:]>?[ \t]*()", position)
  if not first then return end
  first = skip_colors(text, first)
  local list, escapes, quote, inside = match(text, "^(%[?)%s*(\\*)([\"'])()", first)
  if quote then
    -- In escaped JSON, the closing quote has as many backslashes as the opening quote, plus escaped backslashes.
    local after = inside
    while true do
      local closing = find(text, quote, after, true)
      if not closing then return inside, #text + 1 end
      local count = 0
      while closing - count > after and text:byte(closing - count - 1) == 92 do count = count + 1 end
      after = closing + 1
      if count % (2 * #escapes + 2) == #escapes then
        -- The span includes the other strings of a list.
        after = list ~= "" and match(text, "^%s*,%s*\\*" .. quote .. "()", after)
        if not after then return inside, closing - #escapes end
      end
    end
  end
  -- In JSON, a value without quotes is a number, a constant or a structure.
  if key_quote ~= "" and sub(text, position + #key_quote, position + #key_quote) == ":" then
    return first, match(text, "^[%d.]*()", first), key_quote
  end
  local after = first
  repeat
    after = match(text, "^[&\"]?[^%s&\"]*()", after)
  -- The value ends at a space, at the next query parameter, or with the JSON string around it.
  until not find(text, "^[&\"]", after) or find(text, "^&[%w_.-]+=", after) or find(text, "^\"[,}%]]", after)
  return first, after
end

-- The review of a lost window needs Vault's HMACs. A token that is already replaced shows that a device has log_raw.
local function is_replaced(value)
  return value == "[REDACTED:vault_token]" or #value == 76 and find(value, "^hmac%-sha256:%x+$")
end

function functions.key_value(text, lower, label, record, key)
  for _, name in ipairs(NAMES) do
    if key and sub(key, -#name) == name then return label end
    if find(lower, name, 1, true) then
      text = replace(text, label, function(_, position)
        while true do
          local _, last = find(lower, name, position, true)
          if not last then return end
          local first, after, quote = find_value(text, last + 1)
          local has_value = first and after > first
          if has_value and not is_replaced(sub(text, first, math.min(after - 1, first + 76))) then
            return first, after, quote
          end
          position = last + 1
        end
      end)
      lower = text:lower()
    end
  end
  return text
end

-- A key in a file arrives as one record per line. Remember the sources whose key has begun.
local open_keys, open_count = {}, 0
local search_base64 = search_pattern("%f[%w+/=]()" .. string.rep("[%w+/=]", 40) .. "+()")
local KEY_HEADER = "%-%-%-%-%-BEGIN [%u%d ]*PRIVATE KEY[%u ]?%u?%u?%u?%u?%u?%-%-%-%-%-"

local function search_key(text, position)
  local _, last = find(text, KEY_HEADER, position)
  if last then return last + 1, find(text, "-----END ", last, true) or #text + 1 end
end

-- In an audit entry, a key ends with its JSON string at the latest.
local function search_key_in_entry(text, position)
  while true do
    local _, last = find(text, KEY_HEADER, position)
    if not last then return end
    local after = last
    repeat after = find(text, '["-]', after + 1) or #text + 1
    until text:byte(after) ~= 45 or find(text, "^%-%-%-%-%-END ", after)
    after = find_escape_start(text, after, last + 1)
    if after > last + 1 then return last + 1, after end
    position = after
  end
end

function functions.private_key(text, lower, label, record, key)
  local has_header = find(text, "PRIVATE KEY", 1, true)
  if not has_header and open_count == 0 then return text end
  if is_audit_entry(text) then return replace(text, label, search_key_in_entry) end
  local source = tostring(record.file or record.PID or record.source)
  local state = (key == "log" or key == "message") and open_keys[source]
  if state then
    local result = replace(text, label, search_base64)
    local is_long = result ~= text
    if state.was_long and not is_long then result = text:gsub("%f[%w+/=][%w+/=]+(%s*)$", label .. "%1") end
    state.lines, state.was_long, text = state.lines + 1, is_long, result
    if has_header or state.lines > 200 then open_keys[source], open_count = nil, open_count - 1 end
  end
  if not has_header then return text end
  return replace(text, label, function(_, position)
    local first, after = search_key(text, position)
    if first and after > #text then
      if open_count >= 1000 then open_keys, open_count = {}, 0 end
      open_count = open_count + (open_keys[source] and 0 or 1)
      open_keys[source] = {lines = 0}
      if not find(text, "%S", first) then return end
    end
    return first, after
  end)
end

for _, rule in ipairs(RULES) do
  rule.label = "[REDACTED:" .. rule.name .. "]"
  rule.apply = rule.pattern and search_pattern(rule.pattern)
  local finds_identifiers = rule.name == "aws_key" or rule.name == "authorization"
  rule.apply_in_entry = finds_identifiers and rule.apply and skip_identifiers(rule.apply)
end

local function redact(text, record, key)
  -- No rule may change a log marker, which ends its line.
  local marker = find(text, MARKER, -#MARKER - 32, true)
  local tail = marker and find(text, "^%x+$", marker + #MARKER) and sub(text, marker) or ""
  text = sub(text, 1, #text - #tail)
  local lower = text:lower()
  for _, rule in ipairs(RULES) do
    local result = text
    if not rule.apply then
      result = functions[rule.name](text, lower, rule.label, record, key)
    elseif find(lower, rule.hint, 1, true) then
      result = replace(text, rule.label, is_audit_entry(text) and rule.apply_in_entry or rule.apply)
    end
    if result ~= text then text, lower = result, result:lower() end
  end
  return text .. tail
end

local function walk(node, record, parent)
  local changed = false
  for name, value in pairs(node) do
    local key = type(name) == "string" and name:lower() or parent
    if type(value) == "table" then
      changed = walk(value, record, key) or changed
    elseif type(value) == "string" and value ~= "" then
      local ok, result = pcall(redact, value, record, key)
      if not ok then
        io.stderr:write("[error] [redact] a rule failed, so a field was replaced: ", tostring(result), "\n")
        result = "[REDACTED:error]"
      end
      if result ~= value then node[name], changed = result, true end
    end
  end
  return changed
end

-- The code 2 keeps the exact timestamp, and the code 0 keeps the whole record.
function filter(tag, timestamp, record)
  return walk(record, record) and 2 or 0, timestamp, record
end
"""


def build_filters(rules: Sequence[Any]) -> list[Section]:
    """Return the filter, or [] if no rule applies.

    Args:
        rules: names in RULES, ``all``, and dictionaries with `name` and `pattern`. They add to PRECISE_RULES, unless
            the list has NO_DEFAULTS.

    Raises LogsError.
    """
    entries = []
    names = [rule for rule in rules if not isinstance(rule, Mapping)]
    for number, rule in enumerate(rules):
        if not isinstance(rule, Mapping) and rule not in ("all", NO_DEFAULTS, *RULES):
            raise LogsError(
                f"Redaction rule {number} is unknown. Use all, {NO_DEFAULTS}, {', '.join(RULES)}, or a dictionary "
                "with name and pattern. Nothing was changed."
            )
    if NO_DEFAULTS not in names:
        names += PRECISE_RULES
    # Private keys come first, because another rule could replace the first line of a key.
    for name in sorted((name for name in RULES if name in names or "all" in names), key="private_key".__ne__):
        entries += [_format_rule(name, regex) for regex in _PATTERNS[name]]
        if f"function functions.{name}(" in _CODE:
            entries.append(f'{{name = "{name}"}}')
    own = [_format_own_rule(number, rule) for number, rule in enumerate(rules) if isinstance(rule, Mapping)]
    if not entries and not own:
        return []
    secret_names = ", ".join(f'"{name}"' for name in _SECRET_NAMES)
    header = f"local RULES = {{{', '.join([*entries, *own])}}}\nlocal NAMES = {{{secret_names}}}"
    marker = f'local MARKER = "{format_message(PREFIX)}"'
    return [build_lua_filter("redact", "*", f"{header}\n{marker}{_CODE}")]


def _format_rule(name: str, regex: str) -> str:
    pattern = translate(regex)
    return f'{{name = "{name}", hint = {quote(pattern.hint)}, pattern = {quote(pattern.lua)}}}'


def _format_own_rule(number: int, rule: Mapping[str, Any]) -> str:
    name, regex = str(rule.get("name")), rule.get("pattern")
    if set(rule) != {"name", "pattern"} or not _NAME.fullmatch(name) or not isinstance(regex, str):
        raise LogsError(
            f"Redaction rule {number} needs exactly two keys: name (lowercase letters, digits and _) and pattern (a "
            "string). Nothing was changed."
        )
    if find_inline_secrets({"pattern": regex}) and not re.search(r"[\\\[*+]", regex):
        raise LogsError(
            f"The pattern of the redaction rule {name} seems to be a secret, and other users can read the "
            "configuration. Nothing was changed. Describe the form of the secret instead."
        )
    try:
        return _format_rule(name, regex)
    except LogsError as error:
        raise LogsError(
            f"Cannot use the pattern of the redaction rule {name}: {error}. Nothing was changed. "
            "docs/reference/log-limits.md describes the supported patterns."
        ) from None
