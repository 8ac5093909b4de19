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
from . import redaction_rules
from .formats import Section
from .linear_patterns import translate
from .lua import build_lua_filter, quote

_ESCAPES = (r"\\[bfnrt]", r"\\u00\w\w", r"%\w\w", r"\\x\w\w", r"#0\d\d", r"[\d\[]m", "_")
"""No word boundary follows the escapes of JSON, URLs, nginx and rsyslog, a color code, or an underscore."""
_AFTER_NAME = r"[\s\\\"'=:>\[]+"
_PATTERNS = {
    # OpenBao and Vault before 1.10 issue tokens without hv.
    # One pattern for each letter is faster than [sr], because a line without "s." or "r." is then not searched.
    "vault_token": (r"hv[sbr]\.[\w-]{20,}", r"b\.AAAA[\w-]{20,}",
                    *(rf"{start}({kind}\.[A-Za-z0-9]{{24,}})" for start in (r"\b", *_ESCAPES) for kind in "sr")),
    "aws_key": (r"AKIA[A-Z0-9]{16}", r"ASIA[A-Z0-9]{16}",
                *(rf"(?i)secret[_. -]?{name}{_AFTER_NAME}([A-Za-z0-9/+]{{40,}})"
                  for name in ("key", "access[_. -]?key")),
                *(rf"(?i){name}[_. -]?token{_AFTER_NAME}([\w/+][\w/+=%]{{39,}})" for name in ("session", "security")),
                # A session token begins with one of these encoded field names, also where it is only called Token.
                r"[AI][Qg]oJb3JpZ2lu[\w/+=%]{40,}", r"F[Qw]oGZXIvYXdz[\w/+=%]{40,}"),
    "authorization": (r"(?i)bearer +([\w.~+/=-]{16,})", r"(?i)bearer%20([\w.~+/=%-]{16,})",
                      r"(?i)authorization[\\\"']*[=:][\s\\\"'>\[]*([\w.~+/-]{16}[\w.~+/=-]*)"),
    # The header begins with {", or with { and white space.
    "jwt": (r"eyJ[\w-]{10}[\w.-]{20,}", r"eyA[\w-]{10}[\w.-]{20,}", r"ew[ok0][\w-]{10}[\w.-]{20,}"),
    "url_password": (),
    "key_value": (),
    "private_key": (),
}  # fmt: skip
"""The built-in rules. A rule consists of its patterns, and of its functions in redaction_rules, if any."""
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
local function skip_matches(search, is_kept)
  return function(text, position)
    while true do
      local first, after = search(text, position)
      if not first then return end
      if not is_kept(sub(text, first, after - 1), text, first) then return first, after end
      position = after
    end
  end
end

-- In an audit entry, a number has no quotes, and the ID of an AWS key tells the review which key to revoke.
local function is_identifier(value)
  return #value == 20 and find(value, "^A[KS]IA") or find(value, "^[%d.eE+-]+$")
end

for _, rule in ipairs(RULES) do
  rule.label = "[REDACTED:" .. rule.name .. "]"
  rule.apply = rule.pattern and search_pattern(rule.pattern)
  local is_kept = rule.apply and not rule.is_own and is_harmless[rule.name]
  if is_kept then rule.apply = skip_matches(rule.apply, is_kept) end
  local finds_identifiers = rule.name == "aws_key" or rule.name == "authorization"
  rule.apply_in_entry = finds_identifiers and rule.apply and skip_matches(rule.apply, is_identifier)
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
        if f"function functions.{name}(" in redaction_rules.CODE:
            entries.append(f'{{name = "{name}"}}')
    own = [_format_own_rule(number, rule) for number, rule in enumerate(rules) if isinstance(rule, Mapping)]
    if not entries and not own:
        return []
    secret_names = ", ".join(f'"{name}"' for name in _SECRET_NAMES)
    header = f"local RULES = {{{', '.join([*entries, *own])}}}\nlocal NAMES = {{{secret_names}}}"
    marker = f'local MARKER = "{format_message(PREFIX)}"'
    return [build_lua_filter("redact", "*", f"{header}\n{marker}{redaction_rules.CODE}{_CODE}")]


def _format_rule(name: str, regex: str, *, is_own: bool = False) -> str:
    pattern = translate(regex)
    flag = ", is_own = true" if is_own else ""
    return f'{{name = "{name}", hint = {quote(pattern.hint)}, pattern = {quote(pattern.lua)}{flag}}}'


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
        return _format_rule(name, regex, is_own=True)
    except LogsError as error:
        raise LogsError(
            f"Cannot use the pattern of the redaction rule {name}: {error}. Nothing was changed. "
            "docs/reference/log-formats.md describes the supported patterns."
        ) from None
