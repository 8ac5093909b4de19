# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What no snapshot shows, each with the step that ends it anyway. Only the operator closes these rows."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ...base.text import join_names
from .history import History
from .rows import Part, Row


def iter_rows(history: History, rewritten: Sequence[str], later: Sequence[Row]) -> Iterator[Row]:
    """Yield the rows that this cluster can have.

    Args:
        rewritten: the objects that were written in the period, and look as before.
        later: the access from after the period. It can be a repair, or the work of access that was still open.
    """
    for name, text in _iter_steps(history):
        yield Row(Part.INVISIBLE, name, text)
    if roles := _list_unstored_roles(history):
        yield Row(Part.INVISIBLE, "no-store", f"Replace the issuer of {join_names(roles, 1)}.", state=repr(roles))
    for path in sorted(history.replaced):
        yield Row(Part.INVISIBLE, f"replaced/{path}", "Overwritten or deleted. End the old value where it is used.")
    for path, state in sorted(history.retuned.items()):
        text = "Check max_versions, cas_required and delete_version_after before you write."
        yield Row(Part.INVISIBLE, f"settings/{path}", text, state=state)
    for row in sorted(later, key=lambda row: row.path):
        text = f"{row.text.partition(';')[0]} after the period. If your team has not done that, extend the period."
        yield Row(Part.INVISIBLE, f"later/{row.path}", text, policies=row.policies, state=row.mark(""))
    for path in rewritten:
        yield Row(Part.INVISIBLE, f"rewritten/{path}", "Check what it has issued, and what it has failed to revoke.")


def _iter_steps(history: History) -> Iterator[tuple[str, str]]:
    types = {mount.type for state in history.states for mount in state.mounts}
    yield "way-in", "Revoke the token or replace the login with which the intruder came in."
    yield "batch-tokens", "Give powerful policies new names, or wait for the longest TTL."
    if "ssh" in types:
        yield "ssh-certificates", "Replace the SSH CA, and remove the old one from the hosts."
    yield "undone-changes", "If an undone change could have issued a credential, replace its key."
    yield "old-values", "End each old KV version that still works, and each secret that came and went in the period."
    yield "damage", "Find what was deleted or broken with vault_diff_depth=objects, and restore it."
    if any(path.startswith("sys/namespaces/") for path in history.current):
        yield "namespaces", "Repeat this with VAULT_NAMESPACE set to each namespace."
    if history.has_keys:
        yield "key-shares", "Replace all keys, as docs/guides/backups.md says for compromised key shares."
        yield "kit", "Run protect_vault with vault_protect_replace_keys=true, and replace the stores' keys."


def _list_unstored_roles(history: History) -> list[str]:
    versions = [(path, fields) for path, (_place, fields) in history.current.items()]
    versions += [(one.path, fields) for one in history.changed.values() for fields in (one.before, one.end) if fields]
    return sorted({path for path, fields in versions if fields.get("no_store")})
