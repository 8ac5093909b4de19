# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the source of each credential that systemd passes to a server. Source: systemd.exec(5), "Credentials".

Only the old host can decrypt an encrypted credential. A new host therefore loads the plain secret from a file.
"""

from __future__ import annotations

import glob
import os
from collections.abc import Iterator

from . import texts as server_texts

STORE = "/etc/credstore"
LOADED = "/run/credentials"
DECRYPTED = "the decrypted systemd credential"
"""The start of the description of such a secret. Kits store it."""
_OTHER_STORES = ("/run/credstore", "/usr/local/lib/credstore", "/usr/lib/credstore")


class Credentials:
    """The credentials of one unit.

    Attributes:
        sources: the file from which a new host loads each credential, by its name.
        without_file: those files that replace another kind of source, with the name of their credential.
    """

    def __init__(self, service: str) -> None:
        self._service = service
        self.sources: dict[str, str] = {}
        self.without_file: dict[str, str] = {}

    def convert(self, unit: str) -> str:
        """Return the unit with ``LoadCredential=NAME:FILE`` for each credential that is not inline and plain."""
        directives = []
        for directive, value in server_texts.iter_directives(unit):
            loaded = list(self._load(directive, value)) if value else []
            directives += [("LoadCredential", f"{name}:{self.sources[name]}") for name in loaded]
            if not loaded:
                directives.append((directive, value))
        return server_texts.format_unit(directives)

    def _load(self, directive: str, value: str) -> Iterator[str]:
        name, _colon, argument = server_texts.expand_specifiers(value, self._service).partition(":")
        if directive in ("LoadCredentialEncrypted", "SetCredentialEncrypted"):
            yield self._add(name, "")
        elif directive == "ImportCredential":
            yield from self._import(name, argument or name)
        elif directive == "LoadCredential" and os.path.isabs(argument) and os.path.isdir(argument):
            for path in sorted(glob.glob(f"{glob.escape(argument)}/**", recursive=True)):
                suffix = os.path.relpath(path, argument).replace("/", "_")
                if os.path.isfile(path):
                    yield self._add(f"{name}_{suffix}", path)
        elif directive == "LoadCredential":
            yield self._add(name, _find_plain(argument or name))

    def _import(self, pattern: str, renamed: str) -> Iterator[str]:
        plain = (STORE, *_OTHER_STORES)
        directories = [*plain, *(f"{store}.encrypted" for store in plain), f"{LOADED}/@system", f"{LOADED}/@encrypted"]
        paths = [path for directory in directories for path in glob.glob(f"{directory}/{pattern}")]
        for name in sorted(set(map(os.path.basename, paths))):
            new_name = renamed.rstrip("*") + name.removeprefix(pattern.rstrip("*"))
            if new_name not in self.sources:
                yield self._add(new_name, _find_plain(name))

    def _add(self, name: str, path: str) -> str:
        if not path:
            path = f"{STORE}/{name}"
            self.without_file[path] = name
        self.sources[name] = path
        return name


def _find_plain(name: str) -> str:
    paths = [os.path.join(store, name) for store in (STORE, *_OTHER_STORES)]
    return next(filter(os.path.isfile, paths), "")
