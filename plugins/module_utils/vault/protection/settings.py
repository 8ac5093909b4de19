# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Every setting of protect_vault and of the agents.

`make format` copies the defaults into the roles, whose argument specs describe each setting.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime, timezone
from typing import Any

from ...base.durations import WHOLE_SECONDS, format_duration, parse_duration
from ...base.host import exporter
from ...net.addresses import has_credentials, normalize_address
from ...settings.declaration import Basis, Kept, Options, Settings, Variables, declare
from ...settings.parsers import as_given, one_of, to_bool, to_dict, to_int, to_list, to_text, to_words
from ..backup.defaults import LOG_KEEP_DAYS, MAX_KEY_LOSS_PERCENT, RESTORE_TEST_MAX_KEY_LOSS_PERCENT, STATE_DIRECTORY
from ..backup.objective import Deployed, Objective, derive_plan
from ..stores.spec import StoreSpec, read_stores

DEFAULT_RPO = "30m"
DEFAULT_LOCK = "requirements.lock"
_POD_SECURITY_CONTEXT = {
    "runAsNonRoot": True,
    "runAsUser": 65532,
    "runAsGroup": 65532,
    "fsGroup": 65532,
    "seccompProfile": {"type": "RuntimeDefault"},
}


def _to_texts(value: object) -> dict[str, str]:
    return {name: str(item) for name, item in to_dict(value).items()}


def _to_labels(value: object) -> dict[str, str]:
    """Kubernetes accepts only text, and YAML reads true without quotes as a Boolean."""
    labels = to_dict(value)
    if not all(isinstance(item, (str, int, float)) for item in labels.values()):
        raise TypeError("each of its values must be text")
    return {name: str(item).lower() if isinstance(item, bool) else str(item) for name, item in labels.items()}


def _to_name(value: object) -> str:
    if not re.fullmatch("[a-z0-9-]{0,40}", to_text(value)):
        raise ValueError("it can have only lowercase letters, digits and hyphens, and at most 40 of them")
    return to_text(value)


def _to_url(value: object) -> str:
    url = normalize_address(to_text(value)).rstrip("/")
    if url and (has_credentials(url) or not url.startswith(("https://", "http://"))):
        raise ValueError("it must be https://HOST:PORT, without a user name or a query")
    return url


def _to_time_span(value: object) -> str:
    return format_duration(value, "systemd")


def _to_days(value: object) -> float:
    days = parse_duration(value, "d")
    if days <= 0:
        raise ValueError("it must be longer than 0")
    return days


def _to_seconds(rpo: object) -> float | None:
    return Objective.read(rpo).seconds


def _stores_of(variable: str) -> Callable[[Any], list[StoreSpec]]:
    return lambda value: read_stores(value, variable)


def read_given_stores(variables: Variables, variable: str) -> list[StoreSpec]:
    """Return the stores that the user has set in a variable, without a default. Raises StoreError."""
    return read_stores(variables.get(variable), variable)


def _get_deployed(basis: Basis) -> Deployed:
    return basis.deployed or Deployed()


def _from_objective(name: str) -> Callable[[Basis], Any]:
    """Return a default that follows vault_rpo. `name` is a field of `objective.Plan`."""

    def derive(basis: Basis) -> Any:
        plan = derive_plan(
            basis.variables.get("vault_rpo"), datetime.now(timezone.utc), deployed=[_get_deployed(basis)]
        )
        return getattr(plan, name)

    return derive


def _get_suffix(basis: Basis) -> str:
    name = basis.variables.get("vault_snapshot_name")
    return f"-{name}" if name else ""


def get_ca_directory(product: object) -> str:
    """Return the directory in which the product's package keeps its configuration."""
    return "/etc/openbao" if str(product).lower() == "openbao" else "/etc/vault.d"


def _derive_connection(basis: Basis) -> Options:
    directory = get_ca_directory(basis.variables.get("vault_product"))
    return {"url": basis.variables.get("vault_api_addr", ""), "ca_cert": f"{directory}/ca.pem"}


def get_default_directory(basis: Basis) -> str:
    """Return the store of an agent for which no store is set."""
    return f"/var/backups/vault{_get_suffix(basis)}"


def _derive_destinations(basis: Basis) -> Any:
    if basis.variables.get("vault_store"):
        return basis.variables["vault_store"]
    directory: Options = {"type": "filesystem", "path": get_default_directory(basis)}
    if _to_seconds(basis.variables.get("vault_rpo")) is None:
        directory["retention"] = {"max_age_days": 30, "min_count": 7}
    return [directory]


@dataclass(frozen=True, repr=False)
class RunSettings(Settings):
    """The variables of protect_vault itself. The stores and their keys persist as store_choice.py describes."""

    PREFIX = "vault_protect_"

    stores: list[StoreSpec] = declare([], _stores_of("vault_store"), Kept.NOWHERE, variable="vault_store")
    store_credentials: Any = declare(None, as_given, Kept.NOWHERE, variable="vault_store_credentials")
    kit_key: Any = declare(None, as_given, Kept.NOWHERE, variable="vault_kit_store_credentials")
    escrow_stores: list[StoreSpec] = declare(
        [], _stores_of("vault_escrow_stores"), Kept.KIT_APART, variable="vault_escrow_stores"
    )
    rpo: float = declare(DEFAULT_RPO, _to_seconds, Kept.HOST | Kept.KIT_APART, variable="vault_rpo")
    failover_command: Any = declare(None, as_given, Kept.KIT_APART, variable="vault_failover_command")
    certificate_command: Any = declare(None, as_given, Kept.KIT_APART, variable="vault_certificate_command")
    client_addr: str = declare("", _to_url, Kept.KIT_APART, variable="vault_client_addr")
    client_ca_cert: str = declare("", to_text, Kept.KIT_APART, variable="vault_client_ca_cert")
    save_program: bool = declare(True, to_bool)
    test_on_nodes: bool = declare(True, to_bool)
    # These answer the questions of one run.
    kit_directory: str = declare("vault-kit", to_text, Kept.NOWHERE, variable="vault_kit_directory")
    kit_password: str = declare("", to_text, Kept.NOWHERE, variable="vault_kit_password")
    new_password: str = declare("", to_text, Kept.NOWHERE, variable="vault_kit_new_password")
    key_shares: Any = declare(None, as_given, Kept.NOWHERE, variable="vault_key_shares")
    replace_keys: bool = declare(False, to_bool, Kept.NOWHERE)
    prove_again: bool = declare(False, to_bool, Kept.NOWHERE)
    confirm: str = declare("", to_text, Kept.NOWHERE)
    apply: Any = declare(None, as_given, Kept.NOWHERE)


@dataclass(frozen=True, repr=False)
class PackageSettings(Settings):
    """The source of the Python packages. It does not persist, because it may name paths and secrets of one machine."""

    PREFIX = "vault_snapshot_"

    python: str = declare("/usr/bin/python3", to_text, Kept.NOWHERE)
    requirements: Any = declare(DEFAULT_LOCK, as_given, Kept.NOWHERE)
    wheels: str = declare("", to_text, Kept.NOWHERE)


@dataclass(frozen=True, repr=False)
class AgentSettings(PackageSettings):
    """The specification of a backup, on a host or in a pod."""

    rpo: float | None = declare(None, _to_seconds, Kept.NOWHERE, variable="vault_rpo")
    name: str = declare("", _to_name, Kept.CONFIG | Kept.KIT)
    # On a host, these three may have secrets.
    vault: Options = declare(_derive_connection, to_dict, Kept.CONFIG)
    destinations: list[StoreSpec] = declare(
        _derive_destinations, _stores_of("vault_snapshot_destinations"), Kept.CONFIG
    )
    heartbeat: Options = declare({}, to_dict, Kept.CONFIG)
    state_directory: str = declare(
        lambda basis: STATE_DIRECTORY + _get_suffix(basis), to_text, Kept.CONFIG | Kept.KIT_ALWAYS
    )
    max_key_loss_percent: int = declare(MAX_KEY_LOSS_PERCENT, to_int, Kept.CONFIG | Kept.KIT_ALWAYS)
    read_back_every: int = declare(_from_objective("read_back_every"), to_int, Kept.CONFIG | Kept.KIT)
    first_byte_timeout: float = declare(_from_objective("first_byte_timeout"), parse_duration, Kept.CONFIG | Kept.KIT)
    seal_key_id: str = declare("", to_text, Kept.CONFIG | Kept.KIT)
    recovery_role: str = declare("", to_text, Kept.CONFIG | Kept.KIT, may_be_empty=True)
    # A recovery must verify its new backups.
    verify: bool = declare(True, to_bool, Kept.NOWHERE)

    @property
    def objective(self) -> Objective:
        """The meaning of `rpo`."""
        return Objective.read(self.rpo)

    def build_config(self) -> Options:
        """Return the options of snapshot.json that hosts and pods share."""
        names = [setting.name for setting in self.list_settings() if Kept.CONFIG in setting.kept]
        config = {name: getattr(self, name) for name in names}
        config["destinations"] = [dict(store) for store in self.destinations]
        config["recovery_role"] = self.recovery_role or None
        config["seal_key_id"] = self.seal_key_id or None
        config["metrics_file"] = None
        if self.rpo:
            config["rpo"] = self.objective.snapshots
        return config


@dataclass(frozen=True, repr=False)
class HostSettings(AgentSettings):
    """The specification of a backup on a host."""

    # A new host of a recovery is a node, even if the first agent was on a backup host.
    only_on_leader: bool = declare(True, to_bool, Kept.CONFIG)
    on_calendar: str = declare(_from_objective("on_calendar"), to_text, Kept.HOST | Kept.KIT)
    randomized_delay: str = declare(_from_objective("randomized_delay"), _to_time_span, Kept.HOST | Kept.KIT)
    timeout: str = declare(_from_objective("timeout"), _to_time_span, Kept.HOST | Kept.KIT)
    io_class: str = declare("idle", one_of("idle", "best-effort"), Kept.HOST | Kept.KIT)
    metrics_directory: str = declare(exporter.DEFAULT_DIRECTORY, to_text, Kept.HOST | Kept.KIT_ALWAYS)
    log_keep_days: float = declare(LOG_KEEP_DAYS, _to_days, Kept.HOST | Kept.KIT_ALWAYS)
    bound_cidrs: list[str] = declare([], to_words)
    secret_id_ttl: int = declare(0, WHOLE_SECONDS)
    # A credential stays on its host while an option refers to it. So does the login that the other four create.
    credentials: dict[str, str] = declare({}, _to_texts, Kept.NOWHERE)
    admin: Options = declare({}, to_dict, Kept.NOWHERE)
    policy: str = declare("vault-snapshot", to_text, Kept.NOWHERE)
    approle: str = declare("vault-snapshot", to_text, Kept.NOWHERE)
    approle_mount: str = declare("approle", to_text, Kept.NOWHERE)


@dataclass(frozen=True, repr=False)
class PodSettings(AgentSettings):
    """The specification of a CronJob. It has no secrets, so the kit keeps each setting that persists anywhere."""

    PREFIX = "vault_snapshot_kubernetes_"

    namespace: str = declare("vault", to_text)
    schedule: str = declare(_from_objective("kubernetes_schedule"), to_text)
    deadline: int = declare(_from_objective("kubernetes_deadline"), WHOLE_SECONDS)
    image: str = declare("", to_text)
    python_image: str = declare("", to_text)
    pull_policy: str = declare("", to_text)
    pull_secrets: list[str] = declare([], to_words)
    service_account: str = declare("", to_text)
    resources: Options = declare({}, to_dict)
    labels: dict[str, str] = declare({}, _to_labels)
    annotations: dict[str, str] = declare({}, _to_labels)
    security_context: Options = declare(_POD_SECURITY_CONTEXT, to_dict)
    secret: str = declare("", to_text)
    ca_configmap: str = declare("", to_text)
    claim: str = declare("", to_text)
    # The server reports its product, and the path belongs to one controller.
    product: str = declare("vault", to_text, Kept.NOWHERE, variable="vault_product")
    manifest: str = declare("", to_text, Kept.NOWHERE)


@dataclass(frozen=True, repr=False)
class RestoreTestSettings(Settings):
    """The specification of a restore test."""

    PREFIX = "vault_restore_test_"

    state: str = declare("present", one_of("present", "absent"), Kept.HOST | Kept.KIT)
    canaries: list[str] = declare([], to_list, Kept.CONFIG | Kept.KIT)
    max_key_loss_percent: int = declare(RESTORE_TEST_MAX_KEY_LOSS_PERCENT, to_int, Kept.CONFIG | Kept.KIT)
    timeout: str = declare("2h", _to_time_span, Kept.HOST | Kept.KIT)
    io_class: str = declare("idle", one_of("idle", "best-effort"), Kept.HOST | Kept.KIT)
    memory_max: str = declare("50%", to_text, Kept.HOST | Kept.KIT)
    metrics_directory: str = declare(exporter.DEFAULT_DIRECTORY, to_text, Kept.HOST | Kept.KIT, may_be_empty=True)
    # Each host has its own time, and its own access to the seal.
    on_calendar: str = declare("*-*-* 04:00:00", to_text, Kept.HOST)
    node: Options = declare({}, to_dict, Kept.CONFIG)
    # Without the variable, the test follows the first store, so that it never proves an abandoned one.
    stores: list[StoreSpec] = declare([], _stores_of("vault_restore_test_stores"), Kept.NOWHERE)
    credentials: dict[str, str] = declare({}, _to_texts, Kept.NOWHERE)
    verify: bool = declare(True, to_bool, Kept.NOWHERE)
