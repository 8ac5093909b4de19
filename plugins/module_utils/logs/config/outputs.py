# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build Fluent Bit's outputs: the two backends, the local file, and the optional copy in S3.

Sources: the Fluent Bit 5.1.1 manual and source code, and tests with that version. The relevant behavior:

- Some outputs drop lines permanently after an HTTP error. `http` does so on every 4xx except 408 and 429.
  `opentelemetry` does so on every error except 429, 502, 503 and 504. `loki` does so only on 400. `es` and
  `opensearch` never drop a bulk request that failed as a whole.
- If a server accepts only some lines of a bulk request, `es` treats all of them as delivered: the rejected lines are
  lost without an error. `opensearch` retries the whole chunk until every line is accepted. It also works with
  Elasticsearch, so the type es uses it. It cannot send an API key.
- Loki rejects a line that is more than an hour older than the newest line of its stream. Fluent Bit retries chunks in
  any order, so it would lose most of a long outage. With HOUR_FILTER, each hour is a stream of its own.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Any
from urllib.parse import quote, urlsplit

from ...base.errors import LogsError
from . import index_names, local_file, s3
from .formats import Section
from .lua import build_lua_filter
from .queues import CONNECTIONS, get_retry_limit

PRIMARY, SECONDARY, LOCAL = "primary", "secondary", "local"
"""The outputs' aliases, which appear as labels on their metrics."""
LOKI_JOB = "fluent-bit"
LOKI_PUSH_PATH = "/loki/api/v1/push"

PRESETS: dict[str, dict[str, Any]] = {
    "grafana_cloud": {"type": "loki", "port": 443, "compress": True},
    "axiom": {
        "type": "http", "host": "api.axiom.co", "port": 443, "compress": True, "time_key": "_time",
        "uri": "/v1/datasets/{dataset}/ingest",
    },
    "better_stack": {"type": "http", "port": 443, "uri": "/", "compress": True, "time_key": "dt"},
}  # fmt: skip
"""The values from the providers' documentation. Each preset needs `token_env`. In addition, grafana_cloud needs `host`
and `user`, axiom needs `dataset`, and better_stack needs `host`."""

HOUR_FILTER = build_lua_filter(
    "loki-hour",
    "*",
    """
    function filter(tag, time, record)
      record.loki_hour = os.date("!%Y-%m-%dT%H", time)
      return 2, time, record
    end
    """,
)
"""Adds the field from which a loki output takes its label `hour`."""

_WHOLE_RESPONSE = {"buffer_size": "32M"}
"""By default, a response of more than 512 KB counts as a failure. That is the response to a bulk of 2,500 lines.
This limit fits an error for each line of a chunk. Without a limit, one backend could exhaust the memory."""
_LABEL_VALUE = re.compile(r"[^,\"]+")


def build_outputs(options: Mapping[str, Any]) -> list[Section]:
    """Return one section per output. See fluent_bit.build_sections() for `options`. Raises LogsError."""
    backends = [_build_backend(alias, options) for alias in (PRIMARY, SECONDARY)]
    return [*backends, _build_local_file(options), *s3.build_outputs(options)]


def build_filters(outputs: Iterable[Section]) -> list[Section]:
    """Return the filters that these outputs need."""
    return [dict(HOUR_FILTER)] if any(output.get("remove_keys") == "loki_hour" for output in outputs) else []


def _build_backend(alias: str, options: Mapping[str, Any]) -> Section:
    spec = options["outputs"][alias]
    labels: dict[str, str] = {}
    if any(source.get("type") == "containers" for source in options["inputs"]):
        labels = {name: f"${name}" for name in ("namespace", "pod", "container")}
    limit = int(spec.get("queue_max_bytes") or options["queue_max_bytes"])
    queue = {**_build_queue(alias, limit), "retry_limit": get_retry_limit(options)}
    return {**build_output(alias, spec, labels), **CONNECTIONS, **queue}


def _build_queue(alias: str, limit: int) -> Section:
    return {"alias": alias, "retry_limit": "no_limits", "storage.total_limit_size": str(limit)}


def _build_local_file(options: Mapping[str, Any]) -> Section:
    file = {"name": "file", "match": "*", "path": options["local_file"]["path"], "file": "all.log", "mkdir": "true"}
    return {**file, **local_file.build_rotation(options), **_build_queue(LOCAL, int(options["queue_max_bytes"]))}


def apply_preset(alias: str, spec: Mapping[str, Any]) -> dict[str, Any]:
    """Return an output's options, with defaults from its preset. Raises LogsError."""
    options = {name: value for name, value in spec.items() if value is not None}
    preset = options.get("preset")
    if preset is None:
        return options
    if preset not in PRESETS:
        raise LogsError(
            f"The {alias} output has the unknown preset {preset!r:.40}. Valid presets: {', '.join(PRESETS)}."
        )
    required_options = {"grafana_cloud": ("host", "user"), "axiom": ("dataset",), "better_stack": ("host",)}[preset]
    for name in (*required_options, "token_env"):
        if not options.get(name):
            raise LogsError(f"The {alias} output does not set {name}, which the preset {preset} requires.")
    merged = {**PRESETS[preset], **options}
    if "uri" in merged:
        # Fluent Bit replaces ${NAME} with an environment variable.
        merged["uri"] = merged["uri"].replace("{dataset}", quote(str(options.get("dataset", "")), safe="${}"))
    return merged


def build_output(alias: str, spec: Mapping[str, Any], labels: Mapping[str, str] | None = None) -> Section:
    """Return the section for one backend, without its queue options.

    Args:
        alias: the output's alias, for error messages.
        spec: `preset`, one of PRESETS, or `type`; `host`; `port`; `tls` (default true); `ca_file`; `user`;
            `token_env`, the name of the environment variable with the token or password; `uri`; `compress`; `tenant`,
            `labels` and `hour_label` for loki; `index` for es and opensearch; `time_key` for http.
        labels: for loki, the labels whose values come from the record.

    Raises LogsError.
    """
    spec = apply_preset(alias, spec)
    check_type(alias, spec.get("type"))
    kind = spec["type"]
    for name in ("host", "port"):
        if not spec.get(name):
            raise LogsError(f"The {alias} output does not set {name}, which is required.")
    if kind == "loki":
        spec["labels"] = {"job": LOKI_JOB, "host": "${HOSTNAME}", **(labels or {}), **(spec.get("labels") or {})}
    try:
        section = {"name": kind, "match": "*", "host": spec["host"], "port": int(spec["port"])}
        gzip = {"compress": "gzip"} if spec.get("compress") else {}
        return {**section, **_build_tls(spec), **_KINDS[kind](spec), **gzip}
    except LogsError as error:
        error.args = (f"The {alias} output {error}",)
        raise


def format_origin(section: Section) -> str:
    """Return the URL of a backend's section, without a path."""
    scheme = "https" if section["tls"] == "on" else "http"
    host = f"[{section['host']}]" if ":" in str(section["host"]) else section["host"]
    return f"{scheme}://{host}:{section['port']}"


def check_type(alias: str, kind: Any) -> None:
    """Raise LogsError if no backend has this type."""
    if kind not in TYPES:
        raise LogsError(f"The {alias} output has the unknown type {kind!r:.40}. Valid types: {', '.join(TYPES)}.")


def _build_tls(spec: Mapping[str, Any]) -> Section:
    if not spec.get("tls", True):
        return {"tls": "off"}
    ca = {"tls.ca_file": spec["ca_file"]} if spec.get("ca_file") else {}
    # Enable verification explicitly. By default, Fluent Bit would accept any certificate for any name.
    return {"tls": "on", "tls.verify": "on", "tls.verify_hostname": "on", **ca}


def _format_token(spec: Mapping[str, Any]) -> str:
    return f"${{{spec['token_env']}}}"


def _build_auth(spec: Mapping[str, Any], auth_option: str) -> Section:
    """Return basic authentication options if a user is set. Otherwise, return the output type's token option."""
    if not spec.get("token_env") or uses_api_key(spec):
        return {}
    if spec.get("user"):
        return {"http_user": spec["user"], "http_passwd": _format_token(spec)}
    return {
        auth_option: f"Authorization Bearer {_format_token(spec)}" if auth_option == "header" else _format_token(spec)
    }


def _build_loki(spec: Mapping[str, Any]) -> Section:
    for name, value in spec["labels"].items():
        if not _LABEL_VALUE.fullmatch(str(value)):
            raise LogsError(
                f"has the label {name} with the value {value!r:.60}. The value must not be empty, and must not "
                "contain a comma or a double quote."
            )
    labels = ", ".join(f"{name}={value}" for name, value in spec["labels"].items())
    hour = {"labels": f"{labels}, hour=$loki_hour", "remove_keys": "loki_hour"} if spec.get("hour_label", True) else {}
    tenant = {"tenant_id": spec["tenant"]} if spec.get("tenant") else {}
    uri = spec.get("uri") or LOKI_PUSH_PATH
    section = {"uri": uri, "labels": labels, **hour, "line_format": "json", **_WHOLE_RESPONSE}
    return {**section, **tenant, **_build_auth(spec, "bearer_token")}


def _build_http(spec: Mapping[str, Any]) -> Section:
    time = {"json_date_key": spec["time_key"]} if spec.get("time_key") else {}
    encoding = {"format": "json", "json_date_format": "iso8601", **time}
    return {"uri": spec.get("uri") or "/", **encoding, **_build_auth(spec, "header")}


def _build_es(spec: Mapping[str, Any]) -> Section:
    return {"name": "opensearch", **_build_opensearch(spec)}


def uses_api_key(spec: Mapping[str, Any]) -> bool:
    """Return whether a search server's output has a secret without a user. The preflight refuses to install it."""
    return spec.get("type") in ("es", "opensearch") and bool(spec.get("token_env")) and not spec.get("user")


def _build_opensearch(spec: Mapping[str, Any]) -> Section:
    # Avoid duplicates when Fluent Bit retries a chunk: the document ID is a hash of the line and its time. The time
    # needs nanoseconds; otherwise equal lines in the same millisecond become one document.
    ids = {"generate_id": "on", "time_key_nanos": "on"}
    index = spec.get("index") or "logs"
    index_names.check(str(index))
    section = {"index": index, **_build_subpath(spec), "suppress_type_name": "on", "replace_dots": "on"}
    dates = index_names.build_date_options(str(index))
    return {**section, **dates, **ids, **_WHOLE_RESPONSE, **_build_auth(spec, "")}


def _build_subpath(spec: Mapping[str, Any]) -> Section:
    uri = str(spec.get("uri") or "")
    # Fluent Bit appends /_bulk.
    path = urlsplit(uri).path.rstrip("/").removesuffix("/_bulk")
    return {"path": path} if path else {}


def _build_opentelemetry(spec: Mapping[str, Any]) -> Section:
    # Send a chunk in one request. After a failed request, Fluent Bit would repeat the earlier ones too.
    section = {"logs_uri": spec.get("uri") or "/v1/logs", "batch_size": 100_000}
    # By default, Fluent Bit sends the field `log` and drops all other fields.
    return {**section, "logs_body_key_attributes": "true", **_build_auth(spec, "header")}


_KINDS = {
    "loki": _build_loki,
    "http": _build_http,
    "es": _build_es,
    "opensearch": _build_opensearch,
    "opentelemetry": _build_opentelemetry,
}
TYPES = tuple(_KINDS)
