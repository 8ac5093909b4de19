# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Install and verify the index template and the index of a log output in Elasticsearch or OpenSearch.

By default, the first value of a field sets its type, and the server rejects later lines that do not fit. This
template lists the searchable fields. The server stores all other fields without parsing them.
Sources: the API documentation of both products, and tests with OpenSearch 2.19 and Elasticsearch 7.17.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from fnmatch import fnmatchcase
from typing import Any, NamedTuple, Optional

from ...base.errors import LogsError
from ...base.untrusted import DataError
from ...report.model import Fix, Note, OpenPoint, Remark
from . import retention
from .retention import OWNER, Api

TEXT_FIELDS = ("log", "MESSAGE", "CMDLINE", "structured_data")
KEYWORD_FIELDS = (
    "file", "stream", "namespace", "pod", "container", "container_id",
    "HOSTNAME", "MACHINE_ID", "BOOT_ID", "SYSTEMD_UNIT", "UNIT", "SYSLOG_IDENTIFIER", "SYSLOG_FACILITY", "PRIORITY",
    "TRANSPORT", "COMM", "EXE", "PID", "UID",
    "hostname", "appname", "procid", "msgid", "pri", "source",
    "scope", "event_name", "severity_text", "trace_id", "span_id",
)  # fmt: skip
"""The fields of files and containers, the journal, syslog, and OTLP."""

_INDEX = re.compile(r"[a-z0-9][a-z0-9._-]{0,199}")
_FIELD = re.compile(r"[A-Za-z0-9][\w@/-]*(\.[\w@/-]+){0,9}", re.ASCII)
_STRING_TYPES = ("text", "match_only_text", "wildcard")


class Wanted(NamedTuple):
    """The options of an index. `retention` is a key of retention.PRESETS, or none."""

    name: str
    data_stream: bool = False
    retention: str = "none"
    fields: Sequence[str] = ()
    priority: int = 500

    @property
    def template_name(self) -> str:
        """Name of the index template and of the retention policy."""
        return f"custodes-{self.name}"


Step = tuple[str, str, str, Any]
"""A change: its description, and the method, path and body of its request."""


def build_template(wanted: Wanted, product: str) -> dict[str, Any]:
    """Return the index template. Raises LogsError."""
    # Lucene rejects a term of more than 32,766 bytes. ignore_above counts characters.
    properties: dict[str, Any] = {name: {"type": "keyword", "ignore_above": 1024} for name in KEYWORD_FIELDS}
    properties.update({name: {"type": "text"} for name in (*TEXT_FIELDS, *wanted.fields)})
    # A data stream requires a valid time.
    properties["@timestamp"] = {"type": "date", "ignore_malformed": not wanted.data_stream}
    # Each index gets a copy of _meta, which shows the options that it was created with.
    meta = {"managed_by": OWNER, "retention": wanted.retention, "fields": sorted(set(wanted.fields))}
    # With ignore_malformed, OpenSearch also accepts an object in a text field. Elasticsearch does not.
    settings: dict[str, Any] = {"mapping": {"ignore_malformed": "true"}}
    if wanted.retention != "none" and product == "elasticsearch":
        settings["lifecycle"] = {"name": wanted.template_name}
    mappings = {"_meta": meta, "dynamic": "false", "properties": properties}
    return {
        "index_patterns": [wanted.name], "priority": wanted.priority, "_meta": meta,
        "template": {"settings": {"index": settings}, "mappings": mappings},
        **({"data_stream": {}} if wanted.data_stream else {}),
    }  # fmt: skip


def ensure(api: Api, wanted: Wanted, check_mode: bool) -> dict[str, Any]:
    """Make the server match the options, and return the module's result. Raises LogsError."""
    _validate(wanted)
    done: list[str] = []
    remarks: list[Remark] = []
    try:
        product = _identify_product(api("GET", "/"))
        steps = _plan(api, wanted, product, remarks)
        if not check_mode:
            for description, method, path, body in steps:
                api(method, path, body)
                done.append(description)
        if not (check_mode and steps):
            _verify(api, wanted, product)
    except (LogsError, DataError, KeyError, TypeError, AttributeError, IndexError) as error:
        reason = error if isinstance(error, LogsError) else "The response is not from Elasticsearch or OpenSearch."
        outcome = f"Completed steps: {', '.join(done)}." if done else "Nothing was changed."
        raise LogsError(f"Cannot set up the index {wanted.name}. {reason} {outcome}") from error
    changes = [step[0] for step in steps]
    return {"changed": bool(steps), "changes": changes, "product": product, "remarks": remarks}


def _identify_product(about: Mapping[str, Any]) -> str:
    # In its compatibility mode, OpenSearch omits the distribution. Its tagline still names it.
    is_opensearch = about["version"].get("distribution") == "opensearch" or "OpenSearch" in about.get("tagline", "")
    return "opensearch" if is_opensearch else "elasticsearch"


def _validate(wanted: Wanted) -> None:
    if not _INDEX.fullmatch(wanted.name):
        raise LogsError(
            f"{wanted.name!r:.60} is not a valid index name: use lowercase letters, digits, '.', '_' and '-'. For "
            "indices by date, set data_stream instead of a date pattern."
        )
    for name in wanted.fields:
        if not _FIELD.fullmatch(name):
            raise LogsError(f"{name!r:.60} is not a valid field name: use letters, digits, '_', '-', '/' and '.'.")
    if wanted.retention != "none" and not wanted.data_stream:
        raise LogsError(
            "The retention option requires data_stream. Retention deletes whole indices, so it would delete the "
            "newest lines of a single index, too."
        )


def _plan(api: Api, wanted: Wanted, product: str, remarks: list[Remark]) -> list[Step]:
    name, template = wanted.template_name, build_template(wanted, product)
    templates = {item["name"]: item["index_template"] for item in api("GET", "/_index_template")["index_templates"]}
    previous = templates.pop(name, None)
    if previous is not None and not _is_ours(previous):
        raise LogsError(f"The index template {name} exists, and this collection did not create it. Use another index.")
    _check_competitors(wanted, templates)
    index_steps = _plan_index(api, wanted, template, remarks)
    had_policy = previous is not None and previous["_meta"].get("retention", "none") != "none"
    steps = retention.plan(api, product, wanted.name, name, wanted.retention, had_policy)
    if previous is None or not _is_same(previous, template):
        # The server validates the template without storing it.
        overlapping = api("POST", f"/_index_template/_simulate/{name}", template).get("overlapping") or []
        if others := sorted(item["name"] for item in overlapping if item["name"] != name):
            text = f"The settings of these templates will not apply to {wanted.name}: {', '.join(others)}."
            remarks.append(Note(text))
        steps.append((f"write the index template {name}", "PUT", f"/_index_template/{name}", template))
    return steps + index_steps


def _is_ours(definition: Mapping[str, Any]) -> bool:
    return bool((definition.get("_meta") or {}).get("managed_by") == OWNER)


def _is_same(actual: Mapping[str, Any], template: Mapping[str, Any]) -> bool:
    # The server adds default values to data_stream.
    same_kind = ("data_stream" in actual) == ("data_stream" in template) and not actual.get("composed_of")
    return same_kind and all(actual.get(key) == value for key, value in template.items() if key != "data_stream")


def _check_competitors(wanted: Wanted, templates: Mapping[str, Any]) -> None:
    for name, other in templates.items():
        priority = other.get("priority") or 0
        if priority >= wanted.priority and any(fnmatchcase(wanted.name, text) for text in other["index_patterns"]):
            raise LogsError(
                f"The index template {name} also matches, and its priority is {priority}. Use another index, or set "
                f"the priority option above {priority}."
            )


def _read_index(api: Api, name: str) -> tuple[Optional[dict[str, Any]], dict[str, Any]]:
    """Return the data stream or None, and the mappings by index. For a data stream, only its write index counts."""
    indices = api("GET", f"/{name}?ignore_unavailable=true")
    stream = None
    if any(index.get("data_stream") == name for index in indices.values()):
        stream = api("GET", f"/_data_stream/{name}")["data_streams"][0]
        newest = stream["indices"][-1]["index_name"]
        indices = {newest: indices[newest]}
    return stream, {key: index["mappings"] for key, index in indices.items()}


def _plan_index(api: Api, wanted: Wanted, template: Mapping[str, Any], remarks: list[Remark]) -> list[Step]:
    name, mapping = wanted.name, template["template"]["mappings"]
    stream, existing = _read_index(api, name)
    if not existing:
        kind, path = ("data stream", f"/_data_stream/{name}") if wanted.data_stream else ("index", f"/{name}")
        return [(f"create the {kind} {name}", "PUT", path, None)]
    move = "Set a new index name here and in the output. Fluent Bit then sends its queued lines to the new index."
    if (stream is not None) != wanted.data_stream:
        raise LogsError(f"{name} exists and is {'a' if stream else 'not a'} data stream. {move}")
    if stream is not None:
        if stream["template"] != wanted.template_name:
            raise LogsError(f"The data stream {name} belongs to the index template {stream['template']}. {move}")
        if all(_has_mapping(actual, mapping) for actual in existing.values()):
            return []
        remarks.append(Note(f"The existing backing indices of {name} keep their mapping. {retention.OLD_INDICES}"))
        return [(f"roll over the data stream {name}", "POST", f"/{name}/_rollover", None)]
    for index, actual in existing.items():
        if conflicts := _list_conflicts(actual, mapping):
            raise LogsError(f"The index {index} rejects some lines, because it maps {', '.join(conflicts)}. {move}")
        if not _has_mapping(actual, mapping):
            harm = "" if _is_ours(actual) else ", so a new field can make it reject lines"
            remarks.append(OpenPoint(f"The template does not apply to the existing index {index}{harm}.", Fix(move)))
    return []


def _has_mapping(actual: Mapping[str, Any], mapping: Mapping[str, Any]) -> bool:
    same_options = actual.get("_meta") == mapping["_meta"] and str(actual.get("dynamic")).lower() == "false"
    return same_options and not _list_conflicts(actual, mapping)


def _list_conflicts(actual: Mapping[str, Any], mapping: Mapping[str, Any]) -> list[str]:
    """Describe the parts of a mapping that reject ordinary lines."""
    conflicts = ["unknown fields as errors (dynamic: strict)"] if actual.get("dynamic") == "strict" else []
    for name, field in (actual.get("properties") or {}).items():
        kind = field.get("type", "object")
        if name not in mapping["properties"] or name == "@timestamp" or kind in _STRING_TYPES:
            continue
        if kind != "keyword":
            conflicts.append(f"{name} as {kind}")
        elif name in TEXT_FIELDS and "ignore_above" not in field:
            conflicts.append(f"{name} as keyword without ignore_above")
    return conflicts


def _verify(api: Api, wanted: Wanted, product: str) -> None:
    """Check that no change is left, that the template wins, and that the policy applies."""
    if remaining := _plan(api, wanted, product, []):
        raise LogsError(f"The server does not show the result of this step: {remaining[0][0]}.")
    # OpenSearch cannot simulate an existing data stream. _plan() has checked the template that a stream names.
    if not wanted.data_stream:
        simulated = api("POST", f"/_index_template/_simulate_index/{wanted.name}").get("template") or {}
        if not _has_mapping(simulated.get("mappings") or {}, build_template(wanted, product)["template"]["mappings"]):
            raise LogsError(f"The server's simulation does not apply the mapping of {wanted.template_name}.")
    if wanted.retention != "none":
        (index,) = _read_index(api, wanted.name)[1]
        retention.verify(api, product, index, wanted.template_name)
