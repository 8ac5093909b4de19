# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Add the operator's own parsers, filters and outputs, which have Fluent Bit's own option names."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import Any

from ...base.errors import LogsError
from ...base.hiding.redaction import find_inline_secrets, looks_like_token
from ...report.model import Note
from .formats import Section
from .lua import build_lua_filter, quote
from .queues import CONNECTIONS, get_retry_limit, parse_size

KINDS = ("parsers", "filters", "outputs")
MAX_REQUESTS = 32
"""Open requests of one output. Each keeps its chunk in memory."""
_KEY = re.compile(r"[a-z][a-z0-9_.-]*")
_ALIAS = re.compile(r"[A-Za-z0-9][\w.-]*", re.ASCII)
_WHOLE_SIZE = re.compile(r"\d{1,99}([kmg]b?)?", re.IGNORECASE)
_LIMITS = ("workers", "net.max_worker_connections")
_PAIRS = ("header", "record", "add", "set")
_PATTERNS = ("regex", "exclude", "condition", "code")
"""Options that can mention a password without containing one."""
_PUBLIC = r"(?i)(?:id|host|brokers|bucket|file|path|alias)\Z"
"""Options whose value may look random."""
_OWN_QUEUE = "creates records in a queue of its own, for which the limits of this pipeline do not hold"
_REFUSED = {
    "rewrite_tag": _OWN_QUEUE,
    "log_to_metrics": _OWN_QUEUE,
    "multiline": f"{_OWN_QUEUE}, unless it sets buffer to false",
    "exit": "stops Fluent Bit",
}
# A parser accepts JSON that is nested 64 levels deep. No filter or output can read that record, or the records after it
# in its chunk. One filter therefore hides deeply nested text from the parser, and another one puts it back.
_LOCATE = """
function filter(tag, time, record)
  local parent, key = record, PATH[#PATH]
  for index = 1, #PATH - 1 do parent = type(parent[PATH[index]]) == "table" and parent[PATH[index]] or {} end
"""
_HIDE = """
  local text, depth, quoted, escaped = parent[key], 0, false, false
  for index = 1, type(text) == "string" and #text or 0 do
    local byte = text:byte(index)
    if escaped then escaped = false
    elseif byte == 34 then quoted = not quoted
    elseif quoted then escaped = byte == 92
    elseif byte == 91 or byte == 123 then depth = depth + 1
    elseif byte == 93 or byte == 125 then depth = math.max(depth - 1, 0) end
    if depth > 48 then
      record.custodes_unparsed, parent[key] = text, nil
      return 2, time, record
    end
  end
  return 0, time, 0
end
"""
_RESTORE = """
  if record.custodes_unparsed == nil or parent[key] ~= nil then return 0, time, 0 end
  parent[key], record.custodes_unparsed = record.custodes_unparsed, nil
  return 2, time, record
end
"""


def build_sections(snippet: Mapping[str, Any], kind: str) -> list[Section]:
    """Return the sections of one of KINDS, with lowercase option names and an alias. Raises LogsError."""
    sections = _build_own_sections(snippet, kind)
    return [part for section in sections for part in _guard(section)] if kind == "filters" else sections


def _build_own_sections(snippet: Mapping[str, Any], kind: str) -> list[Section]:
    unknown = sorted(map(str, set(snippet) - set(KINDS)))
    entries = snippet.get(kind) or []
    if unknown or not isinstance(entries, list) or not all(isinstance(entry, Mapping) for entry in entries):
        raise _refuse("the snippet", f"its keys must be {', '.join(KINDS)}, each with a list of dictionaries")
    return [_build_section(kind, number, entry) for number, entry in enumerate(entries)]


def _guard(section: Section) -> list[Section]:
    if section["name"].lower() != "parser":
        return [section]
    key = str(section.get("key_name"))
    names = re.findall(r"[^$\[\]']+", key) if key.startswith("$") else [key]
    start = f"local PATH = {{{', '.join(quote(name.encode()) for name in names)}}}{_LOCATE}"
    alias, match = section["alias"], "*" if "match_regex" in section else section["match"]
    return [
        build_lua_filter(f"{alias}-hide", match, start + _HIDE),
        section,
        build_lua_filter(f"{alias}-restore", match, start + _RESTORE),
    ]


def _refuse(what: str, reason: str) -> LogsError:
    return LogsError(f"Cannot use {what}: {reason}. Nothing was changed.")


def _build_section(kind: str, number: int, entry: Mapping[str, Any]) -> Section:
    label = f"snippet.{kind}.{number}"
    section = {str(name).lower(): _convert_value(label, value) for name, value in entry.items()}
    if len(section) < len(entry) or not all(map(_KEY.fullmatch, section)) or not isinstance(section.get("name"), str):
        raise _refuse(label, "it needs a name, and each option must appear once and have a name without spaces")
    secrets = sorted(set(_find_secrets(section)))
    if secrets:
        raise _refuse(
            label,
            f"{', '.join(secrets)} seems to contain a secret, and other users can read the configuration. Move the "
            "value to the secrets option, or to the environment of the pods, and write ${NAME} in its place",
        )
    section = {"name": section["name"], **section}
    if kind == "parsers":
        return section
    plugin = section["name"].lower()
    if plugin in _REFUSED and not (plugin == "multiline" and section.get("buffer") in ("false", "off")):
        raise _refuse(label, f"the plugin {plugin} {_REFUSED[plugin]}")
    section.setdefault("alias", f"snippet-{kind[:-1]}-{number}")
    if not _ALIAS.fullmatch(str(section["alias"])):
        raise _refuse(label, "its alias may only have letters, digits, dots, hyphens and _")
    return section if "match_regex" in section or "match" in section else {**section, "match": "*"}


def _convert_value(label: str, value: Any) -> Any:
    items = value if isinstance(value, list) else [value]
    texts = [str(item).lower() if isinstance(item, bool) else str(item).strip() for item in items]
    is_scalar = all(isinstance(item, (str, int, float)) for item in items)
    if not (is_scalar and texts and all(len(text.splitlines()) == 1 for text in texts)):
        raise _refuse(label, "each value must be one line of text, a number, a boolean, or a list of these")
    return texts if isinstance(value, list) else texts[0]


def _find_secrets(section: Section) -> Iterator[str]:
    for name, value in section.items():
        for text in value if isinstance(value, list) else [value]:
            # Options such as header hold a name and a value, separated by a space.
            key, _space, rest = text.partition(" ") if name in _PAIRS else (name.replace("_key", "-key"), "", text)
            if re.fullmatch(r"(?:[A-Za-z]+ )?\$\{\w+\}", rest.strip()):
                continue
            # Any other text that starts with a variable would count as a reference.
            literal = rest.strip().lstrip("$")
            is_named = name not in _PATTERNS and find_inline_secrets({key: literal})
            is_token = not re.search(_PUBLIC, key) and looks_like_token(re.sub(r"\$\{\w+\}", "", rest))
            if is_named or is_token or (name == "host" and "@" in text):
                yield name


def build_outputs(options: Mapping[str, Any]) -> list[Section]:
    """Return the outputs, with the queue and retry options that they do not set themselves. Raises LogsError."""
    outputs = []
    queue = {"retry_limit": get_retry_limit(options), "storage.total_limit_size": options["queue_max_bytes"]}
    for section in build_sections(options.get("snippet") or {}, "outputs"):
        defaults = {**CONNECTIONS, **queue}
        if str(section.get("tls")).lower() in ("on", "true", "yes"):
            defaults.update({"tls.verify": "on", "tls.verify_hostname": "on"})
        output = {**section, **{name: value for name, value in defaults.items() if name not in section}}
        limit = str(output["storage.total_limit_size"])
        if not _WHOLE_SIZE.fullmatch(limit) or not parse_size(limit):
            raise _refuse(
                f"the output {output['alias']}",
                "its storage.total_limit_size is not a size such as 500M. An unlimited queue would fill the disk, "
                "which stops every output",
            )
        workers, connections = (int(output[name]) if str(output[name]).isdecimal() else 0 for name in _LIMITS)
        if not 0 < workers * connections <= MAX_REQUESTS:
            raise _refuse(
                f"the output {output['alias']}",
                f"{' times '.join(_LIMITS)} must be from 1 to {MAX_REQUESTS}. Otherwise, a server that hangs stops "
                "every output",
            )
        output["storage.total_limit_size"] = str(parse_size(limit))
        outputs.append(output)
    return outputs


def find_problems(sections: Mapping[str, Sequence[Section]]) -> Iterator[str]:
    """Yield the problems of the whole configuration that ``fluent-bit --dry-run`` does not detect."""
    plugins = [*sections["inputs"], *sections["filters"], *sections["outputs"]]
    aliases = [str(section["alias"]).lower() for section in plugins if "alias" in section]
    parsers = [section["name"] for section in sections["parsers"]]
    for kind, names in (("alias", aliases), ("parser name", parsers)):
        for name in sorted({name for name in names if names.count(name) > 1}):
            yield f"The snippet uses the {kind} {name}, which is already in use. Choose another {kind}."
    for section in sections["filters"]:
        used = section.get("parser", []) if section["name"].lower() == "parser" else []
        for name in sorted(set(used if isinstance(used, list) else [used]) - set(parsers)):
            yield f"The filter {section['alias']} uses the unknown parser {name}. Add it to the snippet's parsers."


def list_notes(snippet: Mapping[str, Any], inputs: Sequence[Section]) -> list[Note]:
    """Return a note for each filter or output that matches no tag here. Other hosts may have such an input."""
    # The OTLP input has no tag option.
    tags = [section.get("tag", "v1_logs") for section in inputs if section["name"] != "dummy"]
    known = [*tags, "v1_metrics", "v1_traces"] if "v1_logs" in tags else tags
    return [
        Note(
            f"{section['alias']} in the snippet has no effect: its match option fits no tag. The tags are: "
            f"{', '.join(sorted(set(tags)))}."
        )
        for kind in ("filters", "outputs")
        for section in _build_own_sections(snippet, kind)
        if "match" in section and not any(fnmatchcase(tag, str(section["match"])) for tag in known)
    ]


def list_variables(snippet: Mapping[str, Any]) -> list[str]:
    """Return the names of the environment variables in the snippet."""
    return re.findall(r"\$\{(\w+)\}", str(snippet))
