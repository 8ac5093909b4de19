# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Authenticate a manifest with the store option ``log_key``, which the agents and the kit have, and the store lacks.

The field ``authentication`` has two HMAC-SHA256 tags. One covers the whole manifest, and through its checksum the
snapshot. The other covers only the fields that stay readable in an encrypted store, where an agent has nothing else.
Earlier releases ignore the field, so it has a version of its own.

The other objects of a store, the records, have one tag. It also covers their kind, so that none can pass for another.

A snapshot must be authentic if one of the 100 before it is, or if it is from after the store option
``authenticated_since``, or would stand for a later time, as for ``latest``. protect_vault or a takeover writes that
time into the kit. Test results and escrow snapshots from before the key still count.

After a change of the key, the option is ``KEY:FORMER@TIME``, with one such part for each former key, newest first.
A former key signs nothing, and authenticates only what is dated up to its Unix time. It has none during the change.
"""

from __future__ import annotations

import hmac
import json
import math
import re
from collections.abc import Iterable, Mapping
from enum import Enum
from typing import Any, NamedTuple

from ...base.errors import ConfigError
from ...base.times import parse_time, parse_timestamp
from ...base.untrusted import load_json, sanitize
from .manifest import Manifest
from .names import time_in_name

FORMAT = 1
KEY_OPTION = "log_key"
KEY_PATTERN = "[0-9a-fA-F]{64}(:[0-9a-fA-F]{64}(@[0-9]{1,11})?)*"
SINCE_OPTION = "authenticated_since"

_PUBLIC_FIELDS = ("name", "taken_at", "cluster_id", "index", "term", "size", "sha256", "flagged")
_ADDED_LATER = ("authentication", "stored_size")


class Voucher(Enum):
    """The reason to believe that a state is the cluster's own. The values are public."""

    KEY = "key"
    STORE = "store"
    OPERATOR = "operator"
    LEADER = "leader"


class Record(Enum):
    """A kind of object that is not the manifest of a Raft snapshot. The values are part of the stored format."""

    RESTORE_TEST = "restore test"
    EVIDENCE = "evidence"
    CONFIGURATION = "configuration"


def split_keys(option: str) -> dict[str, float]:
    """Return each key of a valid ``log_key`` with the time until which it counts, or infinity. The first one signs."""
    parts = (part.partition("@") for part in option.split(":") if part)
    return {key: float(until or math.inf) for key, _at, until in parts}


def join_keys(keys: Mapping[str, float]) -> str:
    """Return the ``log_key`` for a result of `split_keys`."""
    return ":".join(key if until == math.inf else f"{key}@{int(until)}" for key, until in keys.items())


class Keyring(NamedTuple):
    """The keys of one run. A store without a key must not let a forged snapshot in, so they count for every store.

    Attributes:
        since: the Unix time from which the agents are known to authenticate their snapshots, or infinity.
        former: the replaced keys, newest first, each with the Unix time until which it counts.
    """

    keys: tuple[str, ...] = ()
    since: float = math.inf
    former: tuple[tuple[str, float], ...] = ()

    @classmethod
    def of(cls, stores: Iterable[object]) -> Keyring:
        """Return the keys of these opened stores."""
        options, since = [], math.inf
        for store in stores:
            if key := getattr(store, KEY_OPTION, None):
                options.append(key)
                if time := getattr(store, SINCE_OPTION, None):
                    since = min(since, parse_timestamp(time))
        return cls.join(options)._replace(since=since)

    @classmethod
    def join(cls, options: Iterable[str]) -> Keyring:
        """Return the keys of several valid options. A key that one of them has replaced is a former key for all."""
        current, former = [], dict[str, float]()
        for option in options:
            (key, _until), *replaced = split_keys(option).items()
            current.append(key)
            for old, until in replaced:
                former[old] = min(until, former.get(old, math.inf))
        keys = [key for key in current if key not in former] or current[:1]
        return cls(tuple(dict.fromkeys(keys)), former=tuple(former.items()))

    @classmethod
    def parse(cls, key: str | None) -> Keyring:
        """Return the keyring of an option, which may be empty. Raises ConfigError."""
        if key and not re.fullmatch(KEY_PATTERN, key):
            raise ConfigError(f"The {KEY_OPTION} is not 64 hexadecimal digits. Copy it from the recovery kit.")
        return cls.join([key] if key else [])

    def __repr__(self) -> str:
        return f"Keyring({len(self.keys)} keys)"

    def authenticates(self, manifest: Mapping[str, Any] | None, kind: Record | None = None) -> bool:
        """Return whether the owner of one of the keys has written this manifest, or this record of a kind."""
        return self._find_signer(manifest, kind) is not None

    def since_signer(self, manifest: Mapping[str, Any] | None) -> Keyring:
        """Return the keyring for what was written after a snapshot: it lacks the keys before that of the snapshot."""
        signer, former = self._find_signer(manifest), [key for key, _until in self.former]
        if signer is None:
            return self
        return self._replace(former=self.former[: former.index(signer) + 1] if signer in former else ())

    def find_expiry(self, manifest: Mapping[str, Any] | None) -> float:
        """Return the Unix time at which the key of an authentic snapshot was replaced, or infinity."""
        return dict(self.former).get(self._find_signer(manifest) or "", math.inf) if self.former else math.inf

    def _find_signer(self, manifest: Mapping[str, Any] | None, kind: Record | None = None) -> str | None:
        tags = (manifest or {}).get("authentication")
        if manifest is None or not isinstance(tags, dict) or tags.get("format") != FORMAT:
            return None
        # The snapshot of a manifest that is still encrypted cannot be restored, so its other fields do not matter.
        name = "public_tag" if "age" in manifest and not kind else "tag"
        stored = ascii(tags.get(name))
        former = [key for key, until in self.former if _find_latest_time(manifest) <= until]
        for key in (*self.keys, *former):
            if hmac.compare_digest(stored, ascii(_compute_tags(manifest, key, kind)[name])):
                return key
        return None

    def authenticate(self, manifest: Manifest, kind: Record | None = None) -> Manifest:
        """Return the manifest or the record with the tags of the first key. Without a key, it has no tags."""
        result = manifest.copy()
        result.pop("authentication", None)
        if self.keys:
            result["authentication"] = {"format": FORMAT, **_compute_tags(manifest, self.keys[0], kind)}
        return result


NO_KEYS = Keyring()


def _find_latest_time(manifest: Mapping[str, Any]) -> float:
    """Return the last time that a manifest or a record claims for itself, or infinity if it has none."""
    fields = sanitize(manifest, {"name": str, "taken_at": str, "tested_at": str, "trials": [{"ended_at": str}]})
    texts = [fields["taken_at"], fields["tested_at"], *(trial["ended_at"] for trial in fields["trials"])]
    named = time_in_name(fields["name"])
    return max(named.timestamp() if named else 0, *map(parse_time, texts)) or math.inf


def _compute_tags(manifest: Mapping[str, Any], key: str, kind: Record | None) -> dict[str, str]:
    # A reader sees the values as JSON has stored them, such as a number as the name of a field.
    text = json.dumps({name: value for name, value in manifest.items() if name not in _ADDED_LATER})
    fields = load_json(text, max_bytes=len(text), surrogates=True, nan=True)
    if kind:
        return {"tag": _sign(key, kind.value, fields)}
    # A reader escapes and shortens the reason of a flag.
    fields["flagged"] = bool(fields.get("flagged"))
    public = {name: fields.get(name) for name in _PUBLIC_FIELDS}
    if "escrow_of" in fields:
        public["escrow_of"] = fields["escrow_of"]
    return {"tag": _sign(key, "manifest", fields), "public_tag": _sign(key, "public manifest", public)}


def _sign(key: str, subject: str, fields: Mapping[str, Any]) -> str:
    """The subject keeps a tag from being valid for anything else. The key also signs names that begin with log/."""
    message = f"{subject} {FORMAT} {json.dumps(fields, sort_keys=True)}"
    return hmac.digest(bytes.fromhex(key), message.encode(), "sha256").hex()
