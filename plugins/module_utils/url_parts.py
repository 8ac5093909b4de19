# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Split a URL for `redaction`, even if its password contains delimiters that are not percent-encoded."""

from __future__ import annotations

import re
from typing import NamedTuple

from . import secret_patterns as patterns


class Url(NamedTuple):
    """The parts of a URL, each with its delimiter. Unlike urlsplit, the parser accepts any text."""

    scheme: str
    user_info: str
    host: str
    path: str
    query: str

    @classmethod
    def parse(cls, url: str) -> Url:
        """Split a URL. The scheme is optional, and the password may contain delimiters."""
        scheme = match[0] if (match := re.match(r"[\w+.-]+://", url)) else ""
        rest, end = url[len(scheme) :], 0
        authority = re.split(r"[/?#]", rest)[0]
        if "@" in rest and not re.fullmatch(patterns.HOST, authority):
            has_host = "@" in authority and re.fullmatch(patterns.HOST, authority.rpartition("@")[2])
            end = (authority if has_host else rest).rindex("@") + 1
        # In user:123/word@host and user:a@b/word@host, the beginning of the password looks like a port or a host.
        match = re.match(r"[^/?#:\[]*:[^/?#]*/(?![a-z._-]*\d{0,2}/)[^?#]*[^/?#]@", rest)
        end = max(end, match.end() if match else 0)
        # In user:a@b#c@host, a part of the password looks like a host with a fragment or a query.
        if end and re.match(r"[^/?#]*[?#][^=]*@", rest[end:]):
            end = rest.rindex("@") + 1
        user_info, rest = rest[:end], rest[end:]
        host = re.split(r"[/?#]", rest)[0]
        path = re.split(r"[?#]", rest[len(host) :])[0]
        return cls(scheme, user_info, host, path, rest[len(host) + len(path) :])
