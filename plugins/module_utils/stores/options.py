# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The options of all stores, as Ansible argument specs. Modules, the agent's configuration and the checks use them.

doc_fragments/store.py documents them.
"""

from __future__ import annotations

from typing import Any

TIMEOUT = 60
"""Default of the option timeout, in seconds."""
RETRIES = 3

OPTIONS: dict[str, dict[str, dict[str, Any]]] = {
    "filesystem": {"path": {"type": "path"}},
    "s3": {
        "bucket": {"type": "str"},
        "prefix": {"type": "str"},
        "region": {"type": "str"},
        "vault_region": {"type": "str"},
        "endpoint_url": {"type": "str"},
        "addressing_style": {"type": "str", "choices": ["auto", "path", "virtual"]},
        "ca_cert": {"type": "path"},
        "proxies": {"type": "dict", "no_log": True},
        "timeout": {"type": "int"},
        "retries": {"type": "int"},
        "profile": {"type": "str"},
        "access_key": {"type": "str", "no_log": False},
        "secret_key": {"type": "str", "no_log": True},
        "session_token": {"type": "str", "no_log": True},
        "server_side_encryption": {"type": "str", "choices": ["aws:kms", "AES256", "none"]},
        "kms_key_id": {"type": "str", "no_log": False},
        "storage_class": {"type": "str"},
        "tags": {"type": "dict"},
        "object_lock_mode": {"type": "str", "choices": ["GOVERNANCE", "COMPLIANCE"]},
        "object_lock_days": {"type": "int"},
        "on_missing_protection": {"type": "str", "choices": ["fail", "warn"]},
        "checksum": {"type": "str", "choices": ["auto", "sha256", "crc32", "md5", "none"]},
        "part_size_mib": {"type": "int"},
    },
}
"""Options by type of store."""

_SHARED = (
    *("prefix", "endpoint_url", "ca_cert", "proxies", "timeout", "retries", "storage_class"),
    *("object_lock_mode", "object_lock_days", "on_missing_protection", "part_size_mib"),
)
OPTIONS["gcs"] = {
    **{name: OPTIONS["s3"][name] for name in ("bucket", "kms_key_id", *_SHARED)},
    **{name: {"type": "str", "no_log": True} for name in ("service_account_key", "access_token")},
}
OPTIONS["azure"] = {
    **{name: {"type": "str"} for name in ("container", "encryption_scope")},
    **{name: OPTIONS["s3"][name] for name in _SHARED},
    **{name: {"type": "str", "no_log": True} for name in ("account_key", "sas_token")},
}
for _options in OPTIONS.values():
    _options.update(
        age_recipients={"type": "list", "elements": "str", "no_log": True},
        age_identity={"type": "str", "no_log": True},
        max_mib_per_second={"type": "int"},
    )

REQUIRED = {"filesystem": ("path",), "s3": ("bucket",), "gcs": ("bucket",), "azure": ("endpoint_url", "container")}

BACKUP_OPTIONS: dict[str, dict[str, Any]] = {
    "type": {"type": "str", "choices": sorted(OPTIONS), "required": True},
    "required": {"type": "bool", "default": True},
    "interval_hours": {"type": "float"},
    "retention": {
        "type": "dict",
        "options": {
            "max_age_days": {"type": "float", "required": True},
            "min_count": {"type": "int", "required": True},
            "daily": {"type": "int"},
            "weekly": {"type": "int"},
            "monthly": {"type": "int"},
            "keep_key_generations": {"type": "bool"},
        },
    },
}
"""Options of a backup destination that the store itself does not use."""

STORES_SPEC: dict[str, dict[str, Any]] = {
    "stores": {
        "type": "list",
        "elements": "dict",
        "required": True,
        "aliases": ["destinations"],
        "options": {**BACKUP_OPTIONS, **{name: spec for options in OPTIONS.values() for name, spec in options.items()}},
    },
}
"""Options of every module that writes or reads snapshots in stores."""
