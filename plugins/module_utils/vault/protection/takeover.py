# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan the agents and the kit of a recovered cluster, from the kit alone. This changes nothing."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from enum import Enum
from typing import Any, NamedTuple

from ...base.errors import ProtectionError, StoreError
from ...base.hiding.secret_values import clean_secrets
from ...report.model import Fix, Note, OpenPoint, Remark
from ...settings.declaration import Options
from ...vault_api.connection import Connection
from ...vault_api.login.history import LoginHistory
from ...vault_api.own_objects import RECOVERY, RESTORE_TEST
from ..kit.former_stores import list_history
from ..kit.store_access import VARIABLE
from ..kit.stores import list_stores
from ..stores.credentials import CREDENTIALS, QUESTIONS, TEMPORARY_CREDENTIALS
from ..stores.identity import has_same_server
from ..stores.spec import StoreSpec
from .access import SPARE
from .destinations import exposure, log_archive, store_key
from .destinations.store_choice import StoreChoice
from .for_kit.earlier_logins import find_generation
from .for_kit.kit_options import PREVIOUS, describe_kit
from .for_kit.saved_agent import (
    FURTHER_CREDENTIALS,
    KIT_KEY,
    SavedAgent,
    lacks_writing_key,
    list_own_keys,
    recall_kit_key,
)
from .hosts.plans import HostPlanner
from .observation import LOGINS, Cluster, Protection, Reader, check_hosts, list_kit_logins, observe_cluster
from .plan import Answers, Plan
from .proving.placement import choose_placement
from .questions import Interview
from .run import Run
from .settings import DEFAULT_RPO
from .work import HostPlan


class Gap(Enum):
    """Something that a takeover lacks."""

    KIT = "There is no recovery kit in the working directory."
    PASSWORD = "The kit's password is needed to update the kit."  # noqa: S105 - a message
    SPARE_LOGIN = "The kit has no spare login for the agents of new hosts."
    WRITING_KEY = (
        "The kit has only its own key for the store, not the key with which the agents write (vault_store_credentials)."
    )
    WRITE_ACCESS = "The kit's directory is not writable."


class Takeover(NamedTuple):
    """The work.

    Attributes:
        kit: the options of `write_kit`, without the path and the password.
        problem: why no host gets its agent, or "". The kit must describe the hosts even then.
        login: the kit's login that the cluster knows, and that may read the most.
    """

    kit: Options
    hosts: dict[str, HostPlan]
    remarks: list[Remark]
    problem: str
    login: Options


def list_gaps(kit: Mapping[str, Any], *, has_writing_key: bool = False) -> list[Gap]:
    """Return what the variables of a kit lack for the agents of new hosts."""
    # A CronJob keeps its own login.
    has_login = kit.get(LOGINS[SPARE]) or kit.get("vault_recovery_kubernetes")
    gaps = [] if has_login else [Gap.SPARE_LOGIN]
    needs_key = kit.get(KIT_KEY) and SavedAgent.from_kit(kit).has_key
    if needs_key and not has_writing_key:
        gaps.append(Gap.WRITING_KEY)
    return gaps


def choose_keys(
    kit: Mapping[str, Any],
    given: Mapping[str, Any],
    ask: Callable[[str], str | None],
    note: Callable[[str], None],
    *,
    has_agents: bool = False,
) -> Options:
    """Return those of ``store_credentials``, ``kit_store_credentials`` and FURTHER_CREDENTIALS that are new.

    `given` has the variables of this run. Its store has another key than the kit's if that key was refused.
    With `has_agents`, a new node gets the key of the living ones. Raises StoreError.
    """
    saved = list_stores(kit)[0]
    used = saved.find_in(list_stores(given)) or saved
    key = used.key
    is_renewed = key != saved.key
    # An exported or temporary key is the operator's own, and must not stay on the hosts.
    is_lasting = bool(key) and key.keys().isdisjoint((*TEMPORARY_CREDENTIALS, "profile"))
    has_own_key = bool(kit.get(KIT_KEY))
    is_for_agents = is_lasting and (isinstance(given.get(VARIABLE), Mapping) or (is_renewed and not has_own_key))
    lacks_key = not has_agents if has_own_key else is_renewed
    may_ask = lacks_key and SavedAgent.from_kit(kit).has_key
    writing = _find_writing_key(saved, key if is_for_agents else {}, ask if may_ask else lambda _question: None, note)
    reading = key if is_renewed and is_lasting and not is_for_agents else {}

    # Without a key of its own, the kit gets that of the agents.
    for_kit = reading if has_own_key else writing
    is_accepted = any(item.startswith(exposure.WRITING_KIT_KEY) for item in kit.get(exposure.ACCEPTED, ()))
    if for_kit and not is_accepted:
        for risk in exposure.iter_kit_risks([saved.merge(for_kit)], [reading]):
            note(f"{risk.text} After the takeover, run protect_vault with -e {KIT_KEY}=ask.")
    further = {} if has_agents else _find_further_keys(kit, given, saved.merge(writing), ask, note)
    keys = {"store_credentials": writing, "kit_store_credentials": reading, FURTHER_CREDENTIALS: further}
    return {name: value for name, value in keys.items() if value}


def _find_further_keys(
    kit: Mapping[str, Any],
    given: Mapping[str, Any],
    first: StoreSpec,
    ask: Callable[[str], str | None],
    note: Callable[[str], None],
) -> dict[str, Options]:
    """Return the agents' keys for the further stores, by label. One key may write to all stores of a server."""
    keys = {}
    for saved in list_stores(kit)[1:]:
        if not lacks_writing_key(kit, saved.without(CREDENTIALS)):
            continue
        used = saved.find_in(list_stores(given)) or saved
        known = first if used.key == saved.key and has_same_server(saved, first) else used
        is_new = known.key not in (store.key for store in list_own_keys(kit))
        is_lasting = known.key.keys().isdisjoint(TEMPORARY_CREDENTIALS)
        if key := _find_writing_key(saved, known.key if is_new and is_lasting else {}, ask, note):
            keys[saved.label] = key
    return keys


def _find_writing_key(
    store: StoreSpec, given: Options, ask: Callable[[str], str | None], note: Callable[[str], None]
) -> Options:
    """Return the first key that the store does not refuse, or {}. The data must come back without one too."""
    key, problem = given or _ask_key(store, ask, ""), ""
    while key:
        try:
            refusal = exposure.find_write_refusal(store.merge(clean_secrets(key)))
        except StoreError as error:
            note(f"It is not known whether the key for the new nodes can write. {error}")
            return key
        if not refusal:
            return key
        problem = f"The new nodes cannot back up with the given key. {refusal}"
        key = _ask_key(store, ask, f"{problem}\nEnter another key, or nothing to recover without one.\n")
    if problem:
        note(problem)
    return {}


def _ask_key(store: StoreSpec, ask: Callable[[str], str | None], reason: str) -> Options:
    key: Options = {}
    for name in QUESTIONS.get(store["type"], ()):
        question = f"{name} with which the new nodes write to {store.label}"
        key[name] = (ask(question if key else reason + question) or "").strip()
    return key if all(key.values()) else {}


def select_installed(run: Run) -> Run:
    """Return the input of a run that updates the installed services, and adds none."""
    agents = [host for host in run.agents if host.agent.config]
    return replace(run, agents=agents, adds_services=False)


def plan_takeover(
    run: Run, kit: Mapping[str, Any], writing_key: Options, reading_key: Options, further_keys: Options | None = None
) -> Takeover:
    """Return the work. The keys are those of `choose_keys`, or empty. Raises CustodesError."""
    run = replace(run, kit=kit)
    connection = Connection.from_options(run.admin)
    # An earlier snapshot knows only an earlier login.
    history = LoginHistory(kit.get(LOGINS[RECOVERY], {}), kit.get(PREVIOUS, ()))
    cluster = _observe(run, connection, history)
    # This refuses the kit of another cluster.
    run.read_kit(None, str(cluster.health.cluster_id))
    answers = _find_answers(run, clean_secrets(writing_key), clean_secrets(reading_key), further_keys or {})
    logins, earlier = list_kit_logins(kit), find_generation(kit, history.accepted)
    protection = Protection(logins, [], _read_logins_since(run), None, None, lacks_canary=False)
    if earlier:
        protection = replace(protection, logins=logins | earlier.logins, is_earlier=True)
    placement = choose_placement(run, cluster, answers.stores[0], {})
    plan = Plan(run, cluster, protection, answers, [], placement)
    remarks = [*cluster.remarks, *map(Note, placement.notes), *map(Note, _describe_lost_stores(plan))]
    remarks += [earlier.describe_return()] if earlier else []
    try:
        hosts, problem = _plan_hosts(_drop_closed_stores(_drop_impossible_archive(plan, remarks), remarks)), ""
    except ProtectionError as error:
        hosts, problem = {}, str(error)
    login = protection.logins.get(SPARE) or dict(history.accepted)
    return Takeover(describe_kit(plan, logins, connection, hosts), hosts, remarks, problem, login)


def _drop_impossible_archive(plan: Plan, remarks: list[Remark]) -> Plan:
    """New servers whose log cannot be read must still get their snapshots."""
    run = plan.run
    obstacles = "; ".join(log_archive.iter_server_obstacles(run, plan.cluster)) if run.objective.log else ""
    if not obstacles:
        return plan
    remarks.append(OpenPoint(f"The Raft log is not archived, so up to {DEFAULT_RPO} can be lost: {obstacles}."))
    return replace(plan, run=replace(run, variables=dict(run.variables, vault_rpo=DEFAULT_RPO)))


def _drop_closed_stores(plan: Plan, remarks: list[Remark]) -> Plan:
    """A further store without a key must not fail the backups to the first one."""
    first, *further = plan.answers.stores
    closed = [store for store in further if lacks_writing_key(plan.run.kit, store)]
    for store in closed:
        text = f"The agents do not write to {store.label}, because the kit has only a key that reads it."
        remarks.append(OpenPoint(text, Fix("Run protect_vault with that store and its key in vault_store.")))
    stores = [first, *(store for store in further if store not in closed)]
    return replace(plan, answers=replace(plan.answers, stores=stores))


def _observe(run: Run, connection: Connection, logins: LoginHistory) -> Cluster:
    with logins.session(connection) as client:
        return observe_cluster(run, Reader(client, may_log_in=False))


def _find_answers(run: Run, writing_key: Options, reading_key: Options, further_keys: Options) -> Answers:
    # The recovery may have read a copy of the store, which must not become the target of the backups.
    silent = replace(run, variables={}, ask=lambda _question, _is_secret: None)
    choice = StoreChoice(silent, Interview(silent))
    stores = [store.merge(clean_secrets(further_keys.get(store.label, {}))) for store in choice.find()]
    stores[0] = stores[0].merge(writing_key)
    kit_keys = [recall_kit_key(run.kit, store) for store in stores]
    kit_keys[0] = reading_key or kit_keys[0]
    return Answers("", store_key.add_key(run, stores), kit_keys, {}, history=list_history(run.kit, stores))


def _read_logins_since(run: Run) -> int:
    """Only an administrator can look up the time of a login, but an installed restore test remembers it."""
    servers = [host.facts["configs"]["restore-test"].get("server", {}) for host in run.agents]
    return max((server.get("logins_since") or 0 for server in servers), default=0)


def _plan_hosts(plan: Plan) -> dict[str, HostPlan]:
    run, protection = plan.run, plan.protection
    check_hosts(run)
    has_new_host = not all(host.agent.config for host in run.agents)
    gaps = list_gaps(run.kit, has_writing_key=plan.answers.stores[0].has_credentials)
    if has_new_host and gaps:
        raise ProtectionError(" ".join(gap.value for gap in gaps))
    if plan.placement.hosts and RESTORE_TEST not in protection.logins:
        raise ProtectionError("The kit has no login for the restore test.")
    planner = HostPlanner(plan, run.admin, protection.logins, protection.logins_since, may_grant=False)
    return {name: replace(host, is_requested=True) for name, host in planner.describe().items()}


def _describe_lost_stores(plan: Plan) -> list[str]:
    known = [store.label for store in plan.answers.stores]
    known += [store.label for agent in plan.run.installed_agents for store in agent.destinations]
    return [
        f"The agents no longer write to {label}, because it is not a store of the kit. Add it to vault_store."
        for label in SavedAgent.from_kit(plan.run.kit).stores
        if label not in known
    ]
