# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether the selected hosts and tags let a playbook do its job.

Ansible skips a play without hosts, and exits with status 0. A recovery that does nothing would look like a success.
Only a playbook that deploys something may do nothing, and only as a part of another playbook, such as a site.yml.
"""

from __future__ import annotations

import shlex
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass

_CONTROLLER = "localhost"


@dataclass(frozen=True)
class Needs:
    """The requirements of a playbook. See plugin_utils/inputs/selection.py."""

    any_host_in: Sequence[str]
    all_hosts_in: Sequence[str] = ()
    needs_nodes: bool = False
    allow_tags: bool = False


@dataclass(frozen=True)
class Selection:
    """The user's choice for one run.

    Attributes:
        hosts: the hosts that remain after --limit.
        match: returns the hosts of the whole inventory for a pattern.
        limit, tags: the values of --limit and --tags.
        import_tags: the tags of the import_playbook that has brought in this playbook.
        knows_nodes: the inventory has a host, or a variable names the nodes.
        inventory_problems: a message for each file that Ansible misreads.
    """

    hosts: Collection[str]
    match: Callable[[str], Sequence[str]]
    limit: str | None = None
    tags: Collection[str] = ("all",)
    knows_nodes: bool = True
    inventory_problems: Sequence[str] = ()
    import_tags: Collection[str] = ()

    @property
    def has_all_tasks(self) -> bool:
        """Whether --tags selects the tasks that have no tag of their own."""
        names = {"all", "tagged", *self.import_tags} if self.import_tags else {"all", "untagged"}
        return not names.isdisjoint(self.tags)


def has_no_host(needs: Needs, selection: Selection) -> bool:
    """Return whether none of the playbook's hosts is selected. A misread inventory says nothing about that."""
    if selection.inventory_problems and not selection.knows_nodes:
        return False
    patterns = (*needs.any_host_in, *needs.all_hosts_in)
    return all(_match(pattern, selection).isdisjoint(selection.hosts) for pattern in patterns)


def find_refusal(needs: Needs, selection: Selection) -> str:
    """Return the reason why the playbook must not run, or ""."""
    missing = list(dict.fromkeys(_iter_missing(needs, selection)))
    needs_inventory = needs.needs_nodes or bool(missing)
    if needs_inventory and selection.inventory_problems and not selection.knows_nodes:
        problems = " ".join(selection.inventory_problems)
        return f"Cannot run this playbook: the inventory has no hosts. {problems} Nothing was done."
    if missing:
        return _explain_missing(missing, selection.limit)
    if not selection.has_all_tasks and not needs.allow_tags:
        return (
            "Cannot run this playbook with --tags: its steps depend on each other and have no tags. Nothing was done. "
            "Run it again without --tags."
        )
    return ""


def _match(pattern: str, selection: Selection) -> set[str]:
    hosts = set(selection.match(pattern))
    if _CONTROLLER in pattern.split(","):
        hosts.add(_CONTROLLER)
    return hosts


def _iter_missing(needs: Needs, selection: Selection) -> Iterator[str]:
    for pattern in needs.any_host_in:
        if _match(pattern, selection).isdisjoint(selection.hosts):
            yield pattern if pattern == _CONTROLLER else f"a host in {pattern}"
    for pattern in needs.all_hosts_in:
        excluded = [host for host in selection.match(pattern) if host not in selection.hosts]
        if excluded:
            yield f"every host in {pattern} (missing: {', '.join(excluded)})"


def _explain_missing(missing: list[str], limit: str | None) -> str:
    if limit is None:
        remedy = "Add the missing hosts to the inventory, or select another inventory with -i."
    elif missing == [_CONTROLLER]:
        # If a limit has a comma, Ansible does not split it at colons.
        separator = "," if "," in limit else ":"
        wider = shlex.quote(limit + separator + _CONTROLLER)
        remedy = f"Run it again with --limit {wider}, or without --limit."
    else:
        remedy = "Run it again without --limit."
    option = "" if limit is None else f" with --limit {limit}"
    return f"Cannot run this playbook{option}: it needs {' and '.join(missing)}. Nothing was done. {remedy}"
