# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the Fluent Bit configuration that ships every line to two backends and to a local file, without losing lines.

Sources: the Fluent Bit 5.1.1 manual and source code, and tests with that version. The relevant behavior:

- By default, Fluent Bit gives up after one retry. This configuration retries forever with a short pause, and limits
  each output's queue on disk.
- Chunks that wait for one output stay in memory, which holds 128 chunks in total. While one backend is down, the
  *other* backend stops receiving logs within seconds or minutes (tested; Fluent Bit's issue 11370). If
  `mem_buf_limit` is set, waiting chunks go to disk immediately.
- At most MAX_WAITING_CHUNKS chunks can wait, across all outputs. Beyond that, Fluent Bit sends nothing to any output.
  Each flush creates one chunk per tag. To stay below the limit, each input has one tag for all its files, and
  flush_seconds() returns a longer interval for a longer outage.
- Some outputs drop lines permanently after an HTTP error. `http` does so on every 4xx except 408 and 429.
  `opentelemetry` does so on every error except 429, 502, 503 and 504. `loki` does so only on 400. `es` and
  `opensearch` never drop a bulk request that failed as a whole.
- If a server accepts only some lines of a bulk request, `es` treats all of them as delivered: the rejected lines are
  lost without an error. `opensearch` retries the whole chunk indefinitely until every line is accepted.
"""

from __future__ import annotations

import hashlib
import math
import re
from collections.abc import Iterable, Mapping
from typing import Any

from .errors import LogsError

PRIMARY, SECONDARY, LOCAL = "primary", "secondary", "local"
"""The outputs' aliases, which appear as labels on their metrics."""
STORAGE = "/var/lib/fluent-bit/storage"
METRICS_PORT = 2020
UNIT = "fluent-bit.service"
PARSERS_FILE = "custodes-parsers.conf"
"""Parser file for the classic format, stored next to the configuration. The package has its own parsers.conf."""
CONTAINERS = "/var/log/containers/*.log"
INPUTS = ("containers", "journal", "files")

MAX_WAITING_CHUNKS = 16384
"""FLB_CONFIG_DEFAULT_TASK_MAP_SIZE_LIMIT in Fluent Bit's source."""
CHUNK_BYTES = 2_000_000
"""Size at which Fluent Bit closes a chunk and starts the next one."""
MAX_FLUSH = 4
"""Maximum flush interval in seconds. A line must reach the other backend within five seconds."""
MAX_LINE = "192K"
"""Fluent Bit truncates longer lines. Loki rejects lines of more than 256 KiB."""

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

_CONTAINER = {
    "name": "custodes-container",
    "format": "regex",
    # Parse the kubelet link names in /var/log/containers instead of querying the API server, which may be down.
    "regex": r"^.*/(?<pod>[^_/]+)_(?<namespace>[^_/]+)_(?<container>.+)-(?<container_id>[0-9a-f]{64})\.log$",
}
_LABEL_VALUE = re.compile(r"[^,\"]+")

Section = dict[str, Any]


def build_sections(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the sections with Fluent Bit's own option names. Values are strings and integers.

    Args:
        options:
            inputs: a list with `type` (one of INPUTS), `path`, `exclude`, and for the journal `read_from_tail`, a bool.
            outputs: the backend options for build_output(), keyed by PRIMARY and SECONDARY.
            local_file: `path` of the directory, `max_bytes` of one file, and `keep`, the number of rotated files.
            queue_max_bytes: size limit of each output's queue.
            outage_seconds, bytes_per_second: the outage duration and log rate that the queues must cover.
            storage_path, metrics_listen, metrics_port.

    Raises LogsError.
    """
    kinds = [source.get("type") for source in options["inputs"]]
    outputs = [_build_backend(alias, options) for alias in (PRIMARY, SECONDARY)]
    return {
        "service": {
            "flush": flush_seconds(options),
            "log_level": "warn",
            # Without this limit, Fluent Bit could join the fragments of a container log line into a
            # line longer than MAX_LINE.
            "multiline_buffer_limit": MAX_LINE,
            # Local users may read the metrics. By default, other hosts may not.
            "http_server": "on",
            "http_listen": options.get("metrics_listen") or "127.0.0.1",
            "http_port": int(options.get("metrics_port") or METRICS_PORT),
            "storage.path": _get_storage_path(options),
            "storage.sync": "normal",
            # Fluent Bit writes the checksum last. If checksums were enabled and Fluent Bit were killed while writing a
            # chunk, it would later reject that chunk and lose all of its lines (tested with 5.1.1).
            "storage.checksum": "off",
            "storage.metrics": "on",
            "storage.backlog.mem_limit": "16M",
            # Retry backoff in seconds. The default cap of 2000 would make a recovered backend wait up to half an hour.
            "scheduler.base": 1,
            "scheduler.cap": 10,
        },
        "parsers": [dict(_CONTAINER)] if "containers" in kinds else [],
        "inputs": _build_inputs(options),
        "filters": _build_filters(kinds),
        "outputs": [*outputs, _build_local_file(options["local_file"], int(options["queue_max_bytes"]))],
    }


def flush_seconds(options: Mapping[str, Any]) -> int:
    """Return the shortest flush interval (up to MAX_FLUSH) that keeps the outage backlog below MAX_WAITING_CHUNKS."""
    for seconds in range(1, MAX_FLUSH):
        if estimate_backlog_chunks(options, seconds) < MAX_WAITING_CHUNKS:
            return seconds
    return MAX_FLUSH


def estimate_backlog_chunks(options: Mapping[str, Any], flush: int) -> int:
    """Return the number of waiting chunks after an outage of outage_seconds."""
    outage = float(options.get("outage_seconds") or 0)
    volume = float(options.get("bytes_per_second") or 0) / CHUNK_BYTES
    return math.ceil(outage * (len(options["inputs"]) / flush + volume))


def _get_storage_path(options: Mapping[str, Any]) -> str:
    return str(options.get("storage_path") or STORAGE)


def _build_backend(alias: str, options: Mapping[str, Any]) -> Section:
    spec = options["outputs"][alias]
    labels: dict[str, str] = {}
    if any(source.get("type") == "containers" for source in options["inputs"]):
        labels = {name: f"${name}" for name in ("namespace", "pod", "container")}
    limit = int(spec.get("queue_max_bytes") or options["queue_max_bytes"])
    return {**build_output(alias, spec, labels), **_build_queue(alias, limit)}


def _build_queue(alias: str, limit: int) -> Section:
    return {"alias": alias, "retry_limit": "no_limits", "storage.total_limit_size": str(limit)}


def _build_inputs(options: Mapping[str, Any]) -> list[Section]:
    sections = [_build_input(number, spec, options) for number, spec in enumerate(options["inputs"])]
    if not sections:
        raise LogsError("The inputs option is empty. Add at least one input of type containers, journal or files.")
    databases = [section["db"] for section in sections]
    for number, database in enumerate(databases):
        if database in databases[:number]:
            raise LogsError(f"Input {number} reads the same source as another input, which would duplicate every line.")
    return sections


def _build_input(number: int, spec: Mapping[str, Any], options: Mapping[str, Any]) -> Section:
    kind = spec.get("type")
    # If mem_buf_limit is set to any value, Fluent Bit moves waiting chunks to disk. The limit does not pause an input
    # that uses filesystem storage.
    common = {"alias": f"{kind}.{number}", "storage.type": "filesystem", "mem_buf_limit": 1}
    if kind == "journal":
        return {
            # Applies to the first start only. After that, the database stores the position.
            "name": "systemd", "tag": "journal", "db": f"{_get_storage_path(options)}/journal.db",
            "read_from_tail": "on" if spec.get("read_from_tail") else "off",
            "strip_underscores": "on", **common,
        }  # fmt: skip
    if kind not in INPUTS:
        raise LogsError(f"Input {number} has the unknown type {kind!r:.40}. Valid types: containers, journal, files.")
    path = spec.get("path") or (CONTAINERS if kind == "containers" else "")
    if not path:
        raise LogsError(f"Input {number} has type files, which requires the path option.")
    # Name the position database after the path. The input's number would change if another input were added before it.
    name = hashlib.sha256(str(path).encode()).hexdigest()[:12]
    # Do not ship Fluent Bit's own messages: in an outage, they would fill the queue.
    exclude = [f"{options['local_file']['path']}/*", *(["*_fluent-bit-*.log"] if kind == "containers" else [])]
    exclude += [str(spec["exclude"])] if spec.get("exclude") else []
    cri = {"multiline.parser": "cri"} if kind == "containers" else {}
    return {
        "name": "tail", "tag": kind, "path": path, "exclude_path": ",".join(exclude), "path_key": "file", **cri,
        "db": f"{_get_storage_path(options)}/tail-{name}.db", "buffer_max_size": MAX_LINE, "truncate_long_lines": "on",
        "refresh_interval": 5, "read_from_head": "true", **common,
    }  # fmt: skip


def _build_filters(kinds: Iterable[Any]) -> list[Section]:
    filters: list[Section] = []
    if "containers" in kinds:
        parser_options = {"key_name": "file", "parser": _CONTAINER["name"], "reserve_data": "on", "preserve_key": "on"}
        filters.append({"name": "parser", "match": "containers", **parser_options})
    if "journal" in kinds:
        # Do not ship Fluent Bit's own messages: in an outage, they would fill the queue.
        unit = re.escape(UNIT)
        filters.append({"name": "grep", "match": "journal", "exclude": f"SYSTEMD_UNIT ^{unit}$"})
    return filters


def _build_local_file(spec: Mapping[str, Any], limit: int) -> Section:
    return {
        "name": "file", "match": "*", "path": spec["path"], "file": "all.log", "mkdir": "true",
        "rotate": "on", "rotate_max_size": str(int(spec.get("max_bytes") or 100_000_000)),
        "rotate_max_files": int(spec.get("keep") or 10), "rotate_gzip": "off", **_build_queue(LOCAL, limit),
    }  # fmt: skip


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
        merged["uri"] = merged["uri"].replace("{dataset}", str(options.get("dataset", "")))
    return merged


def build_output(alias: str, spec: Mapping[str, Any], labels: Mapping[str, str] | None = None) -> Section:
    """Return the section for one backend, without its queue options.

    Args:
        alias: the output's alias, for error messages.
        spec: `preset`, one of PRESETS, or `type`; `host`; `port`; `tls` (default true); `ca_file`; `user`;
            `token_env`, the name of the environment variable with the token or password; `uri`; `compress`; `tenant`
            and `labels` for loki; `index` for es and opensearch; `time_key` for http.
        labels: for loki, the labels whose values come from the record.

    Raises LogsError.
    """
    spec = apply_preset(alias, spec)
    kind = spec.get("type")
    if kind not in _KINDS:
        raise LogsError(f"The {alias} output has the unknown type {kind!r:.40}. Valid types: {', '.join(_KINDS)}.")
    for name in ("host", "port"):
        if not spec.get(name):
            raise LogsError(f"The {alias} output does not set {name}, which is required.")
    if kind == "loki":
        spec["labels"] = {"job": "fluent-bit", "host": "${HOSTNAME}", **(labels or {}), **(spec.get("labels") or {})}
    try:
        section = {"name": kind, "match": "*", "host": spec["host"], "port": int(spec["port"])}
        gzip = {"compress": "gzip"} if spec.get("compress") else {}
        return {**section, **_build_tls(spec), **_KINDS[kind](spec), **gzip}
    except LogsError as error:
        error.args = (f"The {alias} output {error}",)
        raise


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
    if not spec.get("token_env"):
        return {}
    if spec.get("user"):
        return {"http_user": spec["user"], "http_passwd": _format_token(spec)}
    if not auth_option:
        raise LogsError(f"sets token_env without user. The type {spec['type']} requires both options.")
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
    tenant = {"tenant_id": spec["tenant"]} if spec.get("tenant") else {}
    uri = spec.get("uri") or "/loki/api/v1/push"
    return {"uri": uri, "labels": labels, "line_format": "json", **tenant, **_build_auth(spec, "bearer_token")}


def _build_http(spec: Mapping[str, Any]) -> Section:
    time = {"json_date_key": spec["time_key"]} if spec.get("time_key") else {}
    encoding = {"format": "json", "json_date_format": "iso8601", **time}
    return {"uri": spec.get("uri") or "/", **encoding, **_build_auth(spec, "header")}


def _build_es(spec: Mapping[str, Any]) -> Section:
    return {**_build_index(spec), **_build_auth(spec, "http_api_key")}


def _build_opensearch(spec: Mapping[str, Any]) -> Section:
    # Avoid duplicates when Fluent Bit retries a chunk: the document ID is a hash of the line and its time. The time
    # needs nanoseconds; otherwise equal lines in the same millisecond become one document. `es`
    # cannot use these IDs, because it treats "all lines exist already" as an error, and would retry the chunk forever.
    ids = {"generate_id": "on", "time_key_nanos": "on"}
    return {**_build_index(spec), **ids, **_build_auth(spec, "")}


def _build_index(spec: Mapping[str, Any]) -> Section:
    return {"index": spec.get("index") or "logs", "suppress_type_name": "on", "replace_dots": "on"}


def _build_opentelemetry(spec: Mapping[str, Any]) -> Section:
    return {"logs_uri": spec.get("uri") or "/v1/logs", **_build_auth(spec, "header")}


_KINDS = {
    "loki": _build_loki,
    "http": _build_http,
    "es": _build_es,
    "opensearch": _build_opensearch,
    "opentelemetry": _build_opentelemetry,
}
TYPES = tuple(_KINDS)


def render(options: Mapping[str, Any], config_format: str) -> str:
    """Return the configuration as text. Both formats behave the same.

    Args:
        options: as for build_sections().
        config_format: yaml or classic.

    Raises LogsError.
    """
    sections = build_sections(options)
    if config_format == "yaml":
        return _render_yaml(sections)
    if config_format == "classic":
        return _render_classic(sections)
    raise LogsError(f"Unknown configuration format {config_format!r:.40}. Valid formats: yaml, classic.")


def render_parsers(options: Mapping[str, Any]) -> str:
    """Return the content of PARSERS_FILE for the classic format (empty if no parser is needed)."""
    return "\n".join(_render_block("PARSER", parser) for parser in build_sections(options)["parsers"])


def _format_scalar(value: Any) -> str:
    if isinstance(value, int):
        return str(value)
    text = str(value)
    if "\n" in text or "\0" in text:
        raise LogsError(f"A log pipeline option has more than one line: {text!r:.60}.")
    return "'" + text.replace("'", "''") + "'"


def _render_yaml(sections: Mapping[str, Any]) -> str:
    def entries(section_list: Iterable[Section], indent: str) -> list[str]:
        lines = []
        for section in section_list:
            first, *rest = (f"{name}: {_format_scalar(value)}" for name, value in section.items())
            lines += [f"{indent}- {first}", *(f"{indent}  {line}" for line in rest)]
        return lines

    lines = ["service:", *(f"  {name}: {_format_scalar(value)}" for name, value in sections["service"].items())]
    if sections["parsers"]:
        lines += ["parsers:", *entries(sections["parsers"], "  ")]
    lines.append("pipeline:")
    for name in ("inputs", "filters", "outputs"):
        if sections[name]:
            lines += [f"  {name}:", *entries(sections[name], "    ")]
    return "\n".join(lines) + "\n"


def _render_block(name: str, section: Section) -> str:
    for value in section.values():
        _format_scalar(value)
    width = max(map(len, section))
    return "\n".join([f"[{name}]", *(f"    {key.ljust(width)} {value}" for key, value in section.items())]) + "\n"


def _render_classic(sections: Mapping[str, Any]) -> str:
    parsers_file = {"parsers_file": PARSERS_FILE} if sections["parsers"] else {}
    blocks = [_render_block("SERVICE", {**sections["service"], **parsers_file})]
    for kind, name in (("inputs", "INPUT"), ("filters", "FILTER"), ("outputs", "OUTPUT")):
        blocks += [_render_block(name, section) for section in sections[kind]]
    return "\n".join(blocks)
