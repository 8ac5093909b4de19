# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A simulated server, which keeps its storage in a dictionary and verifies every check of a transaction."""

import gzip
import hashlib
import json

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.entries import Entry
from lab import archives
from lab.archives import WRITTEN_AT, uvarint


def field(number, data):
    return bytes([number << 3 | 2]) + uvarint(len(data)) + data


def encode(*operations):
    return b"".join(
        field(1, b"\x08" + uvarint(kind) + field(3, key.encode()) + field(4, value)) for kind, key, value in operations
    )


def delete(key):
    return 1, key, b""


class Server:
    def __init__(self, keys=()):
        self.index, self.time, self.entries, self.nonce, self.rejected = 100, WRITTEN_AT, [], 0, 0
        self.data = {key: self.put(key)[2] for key in ("core/keyring", *keys)}
        self.history = {self.index: dict(self.data)}

    def put(self, key, size=28):
        self.nonce += 1
        return 2, key, b"\0\0\0\1\2" + self.nonce.to_bytes(size, "big")

    def append(self, data, extensions=b"", kind=0, term=3):
        self.index += 1
        self.time += 0.01
        self.entries.append(Entry(self.index, term, kind, data, extensions, self.time))
        self.history[self.index] = dict(self.data)

    def apply(self, *operations):
        if all(self.check(kind, key)[2] == value for kind, key, value in operations if kind in (16, 32)):
            for kind, key, value in operations:
                if kind == 1:
                    self.data.pop(key, None)
                elif kind == 2:
                    self.data[key] = value
        else:
            self.rejected += 1
        self.append(encode(*operations))

    def check(self, kind, key):
        content = self.data.get(key, b"")
        if kind == 32:
            prefix, after, limit = json.loads(key).values()
            names = {"".join(one[len(prefix) :].partition("/")[:2]) for one in self.data if one.startswith(prefix)}
            content = "\n".join(sorted(name for name in names if name > after)[: limit or None]).encode()
        return kind, key, b"\1" + hashlib.sha384(b"{" + key.encode() + b"}" + content).digest()

    def begin(self, *writes, listing=None):
        checks = [self.check(16, key) for _kind, key, _value in writes]
        if listing:
            checks.append(self.check(32, json.dumps(dict(zip("pal", listing)))))
        return (64, "", b'{"i":%d}' % self.index), *checks, *writes, (128, "", b"")

    def state(self, index):
        return b"".join(archives.encode_entry(*item) for item in sorted(self.history[index].items()))

    def sha256(self, index):
        return hashlib.sha256(self.state(index)).hexdigest()

    def save(self, path, index=100, ahead=0):
        state = self.state(index + ahead)
        members = archives.members(state, archives.meta_json(len(state), Index=index))
        tar = b"".join(block for member in members for block in member.blocks())
        path.write_bytes(gzip.compress(tar + archives.END_OF_TAR, 1))
        return path, hashlib.sha256(path.read_bytes()).hexdigest()
