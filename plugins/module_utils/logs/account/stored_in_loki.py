# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the lines of a host in Loki."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Sequence
from typing import Optional

from ...base.untrusted import load_object_at
from ..backends.export import LOKI_SELECTOR, query_loki, read_loki
from ..backends.search import Backend
from .keys import Key, make_key
from .period import Span
from .stored import Senders

_PAGE = 5000


class StoredInLoki:
    """See `stored.Stored`. `host_label` is the value of the output's label host."""

    def __init__(self, backend: Backend, senders: Senders, host_label: str) -> None:
        self._backend = backend
        self.notes: list[str] = []
        self._is_own = senders.may_have
        self._all_hosts = backend.query or LOKI_SELECTOR
        self._selector = _narrow(self._all_hosts, senders, host_label)

    def read_keys(self, spans: Sequence[Span]) -> Iterator[Key]:
        """Lines that are not Fluent Bit's JSON are those of another shipper."""
        for time, text in (line for span in spans for line in read_loki(self._backend, self._selector, *span, _PAGE)):
            record = load_object_at(text, 0)
            try:
                if record is not None and self._is_own(record):
                    yield make_key(time, record)
            except (OverflowError, RecursionError):
                continue

    def find_oldest(self, span: Span) -> Optional[int]:
        """See `stored.Stored`."""
        response = query_loki(
            self._backend, query=self._all_hosts, start=span[0], end=span[1], direction="forward", limit=1
        )
        return min((int(row[0]) for stream in response["data"]["result"] for row in stream["values"]), default=None)


def _narrow(query: str, senders: Senders, host_label: str) -> str:
    """Return the query for one host. A label whose value comes from each record cannot select one."""
    if host_label == "${HOSTNAME}":
        names = list(senders.own_names)
    elif host_label and "$" not in host_label:
        names = [host_label]
    else:
        return query
    pattern = "|".join(re.sub(r"[^\w-]", lambda match: f"\\{match[0]}", name) for name in names)
    matcher = f"host={json.dumps(names[0])}" if len(names) == 1 else f"host=~{json.dumps(pattern)}"
    return query.replace("{", f"{{{matcher}, ", 1)
