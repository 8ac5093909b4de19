# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Name the fields of another Fluent Bit configuration that this pipeline renames or lacks.

Source: the options and their defaults in Fluent Bit 5.1.1. The result has only names, because a value may be a secret.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from .other_config import Entry

_NAME = re.compile(r"[\w.@/-]{1,60}")
_GROUP = re.compile(r"\(\?P?<(\w+)>")
_JOURNAL_EXAMPLES = ("MESSAGE", "PRIORITY", "_SYSTEMD_UNIT", "_HOSTNAME")
_SYSLOG_FIELDS = {"message": "log", "host": "hostname", "ident": "appname", "pid": "procid", "time": "syslog_time"}
_OUR_NAMES = ("log", "file", "hostname")
_OUR_LABELS = ("host", "hour")
_FILTERS_WITHOUT_FIELDS = ("grep", "throttle", "stdout", "expect", "multiline", "rewrite_tag")


def describe(entries: Sequence[Entry]) -> list[str]:
    """Return a phrase for each change, such as "message becomes log"."""
    changes: list[str] = []
    for entry in entries:
        if entry.kind == "inputs":
            changes += _describe_input(entry)
        elif entry.kind == "filters":
            changes += _describe_filter(entry)
        elif entry.kind == "outputs":
            changes += _describe_output(entry)
        if entry.kind in ("inputs", "filters") and entry.get("name") != "syslog":
            changes += _describe_parsers(entry, entries)
        if entry.has_processors():
            changes.append("the fields that processors set are missing")
    return list(dict.fromkeys(changes))


def _describe_input(entry: Entry) -> Iterator[str]:
    plugin = entry.get("name").lower()
    if plugin == "tail":
        yield from _rename(entry.get("key"), "log")
        yield from _rename(entry.get("path_key"), "file")
        yield from _lack(entry.get("offset_key"))
    elif plugin == "systemd":
        yield from _describe_journal(entry)
    elif plugin == "syslog":
        for old, new in _SYSLOG_FIELDS.items():
            yield f"syslog's {old} becomes {new}"
        yield from _rename(entry.get("source_address_key"), "source")


def _describe_journal(entry: Entry) -> Iterator[str]:
    renames: list[str] = []
    for field in _JOURNAL_EXAMPLES:
        old = field.lstrip("_") if entry.is_on("strip_underscores") else field
        if entry.is_on("lowercase"):
            old = old.lower()
        renames += _rename(old, field.lstrip("_"))
    if renames:
        yield f"journal fields have capitals and no leading underscore ({', '.join(renames)})"


def _describe_filter(entry: Entry) -> Iterator[str]:
    plugin = entry.get("name").lower()
    if plugin in ("modify", "record_modifier"):
        for words in entry.list_words("rename", "hard_rename", "copy", "hard_copy"):
            yield from _rename(words[-1], words[0].lstrip("_"))
        for words in entry.list_words("add", "set", "record", "uuid_key"):
            yield from _lack(words[0])
    elif plugin == "nest" and _NAME.fullmatch(entry.get("nest_under")):
        yield f"the fields in {entry.get('nest_under')} move to the top level"
    elif plugin == "kubernetes":
        yield from _rename("kubernetes.pod_name", "pod")
        yield from _rename("kubernetes.namespace_name", "namespace")
        yield from _rename("kubernetes.container_name", "container")
        yield "the other fields of the kubernetes filter are missing"
    elif plugin not in ("parser", *_FILTERS_WITHOUT_FIELDS) and _NAME.fullmatch(plugin):
        yield f"the fields that the {plugin} filter sets are missing"


def _describe_parsers(entry: Entry, entries: Sequence[Entry]) -> Iterator[str]:
    definitions = {other.get("name"): other.text for other in entries if other.kind == "parsers"}
    names = [words[0] for words in entry.list_words("parser")]
    for name in filter(_NAME.fullmatch, names):
        groups = _GROUP.findall(definitions.get(name, ""))
        listed = f" ({', '.join(groups)})" if groups else ""
        yield f"the fields of the parser {name}{listed} stay inside the text of the line"


def _describe_output(entry: Entry) -> Iterator[str]:
    plugin = entry.get("name").lower()
    if plugin == "loki":
        yield from _describe_loki(entry)
    elif plugin in ("es", "opensearch"):
        yield from _rename(entry.get("time_key"), "@timestamp")
        if entry.is_on("include_tag_key"):
            yield from _lack(entry.get("tag_key") or "_flb-key")
    elif plugin == "http":
        yield from _rename(entry.get("json_date_key"), "date")


def _describe_loki(entry: Entry) -> Iterator[str]:
    for words in entry.list_words("labels", "label_keys"):
        for label in "".join(words).split(","):
            yield from _describe_label(label)
    if entry.get("label_map_path") or entry.is_on("auto_kubernetes_labels"):
        yield "the labels from label_map_path or auto_kubernetes_labels are missing"
    has_single_key = entry.is_on("drop_single_key") or entry.get("drop_single_key") == "raw"
    if has_single_key or entry.get("line_format") == "key_value":
        yield "each line in Loki becomes JSON, so queries need | json"


def _describe_label(label: str) -> Iterator[str]:
    name, _equals, value = label.partition("=")
    if name.startswith("$"):
        # Fluent Bit names the label after the last key of a record accessor.
        name = re.split(r"[$\[]", name)[-1].strip("'\"]")
    if name == "job" and value != "fluent-bit":
        yield "the label job gets the value fluent-bit"
    elif name not in ("job", *_OUR_LABELS) and _NAME.fullmatch(name):
        yield f"the label {name} is missing"


def _rename(old: str, new: str) -> Iterator[str]:
    if old != new and _NAME.fullmatch(old) and _NAME.fullmatch(new):
        yield f"{old} becomes {new}"


def _lack(name: str) -> Iterator[str]:
    if name not in _OUR_NAMES and _NAME.fullmatch(name):
        yield f"{name} is missing"
