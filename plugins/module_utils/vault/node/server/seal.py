# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read from a running server all that another node needs to use its seal. The results may contain secrets."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

from ....base.disk.files import read_regular
from ....formats import hcl
from ....vault_api.configuration import Configuration
from ....vault_api.seal import Seal
from .process import ServerProcess

AWS_FILES = {"AWS_SHARED_CREDENTIALS_FILE": ".aws/credentials", "AWS_CONFIG_FILE": ".aws/config"}
PATH_OPTIONS = (
    *("tls_ca_cert", "tls_ca_cert_dir", "tls_client_cert", "tls_client_key"),
    *("credentials", "cert_path", "shared_creds_filename", "web_identity_token_file"),
)
_MAX_FILE_BYTES = 2**20
_MARK_ROUNDS = 20_000


def get_program(server: ServerProcess) -> str:
    """Return the path of the server's program. After an upgrade of its package, that is the new program."""
    return os.path.realpath(f"/proc/{server.pid}/exe").removesuffix(" (deleted)")


def read_seals(server: ServerProcess, config: Configuration) -> dict[str, Seal]:
    """Return each seal of the configuration and of the environment by its type, the one in use first."""
    # The AWS SDK looks into the home directory, and another node has another one.
    paths = {name: os.path.join(server.environment.get("HOME", "/"), file) for name, file in AWS_FILES.items()}
    environment = {name: path for name, path in paths.items() if os.path.isfile(path)}
    environment.update(server.environment)
    seals: dict[str, Seal] = {}
    for seal in config.list_seals(environment):
        options = {name: _make_absolute(name, value, server.directory) for name, value in seal.options.items()}
        seals.setdefault(seal.type, replace(seal, options=options))
    return seals


def mark_server(server: ServerProcess, config: Configuration) -> str:
    """Return a digest that changes with the server's program, and with the options and credentials of its seal."""
    parts: list[object] = []
    with suppress(OSError):
        parts.append(os.path.getsize(get_program(server)))
    for seal in read_seals(server, config).values():
        files = {}
        for path in seal.list_files():
            with suppress(OSError):
                files[path] = read_regular(path, _MAX_FILE_BYTES)
        parts.append(mark_seal({**seal.node_environment, **seal.options}, files))
    return hashlib.sha256(repr(parts).encode()).hexdigest()[:16]


def mark_seal(settings: Mapping[str, Any], files: Mapping[str, object]) -> str:
    """Return a digest of a seal's options and variables, and of the content of the files that they name."""
    # A platform replaces the token of a workload's identity every few hours.
    renewed = [value for name, value in settings.items() if name.lower().endswith("token_file")]
    contents = sorted((path, content) for path, content in files.items() if path not in renewed)
    # The digest goes to the store, so a guess of a weak token must be slow.
    text = repr([sorted(settings.items()), contents]).encode()
    return hashlib.pbkdf2_hmac("sha256", text, b"custodes seal", _MARK_ROUNDS, 8).hex()


def _make_absolute(option: str, value: Any, directory: str) -> Any:
    """Return the value of a seal's option for a node that works in another directory."""
    text = str(value)
    path = os.path.join(directory, text.removeprefix("file://"))
    if text.startswith("file://"):
        return f"file://{path}"
    return path if option in PATH_OPTIONS and text and os.path.exists(path) else value


def read_plugin_config(server: ServerProcess, config: Configuration) -> str:
    """Return the HCL for the server's plugins, its KMS plugin and its license."""
    parts = []
    for name in ("plugin_directory", "license_path"):
        if path := config.get_text(name):
            absolute = os.path.join(server.directory, path)
            parts.append(f"{name} = {hcl.format_scalar(absolute)}\n")
    parts += [hcl.format_item(stanza.item) for stanza in config.kms_plugins]
    return "".join(parts)


def read_audit_config(config: Configuration) -> str:
    """Return the HCL for OpenBao's audit devices."""
    return "".join(hcl.format_item(stanza.item) for stanza in config.list_stanzas("audit"))
