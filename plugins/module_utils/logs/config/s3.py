# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the output that copies every line to an S3 bucket.

Sources: the Fluent Bit 5.1.1 source code, and tests with that version. The plugin differs from the other outputs:

- It copies each chunk to a queue of its own, and counts the lines as delivered before it uploads them.
- It treats unlimited retries as five retries.
- It verifies the certificate chain, but ignores `tls.verify_hostname`.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from ...base.durations import parse_duration
from ...base.errors import LogsError
from ...report.model import Note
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


def list_notes(spec: Mapping[str, Any]) -> list[Note]:
    """Return a note if any public certificate would be accepted for the endpoint."""
    if not spec or spec.get("ca_file") or str(spec.get("endpoint")).startswith("http:"):
        return []
    message = (
        "Fluent Bit's s3 output does not verify the host name in the server's certificate. An attacker on the network "
        "path with any trusted certificate can read the uploads. Set ca_file to a CA that issues certificates only "
        "to you, or use a private network path to the bucket."
    )
    return [Note(message)]
