# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Manage roots in a Java keystore with keytool. keytool changes a copy, which then replaces the keystore atomically.

The password is passed in a file, because all users of a host can read command lines. Source: manual page of keytool.
"""

from __future__ import annotations

import os
import re
import tempfile
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Optional

from ..host.files import new_file
from ..host.owned_files import Content
from ..host.paths import discard_tree, make_temporary_directory
from ..host.service_paths import read, resolve
from .errors import TlsError
from .roots import Root, split_bundle
from .store_files import MAX_STORE_BYTES

Run = Callable[[Sequence[str]], "tuple[int, str]"]
"""Function that runs a command and returns its exit code (127 if the program does not exist) and its output."""

# Force English output, because the parser matches keytool's English labels.
_ENGLISH_LOCALE_ARGS = ("-J-Duser.language=en", "-J-Duser.country=US")


class Keystore:
    """A Java keystore, which need not exist yet.

    Args:
        path: path of the keystore.
        password_file: file with the password of the keystore in the first line.
        run: function that runs keytool.
        keytool: name or path of keytool.

    The constructor and all methods raise TlsError if keytool fails, and FileError if a file cannot be read safely.
    """

    def __init__(self, path: str, password_file: str, run: Run, keytool: str = "keytool") -> None:
        self.path = resolve(path)
        self._password_file = password_file
        self._run = run
        self._keytool = keytool
        password = read(password_file, MAX_STORE_BYTES)
        if password is None:
            raise TlsError(
                f"Cannot open {path}: password_file {password_file} does not exist. Create it with mode 0600."
            )
        self._password = password.data

    def entries(self) -> dict[str, str]:
        """Map each lowercase alias to its fingerprint, or to an empty string if the entry has no certificate."""
        content = read(self.path, MAX_STORE_BYTES)
        if content is None:
            return {}
        with self._private_copy(content) as copy:
            return self._list_entries(copy)

    def build_content(self, roots: Sequence[Root], before: Optional[Content]) -> bytes:
        """Apply the roots to a copy of `before` (None for a new keystore), verify the copy, and return its content."""
        with self._private_copy(before) as copy:
            self._update_copy(copy, f"{copy}.pem", roots)
            return _read(copy)

    @contextmanager
    def _private_copy(self, content: Optional[Content]) -> Iterator[str]:
        """Copy the keystore and its password to a private directory. Yield the path of the keystore's copy."""
        # Give keytool only copies. It follows links, and an application that owns the directory of the keystore or of
        # the password file could put a link there.
        directory = tempfile.gettempdir()
        try:
            work_directory = make_temporary_directory(directory, "custodes-")
            try:
                copy = os.path.join(work_directory, "keystore")
                _write(f"{copy}.password", self._password)
                if content:
                    _write(copy, content.data)
                yield copy
            finally:
                discard_tree(work_directory)
        except OSError as error:
            raise TlsError(f"Cannot change a copy of {self.path} in {directory}: {error.strerror}.") from error

    def _list_entries(self, copy: str) -> dict[str, str]:
        return parse_listing(self._run_keytool("-list", "-rfc", path=copy)) if os.path.exists(copy) else {}

    def _update_copy(self, copy: str, file: str, roots: Sequence[Root]) -> None:
        entries = self._list_entries(copy)
        for root in roots:
            alias = root.name.lower()
            if root.present and alias not in entries:
                _write(file, root.pem)
                self._run_keytool("-importcert", "-noprompt", "-alias", root.name, "-file", file, path=copy)
            elif not root.present and alias in entries:
                self._run_keytool("-delete", "-alias", root.name, path=copy)
        entries = self._list_entries(copy)
        for root in roots:
            aliases = [
                alias for alias, fingerprint in entries.items() if not root.present and fingerprint == root.fingerprint
            ]
            if aliases and root.name.lower() not in aliases:
                raise TlsError(
                    f"{self.path} still trusts {root.name}: alias {', '.join(aliases)} also contains it. Remove that "
                    f"alias with {self._keytool} -delete. Nothing was changed."
                )
            if entries.get(root.name.lower()) != (root.fingerprint if root.present else None):
                raise TlsError(
                    f"{self._keytool} succeeded, but {root.name} is not {_format_state(root)} in {self.path}."
                )

    def _run_keytool(self, verb: str, *args: str, path: str) -> str:
        command = [
            self._keytool,
            *_ENGLISH_LOCALE_ARGS,
            verb,
            *args,
            "-keystore",
            path,
            "-storepass:file",
            f"{path}.password",
        ]
        code, output = self._run(command)
        if code == 127:
            raise TlsError(
                f"Cannot find {self._keytool} for {self.path}. Install a Java runtime, or set the path in 'keytool'."
            )
        if code != 0:
            raise TlsError(
                f"{self._keytool} {verb} failed for {self.path} with the password in {self._password_file}: "
                f"{output.strip()[-500:]} Nothing was changed."
            )
        return output


def parse_listing(text: str) -> dict[str, str]:
    """Parse the output of `keytool -list -rfc`. Return the fingerprint of the first certificate of each alias."""
    fingerprints = {}
    for part in re.split(r"^Alias name: ", text, flags=re.MULTILINE)[1:]:
        alias, _line, rest = part.partition("\n")
        fingerprints[alias.strip().lower()] = next(iter(split_bundle(rest.encode(), f"alias {alias.strip()}")), "")
    return fingerprints


def _format_state(root: Root) -> str:
    return "present" if root.present else "absent"


def _read(path: str) -> bytes:
    with open(path, "rb") as file:
        return file.read()


def _write(path: str, data: bytes) -> None:
    with new_file(path, sync=False) as file:
        file.write(data)
