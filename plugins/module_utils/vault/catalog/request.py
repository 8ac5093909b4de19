# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The state that an operator asks for. sources.py decides between a local file and a name in a store."""

from __future__ import annotations

import math
import os
from contextlib import suppress
from datetime import datetime
from enum import Enum, auto
from typing import NamedTuple

from ...base.times import parse_datetime
from ...base.untrusted import DataError

LATEST, PREVIOUS = "latest", "previous"


class Kind(Enum):
    """The forms of a request."""

    LATEST = auto()
    PREVIOUS = auto()
    TIME = auto()
    NAME = auto()
    FILE = auto()
    DIRECTORY = auto()


class Request(NamedTuple):
    """A parsed request. `text` is the operator's text, or the path. Only Kind.TIME has a `time`, which has a zone."""

    kind: Kind
    text: str
    time: datetime | None = None

    @classmethod
    def parse(cls, text: str) -> Request:
        """Return a request to a store. A time without a zone is a name, because a file can be named like that."""
        if text == LATEST:
            return cls(Kind.LATEST, text)
        if text == PREVIOUS:
            return cls(Kind.PREVIOUS, text)
        with suppress(DataError):
            return cls(Kind.TIME, text, parse_datetime(text))
        return cls(Kind.NAME, text)

    @classmethod
    def named(cls, name: str) -> Request:
        """Return the request for a stored snapshot, even if its name looks like a keyword or a time."""
        return cls(Kind.NAME, name)

    @classmethod
    def at_path(cls, path: str) -> Request:
        """Return the request for a path on this host. A missing path counts as a file."""
        return cls(Kind.DIRECTORY if os.path.isdir(path) else Kind.FILE, path)

    @property
    def is_path(self) -> bool:
        """Whether the request needs no store."""
        return self.kind in (Kind.FILE, Kind.DIRECTORY)

    @property
    def is_exact(self) -> bool:
        """Whether the request names one snapshot, which may then be flagged."""
        return self.kind in (Kind.NAME, Kind.FILE)

    @property
    def wants_newest(self) -> bool:
        """Whether the request wants every stored write."""
        return self.kind in (Kind.LATEST, Kind.DIRECTORY)

    @property
    def until(self) -> float:
        """The Unix time after which no write is wanted, or infinity."""
        return self.time.timestamp() if self.time else math.inf

    @property
    def is_keyword(self) -> bool:
        """Whether each new backup changes the answer."""
        return self.kind in (Kind.LATEST, Kind.PREVIOUS)


NEWEST = Request(Kind.LATEST, LATEST)
