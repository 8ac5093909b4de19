# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the output that copies every line to an S3 bucket.

Sources: the Fluent Bit 5.1.1 source code, and tests with that version. The plugin differs from the other outputs:

- It copies each chunk to a queue of its own, and counts the lines as delivered before it uploads them.
- It treats unlimited retries as five retries.
- It verifies the certificate chain, but never the host name. It creates its own TLS context, to which it does not
  pass `tls.verify_hostname`.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Any
from urllib.parse import urlsplit

from ...base.durations import parse_duration
from ...base.errors import LogsError
from ...net.addresses import is_loopback
from ...report.risks import Risk
from .formats import Section
from .inputs import get_storage_path

_NAME = (r"[\w.-]+", "letters, digits, dots, hyphens and _")
OPTIONS = {
    "bucket": _NAME,
    "region": _NAME,
    "storage_class": _NAME,
    "prefix": (r"[\w=.-]+(/[\w=.-]+)*", "a path such as logs/hosts"),
    "endpoint": (r"https?://[\w.-]+(:[1-9]\d{0,3}|:[1-5]\d{4})?", "a URL without a path or a password"),
    "ca_file": (r"/.+", "a file with certificates on the controller, or an absolute path"),
    "upload_seconds": (r"[1-9]\d*", "a whole number of seconds, or a duration such as 5m"),
}
"""The pattern of each option, and its description for error messages."""


def build_outputs(options: Mapping[str, Any]) -> list[Section]:
    """Return the output for the OPTIONS in options["s3"], or no output if it is empty. Raises LogsError."""
    spec = {name: str(value) for name, value in (options.get("s3") or {}).items() if value is not None}
    if not spec:
        return []
    with suppress(KeyError, ValueError):  # The loop reports an invalid value.
        spec["upload_seconds"] = str(parse_duration(spec["upload_seconds"]))
    for name in ("bucket", "region", *spec):
        pattern, meaning = OPTIONS[name]
        if not re.fullmatch(pattern, spec.get(name, ""), re.ASCII):
            raise LogsError(f"The s3 output's {name} is missing or invalid. Use {meaning}. Nothing was changed.")
    limit, interval = str(options["queue_max_bytes"]), int(spec.get("upload_seconds", 300))
    # A request blocks the output, and new chunks stay in memory until it ends. The output retries six times per
    # interval, so a longer timeout would block it all the time.
    timeout = f"{max(3, min(10, interval // 12))}s"
    section = {
        "name": "s3", "alias": "s3", "match": "*",
        **{name: spec[name] for name in ("bucket", "region", "endpoint", "storage_class") if name in spec},
        **({"tls.ca_file": spec["ca_file"]} if "ca_file" in spec else {}), "tls.verify": "on",
        "s3_key_format": f"/{spec.get('prefix', 'logs')}/%Y/%m/%d/${{HOSTNAME}}/%H%M%S-$UUID.json.gz",
        # A killed multipart upload would hide its lines. A bucket with object lock requires the checksum.
        "use_put_object": "on", "send_content_md5": "on", "total_file_size": "20M", "compression": "gzip",
        "json_date_format": "iso8601", "upload_timeout": f"{interval}s",
        "store_dir": f"{get_storage_path(options)}/s3", "store_dir_limit_size": limit,
        "storage.total_limit_size": limit, "retry_limit": 2_000_000_000,
        "net.connect_timeout": timeout, "net.io_timeout": timeout, "auto_retry_requests": "off",
    }  # fmt: skip
    return [section]


def list_risks(spec: Mapping[str, Any]) -> list[Risk]:
    """Return a risk if the uploads leave the host, because another server can then pose as the store."""
    endpoint = urlsplit(spec.get("endpoint") or "")
    if not spec or is_loopback(endpoint.hostname or ""):
        return []
    if endpoint.scheme == "http":
        cause = "The endpoint of the S3 copy has no TLS. Anyone"
    else:
        issuer = "a CA in ca_file" if spec.get("ca_file") else "a public CA"
        cause = f"Fluent Bit does not verify the host name of an S3 server. Anyone with any certificate of {issuer}"
    text = f"{cause} who is on the network path can read the copy's lines, and discard them unnoticed."
    return [Risk("unverified_s3_copy", text)]
