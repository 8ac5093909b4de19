# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ask the user for what no variable and no earlier run says."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from ...base.errors import ProtectionError
from ...net.tls import UNTRUSTED
from ...notify import heartbeat
from ...settings.declaration import Options
from ...vault_api.login.auth import find_token
from ...vault_api.login.key_shares import collect_shares, parse_key_shares
from ..kit.content import read_certificates
from ..stores.spec import StoreSpec
from .destinations.storage import choose_heartbeat_proxy
from .run import Run


def ask_for_token(run: Run) -> Run:
    """In a kit, add a typed token to the login if there is none. Raises VaultConfigError."""
    uses_token = run.admin.get("auth_method", "token") == "token"
    if not (run.is_in_kit and uses_token) or find_token(run.admin, os.environ):
        return run
    token = (run.ask("Token of an administrator of Vault", True) or "").strip()
    return replace(run, admin=run.admin | {"token": token}) if token else run


class Interview:
    """The questions of one run.

    Attributes:
        secrets: the answers that no message may show.
        unanswered: the variables that must replace the questions, if there is no terminal.
    """

    def __init__(self, run: Run) -> None:
        self._run = run
        self.secrets: list[Any] = []
        self.unanswered: list[str] = []

    def ask(self, question: str, variable: str = "", *, is_secret: bool = True) -> str | None:
        """Return the answer, or None without a terminal. A question without a `variable` then counts as skipped."""
        answer = self._run.ask(question, is_secret)
        if answer is None:
            self.unanswered += [variable] if variable else []
            return None
        if is_secret:
            self.secrets.append(answer.strip())
        return answer.strip()

    def require(self, variable: str, question: str, *, is_secret: bool = False) -> Any:
        """Return a variable, or else the answer. None without a terminal. Raises ProtectionError."""
        value = self._run.variables.get(variable) or self.ask(question, variable, is_secret=is_secret)
        if value == "":
            raise ProtectionError(f"The answer is empty. Run this again, or set {variable}.")
        return value

    def ask_for(self, names: Sequence[str], subject: str, otherwise: str, variable: str) -> Options:
        """Return the values of several secret options. An empty answer ends the questions."""
        answers: Options = {}
        for name in names:
            hint = "" if answers else f". Leave it empty if {otherwise}"
            if not (answer := self.ask(f"{name} {subject}{hint}", variable)):
                break
            answers[name] = answer
        return answers

    def open_kit(self, cluster_id: str) -> tuple[str, Mapping[str, Any]]:
        """Return the password and the variables of the kit. Both are empty without a kit. Raises CustodesError."""
        if not self._run.read_kit(None, cluster_id)["exists"]:
            return "", {}
        password = self.require("vault_kit_password", "Password of the recovery kit", is_secret=True)
        if password is None:
            raise ProtectionError("There is no terminal for the password of the recovery kit. Set vault_kit_password.")
        return str(password), self._run.read_kit(str(password), cluster_id)["variables"]

    def choose_password(self, variable: str = "vault_kit_password") -> str:
        """Return a new password for the kit, or "" in check mode and without a terminal. Raises ProtectionError."""
        if self._run.check_mode:
            return ""
        password = self.require(variable, "Choose a password for the recovery kit", is_secret=True)
        if password is None:
            return ""
        if not self._run.variables.get(variable) and self.ask("Repeat the password", variable) != password:
            raise ProtectionError("The two passwords differ. Run this again.")
        return str(password)

    def ask_key_shares(
        self, purpose: str, threshold: int, are_right: Callable[[Sequence[str]], bool | None]
    ) -> list[str] | None:
        """Return enough key shares, or none. None means an empty first answer. Raises VaultConfigError."""
        answers: list[str | None] = []

        def ask(question: str) -> str | None:
            answers.append(self.ask(question))
            return answers[-1]

        given = self._run.settings.key_shares
        if given is None:
            given = collect_shares(ask, f"{purpose}.", threshold, are_right)
        shares = parse_key_shares(given, "vault_key_shares")
        self.secrets += shares
        if answers == [""]:
            return None
        return shares if len(shares) >= threshold else []

    def find_ca(self, subject: str, find_problem: Callable[[str], str], stores: Sequence[StoreSpec]) -> tuple[str, str]:
        """Return the CA file that a server needs or "", and the problem that remains or "".

        Args:
            find_problem: connects with a CA file, or with the default for "", and returns the error or "".
            stores: their CAs and that of Vault are tried before the question.
        """
        problem = find_problem("")
        if not any(phrase in problem for phrase in UNTRUSTED):
            return "", problem
        for known in dict.fromkeys(options.get("ca_cert") for options in (*stores, self._run.admin)):
            if known and not find_problem(known):
                return known, ""
        question = f"File with the CA certificate of {subject}. Leave it empty to skip"
        while typed := self.ask(f"{problem}\n{question}", is_secret=False):
            ca_file = self._run.locate(typed)
            if not (problem := find_problem(ca_file)):
                return ca_file, ""
        return "", problem

    def ask_heartbeat(self, stores: Sequence[StoreSpec]) -> tuple[str | None, str]:
        """Return a URL that has accepted a ping, "" or None as `ask` does, and the certificates that it needs."""

        def ping(ca_file: str) -> str:
            problem = heartbeat.ping({"url": url, "ca_cert": ca_file} | proxy, success=True) or ""
            return problem.partition(" The job is not affected.")[0]

        question = "URL of a heartbeat service that notifies you if the backups stop. Leave it empty to skip"
        while url := self.ask(question):
            proxy = choose_heartbeat_proxy(url, stores, is_agent=False)
            ca_file, problem = self.find_ca("that service", ping, stores)
            if not problem:
                return url, read_certificates(Path(ca_file)).decode() if ca_file else ""
            route = "the store's proxy" if proxy else "no proxy"
            self._run.say(f"{problem} The test used {route}. To choose one, set vault_snapshot_heartbeat with proxy.")
        return url, ""
