# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The state of a recovery, as the journal keeps it, and the codes of its steps."""

from __future__ import annotations

from enum import Enum
from typing import Any, NamedTuple, TypedDict

from ...snapshot.chosen import ChosenSnapshot
from ...vault.sites import SiteRecord

TITLES = {
    1: "Choose the snapshot",
    2: "Check the cluster and plan the recovery",
    3: "Initialize a temporary cluster, or take a safety snapshot",
    4: "Restore the snapshot",
    5: "Unseal every node and wait until it serves requests",
    6: "Read the canaries and wait until the cluster is fault-tolerant",
    7: "Write the recovery record",
}
"""The seven steps that the playbook shows."""


class Step(Enum):
    """A step, with the number of the playbook's step that it belongs to. No run goes back in this list."""

    START = 1, "start"
    ASK_AGE_KEY = 1, "ask_age_key"
    CHOOSE = 1, "choose"
    INSPECT = 2, "inspect"
    LOCK = 2, "lock"
    START_DOWN = 2, "start_down"
    INSPECT_AGAIN = 2, "inspect_again"
    SET_ASIDE_FIRST = 2, "set_aside_first"
    PLAN = 2, "plan"
    ASK_KEY_SHARES = 2, "ask_key_shares"
    QUERY_ORIGIN = 2, "query_origin"
    CHECK_RISKS = 2, "check_risks"
    SET_ASIDE = 2, "set_aside"
    DISCARD = 2, "discard"
    STOP_OTHERS = 3, "stop_others"
    INITIALIZE = 3, "initialize"
    SAFETY_SNAPSHOT = 3, "safety_snapshot"
    RESTORE = 4, "restore"
    RESTART = 5, "restart"
    JOIN = 5, "join"
    READ_JOIN_LOGS = 6, "read_join_logs"
    READ_CANARIES = 6, "read_canaries"
    REPAIR = 6, "repair"
    JOIN_AGAIN = 6, "join_again"
    REJOIN = 6, "rejoin"
    JOIN_EMPTIED = 6, "join_emptied"
    READ_AGAIN = 6, "read_again"
    ISSUE_CREDENTIALS = 6, "issue_credentials"
    POSTCHECK = 6, "postcheck"
    WAIT_REDUNDANT = 6, "wait_redundant"
    FINISH = 7, "finish"
    # Only a quorum recovery has these steps. quorum/decide.py puts them in order with the others.
    READ_DATA = 1, "read_data"
    PLAN_QUORUM = 2, "plan_quorum"
    COUNT_KEY_SHARES = 2, "count_key_shares"
    LOCK_HOSTS = 2, "lock_hosts"
    CONFIRM_PLAN = 2, "confirm_plan"
    STOP_LOST = 3, "stop_lost"
    MOVE_LOST = 3, "move_lost"
    STOP_SURVIVORS = 4, "stop_survivors"
    COPY_SURVIVORS = 4, "copy_survivors"
    WRITE_PEERS = 4, "write_peers"
    START_SURVIVORS = 4, "start_survivors"
    RECOVER_PODS = 4, "recover_pods"
    WAIT_LEADER = 5, "wait_leader"
    START_LOST = 5, "start_lost"
    STOP_STRAY = 5, "stop_stray"
    PROMOTE = 6, "promote"
    ASK_TOKEN = 6, "ask_token"
    PROMOTE_WITH_TOKEN = 6, "promote_with_token"
    NOTE_ABSENT = 6, "note_absent"
    # Only a failover has these steps. sites/decide.py puts them in order with the others.
    INSPECT_SITES = 1, "inspect_sites"
    UNBLOCK_CLIENTS = 1, "unblock_clients"
    PLAN_SITES = 2, "plan_sites"
    ASK_CONFIRMATION = 2, "ask_confirmation"
    INSPECT_SITES_AGAIN = 2, "inspect_sites_again"
    CONFIRM_SITES = 2, "confirm_sites"
    CLEAR_TARGET = 3, "clear_target"
    OPEN_TARGET = 3, "open_target"
    BLOCK_CLIENTS = 3, "block_clients"
    LAST_SNAPSHOT = 3, "last_snapshot"
    FENCE = 3, "fence"
    PROMOTE_COPY = 4, "promote_copy"
    EMPTY_FOLLOWERS = 4, "empty_followers"
    JOIN_TARGET = 4, "join_target"
    MOVE_VOTES = 4, "move_votes"
    RUN_COMMAND = 7, "run_command"
    MARK_SITES = 7, "mark_sites"
    CONCLUDE = 7, "conclude"
    UNLOCK_SITES = 7, "unlock_sites"
    # After a failure.
    ROLL_BACK = 0, "roll_back"
    READ_LOGS = 0, "read_logs"
    FAIL = 0, "fail"

    def __init__(self, number: int, code: str) -> None:
        self.number = number
        self.code = code

    @classmethod
    def of(cls, code: str) -> Step:
        """Return the step with this code."""
        return cls[code.upper()]

    def follows(self, other: Step) -> bool:
        """Return whether this step comes later than the other."""
        order = list(Step)
        return order.index(self) > order.index(other)


class Restart(Enum):
    """Why the nodes must restart. The value appears in the record."""

    ONE_NODE = "the other nodes join the restored node"
    """Without the restart, the node keeps the temporary cluster's Raft keys, and rejects nodes that join."""
    LATE_JOINER = "a node that was left out joins later"
    MISSED_KEYS = "a node missed the key change"
    STALE_NODE = "a node serves outdated data"
    STANDBY_READS = "standby nodes still serve the old data"
    TEMPORARY_NAME = "a node still reports the name of the temporary cluster"


class Node(NamedTuple):
    """The answer of a node's sys/health. A node that does not respond is neither `up` nor `empty`."""

    up: bool
    empty: bool = False


class _HostSettings(TypedDict, total=False):
    settings: dict[str, str]


class Operation(_HostSettings):
    """A task for the playbook on one host. `settings` replace the host's variables, such as its stop command."""

    host: str
    name: str
    options: dict[str, Any]
    request: str


class Request(TypedDict):
    """A step that needs hosts or the operator. `task` is the role's task file that performs it."""

    step: str
    task: str
    title: str
    operations: list[Operation]


class Failure(TypedDict):
    """The error that ends a run. `code` is a value of `errors.Code`."""

    step: str
    message: str
    code: str | None
    error_type: str
    needs_logs: bool


class RunPlan(TypedDict, total=False):
    """The fields of `preflight.Plan` that later steps need, and the number of key shares."""

    action: str
    product: str | None
    seal_type: str | None
    cluster_id: str | None
    leader: str | None
    standby_reads: bool
    set_aside: list[str]
    key_threshold: int


class SitePlan(TypedDict, total=False):
    """The plan of one run of a failover. Its lists contain host names.

    Attributes:
        follows: the standby site runs as non-voters.
        restores, promotes: the target site needs a snapshot, or a node of it must restart as the leader.
        hands_over: this run takes the last snapshot of the old site.
        settled: the hosts already record the target as the active site.
        record: the shared fields of the hosts' record, as the next operation writes them.
        returned: outdated hosts whose server may have accepted writes since the failover.
        voters, left_out: the hosts of the target site that will vote, and those that are declared lost.
        old_indexes: the last Raft index of each node of the old site that reports one.
        knows_last_write: every acknowledged write is on one of these nodes.
        advice: whether a quorum recovery or this failover keeps more data. Empty if the old site has no survivor.
        addresses: IP addresses by host. The key "" has those of the Raft peers without a reachable host.
        staged: ``host``, ``name``, ``taken_at`` and ``encrypted`` of the newest staged snapshot.
    """

    follows: bool
    planned: bool
    restores: bool
    promotes: bool
    hands_over: bool
    settled: bool
    is_done: bool
    record: SiteRecord
    leader: str
    to_reset: list[str]
    to_start: list[str]
    to_stop: list[str]
    to_block: list[str]
    returned: list[str]
    voters: list[str]
    left_out: list[str]
    old_indexes: dict[str, int]
    knows_last_write: bool
    advice: str
    addresses: dict[str, list[str]]
    staged: dict[str, Any] | None
    seal_type: str | None
    key_threshold: int


class Failover(TypedDict, total=False):
    """The facts of a failover that outlive a run.

    Attributes:
        moves: the active site changes. Otherwise the run only repairs the layout.
        started, fetched: the target site was started, and the staged snapshot is on the controller.
        stopping: the last snapshot is verified, so the old site may be stopped.
        promoted: the host that has, or is about to get, a peers.json.
        addresses: the IP addresses in the fence.
        fenced_at: the time from which the old site is known to be stopped or blocked.
        old_indexes, knows_last_write: see `SitePlan`. They are from before the fence.
        missing_entries: Raft entries that the promoted copy is known to lack. None if the loss is unknown.
    """

    to: str
    planned: bool
    follows: bool
    moves: bool
    lost: list[str]
    returned: list[str]
    timestamp: str
    checks: list[dict[str, str]]
    actions: list[str]
    started: bool
    fetched: bool
    stopping: bool
    promoted: str
    addresses: list[str]
    fenced_at: str
    old_indexes: dict[str, int]
    knows_last_write: bool
    missing_entries: int | None


class Run(TypedDict, total=False):
    """The progress of one run of the playbook. The next run starts with an empty one.

    Attributes:
        step: code of the last finished step.
        hosts: inventory host by the address of its node. Empty for pods.
        excluded: nodes of the cluster that are not part of this recovery, and join later.
        origin_urls: addresses at which the source cluster may still run.
        reports: answers to the operation ``inspect``, by host.
        locks: results of `node_lock.lock_node` or `pods.lock_pods`, each with its host or pod in ``item``.
        controls: whether the playbook can stop and start every node on its own.
        root_accessor: accessor of the generated root token that has sent the snapshot to a live cluster.
        half_initialized: the log of the first node shows that its initialization was interrupted.
        hung: error by node, for joining nodes that did not answer their last key share.
        rejoin: nodes without restored data that can join only as empty nodes.
        repair: name of the `Restart` that a node needs, as found after the restore.
        nodes: the nodes that the next steps use, if not all.
        raft_data, quorum: input and result of `quorum.check.check_quorum`.
        started: hosts of the lost nodes that this run has started.
        stray: ``host`` and ``problems`` of a lost node that has not opened its empty directory.
        voter_problem: why a planned voter was not promoted.
        voters: number of voters that autopilot has reported at the end.
        done: codes of the steps that this run of a failover has done.
        site_reports, site_locks: the answers of both sites' hosts, and the hosts that are locked.
        unblocks: hosts on which a killed run has blocked the clients.
    """

    step: str
    request: Request | None
    failure: Failure
    check_mode: bool
    drill: bool
    resumed: bool
    holder: dict[str, Any]
    lock: dict[str, Any] | None
    store_locked: bool
    hosts: dict[str, str]
    excluded: list[str]
    kubernetes: dict[str, Any] | None
    origin_urls: list[str]
    reports: dict[str, dict[str, Any]]
    locks: list[dict[str, Any]]
    logs: list[dict[str, Any]]
    controls: bool
    half_initialized: bool
    asks_age_key: bool
    asks_key_shares: bool
    asks_token: bool
    plan: RunPlan
    safety_key_generation: str | None
    root_accessor: str
    repair: str | None
    hung: dict[str, str]
    rejoin: list[str]
    marker_problem: str
    canary_code: str | None
    nodes: list[str]
    raft_data: list[dict[str, Any]]
    quorum: dict[str, Any]
    backup: str
    started: list[str]
    stray: dict[str, str]
    voter_problem: str
    voters: int
    done: list[str]
    sites: SitePlan
    site_reports: dict[str, dict[str, Any]]
    site_locks: list[str]
    unblocks: list[str]
    asks_confirmation: bool
    command_problem: str


class State(TypedDict, total=False):
    """The facts in journal.json. A fact that announces a change is written before that change.

    Attributes:
        woken_at: start of the last run that found the journal idle for more than a day.
        chosen, snapshot: the snapshot of this run, and the snapshot that was sent to the cluster.
        data_directories: the last data directory that a node's host has reported. A node that is down reports none.
        seen_empty: nodes that a run of this recovery has found running and empty.
        stopped: empty nodes that this recovery has stopped, or is about to stop.
        initializing: this recovery has sent, or is about to send, the request that initializes the first node.
        init_shares: number of key shares and threshold in that request. None once the initialization has succeeded.
        restore: ``begun``, ``done`` or None.
        one_node: the restore ran while the other nodes were stopped.
        restarted: every node has restarted since the restore.
        quorum: ``survivors``, ``lost``, ``peers``, ``seal_type`` and ``timestamp`` of a quorum recovery.
        survivors_served: the survivors have served requests, so other nodes may have joined them.
        outdated_data: the directory with the outdated data of each host that has returned. It outlives a rollback.
    """

    nodes: list[str]
    started_at: str
    woken_at: str
    run: Run
    chosen: ChosenSnapshot
    checks: list[dict[str, str]]
    product: str | None
    server_versions: list[str]
    risks: list[dict[str, Any]] | None
    node_problems: list[str]
    data_directories: dict[str, str]
    seen_empty: list[str]
    stopped: list[str]
    initializing: bool | None
    init_shares: int | None
    temporary_cluster_id: str | None
    temporary_cluster_name: str | None
    safety_snapshot: str
    keeps_safety_snapshot: bool
    snapshot: ChosenSnapshot | None
    restore: str | None
    restore_keeps_keys: bool
    replaced_cluster_id: str | None
    restored_cluster_id: str | None
    one_node: bool
    restarted: bool
    secrets: list[dict[str, Any]]
    readable_at: str | None
    dynamic_canaries: list[str]
    generate_root_enabled: bool
    postcheck: PostcheckResult | None
    redundant: bool | None
    quorum: dict[str, Any] | None
    survivors_served: bool
    failover: Failover | None
    outdated_data: dict[str, str]


NEW_NODES: State = {
    "initializing": None,
    "init_shares": None,
    "temporary_cluster_id": None,
    "temporary_cluster_name": None,
    "snapshot": None,
    "restore": None,
    "replaced_cluster_id": None,
    "restored_cluster_id": None,
    "one_node": False,
    "restarted": False,
    "secrets": [],
    "readable_at": None,
    "risks": None,
    "postcheck": None,
    "redundant": None,
}
"""The facts of a recovery that starts over, because the nodes are empty again."""


class PostcheckResult(TypedDict):
    """The findings about the restored cluster."""

    problems: list[str]
    unchecked: list[str]
    leases: list[dict[str, Any]]
