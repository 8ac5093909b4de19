# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the steps of a recovery share: the settings, the journal, clients for the nodes, and the terminal."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass, field, replace
from datetime import datetime, timezone
from functools import cached_property
from pathlib import Path
from typing import Any, NamedTuple, TypeVar, cast

from ....base.errors import VaultConfigError, VaultError
from ....base.hiding.redaction import Redactor, list_values, mask_values
from ....base.hiding.secret_patterns import STORE_SECRETS
from ....base.hiding.secret_values import clean_secret
from ....base.text import escape_message, escape_result
from ....report.model import Fix, Note, OpenPoint, Remark
from ....report.risks import Consent, Risk
from ....report.terminal import Line
from ....vault_api.client import VaultClient
from ....vault_api.connection import Connection
from ....vault_api.login.generate_root import generate_root
from ....vault_api.login.history import LoginHistory
from ....vault_api.login.key_shares import use_with_corrections
from ....vault_api.nodes.operator import revoke
from ....vault_api.pods.statefulset import StatefulSet, open_statefulset
from ...snapshot.chosen import ChosenSnapshot
from ...snapshot.manifest import Manifest
from ...snapshot.passport import get_passport
from ...state.opening import select_shares
from . import manifest_defaults
from .facts import State
from .inventory import Inventory
from .journal import Journal, check_lock
from .run import Question, Run
from .settings import CORRECTED_SHARE, KEY_SHARES, LIVING_SOURCE, LOGIN, PKI_TOKEN, PROMOTER, TARGET_TOKEN, Settings

_Value = TypeVar("_Value")
_SECRET_OPTIONS = (
    *("token", "secret_id", "password", "jwt", "aws_secret_key", "aws_security_token"),
    *STORE_SECRETS,
    *("proxies", "agent_proxies"),
)
"""Options of the login and of the stores."""

_SLOW_BYTES_PER_SECOND = 8_000_000


class Node(NamedTuple):
    """The answer of a node's sys/health. A node that does not respond is neither `up` nor `empty`."""

    up: bool
    empty: bool = False


Cluster = Mapping[str, Node]
"""The nodes that are inventory hosts, by address."""

Observe = Callable[[], Cluster]
"""Asks these nodes. A node that hangs costs seconds, so only a decision that depends on them asks."""


@dataclass(frozen=True)
class Terminal:
    """The operator's screen and keyboard.

    Attributes:
        report: adds an open point or a note to the result of the job.
        end_job: returns the remarks of all tasks, which the caller then shows.
        highlight: shows a line in a color. Without it, the line is ordinary text.
        is_verbose: the operator wants the details, which otherwise only the record has.
        ask: returns the answer, or None if no operator can answer.
        pause: shows a text for some seconds. Returns False if the operator ends the wait, or if there is none.
        begin_step, begin_request: get the title of the work that begins on the controller, and on the hosts.
    """

    say: Callable[[str], None]
    report: Callable[[Remark], None]
    end_job: Callable[[], list[Remark]] = list
    consent: Consent = Consent()  # noqa: RUF009 - it is frozen
    highlight: Callable[[str, str], None] | None = None
    is_verbose: bool = False
    ask: Callable[[Question], str | None] = lambda _question: None
    pause: Callable[[str, int], bool] = lambda _text, _seconds: False
    begin_step: Callable[[str], None] = lambda _title: None
    begin_request: Callable[[str], None] = lambda _title: None


@dataclass
class Context:
    """One call of the procedure. Only the journal and the operator's answers outlive it.

    Attributes:
        answers: results of the operations of the step's request, each with its operation in ``item``.
        outcome: fields for the result of the call.
        cleanup: runs at the end of the call.
        tokens: root tokens and key shares that this call has used. Messages must not show them.
        decrypt: returns the text of an encrypted file of the kit, or None.
        parse: returns the objects of a Kubernetes manifest.
        check_cronjob: returns whether the pods have backups, and the next step. Only a quorum recovery has it.
    """

    settings: Settings
    journal: Journal
    terminal: Terminal
    inventory: Inventory = field(default_factory=Inventory, repr=False)
    answers: list[dict[str, Any]] = field(default_factory=list)
    outcome: dict[str, Any] = field(default_factory=dict)
    cleanup: ExitStack = field(default_factory=ExitStack)
    tokens: list[str] = field(default_factory=list, repr=False)
    decrypt: Callable[[str], str | None] = field(default=lambda _content: None, repr=False)
    parse: Callable[[str], list[dict[str, Any]]] = field(default=lambda _text: [], repr=False)
    check_cronjob: Callable[[], tuple[bool | None, str]] | None = None
    _given_shares: Sequence[str] = field(default=(), init=False, repr=False)

    def use_facts(self) -> None:
        """Replace the settings that this recovery has outdated: the CA of the nodes, their token, and the snapshot."""
        if typed := self.settings.typed.get(TARGET_TOKEN):
            self.settings = replace(self.settings, target_token=clean_secret(typed))
        if LIVING_SOURCE in self.run.settled_risks:
            # The nodes are a copy, whichever way the operator has said so. A copy must not continue the backups.
            self.settings = replace(self.settings, origin_isolated=True)
        ca_file = self.state.get("rebuild", {}).get("ca_file")
        if ca_file is not None:
            self.settings = replace(self.settings, ca_cert=ca_file and str(self.directory / ca_file))
        if self.run.snapshot_path:
            self.settings = replace(self.settings, snapshot=self.run.snapshot_path)
        restored = self.state.get("taken_over_from")
        if restored and self.settings.request.is_keyword:
            self.settings = replace(self.settings, snapshot=restored)

    def use_manifest(self) -> None:
        """Complete the settings from the manifest of the chosen snapshot, and keep only that snapshot's key shares."""
        chosen = self.state.get("chosen") or ChosenSnapshot()
        self.settings = manifest_defaults.apply(self.settings, chosen.get("manifest") or Manifest())
        # The operator may still choose a state on the other side of a rekey.
        self._given_shares = self._given_shares or self.settings.key_shares
        if self._given_shares:
            fitting = select_shares(self._given_shares, get_passport(chosen))
            self.settings = replace(self.settings, key_shares=list(fitting))

    @property
    def state(self) -> State:
        """The facts in the journal."""
        return self.journal.state

    @property
    def run(self) -> Run:
        """The progress of this run. The procedure saves it after each step."""
        return self.journal.run

    @property
    def has_ended(self) -> bool:
        """Whether a step has ended the run."""
        return bool(self.outcome.get("ended"))

    @property
    def takes_over(self) -> bool | None:
        """Whether the nodes replace production. False for a drill, a rehearsal or a copy. None if nobody has said."""
        return self.run.is_takeover if self.settings.takeover is None else self.settings.takeover

    @property
    def keeps_locks(self) -> bool:
        """Whether the cluster stays locked if the run ends now. Only this directory can resume such a recovery."""
        if self.settings.is_drill or "record" in self.outcome:
            return False
        return self.journal.may_have_changed_nodes()

    @property
    def nodes(self) -> list[str]:
        """The addresses of the nodes. The first node is restored, or is a survivor."""
        return self.run.nodes

    @property
    def running(self) -> list[str]:
        """The nodes that do not wait for a previous pod."""
        absent = self.state.get("absent_pods", ())
        return [url for url in self.nodes if url not in absent]

    @property
    def directory(self) -> Path:
        """The directory of the recovery."""
        return self.journal.directory

    @property
    def load_seconds(self) -> int:
        """The time to add to a wait during which a node receives or loads the chosen snapshot."""
        chosen = self.state.get("chosen") or ChosenSnapshot()
        return chosen.get("state_size", 0) // _SLOW_BYTES_PER_SECOND

    @cached_property
    def statefulset(self) -> StatefulSet:
        """The StatefulSet, if the nodes are pods. Raises KubectlError."""
        return open_statefulset(self.run.kubernetes)

    def save(self, facts: State | None = None) -> None:
        """Write the journal. Raises FileError, also if ansible-playbook was killed and another run may own the file."""
        check_lock(self.run.lock)
        self.journal.record_facts(**(facts or {}))

    def record(self, name: str, facts: State | None = None, **detail: Any) -> None:
        """Save facts, and add a line to the steps of the record. Raises FileError."""
        check_lock(self.run.lock)
        self.journal.add(name, self.clean(detail), datetime.now(timezone.utc), facts or {})

    def connection(self, url: str, namespace: str = "") -> Connection:
        """Return the connection to a node. Vault accepts most requests of a recovery only in the root namespace."""
        return make_connection(self.settings, url, namespace, self.run.kubernetes)

    def client(self, url: str, token: str | None = None) -> VaultClient:
        """Return a client for a node."""
        return VaultClient(self.connection(url), token)

    def pollers(self, urls: Sequence[str], token: str | None = None) -> list[VaultClient]:
        """Return clients for a loop that waits for the nodes, and therefore needs no retries."""
        return [VaultClient(self.connection(url).for_polling(), token) for url in urls]

    def observe(self) -> dict[str, Node]:
        """Ask each node that is an inventory host whether it is up and empty."""

        def read(url: str) -> Node:
            try:
                client = VaultClient(self.connection(url).for_polling(connect_timeout=2.0, timeout=5.0))
                status, health = client.status("sys/health")
            except VaultConfigError:
                # The node responds, for example with an untrusted certificate. The plan reports that.
                return Node(up=True)
            except VaultError:
                return Node(up=False)
            return Node(up=True, empty=status == 501 and health.get("initialized") is False)

        with ThreadPoolExecutor(16) as pool:
            return dict(zip(self.run.hosts, pool.map(read, self.run.hosts)))

    @contextmanager
    def root_token(self, key_shares: Sequence[str], cancel_existing: bool = True) -> Iterator[str]:
        """Generate a root token on the leader, and revoke it at the end of the block. Raises VaultError."""
        leader = self.client(self.nodes[0]).for_listed_leader(self.running, 30)
        token, restore = generate_root(leader, key_shares, cancel_existing), self.state.get("restore")
        self.tokens.append(token)
        try:
            yield token
        finally:
            try:
                # A restore deletes all tokens.
                if restore == "done" or self.state.get("restore") != "done":
                    revoke(VaultClient(leader.connection, token))
            except VaultError as error:
                text = f"Cannot revoke a root token that this recovery generated ({error})."
                advice = "Find the token with 'vault list auth/token/accessors' and revoke it by its accessor."
                self.report(OpenPoint(text, Fix(advice)))

    @cached_property
    def logins(self) -> LoginHistory:
        """The logins to the cluster. If none is set, this generates a root token, and can raise VaultError."""
        login = self.settings.login or {
            "token": self.use_shares(lambda shares: self.cleanup.enter_context(self.root_token(shares)))
        }
        return LoginHistory(login, self.settings.previous_auth)

    def session(self, login: Mapping[str, Any] | None = None) -> AbstractContextManager[VaultClient]:
        """Log in to the restored cluster, by default with a root token if no login is set. Raises VaultError."""
        logins = LoginHistory(login) if login else self.logins
        return logins.session(self.connection(self.nodes[0], self.settings.login_namespace))

    def ask(self, questions: Iterable[Question]) -> None:
        """Ask the operator those questions that this run has not asked yet."""
        for question in questions:
            if question["name"] not in self.settings.typed:
                self.keep_answer(question["name"], self.terminal.ask(question))

    def use_shares(self, use: Callable[[Sequence[str]], _Value]) -> _Value:
        """Return the result of `use` for the key shares. If its server refuses typed ones, ask for a correction."""
        typed, threshold = self.settings.shares, self.run.key_threshold
        has_given_up = CORRECTED_SHARE in self.settings.typed
        if self.settings.key_shares or has_given_up or not threshold:
            return use(typed)

        def ask(text: str) -> str | None:
            answer = self.terminal.ask(Question(name=CORRECTED_SHARE, text=text, is_secret=True, choices=[]))
            if not answer:
                self.keep_answer(CORRECTED_SHARE, answer)
            return answer

        def use_and_keep(shares: Sequence[str]) -> _Value:
            self.tokens.extend(shares)
            result = use(shares)
            self.keep_answer(KEY_SHARES, "\n".join(shares))
            return result

        return use_with_corrections(use_and_keep, ask, threshold, given=typed)

    def keep_answer(self, name: str, answer: object) -> None:
        """Add an answer to the settings. It may be a secret, so the journal does not get it."""
        self.settings = replace(self.settings, typed={**self.settings.typed, name: answer})
        self.use_facts()

    def say(self, lines: Sequence[str]) -> None:
        """Show lines to the operator."""
        if lines:
            self.terminal.say(escape_message(self._redactor.text("\n".join(lines))))

    def show(self, lines: Iterable[Line]) -> None:
        """Show a rendered plan or result to the operator."""
        for line in lines:
            if line.color and self.terminal.highlight:
                self.terminal.highlight(self.clean(line.text), line.color)
            else:
                self.say([line.text])

    def report(self, remark: Remark) -> None:
        """Add an open point or a note to the result, without its secrets."""
        self.terminal.report(replace(remark, text=self.hide(remark.text)))

    def note(self, text: str) -> None:
        """Add a note to the result."""
        self.report(Note(text))

    @property
    def consent(self) -> Consent:
        """The operator's word on risks, also from the settings and from the variables of the nodes."""
        own = self.settings.consents
        consent = replace(
            self.terminal.consent,
            read=lambda variable: own[variable] if variable in own else self.terminal.consent.read(variable),
            report=self.terminal.report,
            is_plan=self.run.check_mode,
        )
        hostvars, hosts = self.inventory.hostvars, (*self.settings.hosts, *self.settings.production)
        return consent.with_hosts([hostvars[host.name] for host in hosts if host.name in hostvars])

    def accepts(self, name: str) -> bool:
        """Return whether the operator has accepted a risk in this run, or a variable does."""
        return name in self.run.settled_risks or self.consent.is_accepted(Risk(name, ""))

    def require(self, *risks: Risk) -> None:
        """Return if the operator accepts the risks. A run asks about each name once. Raises RiskError."""
        new = [replace(risk, text=self.hide(risk.text)) for risk in risks if risk.name not in self.run.settled_risks]
        self.consent.require(*new)
        self.run.settled_risks += [risk.name for risk in new]
        self.use_facts()

    def end_job(self) -> list[Remark]:
        """Return the remarks of all tasks. In a drill, they wait for the drill's own result."""
        return [] if self.settings.is_part_of_drill else self.terminal.end_job()

    def hide(self, message: object) -> str:
        """Return a message or an error without secrets."""
        return hide_secrets(self.settings, mask_values(str(message), self.tokens))

    def clean(self, value: _Value) -> _Value:
        """Return the answer of a server or a store without secrets and without control characters."""
        return cast("_Value", escape_result(self._redactor.result(value)))

    @property
    def _redactor(self) -> Redactor:
        return _make_redactor(self.settings)


def make_connection(
    settings: Settings, url: str, namespace: str, kubernetes: dict[str, Any] | None = None
) -> Connection:
    """Return the connection to a node."""
    options = {name: settings.auth.get(name) for name in ("cert_auth_public_key", "cert_auth_private_key")}
    options |= {"ca_cert": settings.ca_cert or None, "tls_server_name": settings.tls_server_name}
    options |= {"resolve": settings.resolve, "kubernetes": kubernetes, "namespace": namespace}
    return Connection.from_options(options, url)


def _make_redactor(settings: Settings) -> Redactor:
    stores = [*settings.stores, *settings.key_stores, *settings.escrow_stores]
    return Redactor({"stores": stores, "url": settings.transit_url, "command": settings.log_command})


def hide_secrets(settings: Settings, message: str) -> str:
    """Return a message without the secrets of the settings, because a server can quote them."""
    sources = (settings.auth, *settings.previous_auth, *settings.stores, *settings.key_stores, *settings.escrow_stores)
    nested = [options.get(name) for options in sources for name in _SECRET_OPTIONS]
    secrets = list_values([settings.shares, settings.target_key_shares, settings.target_token, nested])
    typed_tokens = [settings.typed.get(name) or "" for name in (LOGIN, PKI_TOKEN, PROMOTER, TARGET_TOKEN)]
    secrets += list_values([settings.pki_token, *typed_tokens])
    secrets += list_values([*map(clean_secret, secrets)])
    masked = mask_values(_make_redactor(settings).text(message), [*secrets, *map(escape_message, secrets)])
    return escape_message(masked)
