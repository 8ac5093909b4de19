# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The options of each type of input and backend: convert their values, and name the options that have no effect.

A value is refused only if it would lose or leak lines. Ansible's templates turn numbers and booleans into strings.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Mapping
from typing import Any, NamedTuple

from ...base.errors import LogsError
from ...base.playbooks.module_options import list_unknown
from ...report.risks import Risk
from . import file_patterns, inputs, listeners, outputs, s3

VARIABLE_NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")

IGNORED_OPTION = "ignored_log_option"
"""The name of the risk that an option of the pipeline has no effect."""

Convert = Callable[[str, Any], Any]
"""Takes the option's name for a message, and its value. Returns the value in its type, or raises LogsError."""


class Converted(NamedTuple):
    """The options in their types, and the risks of those that do not work as written."""

    options: dict[str, Any]
    risks: list[Risk]


def _boolean(label: str, value: Any) -> bool:
    text = str(value).lower()
    if text not in ("true", "false", "yes", "no", "on", "off"):
        raise LogsError(f"{label} is not a boolean: {value!r:.40}.")
    return text in ("true", "yes", "on")


def _number(label: str, value: Any) -> int:
    try:
        return int(value)
    except (TypeError, ValueError):
        raise LogsError(f"{label} is not a number: {value!r:.40}.") from None


def _text(label: str, value: Any) -> Any:
    if isinstance(value, list) and len(value) == 1:
        value = value[0]
    if isinstance(value, (list, dict)):
        raise LogsError(f"{label} takes one value, but is a list or a dictionary. Quote a value that has brackets.")
    return value.strip() if isinstance(value, str) else value


def _uri(label: str, value: Any) -> Any:
    """Add the first slash, without which a backend rejects every request."""
    uri = _text(label, value)
    is_relative_path = re.match(r"\w[^:]*(/|$)", str(uri)) is not None
    return f"/{uri}" if is_relative_path else uri


def _variable_name(label: str, value: Any) -> Any:
    if value and not VARIABLE_NAME.fullmatch(str(value)):
        raise LogsError(f"{label} must be the name of an environment variable, such as LOKI_TOKEN, not a token.")
    return value


def _labels(label: str, value: Any) -> dict[str, Any]:
    if not isinstance(value, dict):
        raise LogsError(f"{label} are not a dictionary.")
    return {name: _text(f"{label}.{name}", item) for name, item in value.items()}


def _content(label: str, value: Any) -> Any:
    if value not in inputs.CONTENTS:
        raise LogsError(f"{label} is {value!r:.40}. Valid values: {', '.join(inputs.CONTENTS)}.")
    return value


_TAILED: dict[str, Convert] = {"path": file_patterns.join, "exclude": file_patterns.join}
_LISTENER: dict[str, Convert] = {
    "listen": _text,
    "port": _text,
    "tls": _boolean,
    "cert_file": _text,
    "key_file": _text,
    "client_ca_file": _text,
}
INPUT_TYPES: dict[str, dict[str, Convert]] = {
    "containers": _TAILED,
    "files": {**_TAILED, "content": _content},
    "journal": {"read_from_tail": _boolean},
    "syslog": {**_LISTENER, "framing": _text},
    "opentelemetry": _LISTENER,
}

_CONNECTION: dict[str, Convert] = {
    "host": _text,
    "port": _number,
    "tls": _boolean,
    "ca_file": _text,
    "user": _text,
    "token_env": _variable_name,
    "compress": _boolean,
    "queue_max_bytes": _number,
}
BACKEND_TYPES: dict[str, dict[str, Convert]] = {
    "loki": {**_CONNECTION, "uri": _uri, "labels": _labels, "hour_label": _boolean, "tenant": _text},
    "http": {**_CONNECTION, "uri": _uri, "time_key": _text},
    "es": {**_CONNECTION, "uri": _uri, "index": _text},
    "opensearch": {**_CONNECTION, "uri": _uri, "index": _text},
    "opentelemetry": {**_CONNECTION, "uri": _uri},
}
_LOCAL_FILE: dict[str, Convert] = {"path": _text, "max_bytes": _number}

INPUT_OPTIONS = {"type"}.union(*INPUT_TYPES.values())
BACKEND_OPTIONS = {"type", "preset", "dataset"}.union(*BACKEND_TYPES.values())


def convert_input(number: int, spec: Mapping[str, Any]) -> Converted:
    """Return the options of an input. Raises LogsError."""
    owner = f"Input {number}"
    kind = str(spec.get("type"))
    inputs.check_type(number, spec.get("type"))
    _reject_unknown(owner, spec, INPUT_OPTIONS)
    listeners.reject_foreign_options(number, spec)
    if spec.get("read_from_tail") is not None and kind != "journal":
        raise LogsError(f"{owner} sets read_from_tail, which only the journal type supports.")
    if spec.get("content") is not None and kind != "files":
        raise LogsError(f"{owner} sets content, which only the files type supports.")
    options = _convert(owner, spec, INPUT_TYPES[kind])
    foreign = _list_foreign(spec, {"type", *INPUT_TYPES[kind]})
    risks = [_no_effect(owner, name, f"the type {kind} does not have this option") for name in foreign]
    if kind in inputs.TAILED:
        risks += file_patterns.list_risks(owner, options.get("path"), options.get("exclude"))
        options["exclude"] = file_patterns.complete_exclusions(options.get("exclude"), options.get("path"))
    return Converted(options, risks)


def convert_backend(alias: str, spec: Mapping[str, Any]) -> Converted:
    """Return the options of a backend. Raises LogsError."""
    owner = f"The {alias} output"
    if spec.get("type"):
        outputs.check_type(alias, spec["type"])
    _reject_unknown(owner, spec, BACKEND_OPTIONS)
    preset = outputs.PRESETS.get(str(spec.get("preset")), {})
    kind = str(spec.get("type") or preset.get("type"))
    if kind not in BACKEND_TYPES:
        # outputs.build_output() reports the missing type or the unknown preset.
        return Converted(dict(spec), [])
    options = _convert(owner, spec, BACKEND_TYPES[kind])
    foreign = _list_foreign(spec, {"type", "preset", "dataset", *BACKEND_TYPES[kind]})
    reasons = dict.fromkeys(foreign, f"the type {kind} does not have this option")
    uri = str(options.get("uri") or preset.get("uri"))
    if options.get("dataset") and not (preset and "{dataset}" in uri):
        reasons["dataset"] = "only the uri of the preset axiom contains a dataset"
    if kind in ("es", "opensearch") and "?" in uri:
        reasons["a query in uri"] = f"the type {kind} takes only a path"
    if options.get("ca_file") and options.get("tls") is False:
        reasons["ca_file"] = "tls is false"
    if options.get("user") and not options.get("token_env"):
        reasons["user"] = "token_env is not set, so Fluent Bit sends no credentials"
    if options.get("time_key") in ("log", "file", "hostname"):
        reasons["time_key"] = "the field of that name replaces the time"
    if options.get("queue_max_bytes") == 0:
        reasons["queue_max_bytes"] = "0 selects the size that all queues have"
    return Converted(options, [_no_effect(owner, name, reason) for name, reason in reasons.items()])


def convert_local_file(spec: Mapping[str, Any]) -> Converted:
    """Return the options of the local file. Raises LogsError."""
    _reject_unknown("local_file", spec, _LOCAL_FILE)
    options = _convert("local_file", spec, _LOCAL_FILE)
    is_zero = options.get("max_bytes") == 0
    return Converted(options, [_no_effect("local_file", "max_bytes", "0 selects the default")] if is_zero else [])


def convert_s3(spec: Mapping[str, Any]) -> Converted:
    """Return the options of the copy in S3, whose values s3.build_outputs() checks. Raises LogsError."""
    owner = "The s3 output"
    _reject_unknown(owner, spec, s3.OPTIONS)
    is_unencrypted = str(spec.get("endpoint")).startswith("http:")
    if spec.get("ca_file") and is_unencrypted:
        return Converted(dict(spec), [_no_effect(owner, "ca_file", "the endpoint does not use TLS")])
    return Converted(dict(spec), [])


def _reject_unknown(owner: str, spec: Mapping[str, Any], known: Collection[str]) -> None:
    unknown = list_unknown(spec, known)
    if unknown:
        valid = ", ".join(sorted(known))
        raise LogsError(f"{owner} has unknown options: {', '.join(unknown)}. Valid options: {valid}.")


def _convert(owner: str, spec: Mapping[str, Any], types: Mapping[str, Convert]) -> dict[str, Any]:
    options = dict(spec)
    for name, convert in types.items():
        if spec.get(name) is not None:
            options[name] = convert(f"{owner}'s {name}", spec[name])
    return options


def _list_foreign(spec: Mapping[str, Any], own: Collection[str]) -> list[str]:
    return [name for name, value in spec.items() if name not in own and value not in (None, "", [], {})]


def _no_effect(owner: str, name: str, reason: str) -> Risk:
    return Risk(f"{IGNORED_OPTION}:{name}", f"{owner} sets {name}, which has no effect: {reason}.")
