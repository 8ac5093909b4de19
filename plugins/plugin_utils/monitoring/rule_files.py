# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Add entries to rule_files in a Prometheus configuration."""

from __future__ import annotations

import base64
from collections.abc import Sequence

from ...module_utils.base.door.marks import as_filter
from ...module_utils.base.errors import AlertingError
from ...module_utils.monitoring.prometheus.rule_paths import add_entries


@as_filter
def extend_config(content: str, entries: Sequence[str], path: str) -> dict[str, str]:
    """Return the new ``content``, or the ``problem`` with the operator's next step. Both contents are in Base64."""
    try:
        text = add_entries(base64.b64decode(content).decode(errors="surrogateescape"), entries, path)
    except AlertingError as error:
        return {"problem": str(error)}
    return {"content": base64.b64encode(text.encode()).decode()}
