# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The files with which a kit rebuilds the namespace of a cluster in Kubernetes."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any, Optional

from ...base.disk.files import damaged_file_error, explain, read_json
from ...base.errors import FileError, NewerFormatError
from ...base.formats import check_format
from ...base.untrusted import DataError, check_types, load_json

FORMAT = 1
"""The version in FILE also applies to the encrypted files."""
FILE = "kubernetes/namespace.json"
CHART, VALUES, SECRET = "kubernetes/chart.yml", "kubernetes/values.yml", "kubernetes/cronjob-secret.yml"
"""These files are encrypted. They are not variables, so Ansible neither evaluates nor masks their text."""

Decrypt = Callable[[str], Optional[str]]

_START = "---\n"
_FIELDS = {
    **dict.fromkeys(("namespace", "statefulset", "context", "release", "chart", "obstacle", "version"), str),
    **{name: [str] for name in ("urls", "needs", "cronjob_needs", "warnings")},
    "cronjob": [dict],
    "kit": dict,
}


@dataclass(frozen=True)
class SavedNamespace:
    """The content of FILE. It has no secret.

    Attributes:
        urls: the API addresses of the pods.
        release, chart: the name of the Helm release, and the name and the version of its chart. Both may be "".
        obstacle: why the kit cannot install the release, or "".
        needs, cronjob_needs: the objects that the operator must bring for the server and the backups, as KIND/NAME.
        cronjob: the CronJob and its objects, without the Secret.
        kit: the options of `write_kit`, without the path, the password and the variables.
        warnings: why the saved release may differ from the running one.
        version: that of the server when the release was saved, or "".
    """

    namespace: str
    statefulset: str
    context: str
    urls: list[str]
    release: str
    chart: str
    obstacle: str
    needs: list[str]
    cronjob: list[dict[str, Any]]
    cronjob_needs: list[str]
    kit: dict[str, Any]
    warnings: list[str] = field(default_factory=list)
    version: str = ""


def format_namespace(saved: SavedNamespace) -> str:
    """Return the text of FILE."""
    return json.dumps({"format": FORMAT, **asdict(saved)}, indent=2, sort_keys=True) + "\n"


def read_namespace(kit: Path) -> SavedNamespace | None:
    """Return the namespace, if the kit has one. Raises FileError."""
    try:
        content = read_json(kit / FILE, 2**24)
    except FileNotFoundError:
        return None
    check_format(content, kit / FILE, FORMAT)
    try:
        check_types(content, _FIELDS)
        return SavedNamespace(**{name: content[name] for name in _FIELDS if content.get(name) is not None})
    except (DataError, TypeError) as error:
        raise damaged_file_error(kit / FILE, str(error)) from error


def recall_namespace(kit: Path) -> SavedNamespace | None:
    """Return the namespace for an update of the kit, which replaces a damaged file. Raises NewerFormatError."""
    try:
        return read_namespace(kit)
    except NewerFormatError:
        raise
    except FileError:
        return None


def format_private(content: Any) -> str:
    """Return the text of an encrypted file. Without its first line, ansible-core 2.16 could convert it."""
    return f"{_START}{json.dumps(content, indent=2, sort_keys=True, ensure_ascii=False)}\n"


def read_private(file: Path, decrypt: Decrypt) -> dict[str, Any]:
    """Return the content of an encrypted file. Raises FileError."""
    try:
        text = decrypt(file.read_bytes().decode(errors="replace"))
    except OSError as error:
        raise FileError(f"Cannot read {file}: {explain(error)}. Take it from a copy of the kit.") from error
    if text is None:
        raise FileError(f"Cannot decrypt {file}. Set vault_kit_password, or take the file from a copy of the kit.")
    try:
        return dict(load_json(text.removeprefix(_START), dict, max_bytes=2**26))
    except DataError:
        raise FileError(f"Cannot read {file}: it is not a JSON object. Correct it with 'ansible-vault edit'.") from None
