# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The progress that the runs of all procedures have. The next run of the playbook starts with a new one."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any, TypedDict

from ...snapshot.chosen import ChosenSnapshot
from .stored import Stored


class Operation(TypedDict):
    """A task for the playbook on one host. `settings` replace the host's variables, such as its stop command."""

    host: str
    name: str
    options: dict[str, Any]
    settings: dict[str, str]
    request: str


class _OptionalQuestion(TypedDict, total=False):
    key_threshold: int
    are_right: Callable[[Sequence[str]], bool | None]


class Question(_OptionalQuestion):
    """A question of an `Interview`.

    If it has `choices`, the answer is one of them. With `key_threshold`, it collects that number of key shares,
    and tests them with `are_right`.
    """

    name: str
    text: str
    is_secret: bool
    choices: list[str]


class Request(TypedDict):
    """The work on the hosts that a step needs. `task` is the role's task file that performs it."""

    step: str
    task: str
    title: str
    operations: list[Operation]


@dataclass
class Failure(Stored):
    """The error that ends a run.

    Attributes:
        step, title: the code of the step that has failed, and its name for the record.
        code: a value of `errors.Code`.
        needs_logs, logs: whether only the logs of the nodes can show the cause, and what they have shown.
        was_rolled_back: the run has changed nodes, and has tried to undo that.
        snapshot: the snapshot that a rollback has taken from the nodes.
        aftermath: sentences on the state in which that rollback has left them.
    """

    step: str
    title: str
    message: str
    code: str | None
    error_type: str
    needs_logs: bool = False
    logs: list[dict[str, Any]] = field(default_factory=list)
    was_rolled_back: bool = False
    snapshot: ChosenSnapshot | None = None
    aftermath: list[str] = field(default_factory=list)


@dataclass
class Run(Stored):
    """One run of the playbook.

    Attributes:
        nodes: addresses of the nodes that the next steps use. The first node is restored, or is a survivor.
        hosts: inventory host by the address of its node. Empty for pods.
        snapshot_path: the local path that this run uses, because no store has the requested name.
        wish: the requested snapshot and the confirmed cluster. Runs of the same command have the same wish.
        holder: the identity of this recovery in the locks on the nodes and in the store.
        lock: the lock of the recovery directory. None in check mode.
        step, done: the code of the last finished step, and the codes of all of them.
        request: the step that is waiting for the playbook.
        later, answers: the operations of that step that must wait for the request, and the answers so far.
        number: the highest of the seven steps that the operator has seen.
        is_takeover: the operator's answer. See `Context.takes_over`.
        locks: the last results of `lock_node` or `lock_pods`, each with its host or pod in ``item``.
        locked_hosts: the hosts that the playbook has to unlock.
        host_settings: the `Operation.settings` of each host.
        settled_risks: the names of the risks that the operator has accepted, or that check mode has reported.
        preparations: a sentence for each change of a host that touches no data. A failure reports them.
        action, seal_type, key_threshold: the plan's action, the seal of the nodes, and the key shares that they need.
    """

    nodes: list[str]
    hosts: dict[str, str]
    holder: dict[str, Any]
    lock: dict[str, Any] | None = None
    kubernetes: dict[str, Any] | None = None
    check_mode: bool = False
    resumed: bool = False
    snapshot_path: str = ""
    wish: list[str] = field(default_factory=list)
    step: str = "start"
    done: list[str] = field(default_factory=list)
    request: Request | None = None
    later: list[Operation] = field(default_factory=list)
    answers: list[dict[str, Any]] = field(default_factory=list)
    number: int = 0
    is_takeover: bool | None = None
    failure: Failure | None = None
    locks: list[dict[str, Any]] = field(default_factory=list)
    locked_hosts: list[str] = field(default_factory=list)
    store_locked: bool = False
    host_settings: dict[str, dict[str, str]] = field(default_factory=dict)
    settled_risks: list[str] = field(default_factory=list)
    preparations: list[str] = field(default_factory=list)
    action: str | None = None
    seal_type: str | None = None
    key_threshold: int = 0

    @property
    def is_open(self) -> bool:
        """Whether the run knows its nodes, and has the journal of its recovery."""
        return bool(self.holder)

    @property
    def is_shamir(self) -> bool:
        """Whether the nodes need key shares to unseal."""
        return self.seal_type == "shamir"
