# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Explain why no snapshot could be chosen."""

from __future__ import annotations

from ..snapshot.names import SUFFIX
from .catalog import Copy


def describe_not_found(
    name: str, copies: list[Copy], rejected: list[dict[str, str]], unreachable: list[dict[str, str]]
) -> str:
    """Return a message with the rejected copies, the unreachable stores, and the snapshots that were not tried."""
    reasons = [f"{entry['name']} in {entry['store']}: {entry['problem']}" for entry in rejected]
    if len(omitted := reasons[5:-5]) > 1:
        reasons[5:-5] = [f"{len(omitted)} more copies were rejected"]
    if not name.endswith(SUFFIX) and any("403 InvalidObjectState: " in entry["problem"] for entry in rejected):
        reasons.append("if only a manifest is archived, request the snapshot by name")
    reasons += [f"{entry['store']} could not be read: {entry['problem']}" for entry in unreachable]
    if not reasons:
        reasons.append("there is no snapshot that matches" if copies else "there is no snapshot")
        if not all(copy.entry.has_manifest for copy in copies):
            reasons.append("a snapshot without a manifest is used only if you request it by name")
    untried = sorted({copy.entry.name for copy in copies} - {entry["name"] for entry in rejected}, reverse=True)
    advice = (
        f" Not tried: {', '.join(untried[:5])}{' and more' if untried[5:] else ''}; you can request any of them by "
        "name."
    )
    return f"Cannot find a valid snapshot for '{name}': {'; '.join(reasons)}.{advice if untried else ''}"
