# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read from a running server all that another node needs to use its seal. The results may contain secrets."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

from ..base.untrusted import load_json
from ..vault.config_changes import read_blocks
from ..vault.products import read_variable
from ..vault.seal import Seal
from .server_config import merge_block, read_files, read_options
from .server_process import ServerProcess

_AWS_FILES = {"AWS_SHARED_CREDENTIALS_FILE": ".aws/credentials", "AWS_CONFIG_FILE": ".aws/config"}


def get_program(server: ServerProcess) -> str:
    """Return the path of the server's program. After an upgrade of its package, that is the new program."""
    return os.path.realpath(f"/proc/{server.pid}/exe").removesuffix(" (deleted)")


def read_seals(server: ServerProcess) -> dict[str, Seal]:
    """Return each seal of the configuration and of the environment by its type."""
    stanzas = read_options(server)[1]
    if kind := read_variable(server.environment, "SEAL_TYPE"):
        stanzas.setdefault(kind, {})
    # The AWS SDK looks into the home directory, and another node has another one.
    paths = {name: os.path.join(server.environment.get("HOME", "/"), file) for name, file in _AWS_FILES.items()}
    environment = {name: path for name, path in paths.items() if os.path.isfile(path)}
    environment.update(server.environment)
    return {kind: Seal.resolve(kind, stanza, environment) for kind, stanza in stanzas.items()}


def read_plugin_config(server: ServerProcess) -> str:
    """Return the HCL for the server's plugins, its KMS plugin and its license."""
    settings = read_options(server)[0]
    names = [name for name in ("plugin_directory", "license_path") if settings.get(name)]
    lines = [f"{name} = {json.dumps(settings[name])}" for name in names]
    return "".join(f"{text}\n" for text in (*lines, *_read_stanzas(server, "plugin", "kms")))


def read_audit_config(server: ServerProcess) -> str:
    """Return the HCL for OpenBao's audit devices."""
    return "".join(f"{text}\n" for text in _read_stanzas(server, "audit"))


def _read_stanzas(server: ServerProcess, keyword: str, kind: str = "") -> list[str]:
    """Return the stanzas ``KEYWORD "KIND" "NAME"`` as HCL. Without a kind, return those of all kinds."""
    stanzas: list[str] = []
    with suppress(OSError, ValueError, TypeError, AttributeError, RecursionError):
        for text in read_files(server.arguments):
            if text.lstrip().startswith("{"):
                stanzas += _convert_json(load_json(text).get(keyword), keyword, kind)
            else:
                stanzas += read_blocks(text, rf'{keyword}\s+"{kind}"' if kind else keyword)
    return stanzas


def _convert_json(block: Any, keyword: str, wanted_kind: str) -> Iterator[str]:
    for part in block if isinstance(block, list) else [block or {}]:
        for kind, stanzas in part.items():
            for name, body in merge_block(stanzas).items() if wanted_kind in ("", kind) else ():
                yield f"{keyword} {json.dumps(kind)} {json.dumps(name)} {_format_body(merge_block(body))}"


def _format_body(body: Mapping[str, Any]) -> str:
    lines = [
        f"{name} {_format_body(value)}" if isinstance(value, dict) else f"{name} = {json.dumps(value)}"
        for name, value in body.items()
    ]
    return "\n".join(["{", *lines, "}"])


def list_stanza_kinds(server: ServerProcess) -> list[str]:
    """Return the stanzas that need a built-in backend, such as ``service_registration consul``."""
    kinds: list[str] = []
    with suppress(OSError, ValueError, TypeError, AttributeError, RecursionError):
        for text in read_files(server.arguments):
            for keyword in ("storage", "ha_storage", "service_registration"):
                if text.lstrip().startswith("{"):
                    names = list(merge_block(load_json(text).get(keyword)))
                else:
                    names = re.findall(rf'(?m)^\s*{keyword}\s+"?(\w+)', text)
                kinds += [f"{keyword} {name}" for name in names]
    return kinds
