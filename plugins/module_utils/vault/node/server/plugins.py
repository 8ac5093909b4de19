# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide which files of a plugin directory may be uploaded. Any other file can have a secret, whatever its mode."""

from __future__ import annotations

import os
import re
from typing import TypedDict

from ....base.disk.files import MAX_SECRET_BYTES
from .large_files import ELF
from .texts import iter_paths, list_lines

_SIGNATURE = "metadata.json.sig"
_OF_A_RELEASE = re.compile(
    r"metadata\.json(?:\.sig)?|(?:LICENSE|EULA|TermsOfEvaluation|NOTICES?|README|CHANGELOG)(?:\.txt|\.md)?"
)
"""The files beside an official plugin. Vault verifies the metadata at each unseal, and fails without it."""


class PluginFile(TypedDict):
    """A file in the plugin directory. `named_paths` are those in a script."""

    path: str
    is_public: bool
    named_paths: list[str]


def list_plugin_files(directory: str) -> list[PluginFile]:
    """Return the files that this process can read. Call it as the server's user. Raises OSError."""
    paths = [os.path.join(parent, name) for parent, _directories, names in os.walk(directory) for name in names]
    return [_describe(path) for path in sorted(paths) if os.path.isfile(path) and os.access(path, os.R_OK)]


def _describe(path: str) -> PluginFile:
    # Not through base/: this only reads, and with the rights of the server's user.
    with open(path, "rb") as file:
        start = file.read(MAX_SECRET_BYTES)
    folder, name = os.path.split(path)
    is_released = bool(_OF_A_RELEASE.fullmatch(name)) and os.path.isfile(os.path.join(folder, _SIGNATURE))
    lines = list_lines(start[2:].decode(errors="replace")) if start.startswith(b"#!") else []
    named = {word for line in lines for word, _before in iter_paths(line) if os.path.exists(word)}
    return {"path": path, "is_public": is_released or start.startswith(ELF), "named_paths": sorted(named)}
