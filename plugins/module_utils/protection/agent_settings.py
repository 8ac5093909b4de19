# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Turn the variables of the role vault_snapshot into the job of a host. protect_vault sets the same variables."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, fields
from datetime import datetime, timezone
from typing import Any, TypeVar
from urllib.parse import urlsplit

from ..agent.service_files import find_paths
from ..backup.objective import Deployed, Plan, derive_plan, explain_refusal
from ..base.durations import WHOLE_SECONDS, format_duration, parse_duration
from ..base.errors import ConfigError
from ..node.agent_jobs import SECRET_ID, SPARE_SECRET_ID, SnapshotJob
from ..node.agent_needs import check_credential_support
from ..node.agent_units import SnapshotUnits
from ..stores.options import parse_stores
from ..vault.snapshot_access import Access
from .host import Facts, find_log_obstacle
from .storage import Options, select_log_key

PREFIX = "vault_snapshot_"
SHARED_VARIABLES = ("vault_rpo", "vault_api_addr", "vault_product")
DATA_PATH = "__vault_snapshot_data_path"
"""With this variable, protect_vault names the data directory of a server that is stopped."""
_STATE_DIRECTORY = "/var/lib/custodes/vault-snapshot"
_Value = TypeVar("_Value")


def to_bool(value: object) -> bool:
    """Return a variable as Ansible's filter ``bool`` does."""
    return str(value).lower() in ("true", "yes", "on", "1")


def convert(variables: Mapping[str, Any], name: str, parse: Callable[[Any], _Value]) -> _Value:
    """Return a converted variable. Raises ConfigError."""
    try:
        return parse(variables[name])
    except (TypeError, ValueError) as error:
        raise ConfigError(f"Cannot use {name}: {error}.") from None


def to_time_span(value: object) -> str:
    """Return a time span for systemd. Raises ValueError."""
    return format_duration(value, "systemd")


def to_io_class(value: object) -> str:
    """Return an I/O scheduling class. Raises ValueError."""
    if value not in ("idle", "best-effort"):
        raise ValueError("it must be idle or best-effort")
    return str(value)


def _to_days(value: object) -> float:
    days = parse_duration(value, "d")
    if days <= 0:
        raise ValueError("it must be longer than 0")
    return days


def _to_dict(value: object) -> Options:
    if not isinstance(value, Mapping):
        raise TypeError("it must be a dictionary")
    return dict(value)


def _to_list(value: Any) -> list[str]:
    return value.replace(",", " ").split() if isinstance(value, str) else [*map(str, value)]


_PARSERS: dict[str, Callable[[Any], Any]] = {
    **dict.fromkeys(("vault", "credentials", "heartbeat", "admin"), _to_dict),
    **dict.fromkeys(("only_on_leader", "verify"), to_bool),
    **dict.fromkeys(("max_key_loss_percent", "read_back_every"), lambda value: int(float(value))),
    **dict.fromkeys(("randomized_delay", "timeout"), to_time_span),
    "destinations": lambda value: parse_stores(value, "vault_snapshot_destinations"),
    "first_byte_timeout": parse_duration,
    "secret_id_ttl": WHOLE_SECONDS,
    "bound_cidrs": _to_list,
    "io_class": to_io_class,
    "log_keep_days": _to_days,
}
"""All other variables are text."""


@dataclass(frozen=True, repr=False)
class AgentSettings:
    """The variables of the role, without their prefix. See roles/vault_snapshot/meta/argument_specs.yml."""

    name: str
    vault: Options
    destinations: list[Options]
    credentials: dict[str, str]
    heartbeat: Options
    only_on_leader: bool
    max_key_loss_percent: int
    log_keep_days: float
    read_back_every: int
    first_byte_timeout: float
    seal_key_id: str
    recovery_role: str
    admin: Options
    policy: str
    approle: str
    approle_mount: str
    bound_cidrs: list[str]
    secret_id_ttl: int
    on_calendar: str
    randomized_delay: str
    timeout: str
    io_class: str
    verify: bool
    state_directory: str
    metrics_directory: str
    python: str

    @classmethod
    def read(cls, variables: Mapping[str, Any], installed: Deployed) -> AgentSettings:
        """Return the settings, with the role's default for each missing variable. Raises CustodesError."""
        values = {**list_defaults(variables, installed), **variables}
        names = (field.name for field in fields(cls))
        settings = cls(**{name: convert(values, PREFIX + name, _PARSERS.get(name, _to_text)) for name in names})
        if problem := settings._find_problem():
            raise ConfigError(f"{problem} Nothing was changed.")
        return settings

    @property
    def suffix(self) -> str:
        """The end of the names of this agent's files and units."""
        return f"-{self.name}" if self.name else ""

    @property
    def config_directory(self) -> str:
        """The directory of the configuration and of the credentials."""
        return f"/etc/custodes/snapshot{self.suffix}" if self.name else "/etc/custodes"

    @property
    def directories(self) -> list[str]:
        """The stores that are directories."""
        return [store["path"] for store in self.destinations if store["type"] == "filesystem"]

    @property
    def lacks_login(self) -> bool:
        """Whether the agent uses an AppRole that the user has not named."""
        return self.vault.get("auth_method", "approle") == "approle" and "role_id" not in self.vault

    @property
    def has_own_login(self) -> bool:
        """Whether the login is the user's, and not from this collection."""
        return not self.lacks_login and SPARE_SECRET_ID not in self.credentials

    def _find_problem(self) -> str:
        url = str(self.vault.get("url") or "")
        has_valid_name = len(self.name) <= 40 and set(self.name) <= set("abcdefghijklmnopqrstuvwxyz0123456789-")
        requirements = {
            "The Vault address is not set. Set the url option in vault_snapshot_vault, or set vault_api_addr for each "
            "host.": bool(url),
            "The Vault address contains credentials. Use https://HOST:PORT, and set the credentials in the options of "
            "the auth method.": "@" not in url,
            "The agent has no Vault credentials. Set the role_id option in vault_snapshot_vault, or set "
            "vault_snapshot_admin to credentials that can create an AppRole.": bool(self.admin) or not self.lacks_login,
            "vault_snapshot_name can have only lowercase letters, digits and hyphens.": has_valid_name,
            "vault_snapshot_destinations is empty. Add a destination.": bool(self.destinations),
            "The path of a filesystem destination does not begin with a slash. For a network share, mount it and set "
            "the mount point.": all(map(os.path.isabs, self.directories)),
        }
        return next((problem for problem, is_met in requirements.items() if not is_met), "")


VARIABLES = (*(PREFIX + field.name for field in fields(AgentSettings)), *SHARED_VARIABLES)


def _to_text(value: object) -> str:
    return "" if value is None else str(value)


def _get_default_directory(variables: Mapping[str, Any]) -> str:
    name = variables.get(f"{PREFIX}name")
    return f"/var/backups/vault-{name}" if name else "/var/backups/vault"


def _keeps_directory(variables: Mapping[str, Any], installed: Deployed) -> bool:
    """Before 1.1.0, the role ignored vault_store. Such an agent may lack the credentials for that store."""
    return any(store.get("path") == _get_default_directory(variables) for store in installed.destinations)


def list_defaults(variables: Mapping[str, Any], installed: Deployed) -> Options:
    """Return the values of roles/vault_snapshot/defaults/main.yml. Raises ConfigError."""
    plan = derive_plan(variables.get("vault_rpo"), datetime.now(timezone.utc), deployed=[installed])
    suffix = f"-{name}" if (name := variables.get(f"{PREFIX}name")) else ""
    directory: Options = {"type": "filesystem", "path": _get_default_directory(variables)}
    if not plan.config:
        directory["retention"] = {"max_age_days": 30, "min_count": 7}
    common_store = None if _keeps_directory(variables, installed) else variables.get("vault_store")
    ca_directory = "/etc/openbao" if str(variables.get("vault_product")).lower() == "openbao" else "/etc/vault.d"
    scheduled = ("read_back_every", "first_byte_timeout", "on_calendar", "randomized_delay", "timeout")
    defaults: Options = {
        **dict.fromkeys(("name", "seal_key_id", "recovery_role"), ""),
        **{name: {} for name in ("credentials", "heartbeat", "admin")},
        **dict.fromkeys(("policy", "approle"), "vault-snapshot"),
        **dict.fromkeys(("only_on_leader", "verify"), True),
        **{name: getattr(plan, name) for name in scheduled},
        "vault": {"url": variables.get("vault_api_addr", ""), "ca_cert": f"{ca_directory}/ca.pem"},
        "destinations": common_store or [directory],
        "max_key_loss_percent": 50,
        "log_keep_days": 2,
        "approle_mount": "approle",
        "bound_cidrs": [],
        "secret_id_ttl": 0,
        "io_class": "idle",
        "state_directory": _STATE_DIRECTORY + suffix,
        "metrics_directory": "/var/lib/prometheus/node-exporter",
        "python": "/usr/bin/python3",
    }
    return {PREFIX + name: value for name, value in defaults.items()}


def drop_defaults(variables: Mapping[str, Any], chosen: Collection[str]) -> Options:
    """Return those of the role's variables that the user has set. The others may follow the installed agent.

    A variable that equals its default counts as set only if it is in `chosen`. The role passes no default for the
    destinations.
    """
    defaults = list_defaults(variables, Deployed())
    del defaults[f"{PREFIX}destinations"]
    # A default that is a template can arrive as text.
    unchanged = {name for name, default in defaults.items() if variables.get(name) in (default, str(default))}
    unset = unchanged.difference(chosen)
    return {name: value for name, value in variables.items() if name not in unset}


def get_deployed(facts: Facts) -> Deployed:
    """Return the settings of a host's installed agent."""
    config = facts["configs"].get("snapshot") or {}
    return Deployed(config, parse_stores(config.get("destinations"), "the agent's destinations"), facts["timeout"])


class Agent:
    """The snapshot agent of one host.

    Args:
        variables: those of VARIABLES that are set.
        peers: the facts of the other hosts, which share the stores.
        is_in_site: whether the host belongs to one of two sites.
        planned_at: Unix time before which a new retention deletes nothing. Default: now.

    Raises:
        CustodesError: a variable is invalid, or the host cannot run this agent.
    """

    def __init__(
        self,
        host: str,
        variables: Mapping[str, Any],
        facts: Facts,
        peers: Sequence[Facts] = (),
        *,
        is_in_site: bool = False,
        planned_at: float | None = None,
    ) -> None:
        self._host, self._facts = host, facts
        deployed = [get_deployed(one) for one in (facts, *peers)]
        settings = self.settings = AgentSettings.read(variables, deployed[0])
        if settings.credentials or settings.lacks_login:
            check_credential_support(facts.get("systemd_version"), host)
        self._delay = "0" if settings.only_on_leader else settings.randomized_delay
        now, rpo = datetime.fromtimestamp(planned_at or time.time(), timezone.utc), variables.get("vault_rpo")
        self.plan: Plan = derive_plan(rpo, now, settings.destinations, deployed, self._delay)
        self.warnings = list(self.plan.warnings)
        expects_store = bool(variables.get("vault_store")) and f"{PREFIX}destinations" not in variables
        if expects_store and _keeps_directory(variables, deployed[0]):
            self.warnings.append(
                f"The agent keeps its directory {_get_default_directory(variables)}, and ignores vault_store. "
                "To change the store, set vault_snapshot_destinations."
            )
        # A named agent that does not depend on the leader backs up another cluster than the one on this host.
        self.has_sites = is_in_site and (settings.only_on_leader or not settings.name)
        self._log = self._plan_log(variables.get(DATA_PATH), deployed[0]) if self.plan.log_rpo else {}

    def _plan_log(self, known_path: str | None, installed: Deployed) -> Options:
        """Return the section raft_log of the configuration."""
        settings, server = self.settings, self._facts["server"]
        if not server:
            previous = installed.config.get("raft_log") or {}
            server = {"data_path": known_path or previous.get("data_directory", "")}
        obstacle = find_log_obstacle(self._host, server)
        if not settings.only_on_leader:
            obstacle = f"the agent on {self._host} must run on a node, with vault_snapshot_only_on_leader"
        if not (obstacle or any(map(select_log_key, settings.destinations))):
            obstacle = "no destination has a log_key. Run protect_vault, which gives one to the nodes and to the kit"
        if obstacle:
            raise ConfigError(explain_refusal(obstacle))
        return {"data_directory": server["data_path"], "rpo": self.plan.log_rpo, "keep_days": settings.log_keep_days}

    @property
    def access(self) -> Access:
        """The objects that the agent needs in Vault. Without the setting `admin`, the user manages them."""
        settings = self.settings
        return Access(
            policy=settings.policy,
            recovery_role=settings.recovery_role or None,
            role=settings.approle if settings.lacks_login else None,
            approle_mount=settings.approle_mount,
            bound_cidrs=settings.bound_cidrs,
            secret_id_cidrs=self._list_source_addresses(),
            secret_id_ttl=settings.secret_id_ttl,
            new_secret_id=settings.lacks_login,
            current_secret_id=self._facts["credentials"].get(SECRET_ID),
            holder=f"{self._host}{settings.suffix} {settings.vault['url']}",
            is_on_node=settings.only_on_leader,
        )

    def get_admin(self, active_urls: Sequence[str]) -> Options:
        """Return the administrator's options. `active_urls` are those of the other site, if this host is stopped."""
        admin, vault = self.settings.admin, self.settings.vault
        if "url" in admin:
            return admin
        if active_urls:
            return {**admin, "url": active_urls[0]}
        return {**{name: vault[name] for name in ("url", "tls_server_name") if name in vault}, **admin}

    def _list_source_addresses(self) -> list[str]:
        """If Vault's URL has an IP address of this host, the agent always connects from that address."""
        settings = self.settings
        is_direct = settings.only_on_leader and not settings.vault.get("proxies")
        address = urlsplit(str(settings.vault["url"])).hostname
        is_own = address in self._facts["addresses"]
        return [str(address)] if is_direct and is_own and not settings.bound_cidrs else []

    def build_job(self, role_id: str, secret_id: str, *, checks_login: bool, is_requested: bool) -> SnapshotJob:
        """Return the job. `role_id` and `secret_id` count only if `access` creates the login."""
        settings, credentials = self.settings, {name: str(value) for name, value in self.settings.credentials.items()}
        directory = settings.config_directory
        vault = settings.vault
        if settings.lacks_login:
            login = {"auth_method": "approle", "mount_point": settings.approle_mount, "role_id": role_id}
            vault = {**login, "secret_id_credential": SECRET_ID, **vault}
            credentials[SECRET_ID] = secret_id
        units = SnapshotUnits(
            suffix=settings.suffix,
            config_file=f"{directory}/snapshot.json",
            credentials={name: f"{directory}/credentials/{name}" for name in credentials},
            directories=settings.directories,
            state_directory=settings.state_directory,
            metrics_directory=settings.metrics_directory,
            on_calendar=settings.on_calendar,
            randomized_delay=self._delay,
            timeout=settings.timeout,
            io_class=settings.io_class,
            has_objective=bool(self.plan.config),
        )
        config = self._build_config(vault)
        unit_files = units.format_snapshot()
        if self.has_sites:
            unit_files.update(units.format_standby())
        if self._log:
            files = [path for option, path in find_paths(config) if option != "path"]
            private = self._facts["server"].get("private_paths", [])
            # The parent of the interpreter's directory has its library.
            needed = [self._log["data_directory"], os.path.dirname(settings.python), *files]
            unit_files.update(units.format_raft_log(needed, private))
        return {
            "directory": directory,
            "config": config,
            "credentials": credentials,
            "units": unit_files,
            "directories": settings.directories,
            "home": _STATE_DIRECTORY if settings.name else settings.state_directory,
            "checks_login": checks_login,
            "verify": settings.verify,
            "is_requested": is_requested,
        }

    def _build_config(self, vault: Options) -> Options:
        settings = self.settings
        names = ("name", "heartbeat", "state_directory", "only_on_leader", "first_byte_timeout")
        config: Options = {
            name: getattr(settings, name) for name in (*names, "max_key_loss_percent", "read_back_every")
        }
        config.update(vault=vault, destinations=list(self.plan.destinations), metrics_file=None)
        config.update(recovery_role=settings.recovery_role or None, seal_key_id=settings.seal_key_id or None)
        if settings.metrics_directory:
            config["metrics_file"] = f"{settings.metrics_directory}/vault_snapshot{settings.suffix}.prom"
        if self.has_sites:
            config["site_host"] = self._host
        if self._log:
            config["raft_log"] = self._log
        return {**config, **self.plan.config}
