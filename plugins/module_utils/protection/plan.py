# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prepare protect_vault: find out, ask and refuse first. Then create the objects in Vault."""

from __future__ import annotations

import platform
import shutil
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import reduce
from typing import Any, Optional

from ..backup.schedule import HOUR, get_interval, read_rpo
from ..base.errors import CustodesError, ProtectionError, StoreError
from ..base.secret_values import clean_secrets
from ..stores import open_store
from ..stores.options import REQUIRED, parse_stores
from ..vault.client import VaultClient
from ..vault.failures import check_raft
from ..vault.health import NodeHealth, read_health
from ..vault.key_shares import parse_key_shares
from ..vault.products import OPENBAO
from . import access, agents, buckets, cronjob, proof, storage
from .assessment_fixes import format_span
from .history import EMPTY, History, read_history
from .kit_content import Content, Request
from .names import CANARY, RECOVERY, RESTORE_TEST, SNAPSHOT, get_role_path
from .nodes import Host, find_nodes
from .second_site import SecondSite, describe_server, has_bucket
from .storage import Options

DEFAULT_RPO = "30m"
SETTINGS = (
    *("vault_store", "vault_store_credentials", "vault_rpo", "vault_kit_directory", "vault_kit_password"),
    *(
        "vault_protect_key_shares",
        "vault_protect_prove_again",
        "vault_failover_command",
        "vault_escrow_stores",
        "vault_snapshot_on_calendar",
        "vault_snapshot_vault",
        "vault_snapshot_destinations",
        "vault_snapshot_recovery_role",
    ),
    *(f"vault_snapshot_kubernetes_{name}" for name in cronjob.VARIABLES),
)
"""The variables that apply to the whole cluster."""

_LOGINS = {RECOVERY: "vault_recovery_auth", RESTORE_TEST: "vault_protect_test_auth", SNAPSHOT: "vault_protect_pod_auth"}
"""The variable of the kit that keeps each login. The secret IDs of hosts stay on the hosts."""
_TRUE = ("true", "yes", "on", "1")
_PREVIOUS = "vault_protect_previous_auth"
_SEAL_QUESTIONS = {
    "awskms": ("access_key", "secret_key"),
    "azurekeyvault": ("client_secret",),
    "static": ("current_key",),
    "transit": ("token",),
}
_METADATA_SERVICE = "169.254.169.254:80"
_PLACEHOLDER = {"auth_method": "approle", "role_id": "new", "secret_id": "new"}


@dataclass(frozen=True, repr=False)
class Site:
    """The user's input, and the ways to reach the user and the kit.

    Attributes:
        settings: those of SETTINGS that are set.
        admin: the options with which the controller logs in.
        extra: variables of the roles from -e, which nothing can override.
        ask: takes a question and whether its answer is secret. Returns None without a terminal.
        read_kit: takes a password or None, and the ID of the cluster. Returns the result of vault_recovery_kit_info.
        nodes: the hosts with a running server, of both sites.
    """

    settings: Mapping[str, Any]
    admin: Options
    ask: Callable[[str, bool], Optional[str]]
    say: Callable[[str], None]
    read_kit: Callable[[Optional[str], str], Mapping[str, Any]]
    nodes: Sequence[Host] = ()
    agents: Sequence[Host] = ()
    testers: Sequence[Host] = ()
    extra: Mapping[str, Any] = field(default_factory=dict)
    check_mode: bool = False
    second: Optional[SecondSite] = None


class Preparation:
    """One run. `secrets` has the answers, which no message may show."""

    def __init__(self, site: Site, client: VaultClient) -> None:
        self.site, self.client, self.settings = site, client, dict(site.settings)
        self.secrets: list[Any] = []
        self.done: list[str] = []
        self._notes: list[str] = []
        self._unanswered: list[str] = []
        self._health = NodeHealth("", reachable=False)
        self._nodes: dict[str, NodeHealth] = {}
        self._stopped = {host.name: site.second.recall(host) for host in site.second.stopped} if site.second else {}

    @property
    def _seal(self) -> str:
        return (self._health.seal or {}).get("type") or "auto-unseal"

    @property
    def _seal_options(self) -> dict[str, str]:
        found = (host.facts["server"].get("seals", {}).get(self._seal) for host in self.site.nodes)
        return next(filter(None, found), {})

    def run(self) -> Options:
        """Return the result of the module vault_protection. Raises CustodesError. `done` lists the changes so far."""
        site = self.site
        self._check_cluster()
        recovery_role = self.settings.get("vault_snapshot_recovery_role", get_role_path(RECOVERY))
        changes = access.plan_objects(self.client, recovery_role, follows=site.second.follows if site.second else None)
        password, kit = self._open_kit()
        self.settings.setdefault("vault_failover_command", kit.get("vault_failover_command"))
        stores = self._find_stores(kit)
        in_pods = bool(self.client.connection.kubernetes)
        if in_pods:
            self._require("vault_snapshot_kubernetes_image", "Image of the CronJob, with Python, hvac and boto3")
        test_nodes = {host.name: node for host in site.testers if (node := self._find_test_node(host, stores))}
        if self._unanswered:
            problem = f"There is no terminal for the questions. Set {'; '.join(self._unanswered)}."
            if not (site.check_mode and stores):
                raise ProtectionError(problem)
            site.say(problem)
        stores = [self._check_store(store) for store in stores]
        needs_pod_login = in_pods and "vault_snapshot_vault" not in self.settings
        logins = {role: kit.get(name) or {} for role, name in _LOGINS.items() if needs_pod_login or role != SNAPSHOT}
        times = {role: access.read_login_time(self.client, role, login) for role, login in logins.items()}
        new_roles = [role for role in logins if times[role] is None]
        history = self._read_history(stores[0])
        since = max(time or 0 for time in times.values())
        is_proven = bool(history and history["proven"] and history["proven_at"] >= since and not new_roles)
        again = self._seal == "shamir" and str(self.settings.get("vault_protect_prove_again")).lower() in _TRUE
        is_proven = is_proven and not again
        previous = [
            *kit.get(_PREVIOUS, ()),
            *([logins[RECOVERY]] if RECOVERY in new_roles and logins[RECOVERY] else []),
        ]
        logins.update(dict.fromkeys(new_roles, _PLACEHOLDER))
        # This first pass raises the errors of the roles' variables and of the kit.
        result = self._describe(stores, test_nodes, logins, previous)
        shares, missing = ([], "") if is_proven else self._prepare_proof(stores[0], history, bool(test_nodes))
        issues = [f"Issue a secret ID for the login {role}" for role in new_roles]
        self._show_plan([*(change.text for change in changes), *issues], stores, is_proven, missing)
        if not site.check_mode:
            for change in changes:
                access.apply(self.client, change)
                self.done.append(change.text)
            for role, text in zip(new_roles, issues):
                logins[role] = access.issue_login(self.client, role)
                self.secrets.append(logins[role]["secret_id"])
                self.done.append(text)
                since = max(since, access.read_login_time(self.client, role, logins[role]) or 0)
            result = self._describe(stores, test_nodes, logins, previous)
        is_changed, has_agents = bool(changes or new_roles), all(map(agents.list_installed, site.agents))
        is_outdated = is_changed or bool(shares) or bool(history and history["newest_at"] < since)
        return {
            **result,
            "changed": is_changed or (site.check_mode and not has_agents),
            # In check mode, the roles cannot examine an agent whose logins and files do not exist yet.
            "continues": not site.check_mode or (has_agents and not is_changed),
            # For pods, the controller takes this snapshot, and may have no access to the store.
            "needs_snapshot": is_outdated and not (in_pods and history is None),
            "site_records": site.second.plan_records() if site.second else {},
            "password": password,
            "kit_directory": self.settings.get("vault_kit_directory") or "vault-kit",
            "proof": {
                **self._describe_proof(stores[0], logins[RESTORE_TEST], since),
                "key_shares": shares,
                "missing": missing,
                "again": again,
            },
            "notes": [*self._notes, *self._list_next_steps(), *([result["cronjob"]["next_step"]] if in_pods else [])],
        }

    def _check_cluster(self) -> None:
        site, client = self.site, self.client
        problems = {host.name: ", ".join(host.facts["problems"]) for host in (*site.agents, *site.testers)}
        if listed := [f"{name}: {found}" for name, found in problems.items() if found]:
            raise ProtectionError(f"These hosts cannot run the agent. {'. '.join(listed)}.")
        if client.connection.namespace:
            raise ProtectionError(
                "A snapshot covers all namespaces. Unset VAULT_NAMESPACE, and use a root-level token."
            )
        read_rpo(self.settings.setdefault("vault_rpo", DEFAULT_RPO), "vault_rpo")
        self._health = read_health(client, use_token=False)
        if not self._health.serving:
            raise ProtectionError(self._health.problem or f"{self._health.url} is {self._health.state}.")
        check_raft("take snapshots", self._health.url, self._health.storage_type)
        access.check_permissions(client)
        if site.nodes:
            self._nodes = find_nodes(client, site.nodes, self._notes)
            # A standby of OpenBao may answer a read with data from before the last write.
            active = [node.url for node in self._nodes.values() if node.http_status == 200]
            self.client = client.for_node(active[0]) if active else client
        else:
            self.client = client.for_leader()

    def _ask(self, question: str, variable: str, *, is_secret: bool = True) -> Optional[str]:
        if (answer := self.site.ask(question, is_secret)) is None:
            self._unanswered.append(variable)
        elif is_secret:
            self.secrets.append(answer.strip())
        return answer and answer.strip()

    def _require(self, variable: str, question: str, *, is_secret: bool = False) -> Any:
        if not self.settings.get(variable):
            self.settings[variable] = self._ask(question, variable, is_secret=is_secret)
            if self.settings[variable] == "":
                raise ProtectionError(f"The answer is empty. Run this again, or set {variable}.")
        return self.settings[variable]

    def _open_kit(self) -> tuple[str, Mapping[str, Any]]:
        cluster_id, was_set = str(self._health.cluster_id), bool(self.settings.get("vault_kit_password"))
        exists = self.site.read_kit(None, cluster_id)["exists"]
        if self.site.check_mode and not exists:
            return "", {}
        question = "Password of the recovery kit" if exists else "Choose a password for the recovery kit"
        password = self._require("vault_kit_password", question, is_secret=True)
        if password is None and exists:
            raise ProtectionError("There is no terminal to ask for the password of the kit. Set vault_kit_password.")
        if password and not (exists or was_set) and self._ask("Repeat the password", "vault_kit_password") != password:
            raise ProtectionError("The two passwords differ. Run this again.")
        return str(password), self.site.read_kit(str(password), cluster_id)["variables"] if password else {}

    def _find_stores(self, kit: Mapping[str, Any]) -> list[Options]:
        """Return the stores with their credentials, as the controller uses them. Buckets come first."""
        hosts, own = self.site.agents, self.settings.get("vault_snapshot_destinations")
        chosen = [agents.resolve(host, one) for host in hosts for one in agents.list_own_stores(host)]
        installed = [agents.resolve(host, one) for host in hosts for one in agents.list_installed(host)]
        in_kit = parse_stores(kit.get("vault_protect_store") or kit.get("vault_recovery_store"), "the store of the kit")
        # Without vault_store, use the stores of the last run.
        is_given = bool(self.settings.get("vault_store"))
        last = [agents.resolve(host, one) for host in hosts[:1] for one in agents.list_current_stores(host)]
        wanted = self.settings.get("vault_store") or [*map(storage.for_controller, last)] or in_kit
        wanted = wanted or [*map(storage.for_controller, parse_stores(own, "vault_snapshot_destinations"))]
        wanted = wanted or self._require("vault_store", "Store for the snapshots, such as s3://BUCKET/PREFIX")
        stores: list[Options] = []
        for given in map(clean_secrets, parse_stores(wanted, "vault_store")):
            if not all(map(given.get, REQUIRED.get(given.get("type", ""), ("unknown type",)))):
                open_store(given)
            on_hosts = [same for group in (installed, chosen) if (same := storage.find_same(given, group))]
            known = [*filter(None, [storage.find_same(given, in_kit)]), *map(storage.for_controller, on_hosts)]
            store = reduce(storage.merge, [*known, given])
            if store["type"] != "filesystem" and not (is_given and storage.has_credentials(given)):
                store = self._add_credentials(store, is_known=bool(known) or storage.has_credentials(given))
            self.secrets += [store.get(name) for name in storage.CREDENTIALS]
            if not storage.find_same(store, stores):
                stores.append(store)
        return sorted(stores, key=lambda store: store["type"] == "filesystem")

    def _add_credentials(self, store: Options, *, is_known: bool) -> Options:
        answer, names = self.settings.get("vault_store_credentials"), storage.QUESTIONS.get(store["type"], ())
        if answer == "role":
            return {name: value for name, value in store.items() if name not in storage.CREDENTIALS}
        if answer and not (isinstance(answer, Mapping) and set(answer) <= set(storage.CREDENTIALS)):
            raise ProtectionError(
                f"vault_store_credentials must be the word role, or a dictionary with {' and '.join(names)}."
            )
        if not (answer or is_known):
            variable = (
                f"vault_store_credentials to {{{', '.join(f'{name}: ...' for name in names)}}}, or to the word role"
            )
            answer = self._ask_for(names, f"for {storage.get_label(store)}", "the nodes have their own role", variable)
        return storage.merge(store, clean_secrets(answer or {}))

    def _ask_for(self, names: Sequence[str], subject: str, otherwise: str, variable: str) -> Options:
        answers: Options = {}
        for name in names:
            question = f"{name} {subject}" + ("" if answers else f". Leave it empty if {otherwise}")
            if not (answer := self._ask(question, variable)):
                break
            answers[name] = answer
        return answers

    def _check_store(self, store: Options) -> Options:
        label, hosts = storage.get_label(store), self.site.agents
        in_use = [
            storage.for_controller(agents.resolve(host, one))
            for host in hosts
            for one in (*agents.list_installed(host), *agents.list_own_stores(host))
            if storage.find_same(store, [one])
        ]
        if store["type"] == "filesystem":
            storage.check_directory(store)
            self._notes.append(
                f"{label} is a directory on each node. Unless it is a mount from another machine, the snapshots are "
                "lost with the nodes. A recovery needs this directory, or a copy, at the same path on the controller."
            )
        elif store["type"] == "s3":
            seal_key = self._seal_options.get("kms_key_id", "?") if self._seal == "awskms" else ""
            store = buckets.prepare_bucket(store, seal_key, in_use, self.site.say)
        else:
            buckets.check_lock(store)
        opened = open_store(store)
        if storage.has_credentials(store):
            try:
                opened.list_snapshots()
            except StoreError as error:
                raise ProtectionError(f"{error} To use other credentials, set vault_store_credentials.") from error
        return store

    def _read_history(self, store: Options) -> Optional[History]:
        """Return None if the controller cannot read the store."""
        found: list[History] = []
        if store["type"] == "filesystem":
            found = [host.facts["directories"].get(store["path"], EMPTY) for host in self.site.agents]
        else:
            with suppress(CustodesError):
                found = [read_history(open_store(store))]
        if any(one["cluster_id"] not in ("", self._health.cluster_id) for one in found):
            raise ProtectionError(
                f"The newest snapshot in {storage.get_label(store)} belongs to another cluster, so a recovery could "
                "restore the wrong one. If this cluster is a replacement, recover it. Otherwise, use another prefix."
            )
        if not found:
            return None
        proven = max(found, key=lambda one: one["proven_at"])
        return {
            **max(found, key=lambda one: one["newest_at"]),
            "proven": proven["proven"],
            "proven_at": proven["proven_at"],
        }

    def _find_test_node(self, host: Host, stores: Sequence[Options]) -> Optional[Options]:
        """Return the options of the restored node, or None with a note if the host cannot run the test."""
        node, problem = agents.find_test_node(host), ""
        store = stores[0] if stores and "vault_restore_test_stores" not in host.variables else {}
        if self._seal == "shamir":
            problem = "an unattended test cannot unseal a Shamir seal"
        elif not host.facts["has_program"] and "vault_binary" not in node:
            problem = "it lacks the program vault or bao"
        elif store.get("type") == "filesystem" and store["path"] not in host.facts["directories"]:
            problem = f"it lacks the directory {store['path']}"
        elif store.get("age_recipients"):
            problem = "it needs vault_restore_test_stores with age_identity"
        elif not any(map(node.get, ("seal_credentials", "allowed_hosts", "read_only_paths", "restored_role_id"))):
            # With the metadata service, a restored node could use the host's role for more than the seal.
            has_role, names = self._seal in ("awskms", "azurekeyvault"), _SEAL_QUESTIONS.get(self._seal, ())
            otherwise = "the restored node may use that host's own role" if has_role else "you want no restore test"
            variable = "vault_restore_test_node, with seal_credentials, or with allowed_hosts for the host's own role"
            subject = f"of the {self._seal} seal, for the restore test on {host.name}"
            if answers := self._ask_for(names, subject, otherwise, variable):
                node["seal_credentials"] = answers
            elif has_role:
                node["allowed_hosts"] = [_METADATA_SERVICE]
            else:
                problem = f"it needs {variable}"
        if problem:
            self._notes.append(f"The restore test is not scheduled on {host.name}: {problem}.")
        return None if problem else {"seal_options": self._seal_options, **node}

    def _get_source(self) -> Optional[Host]:
        """Return the host that takes the next snapshot."""
        leaders = [name for name, node in self._nodes.items() if node.http_status == 200]
        return min(self.site.agents, key=lambda host: host.name not in leaders, default=None)

    def _prepare_proof(self, store: Options, history: Optional[History], is_scheduled: bool) -> tuple[list[str], str]:
        """Return the key shares, or what is missing for a proof."""
        source, threshold = self._get_source(), (self._health.seal or {}).get("threshold") or 1
        if self._seal != "shamir":
            return (
                [],
                ""
                if is_scheduled
                else "with auto-unseal, it needs a suitable host in the inventory group vault_restore_test",
            )
        if history is None:
            return [], f"the controller needs its own access to {storage.get_label(store)}"
        if store.get("age_recipients") and not store.get("age_identity"):
            return [], "the controller needs age_identity in vault_store to decrypt the snapshot"
        obstacle = proof.find_obstacle(self._health.product, source.facts if source else None)
        if obstacle or self.site.check_mode:
            return [], obstacle
        answer, origin = self.settings.get("vault_protect_key_shares"), "vault_protect_key_shares"
        shares = parse_key_shares(answer, origin)
        # The holders of the shares may take turns.
        while answer is None or (len(shares) < threshold and origin not in self.settings and answer):
            question = (
                f"Unseal key shares, to prove the snapshot ({threshold - len(shares)} more). Leave it empty to skip"
            )
            answer = self.site.ask(question, True) or ""
            try:
                shares = parse_key_shares([*shares, *parse_key_shares(answer, "the answer")])
            except CustodesError as error:
                self.site.say(str(error))
        self.secrets += shares
        if len(shares) < threshold:
            return [], f"it needs {threshold} unseal key shares. Enter them at the prompt, or set {origin}"
        return shares, ""

    def _describe_proof(self, store: Options, login: access.Login, since: int) -> Options:
        source, name = self._get_source(), "bao" if self._health.product == OPENBAO else "vault"
        fits = source and source.facts["machine"] == f"{platform.system()} {platform.machine()}"
        remote = source.facts["server"].get("program", "") if source and fits and not shutil.which(name) else ""
        return {
            "host": source.name if source else "localhost",
            "store": store,
            "login": login,
            "logins_since": since,
            "programs": [remote, name],
        }

    def _describe(
        self, stores: list[Options], test_nodes: Options, logins: Mapping[str, access.Login], previous: list[Any]
    ) -> Options:
        """Return the input of the roles, of the kit and of the assessment."""
        site, connection, health = self.site, self.client.connection, self._health
        tls = {name: value for name in ("ca_cert", "tls_server_name") if (value := getattr(connection, name))}
        shared = {"vault_rpo": self.settings["vault_rpo"], "vault_product": health.product or "vault"}
        result: Options = {
            "agents": {},
            "restore_tests": {},
            "cronjob": {},
            "stores": stores,
            "rpo": shared["vault_rpo"],
        }
        result["connection"] = {**site.admin, **tls, "url": connection.url}
        servers = {host.name: describe_server(self._nodes[host.name].url, host.facts["server"]) for host in site.nodes}
        servers.update(self._stopped)
        for host in map(site.second.inherit, site.agents) if site.second else site.agents:
            url = servers[host.name]["vault_api_addr"] if host.name in servers else site.admin["url"]
            plan = agents.plan_agent(
                host, {"url": url, **tls}, result["connection"], stores, is_node=host.name in servers
            )
            if host.name in self._stopped and not has_bucket(stores, site.agents):
                # The host may find no snapshot. The plan and the assessment say so, and the kit is still needed.
                plan["variables"]["vault_snapshot_verify"] = False
            result["agents"][host.name] = {**plan, "variables": {**shared, "vault_api_addr": url, **plan["variables"]}}
        for host in (one for one in site.testers if one.name in test_nodes):
            result["restore_tests"][host.name] = agents.plan_restore_test(
                host, test_nodes[host.name], stores[:1], logins[RESTORE_TEST]
            )
        if connection.kubernetes:
            result["cronjob"] = cronjob.plan_cronjob(self.settings, connection, stores, logins.get(SNAPSHOT, {}))
            result["cronjob"]["variables"].update(shared)
        for plan in (*result["agents"].values(), *result["restore_tests"].values(), result["cronjob"]):
            agents.check_extra_variables(plan.get("variables", {}), site.extra)
        variables: Options = {
            "vault_recovery_store": list(map(storage.for_recovery, stores)),
            "vault_recovery_canaries": [CANARY],
            "vault_escrow_stores": [
                storage.for_recovery(store)
                for store in parse_stores(self.settings.get("vault_escrow_stores"), "vault_escrow_stores")
            ],
            "vault_recovery_rpo": shared["vault_rpo"],
            "vault_recovery_kubernetes": connection.kubernetes,
            "vault_secrets_node": self._seal_options and {"seal_options": self._seal_options},
            **{f"vault_recovery_{name}": value for name, value in {**tls, "resolve": connection.resolve}.items()},
            **{_LOGINS[role]: login for role, login in logins.items()},
            _PREVIOUS: previous,
            "vault_failover_command": site.second and self.settings["vault_failover_command"],
            # No host remembers the retention and the object lock of a CronJob.
            "vault_protect_store": connection.kubernetes and [{**store, "age_identity": None} for store in stores],
        }
        devices = (self.client.get_optional("sys/audit") or {}).get("data") or {}
        logs = [str((device.get("options") or {}).get("file_path")) for device in devices.values()]
        product = {"vault_product": health.product} if health.product else {}
        result["kit"] = {
            "cluster_id": str(health.cluster_id),
            "cluster_name": str(health.cluster_name),
            "variables": {name: value for name, value in variables.items() if value},
            "hosts": {name: {**server, **product} for name, server in servers.items()},
            "seal": self._seal,
            "url": site.admin["url"] if connection.kubernetes else "",
            "audit_logs": sorted(path for path in logs if path.startswith("/")),
        }
        Content(Request(**result["kit"]))
        return result

    def _show_plan(self, changes: Sequence[str], stores: Sequence[Options], is_proven: bool, missing: str) -> None:
        site, labels = self.site, ", ".join(map(storage.get_label, stores))
        where = ", ".join(host.name for host in site.agents) or "a CronJob"
        lines = [*changes, f"Take snapshots on {where} into {labels} {self._describe_schedule()}"]
        dropped = {label for host in site.agents for label in host.facts["added_stores"]} - set(
            map(storage.get_label, stores)
        )
        lines += [f"Stop writing to {label}, whose snapshots stay" for label in sorted(dropped)]
        lines += site.second.describe(stores, site.agents) if site.second else ()
        if not is_proven:
            lines.append(f"Leave the snapshot unproven: {missing}" if missing else "Prove a snapshot by restoring it")
        lines.append(f"Keep the recovery kit up to date in {self.settings.get('vault_kit_directory') or 'vault-kit'}")
        site.say("\n  - ".join([f"Plan for {self._health.cluster_name} ({self._seal}):", *lines]))

    def _describe_schedule(self) -> str:
        if self.site.agents and (own := self.settings.get("vault_snapshot_on_calendar")):
            return f"on the schedule {own}"
        rpo = read_rpo(self.settings["vault_rpo"], "vault_rpo")
        if rpo is None:
            return "every night"
        interval = get_interval(rpo)
        count, unit = (interval // 60, "minute") if interval < HOUR else (interval // HOUR, "hour")
        return f"every {unit if count == 1 else f'{count} {unit}s'}, so that at most {format_span(rpo)} are lost"

    def _list_next_steps(self) -> list[str]:
        if self._seal == "shamir":
            note = (
                "The proof needs key shares, so no schedule repeats it. To repeat it, run this playbook with "
                "-e vault_protect_prove_again=true."
            )
            return [note]
        note = (
            f"If the key of the {self._seal} seal is lost, only an escrow snapshot can recover the cluster. Make one "
            "with the playbook escrow_vault_snapshot while the key works. The table below has the command."
        )
        return [note]
