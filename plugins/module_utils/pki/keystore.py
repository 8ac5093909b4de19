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
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Optional

from ..base.disk.files import new_file
from ..base.disk.owned_files import Content
from ..base.disk.paths import discard_tree, make_temporary_directory
from ..base.disk.service_paths import read, resolve
from ..base.errors import TlsError
from ..base.host.commands import NOT_STARTED, Runner
from .roots import Root, split_bundle
from .store_files import MAX_STORE_BYTES, reject_unlisted, scan_certificates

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

    def __init__(self, path: str, password_file: str, run: Runner, keytool: str = "keytool") -> None:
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
        with self._private_copy(read(self.path, MAX_STORE_BYTES)) as copy:
            return parse_listing(self._list(copy))

    def plan(self, roots: Sequence[Root]) -> tuple[dict[str, str], dict[str, str]]:
        """Return the current and the desired fingerprints of the roots by alias. Refuse to lose another entry."""
        with self._private_copy(read(self.path, MAX_STORE_BYTES)) as copy:
            return self._plan_copy(copy, roots)

    def build_content(self, roots: Sequence[Root], before: Optional[Content]) -> bytes:
        """Apply the roots to a copy of `before` (None for a new keystore), verify the copy, and return its content."""
        with self._private_copy(before) as copy:
            self._update_copy(copy, f"{copy}.pem", roots)
            return Path(copy).read_bytes()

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

    def _list(self, copy: str) -> str:
        return self._run_keytool("-list", "-rfc", path=copy) if os.path.exists(copy) else ""

    def _plan_copy(self, copy: str, roots: Sequence[Root]) -> tuple[dict[str, str], dict[str, str]]:
        listing = self._list(copy)
        entries = parse_listing(listing)
        current = {root.name: entries[root.name.lower()] for root in roots if root.name.lower() in entries}
        for root in (root for root in roots if root.name in current):
            reject_unlisted(f"Alias {root.name} of {self.path}", [current[root.name]], {root.fingerprint})
        # Java trusts a root under any alias, such as debian:NAME.pem, which the hook of ca-certificates-java adds.
        absent = {root.fingerprint for root in roots if not root.present}
        names = {root.name.lower() for root in roots}
        current.update({alias: key for alias, key in entries.items() if key in absent and alias not in names})
        for alias, text in _split_listing(listing).items():
            if entries[alias] in absent and "\nEntry type: PrivateKeyEntry" in text:
                raise TlsError(
                    f"Cannot remove alias {alias} from {self.path}: it also contains the private key of the root. "
                    f"Nothing was changed. If you no longer need the key, remove it with {self._keytool} -delete."
                )
        desired = {root.name: root.fingerprint for root in roots if root.present}
        if current != desired and listing:
            self._reject_hidden_certificates(copy, listing)
        return current, desired

    def _reject_hidden_certificates(self, copy: str, listing: str) -> None:
        """Refuse a PKCS #12 file with certificates that lack Java's trust attribute. keytool drops them silently."""
        if not Path(copy).read_bytes().startswith(b"\x30"):
            return
        command = ["openssl", "pkcs12", "-in", copy, "-nokeys", "-nomacver", "-passin", f"file:{copy}.password"]
        status, output, _errors = self._run(command)
        if status:
            output += self._run([*command, "-legacy"]).stdout
        hidden = scan_certificates(output.encode())[0].keys() - scan_certificates(listing.encode())[0].keys()
        if hidden:
            raise TlsError(
                f"Cannot change {self.path}: it has a certificate that {self._keytool} does not list and would drop "
                f"(fingerprint {min(hidden)}). Nothing was changed. Import its certificates into a new keystore."
            )

    def _update_copy(self, copy: str, file: str, roots: Sequence[Root]) -> None:
        current, desired = self._plan_copy(copy, roots)
        for root in roots:
            if root.present and root.name not in current:
                _write(file, root.pem)
                self._run_keytool("-importcert", "-noprompt", "-alias", root.name, "-file", file, path=copy)
        for alias in sorted(current.keys() - desired.keys()):
            self._run_keytool("-delete", "-alias", alias, path=copy)
        entries = parse_listing(self._list(copy))
        for root in roots:
            found = [entries.get(root.name.lower())] if root.present else list(entries.values())
            if root.present != (root.fingerprint in found):
                state = "present" if root.present else "absent"
                raise TlsError(f"{self._keytool} succeeded, but {root.name} is not {state} in {self.path}.")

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
        result = self._run(command)
        if result.status == NOT_STARTED:
            raise TlsError(
                f"Cannot find {self._keytool} for {self.path}. Install a Java runtime, or set the path in 'keytool'."
            )
        if result.status:
            raise TlsError(
                f"{self._keytool} {verb} failed for {self.path} with the password in {self._password_file}: "
                f"{result.output.strip()[-500:]} Nothing was changed."
            )
        return result.stdout


def parse_listing(text: str) -> dict[str, str]:
    """Parse the output of `keytool -list -rfc`. Return the fingerprint of the first certificate of each alias."""
    entries = _split_listing(text)
    return {alias: next(iter(split_bundle(entry.encode(), f"alias {alias}")), "") for alias, entry in entries.items()}


def _split_listing(text: str) -> dict[str, str]:
    parts = re.split(r"^Alias name: ", text, flags=re.MULTILINE)[1:]
    return {part.partition("\n")[0].strip().lower(): part for part in parts}


def _write(path: str, data: bytes) -> None:
    with new_file(path, sync=False) as file:
        file.write(data)
