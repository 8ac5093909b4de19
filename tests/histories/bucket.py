# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read which markers a store has. This file imports no product code.

The server encrypts only the values, so the key of a marker is readable in a snapshot and in a segment of the log.
"""

import gzip
import json
import re
import time
from contextlib import suppress
from dataclasses import replace

from .ledger import Kind, Stored

_MARKER = re.compile(rb"/markers/(\d{3}-\w+)")
_KINDS = {
    Kind.BACKUP: r"prod/prod-[^/]+\.snap",
    Kind.OTHER_SNAPSHOT: r"prod/escrow/prod-[^/]+\.snap",
    Kind.SEGMENT: r"prod/log/.+-entries-.+",
    Kind.NOTE: r"prod/log/notes/.+-snapshot-.+",
}


class Bucket:
    """A store that production has used from the time `since` on. `options` are those for the product."""

    def __init__(self, s3, options):
        self.options, self.name, self.since = options, options["bucket"], time.time()
        self._s3, self._known = s3, {}

    def list_objects(self):
        pages = self._s3.get_paginator("list_objects_v2").paginate(Bucket=self.name)
        return {one["Key"]: one["ETag"] for page in pages for one in page.get("Contents", ())}

    def read(self, key):
        return self._s3.get_object(Bucket=self.name, Key=key)["Body"].read()

    def write(self, key, content):
        self._s3.put_object(Bucket=self.name, Key=key, Body=content)

    def delete(self, *prefixes):
        for key in self.list_objects():
            if key.startswith(prefixes):
                self._s3.delete_object(Bucket=self.name, Key=key)

    def damage(self, key):
        content = bytearray(self.read(key))
        middle = len(content) // 2
        content[middle] = (content[middle] + 1) % 256
        self.write(key, bytes(content))
        self._known[key] = replace(self._known[key], is_damaged=True)

    def survey(self, branch):
        """Return the objects with production's name. A new one is of this branch."""
        keys = self.list_objects()
        for key in keys.keys() - self._known.keys():
            # The retention may be running.
            with suppress(self._s3.exceptions.NoSuchKey):
                self._known[key] = self._describe(key, branch)
        stored = []
        for one in filter(None, map(self._known.get, keys)):
            is_unfinished = one.kind is Kind.BACKUP and f"{one.key}.json" not in keys
            stored.append(replace(one, kind=Kind.OTHER_SNAPSHOT) if is_unfinished else one)
        return stored

    def _describe(self, key, branch):
        kind = next((kind for kind, pattern in _KINDS.items() if re.fullmatch(pattern, key)), None)
        if kind is None:
            return None
        content, name, chain = self.read(key), key.rpartition("/")[2], ""
        if kind is Kind.NOTE:
            chain = name.partition(".")[0]
            name = json.loads(content)["name"]
        elif kind is Kind.SEGMENT:
            chain = key.split("/")[2]
        else:
            content = gzip.decompress(content)
        markers = frozenset(found.decode() for found in _MARKER.findall(content))
        return Stored(key, kind, name, chain, markers, branch, time.time())
