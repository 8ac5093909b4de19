# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The options of a recovery. Each has the name of a variable of the role vault_recovery, without the prefix."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple, TypeVar

from ....base.durations import SECONDS
from ....base.errors import RecoveryError
from ....base.hiding.redaction import hide_url
from ....base.hiding.secret_values import clean_secret, clean_secrets
from ....net.addresses import has_credentials, normalize_address
from ....settings import declaration
from ....settings.declaration import declare
from ....settings.parsers import one_of, or_none, to_dict, to_dicts, to_int, to_list, to_strict_bool, to_text
from ....vault_api.login.key_shares import describe_invalid, drop_repeated, find_key_shares
from ...backup.schedule import DEFAULT_RPO
from ...catalog.choice import CANDIDATES
from ...catalog.escrows import locate_escrow
from ...catalog.request import LATEST, Request
from ...catalog.sources import read_request
from ...stores.spec import StoreSpec
from .procedure_options import (
    DrillOptions,
    FailoverOptions,
    ProcedureOptions,
    QuorumOptions,
    RestoreOptions,
    to_paths,
)

_Options = TypeVar("_Options", bound=ProcedureOptions)

DEFAULT_RTO = 900
AUTH_OPTIONS = (
    *("auth_method", "mount_point", "token", "token_path", "token_file", "role_id", "secret_id", "username"),
    *("password", "jwt", "cert_auth_public_key", "cert_auth_private_key", "aws_profile", "aws_access_key"),
    *("aws_secret_key", "aws_security_token", "aws_iam_server_id", "region", "namespace"),
)

# The names of answers in `Settings.typed`.
AGE_KEY, KEY_SHARES, LOGIN, PROMOTER = "age_key", "key_shares", "login", "promoter"
CORRECTED_SHARE = "corrected_share"
TAKEOVER_KEYS = "takeover_keys"
TARGET_TOKEN = "target_token"  # noqa: S105 - the name of a question
PKI_TOKEN = "signer"  # noqa: S105 - the name of a question

LIVING_SOURCE = "living_source"
"""The name of the risk that vault_recovery_origin_isolated accepts."""


class Host(NamedTuple):
    """An inventory host, with its variables vault_api_addr, vault_product and vault_quorum_node_id.

    `transit_url` is the address of its transit seal. `site` is ``a`` or ``b`` in a failover.
    `unit` is the systemd unit of its server, if discovery.py has found it.
    """

    name: str
    url: str
    product: str = ""
    transit_url: str = ""
    node_id: str = ""
    site: str = ""
    unit: str = ""


def _to_addresses(value: Any) -> list[str]:
    if isinstance(value, str):
        # The brackets of a list are not those of an IPv6 address. A comma before an @ is part of a password.
        text = re.sub(r"^\[(?![0-9a-fA-F:]+\])(.*)\]$", r"\1", value.strip())
        value = [text] if "@" in text else text.replace(",", " ").split()
    return [normalize_address(str(url or "")) for url in value]


def _to_login(value: object) -> dict[str, str | None]:
    """YAML reads a password without quotes, such as 1234, as a number."""
    return clean_secrets({name: None if item is None else str(item) for name, item in to_dict(value).items()})


def _secret(option: str) -> Callable[[object], str]:
    return lambda value: clean_secret(to_text(value), option)


@dataclass(frozen=True, repr=False)
class Settings(declaration.Settings):
    """See roles/vault_recovery/meta/argument_specs.yml. Paths are absolute.

    Attributes:
        namesake: the local path that vault_recovery_snapshot may mean. See vault/catalog/sources.py.
        hosts: the hosts that may run the nodes.
        production: the hosts of both sites, on which the source cluster may still run.
        has_default_store: the stores are from vault_store, and not from a variable of the recovery.
        key_stores: the variable vault_store, if a directory is restored. These stores only lend their ``log_key``.
        escrow_stores: the variable vault_escrow_stores.
        clients: how the clients reach the cluster, as protection/clients.py has recorded it in the kit.
        takeover: see `Context.takes_over`, which the steps ask instead.
        procedure: its type selects the procedure, and it has the options that no other procedure reads.
        ask_token: the variable vault_ask_token: the login only reads, so a write needs a token from the operator.
        inventories, is_in_kit: how ansible-playbook was called, for a command that addresses the same nodes.
        typed: the answer to each `Question` by its name, which is None without a terminal.
    """

    PREFIX = "vault_recovery_"

    directory: str = declare("", to_text)
    snapshot: str = declare("", to_text)
    namesake: str = ""
    nodes: list[str] = declare([], _to_addresses)
    hosts: list[Host] = field(default_factory=list)
    production: list[Host] = field(default_factory=list)
    kubernetes: dict[str, Any] = field(default_factory=dict)
    tls_server_name: str = declare("", to_text)
    resolve: dict[str, str] = declare({}, to_dict)
    ca_cert: str = declare("", to_text)
    namespace: str = declare("", to_text)
    store: StoreSpec = field(default_factory=StoreSpec)
    other_stores: list[StoreSpec] = field(default_factory=list)
    has_default_store: bool = False
    key_stores: list[StoreSpec] = field(default_factory=list)
    escrow_stores: list[StoreSpec] = field(default_factory=list)
    age_identity: str = declare("", _secret("age_identity"))
    snapshot_candidates: int = declare(CANDIDATES, to_int)
    seal: str = declare("", to_text)
    method: str = declare("auto", one_of("auto", "api", "write"))
    accept_unauthenticated_log: bool = declare(False, to_strict_bool)
    allow_other_product: bool = declare(False, to_strict_bool)
    transit_url: str | None = declare(None, or_none(to_text), may_be_empty=True)
    origin_isolated: bool = declare(False, to_strict_bool)
    takeover: bool | None = declare(None, or_none(to_strict_bool))
    binary: str = declare("", to_text, variable="vault_binary")
    pki_token: str = declare("", to_text)
    key_shares: list[str] = declare([], find_key_shares, variable="vault_key_shares")
    auth: dict[str, Any] = declare({}, _to_login)
    previous_auth: list[dict[str, Any]] = declare([], to_dicts, variable="vault_protect_previous_auth")
    generate_root_enabled: bool = declare(False, to_strict_bool)
    target_token: str = declare("", _secret("target_token"))
    target_key_shares: list[str] = declare([], find_key_shares)
    canaries: list[str] = declare([], to_paths)
    dynamic_canaries: list[str] = declare([], to_paths)
    rto: float = declare(DEFAULT_RTO, SECONDS)
    rpo: float = declare(DEFAULT_RPO, SECONDS)
    wait_timeout: float = declare(120, SECONDS)
    redundancy_timeout: float = declare(120, SECONDS)
    metrics_file: str = declare("", to_text)
    force_unlock: str = declare("", to_text)
    accept_risks: list[str] = declare([], to_list)
    create_directories: list[str] = declare([], to_list)
    directory_prefixes: list[str] = declare(["/var/log"], to_list, may_be_empty=True)
    log_command: str = declare("", to_text)
    clients: dict[str, Any] = declare({}, to_dict)
    client_addr: str = declare("", to_text, variable="vault_client_addr")
    client_ca_cert: str = declare("", to_text, variable="vault_client_ca_cert")
    move_command: str = declare("", to_text, variable="vault_failover_command")
    certificate_command: str = declare("", to_text, variable="vault_certificate_command")
    procedure: ProcedureOptions = field(default_factory=RestoreOptions)
    ask_token: bool = False
    inventories: list[str] = field(default_factory=list)
    is_in_kit: bool = False
    typed: dict[str, Any] = field(default_factory=dict)
    versions: dict[str, str] = field(default_factory=dict)

    def get(self, kind: type[_Options]) -> _Options:
        """Return `procedure` to one of its own steps."""
        if not isinstance(self.procedure, kind):
            raise TypeError(f"A step needs {kind.__name__}, but the run has {type(self.procedure).__name__}.")
        return self.procedure

    @property
    def restore(self) -> RestoreOptions:
        """The options for the steps of a restore. A drill and a failover run those steps with the defaults."""
        return self.procedure if isinstance(self.procedure, RestoreOptions) else RestoreOptions()

    @property
    def is_drill(self) -> bool:
        """Whether the nodes are an isolated copy."""
        return isinstance(self.procedure, DrillOptions)

    @property
    def is_part_of_drill(self) -> bool:
        """Whether a drill judges the record. Only a drill restricts a failover to the planned case."""
        return self.is_drill or (isinstance(self.procedure, FailoverOptions) and self.procedure.planned_only)

    @property
    def is_quorum(self) -> bool:
        """Whether the run recovers the quorum."""
        return isinstance(self.procedure, QuorumOptions)

    @property
    def is_failover(self) -> bool:
        """Whether the run changes the active site."""
        return isinstance(self.procedure, FailoverOptions)

    @property
    def directory_variable(self) -> str:
        """The name of the variable that sets `directory`, except in a drill."""
        if self.is_failover:
            return "vault_failover_directory"
        return "vault_quorum_directory" if self.is_quorum else "vault_recovery_directory"

    @property
    def request(self) -> Request:
        """The meaning of `snapshot`."""
        return read_request(self.snapshot, has_store=bool(self.store))

    @property
    def from_store(self) -> bool:
        """Whether the snapshot is in a store. A path overrides the store, so one variables file works for both."""
        return bool(self.store) and not self.request.is_path

    @property
    def stores(self) -> list[StoreSpec]:
        """All stores of ordinary snapshots."""
        return [self.add_age_key(store) for store in (self.store, *self.other_stores)]

    def list_escrow_stores(self, stores: Sequence[StoreSpec]) -> list[StoreSpec]:
        """Return the places of the escrow snapshots that belong to these stores."""
        return [*map(locate_escrow, stores), *map(self.add_age_key, self.escrow_stores)]

    def add_age_key(self, store: StoreSpec) -> StoreSpec:
        """Return a store. If it is encrypted and has no private key of its own, it gets the common one."""
        identity = self.age_identity or self.typed.get(AGE_KEY)
        return store | {"age_identity": identity} if identity and store.lacks_age_identity else store

    @property
    def shares(self) -> list[str]:
        """The distinct key shares of the source cluster, from the variable or from the prompt."""
        return drop_repeated(self.key_shares or find_key_shares(self.typed.get(KEY_SHARES)))

    @property
    def target_shares(self) -> list[str]:
        """The distinct key shares of the cluster that is replaced."""
        return drop_repeated(self.target_key_shares) or self.shares

    @property
    def has_auth(self) -> bool:
        """Whether a variable sets the login. A client certificate without an auth method only opens the connection."""
        return sorted(self.auth) not in ([], ["cert_auth_private_key", "cert_auth_public_key"])

    @property
    def login(self) -> dict[str, Any]:
        """The login to the restored cluster, from the variable or from the prompt."""
        if self.has_auth:
            return self.auth
        token = (self.typed.get(LOGIN) or "").strip()
        return {"auth_method": "token", "token": token} if token else {}

    @property
    def login_namespace(self) -> str:
        """The namespace of the login. It can differ from that of the canaries."""
        return str(self.login.get("namespace", self.namespace) or "") if self.login else ""

    @property
    def canary_namespace(self) -> str:
        """The namespace of the canaries."""
        return self.namespace or self.login_namespace

    @property
    def consents(self) -> dict[str, object]:
        """The values of the recovery's own variables that accept a risk."""
        values: dict[str, object] = {
            "vault_recovery_accept_risks": ",".join(self.accept_risks),
            "vault_recovery_allow_other_product": self.allow_other_product,
            "vault_recovery_confirm": self.restore.confirm,
            "vault_recovery_origin_isolated": self.origin_isolated,
        }
        if isinstance(self.procedure, FailoverOptions):
            values["vault_failover_confirm"] = self.procedure.confirm.lower()
        return values

    def list_node_hosts(self) -> list[str]:
        """Return the hosts whose nodes this run addresses. The request to a copy must not go through production."""
        hosts = self.production if self.is_failover else self.hosts
        nodes = [url.rstrip("/") for url in self.nodes]
        return [host.name for host in hosts if not nodes or host.url in nodes]

    def for_drill(self, hosts: list[Host], directory: str, lock_id: str, rto: float) -> Settings:
        """Return the settings for a drill, without any option that points to the production cluster.

        The caller has checked that the hosts cannot reach the source cluster, and deletes the copy afterwards.
        """
        return replace(
            self,
            procedure=DrillOptions(lock_id),
            takeover=False,
            hosts=hosts,
            directory=directory,
            rto=rto,
            nodes=[],
            kubernetes={},
            tls_server_name="",
            resolve={},
            metrics_file="",
            origin_isolated=True,
            redundancy_timeout=1,
        )

    def for_failover(self, members: list[Host], options: Mapping[str, Any]) -> Settings:
        """Return the settings that make a site active. `members` are both sites' hosts. Raises RecoveryError."""
        lost = options.get("lost") or []
        lost = re.findall(r"[^\s,\[\]'\"]+", lost) if isinstance(lost, str) else [*map(str, lost)]
        hosts = [host for host in members if host.site == options["to"] and host.name not in lost]
        urls, problem = [host.url for host in members], ""
        if self.kubernetes or {host.site for host in members} != {"a", "b"}:
            problem = "it needs hosts in the inventory groups 'vault' and 'vault_site_b'. Kubernetes is not covered."
        elif "" in urls or len(set(urls)) < len(urls):
            problem = "each host needs a vault_api_addr of its own (https://HOST:PORT), and belongs to only one site."
        elif not hosts:
            problem = "vault_failover_lost names every host of the site that is to become active."
        if problem := problem or describe_invalid_nodes(urls, "vault_api_addr") or "":
            raise RecoveryError(f"Cannot change the active site: {problem} Nothing was changed.")
        failover = FailoverOptions(
            to=options["to"],
            confirm=str(options.get("confirm") or ""),
            lost=lost,
            command=str(options.get("command") or ""),
            planned_only=bool(options.get("planned_only")),
        )
        return replace(
            self,
            procedure=failover,
            directory=options["directory"],
            hosts=hosts,
            production=members,
            nodes=[],
            snapshot=self.snapshot or LATEST,
            auth=self.auth if self.login else {**self.auth, "auth_method": "token"},
        )

    def check(self) -> None:
        """Raise RecoveryError with every mistake in the options."""
        if mistakes := list(self._find_mistakes()):
            raise RecoveryError(f"Cannot start the recovery: {' '.join(mistakes)} Nothing was changed.")

    def check_shares(self, *, of_target: bool = False) -> None:
        """Raise RecoveryError if one of `shares` or `target_shares` is invalid. Unused ones may be placeholders."""
        if of_target and self.target_key_shares:
            problem = describe_invalid(self.target_key_shares, "vault_recovery_target_key_shares")
        elif self.key_shares:
            problem = describe_invalid(self.key_shares, "vault_key_shares")
        else:
            problem = describe_invalid(find_key_shares(self.typed.get(KEY_SHARES)), "the answer to the prompt")
        if problem:
            raise RecoveryError(f"Cannot use the key shares. {problem} Then run the playbook again.")

    def _find_mistakes(self) -> Iterator[str]:
        if not self.nodes and not self.kubernetes:
            other = "set vault_kubernetes" if self.is_quorum else "list the nodes in vault_recovery_nodes"
            if not self.hosts:
                yield f"There are no nodes. Use an inventory (-i) with the group 'vault', or {other}."
            if names := ", ".join(host.name for host in self.hosts if not host.url):
                yield (
                    f"These hosts of the inventory group 'vault' have no vault_api_addr: {names}. Set vault_api_addr "
                    f"(https://HOST:PORT) for each of them, or {other}."
                )
            elif self.is_quorum and len({host.url for host in self.hosts}) < len(self.hosts):
                yield "Several hosts of the inventory group 'vault' have the same vault_api_addr. Give each its own."
        if "" in self.nodes:
            yield "vault_recovery_nodes has an empty item. Set the address of each node to https://HOST:PORT."
        urls = self.nodes or [host.url for host in self.hosts if not self.kubernetes]
        if problem := describe_invalid_nodes(urls, "vault_recovery_nodes" if self.nodes else "vault_api_addr"):
            yield problem
        if not self.snapshot and not self.is_quorum:
            yield (
                "vault_recovery_snapshot is not set. Set it to the path of a snapshot or a directory, or to 'latest' "
                "for the store in vault_recovery_store or vault_store."
            )
        if self.request.is_keyword and not self.store and not self.is_failover:
            yield (
                f"The snapshot '{self.snapshot}' needs a store. Set vault_store, or set "
                "vault_recovery_snapshot to the path of a snapshot or a directory."
            )
        if not self.directory:
            yield f"{self.directory_variable} is empty. Set it to a directory on the controller."
        if unknown := [name for name in self.auth if name not in AUTH_OPTIONS]:
            # A name without a value, or the text after a colon, may be part of a secret.
            names = ", ".join(re.split("[:=]", name)[0] for name in unknown if self.auth[name] is not None)
            yield (
                f"vault_recovery_auth has unknown options: {names or 'a name without a value'}. Valid options are "
                f"{', '.join(AUTH_OPTIONS)}."
            )
        if others := [path for path in self.restore.drop_leases if re.match(r"auth/token(/|$)|$", path)]:
            yield (
                "vault_recovery_drop_leases takes only login paths and roles of the root namespace, such as "
                f"auth/approle/login or database/creds/app, and not {', '.join(map(repr, others))}."
            )


def describe_invalid_nodes(urls: Sequence[str], source: str) -> str | None:
    """Return a message about the invalid addresses in the variable `source`, or None.

    The clients also refuse these addresses, but only after the journal and the locks have stored them.
    """
    if invalid := [url for url in urls if has_credentials(url)]:
        problem = "a user name, a password or a query string"
    elif invalid := [url for url in urls if url and not url.startswith(("https://", "http://"))]:
        problem = "no https:// or http://"
    else:
        return None
    return (
        f"These addresses in {source} have {problem}: {', '.join(map(hide_url, invalid))}. Set the address of each "
        "node to https://HOST:PORT."
    )
