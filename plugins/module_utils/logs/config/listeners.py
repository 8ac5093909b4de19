# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the inputs that listen on a port: syslog and OTLP.

Sources: RFC 5424, RFC 6587, the Fluent Bit 5.1.1 source code, and tests with that version. The relevant behavior:

- The syslog input drops a message that its parser does not match, so the parser here matches every message.
- The OTLP input keeps attributes and severity outside the record, where most outputs ignore them and no filter can
  redact the resource's attributes. It also accepts metrics and traces, which some outputs would store as logs.

A syslog record has the time of its arrival, because a backend may reject the time of a sender with a wrong clock. The
body and the attributes of an OTLP record become strings, so that changing types cause no mapping conflict.
"""

from __future__ import annotations

import ipaddress
import os
import ssl
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Optional

from ...base.disk.input_files import open_input
from ...base.errors import LogsError
from ...net.addresses import is_loopback
from ...net.tls import create_tls_context
from ...report.risks import Risk
from .formats import Section
from .lua import build_lua_filter

PORTS = {"syslog": 5140, "opentelemetry": 4318}
"""The input types and their default ports."""
OPTIONS = ("listen", "port", "tls", "cert_file", "key_file", "client_ca_file", "framing")
FRAMINGS = ("newline", "octet_counting")
MAX_MESSAGE = "1M"
"""Fluent Bit closes a syslog connection after a longer message."""
LOGS_ONLY = "^(?!v1_(metrics|traces)$).+"
"""Matches every tag except those of OTLP metrics and traces. Fluent Bit ignores a match of length zero."""

_SYSLOG = {
    "name": "custodes-syslog",
    "format": "regex",
    # The record keeps the time of arrival, because a backend may reject the time of a sender with a wrong clock.
    "regex": (
        r"(?m)\A(?:<(?<pri>\d{1,3})>(?:1 (?:-|(?<syslog_time>\d{4}-\d\d-\d\dT\S{9,21})) (?:-|(?<hostname>\S{1,255})) "
        r"(?:-|(?<appname>\S{1,255})) (?:-|(?<procid>\S{1,128})) (?:-|(?<msgid>\S{1,128})) "
        r'(?:-|(?<structured_data>(?:\[(?:[^\]"]++|"(?:[^"\\]++|\\.)*+")*+\])++))(?: \x{FEFF}?|\n?\z))?)?'
        r"(?<log>.*?)\n?\z"
    ),
}
_FLATTEN = r"""
local function escape(character) return string.format("\\u%04x", character:byte()) end

local function encode(value)
  if type(value) == "string" then return '"' .. value:gsub('[\\"]', "\\%0"):gsub("%c", escape) .. '"' end
  if type(value) == "number" then return string.format(value % 1 == 0 and "%.0f" or "%.15g", value) end
  if type(value) ~= "table" then return type(value) == "boolean" and tostring(value) or "null" end
  local parts = {}
  for index, item in ipairs(value) do parts[index] = encode(item) end
  if #parts > 0 then return "[" .. table.concat(parts, ",") .. "]" end
  for name, item in pairs(value) do parts[#parts + 1] = encode(tostring(name)) .. ":" .. encode(item) end
  table.sort(parts)
  return "{" .. table.concat(parts, ",") .. "}"
end

-- A search server rejects a field that is a string in one line and an object in the next, so every value is a string.
local function text(value) return type(value) == "string" and value or encode(value) end

local function texts(attributes)
  if type(attributes) ~= "table" or not next(attributes) then return nil end
  local result = {}
  for name, value in pairs(attributes) do
    -- A search server rejects a blank name.
    result[tostring(name):find("%S") and tostring(name) or "_"] = text(value)
  end
  return result
end

local function hex(id)
  if type(id) ~= "string" or id == "" then return nil end
  return (id:gsub(".", function(character) return string.format("%02x", character:byte()) end))
end

local function section(parent, name) return type(parent[name]) == "table" and parent[name] or {} end

local function measure(value)
  if type(value) ~= "table" then return type(value) == "string" and #value or 8 end
  local size = 8
  for name, item in pairs(value) do size = size + measure(name) + measure(item) end
  return size
end

local second, copied, undated = 0, 0, 0

-- Each record gets a copy of the resource and the scope, so a small request could fill the memory.
local function limit(group)
  local size, now = measure(group), os.time()
  if size <= 2048 then return group end
  second, copied = now, (now == second and copied or 0) + size
  if copied <= 16 * 2 ^ 20 then return group end
  local name = section(section(group, "resource"), "attributes")["service.name"]
  return {resource = {attributes = {["service.name"] = measure(name) <= 256 and name or nil}}}, true
end

function filter(tag, timestamp, whole_group, metadata, record)
  local group, truncated = limit(whole_group)
  local otlp, scope, code = section(metadata, "otlp"), section(group, "scope"), 2
  -- The time 0 means unknown. The counter keeps equal lines apart, which a backend would merge.
  if timestamp == 0 then
    local observed = tonumber(otlp.observed_timestamp) or 0
    undated = (undated + 1) % 1e6
    code, timestamp = 1, observed > 0 and observed / 1e9 or os.time() + undated / 1e6
  end
  return code, timestamp, {}, {
    truncated = truncated,
    input = "opentelemetry", log = text(record.log == nil and "" or record.log), attributes = texts(otlp.attributes),
    resource = texts(section(group, "resource").attributes), scope = scope.name, scope_version = scope.version,
    scope_attributes = texts(scope.attributes), event_name = otlp.event_name, severity_text = otlp.severity_text,
    severity_number = otlp.severity_number, trace_id = hex(otlp.trace_id), span_id = hex(otlp.span_id)
  }
end
"""


def reject_foreign_options(number: int, spec: Mapping[str, Any]) -> None:
    """Raise LogsError if an input sets an option that its type would ignore."""
    kind, names = str(spec.get("type")), {name for name, value in spec.items() if value is not None} - {"type"}
    valid = set(OPTIONS) - ({"framing"} if kind == "opentelemetry" else set())
    foreign = sorted(names - valid if kind in PORTS else names & valid)
    if foreign:
        raise LogsError(f"Input {number} sets {', '.join(foreign)}, which the type {kind:.40} does not support.")


def build_input(number: int, spec: Mapping[str, Any]) -> Section:
    """Return the section of a syslog or opentelemetry input, without its storage options. Raises LogsError."""
    listen, port = _get_address(number, spec)
    section = {"name": spec["type"], "listen": listen, "port": port, **_build_tls(number, spec, listen)}
    if spec["type"] == "opentelemetry":
        # Without a tag, the input tags records as v1_logs, v1_metrics or v1_traces. OTLP specifies the status 200.
        return {**section, "logs_body_key": "log", "successful_response_code": 200}
    if spec.get("framing") not in FRAMINGS:
        raise LogsError(
            f"Input {number} must set framing to the framing of its senders: newline (the default of rsyslog and "
            "logger) or octet_counting. Fluent Bit does not detect the framing, and loses messages with the other one."
        )
    if "tls" in section:
        # The handshake blocks its thread. In the main thread, one silent client would stall every input and output.
        section.update({"threaded": "on", "net.accept_timeout": "3s"})
    return {
        **section, "tag": "syslog", "mode": "tcp", "format": spec["framing"], "parser": _SYSLOG["name"],
        "source_address_key": "source", "buffer_max_size": MAX_MESSAGE,
        # Only at this level does Fluent Bit log that a message exceeds the buffer.
        "log_level": "debug",
    }  # fmt: skip


def _get_address(number: int, spec: Mapping[str, Any]) -> tuple[str, int]:
    port = str(PORTS[spec["type"]] if spec.get("port") is None else spec["port"])
    if not (port.isascii() and port.isdigit() and 0 < int(port) < 65536):
        raise LogsError(f"Input {number}'s port is {port!r:.40}. Set a port from 1 to 65535.")
    try:
        return str(ipaddress.ip_address(str(spec.get("listen") or "127.0.0.1"))), int(port)
    except ValueError:
        raise LogsError(f"Input {number}'s listen option is not an IP address, such as 0.0.0.0.") from None


def _build_tls(number: int, spec: Mapping[str, Any], listen: str) -> Section:
    address = ipaddress.ip_address(listen)
    files = [name for name in ("cert_file", "key_file", "client_ca_file") if spec.get(name)]
    needs_tls = bool(files) or not address.is_loopback
    if not (needs_tls if spec.get("tls") is None else spec["tls"]):
        if files or address.is_global:
            reason = f"also sets {files[0]}" if files else f"listens on the public address {listen}"
            raise LogsError(f"Input {number} sets tls to false, but {reason}. Remove the tls option.")
        return {}
    if files[:2] != ["cert_file", "key_file"] or not all(str(spec[name]).startswith("/") for name in files):
        raise LogsError(
            f"Input {number} needs absolute paths in cert_file and key_file for TLS on {listen}. To accept unencrypted "
            "connections from a private network, set tls to false."
        )
    section = {"tls": "on", "tls.crt_file": spec["cert_file"], "tls.key_file": spec["key_file"]}
    if not spec.get("client_ca_file"):
        return {**section, "tls.verify": "off"}
    # With tls.verify alone, Fluent Bit would accept a client that sends no certificate.
    return {**section, "tls.verify": "on", "tls.verify_client_cert": "on", "tls.ca_file": spec["client_ca_file"]}


def list_risks(sections: Iterable[Section]) -> list[Risk]:
    """Return a risk for each input that accepts every sender on the network."""
    risks = []
    for section in sections:
        is_anonymous = section["name"] in PORTS and "tls.verify_client_cert" not in section
        if not is_anonymous or is_loopback(str(section["listen"])):
            continue
        text = (
            f"The input {section['alias']} accepts every sender on {section['listen']}, port {section['port']}. Anyone "
            "who reaches that port can forge lines, and fill the queues until Fluent Bit drops the lines of all inputs."
        )
        crash = " One OTLP request can also crash Fluent Bit." if section["name"] == "opentelemetry" else ""
        risks.append(Risk(f"open_log_listener:{section['port']}", text + crash))
    return risks


def build_parsers(kinds: Iterable[Any]) -> list[Section]:
    """Return the parsers that inputs of these types need."""
    return [dict(_SYSLOG)] if "syslog" in kinds else []


def build_filters(kinds: Iterable[Any]) -> list[Section]:
    """Return the filters that inputs of these types need."""
    if "opentelemetry" not in kinds:
        return []
    match = {"match": "v1_logs"}
    return [
        build_lua_filter("otlp-flatten", "v1_logs", _FLATTEN),
        # Fluent Bit accepts a value that is nested 64 levels deep, but cannot read it. Most filters then skip the
        # request, and no output can send its chunk. The kubernetes filter always writes only the readable records,
        # without the groups that hold the original resource attributes. With dummy_meta, it contacts no server.
        {"name": "kubernetes", "alias": "otlp-rewrite", **match, "dummy_meta": "on", "log_level": "error"},
        {"name": "record_modifier", "alias": "otlp-clean", **match, "remove_key": "kubernetes"},
        {"name": "grep", "alias": "otlp-unreadable", **match, "regex": "input ^opentelemetry$"},
    ]


def route_logs_only(outputs: Sequence[Section], kinds: Iterable[Any]) -> list[Section]:
    """Return the outputs, of which those that match every tag no longer match OTLP metrics and traces."""
    if "opentelemetry" not in kinds:
        return list(outputs)
    return [
        {**{name: value for name, value in output.items() if name != "match"}, "match_regex": LOGS_ONLY}
        if output.get("match") == "*"
        else output
        for output in outputs
    ]


def find_problems(sections: Mapping[str, Any], root: Optional[str]) -> Iterator[str]:
    """Yield the problems that ``fluent-bit --dry-run`` does not detect. If `root` is None, no file is checked."""
    taken = [(str(sections["service"]["http_listen"]), sections["service"]["http_port"], "the metrics endpoint")]
    for section in (section for section in sections["inputs"] if section["name"] in PORTS):
        for listen, port, owner in taken:
            addresses = {listen, section["listen"]}
            if port == section["port"] and (len(addresses) == 1 or addresses & {"0.0.0.0", "::"}):  # noqa: S104
                yield f"The input {section['alias']} and {owner} both use the port {port}. Change one port."
        taken.append((section["listen"], section["port"], f"the input {section['alias']}"))
        if root is not None and "tls" in section:
            yield from _check_files(section, root)


def _check_files(section: Section, root: str) -> Iterator[str]:
    names = [str(section[name]) for name in ("tls.crt_file", "tls.key_file", "tls.ca_file") if name in section]
    certificate, key, *authority = (os.path.join(root, name.lstrip("/")) for name in names)
    try:
        for file in (certificate, key):
            os.close(open_input(file))
        # Without a password, OpenSSL would prompt for the password of an encrypted key.
        ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER).load_cert_chain(certificate, key, password="")
        for file in authority:
            create_tls_context(file)
    except OSError as error:
        reason = "a file is not valid PEM, or the key is encrypted or does not match the certificate"
        yield (
            f"The input {section['alias']} cannot use {', '.join(names)}: "
            f"{reason if isinstance(error, ssl.SSLError) else error.strerror}. Correct the files or their paths."
        )
