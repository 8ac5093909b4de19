# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Set up an index for logs. The option fluent_bit_indices of the role fluent_bit describes the arguments."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Annotated, Any

from ...base.door.marks import FilePath, Seconds, Secret, on_host
from ...base.door.tasks import HostTask
from . import search
from .index import Wanted, ensure
from .retention import PRESETS


@on_host
def ensure_index(
    task: HostTask,
    url: str,
    *,
    index: str = "logs",
    data_stream: bool = False,
    retention: Annotated[str, {"choices": ["none", *PRESETS]}] = "none",
    fields: Sequence[str] = (),
    priority: int = 500,
    user: str | None = None,
    password: Secret[str] | None = None,
    token: Secret[str] | None = None,
    ca_cert: FilePath | None = None,
    timeout: Seconds = 60.0,
) -> dict[str, Any]:
    """Install the index template, create the index or data stream in Elasticsearch or OpenSearch, and verify both."""
    server = search.Backend(
        "The server", "opensearch", url, user=user, password=password, token=token, ca_cert=ca_cert, timeout=timeout
    )
    search.validate_backend(server)
    wanted = Wanted(index, data_stream, retention, fields, priority)
    result = ensure(partial(search.call_api, server), wanted, task.check_mode)
    task.report(*result.pop("remarks"))
    return result
