# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the tokens on which the leases of dynamic secrets depend. This needs no key.

A server revokes a lease together with its token, and a token together with its parent. The names of the entries show
which tokens have leases and children. Which lease a token has is encrypted, but the size of that entry gives the length
of the lease's ID. Two roles whose paths have the same length therefore share their tokens here.
"""

from __future__ import annotations

from ...formats.protobuf import encode_field

LEASES = b"sys/expire/id/"
LEASES_BY_TOKEN = b"sys/expire/token/"
CHILDREN = b"sys/token/parent/"

LEASE_SAMPLE = 20
"""Number of leases per path whose expiry time is recorded. Each lease and each token requires one request."""

_MAX_NAMES = 30_000
"""Limits the memory to about 5 MiB."""
_ENCRYPTION_BYTES = 33
"""The term of the key, the version, the nonce and the tag."""


class LeaseTokens:
    """Collects the names while a snapshot is read."""

    def __init__(self) -> None:
        self._names = 0
        self._sizes: dict[bytes, int] = {}
        self._token_leases: dict[bytes, bytes] = {}
        self._holders: dict[int, list[bytes]] = {}
        self._parents: dict[bytes, bytes] = {}

    def add(self, key: bytes, value_size: int) -> None:
        """Take an entry. `value_size` is the length of the protobuf message after the key."""
        if self._names > _MAX_NAMES or not key.startswith((LEASES, LEASES_BY_TOKEN, CHILDREN)):
            return
        self._names += 1
        folder, _slash, name = key.split(b"/", 3)[-1].rpartition(b"/")
        if key.startswith(CHILDREN):
            self._parents[name] = folder
        elif key.startswith(LEASES_BY_TOKEN):
            self._holders.setdefault(value_size, []).append(folder)
        elif folder.startswith(b"auth/"):
            self._token_leases[name] = folder
        elif folder and folder not in self._sizes:
            encrypted_id = bytes(len(key) - len(LEASES) + _ENCRYPTION_BYTES)
            self._sizes[folder] = len(encode_field(2, encrypted_id))

    def sample(self) -> dict[str, list[list[str]]]:
        """Return some leases of each path, each as the lease IDs of its token and of that token's ancestors.

        The result is empty if the snapshot has too many tokens and leases.
        """
        if self._names > _MAX_NAMES:
            return {}
        # If a server stores these entries differently, each token counts for each path.
        known_sizes = set(self._sizes.values())
        unmatched = [token for size, tokens in self._holders.items() if size not in known_sizes for token in tokens]
        result = {}
        for path, size in self._sizes.items():
            tokens = self._holders.get(size, unmatched)
            if len(tokens) > LEASE_SAMPLE:
                tokens = list(dict.fromkeys(tokens))[:LEASE_SAMPLE]
            result[path.decode(errors="replace")] = list(map(self._list_token_leases, tokens))
        return result

    def _list_token_leases(self, token: bytes) -> list[str]:
        """A root token has no lease."""
        lineage: dict[bytes, bytes | None] = {}
        while token and token not in lineage:
            lineage[token] = self._token_leases.get(token)
            token = self._parents.get(token, b"")
        return [(path + b"/" + name).decode(errors="replace") for name, path in lineage.items() if path]
