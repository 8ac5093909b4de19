# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Interpret the site record of a host."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from ...module_utils.base.disk.files import parse_json
from ...module_utils.vault_api.sites import record as sites


class SiteState(NamedTuple):
    """Whether the host's server must stay stopped, and the hosts that have the current data."""

    stopped: bool
    active_hosts: list[str]


def read_site_state(content: str, host: str, groups: Mapping[str, Sequence[str]]) -> SiteState:
    """Return the state for the text of the record, which is empty before a second site exists. Raises FileError."""
    source = f"{sites.RECORD_FILE} on {host}"
    record = sites.check_record(parse_json(content.encode(), source), source) if content else sites.INITIAL
    members = groups.get(sites.GROUPS[record["active"]], ())
    return SiteState(
        stopped=sites.must_stay_stopped(record, record.get("site", "a"), host),
        active_hosts=[name for name in members if name not in record["outdated"]],
    )
