# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The recovery kit that a run updates."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.template import Templar

from ...filter.controller_path import controller_path
from ...module_utils.base.errors import ConfigError, DrillError, FileError
from ...module_utils.base.playbooks import runner
from ...module_utils.drill.history import kit_key
from ...module_utils.logs.backends import audit_sources
from ...module_utils.report.commands import format_playbooks
from ...module_utils.report.model import Fix, Note, OpenPoint
from ...module_utils.vault.kit import copies, sealing
from ...module_utils.vault.kit.directory import change_password, open_kit, read_marker, write_kit
from ...module_utils.vault.kit.location import find_kit
from ...module_utils.vault.kit.secrets import SECRETS, recall_key, recall_password
from ...module_utils.vault.kit.store_access import VARIABLE
from ...module_utils.vault.protection.takeover import Gap, choose_keys, list_gaps
from .. import run_state
from ..inputs.variables import read_set
from ..logs.audit_shipping import read_shipping
from ..terminal.prompts import ask
from .files import ROOT, VaultCipher, build_request, read_kit, read_public_variables, read_secrets
from .locked_kit import choose_directory

_PASSWORD_QUESTION = "Password of the recovery kit, to update it. Leave it empty to skip"  # noqa: S105 - a question


class CurrentKit:
    """The kit in `directory`, or else the one that the run is inside of, or else vault-kit. It may not exist yet.

    Attributes:
        is_inside: whether the run is inside of this kit, so that its variables may be outdated.
        before: the fingerprint of the kit that `recalling.recall_kit` has found, or {}.
        may_convert: whether `write` gives a kit without a kit key one. Only protect_vault can put that into Vault.
    """

    def __init__(self, templar: Templar, task_vars: Mapping[str, Any], directory: str = "") -> None:
        self._templar, self._variables = templar, task_vars
        enclosing = find_kit(task_vars["ansible_inventory_sources"])
        chosen = choose_directory(task_vars, directory)
        self.path = Path(controller_path(chosen))
        self._loss = runner.explain_loss(Path(chosen).expanduser())
        self.is_inside = enclosing is not None and enclosing.resolve() == self.path.resolve()
        self.may_convert = True
        self.before: dict[str, str] = {}

    def _read_variable(self, name: str) -> Any:
        return read_set(self._variables["hostvars"]["localhost"], [name]).get(name)

    def require_lasting_place(self) -> None:
        """Raise ConfigError if a new kit, of which no copy exists, may be deleted with the job of ansible-runner."""
        if self._loss:
            raise ConfigError(
                f"Cannot keep the recovery kit in {self.path} under ansible-runner: {self._loss}. "
                "Set vault_kit_directory to an absolute path on a persistent volume."
            )

    def find_password(self, typed: str = "") -> str:
        """Return the first password that opens the kit: `typed`, vault_kit_password, or the kit's own. Otherwise ""."""
        for password in self._list_passwords(typed):
            with suppress(ConfigError, FileError):
                if open_kit(self.path, VaultCipher(self._templar, password)):
                    return password
        return ""

    def list_known_passwords(self) -> list[str]:
        """Return the result of `find_password`, and then the others, which may be earlier ones."""
        passwords = (one.strip() for one in (self.find_password(), *self._list_passwords("")))
        return list(dict.fromkeys(filter(None, passwords)))

    def _list_passwords(self, typed: str) -> list[str]:
        stored = recall_password(self._read_variable(SECRETS) or {})
        return [str(one) for one in (typed, self._read_variable("vault_kit_password"), stored) if one]

    def decrypt(self, content: str, typed: str = "") -> str | None:
        """Return the text of an encrypted file, or None if no password of `find_password` opens it."""
        texts = (VaultCipher(self._templar, password).decrypt(content) for password in self._list_passwords(typed))
        return next(filter(None, texts), None)

    def ask_takeover_keys(self, note: Callable[[str], None], *, has_agents: bool) -> dict[str, Any]:
        """Return the secrets of a takeover. A gap is only a note, because the data must come back in any case."""
        secrets = {}
        try:
            password = self.find_password()
            while self.read(None)["exists"] and not password and (typed := ask(_PASSWORD_QUESTION, True)):
                password = self.find_password(typed)
            if password:
                given = read_set(self._variables["hostvars"]["localhost"], ("vault_recovery_store", VARIABLE))
                in_kit = self.read(password)["variables"]
                keys = choose_keys(in_kit, given, partial(ask, is_secret=True), note, has_agents=has_agents)
                secrets = {"kit_password": password, **keys}
            gaps = self.list_takeover_gaps(password, has_writing_key=has_agents or "store_credentials" in secrets)
            problem = " ".join(gap.value for gap in gaps)
        except (FileError, AnsibleError) as error:
            problem = str(error)
        if problem:
            note(f"The takeover will be incomplete, so run protect_vault afterward. {problem}")
        return secrets

    def list_takeover_gaps(self, typed_password: str = "", *, has_writing_key: bool = False) -> list[Gap]:
        """Return what a takeover onto new hosts lacks. Raises FileError."""
        if not self.read(None)["exists"]:
            return [Gap.KIT]
        password = self.find_password(typed_password)
        gaps = (
            list_gaps(self.read(password)["variables"], has_writing_key=has_writing_key) if password else [Gap.PASSWORD]
        )
        return gaps if os.access(self.path, os.W_OK) else [*gaps, Gap.WRITE_ACCESS]

    def read(self, password: str | None, cluster_id: str | None = None) -> Mapping[str, Any]:
        """Return the result of `read_kit`. Raises CustodesError."""
        return read_kit(self.path, None if password is None else self.open_cipher(password), cluster_id)

    def open_cipher(self, password: str) -> VaultCipher:
        """Return Ansible Vault with this password. Raises ConfigError."""
        return VaultCipher(self._templar, password)

    def read_key(self, password: str) -> str:
        """Return the kit key, or "" if the kit has none. Raises CustodesError."""
        return recall_key(read_secrets(self.path, self.open_cipher(password)))

    def fingerprint(self, password: str) -> dict[str, str]:
        """Return the result of `copies.fingerprint`, or {} without a kit. Raises CustodesError."""
        variables = self.read(password)["variables"]
        return copies.fingerprint(variables, self.read_key(password)) if variables else {}

    def write(
        self, password: str, options: Mapping[str, Any], *, check_mode: bool = False, key: str = ""
    ) -> dict[str, Any]:
        """Return the result of `write_kit`. `key` replaces the kit key. Raises CustodesError."""
        cipher = self.open_cipher(password)
        shipping, problems = self._describe_audit_shipping(cipher, options)
        options = {**options, "variables": {**options["variables"], **shipping}, "key": key or self._choose_key(cipher)}
        request = build_request(self._variables, options, may_be_outdated=self.is_inside)
        if not check_mode:
            self._follow_password(cipher)
        result = write_kit(self.path, request, cipher, ROOT, check_mode=check_mode)
        return {**result, "notes": [*result["notes"], *problems]}

    def _follow_password(self, cipher: VaultCipher) -> None:
        """Give a new password of VARIABLES to the other files, while that file still names the previous one."""
        previous = recall_password(read_secrets(self.path, cipher))
        if previous in ("", cipher.password):
            return
        change_password(self.path, read_marker(self.path)["files"], self.open_cipher(previous), cipher)
        try:
            if kit_key.has_key(self.path):
                kit_key.protect_key(self.path, [cipher.password, previous])
        except DrillError as error:
            run_state.report(OpenPoint(str(error)))

    def _choose_key(self, cipher: VaultCipher) -> str:
        """A content has the password, so a copy with the previous password must not open it."""
        secrets = read_secrets(self.path, cipher)
        key = recall_key(secrets)
        needs_new_key = recall_password(secrets) != cipher.password if key else self.may_convert
        return sealing.new_key(key) if needs_new_key else key

    def _describe_audit_shipping(
        self, cipher: VaultCipher, options: Mapping[str, Any]
    ) -> tuple[dict[str, Any], list[str]]:
        """Return the kit's variable, and why it lacks a backend. A run without the outputs keeps those of the kit."""
        current, problems = read_shipping(self._variables, options.get("audit_logs", ()))
        in_kit = read_kit(self.path, cipher, options["cluster_id"])["variables"]
        shipping = audit_sources.merge(current, in_kit.get(audit_sources.KIT_VARIABLE))
        return {audit_sources.KIT_VARIABLE: shipping} if shipping["backends"] else {}, problems

    def advise_on_backends(self) -> list[Note]:
        """Return a note if a run inside the kit has left it without log backends. Raises FileError."""
        if not self.is_inside or audit_sources.KIT_VARIABLE in read_public_variables(self.path):
            return []
        text = "The kit has no log backend for review_lost_window, and the kit's own inventory cannot name one."
        command = format_playbooks("protect_vault", inventory=["INVENTORY"], vault_kit_directory=str(self.path))
        return [
            Note(text, Fix("If the nodes ship their logs, run this outside of the kit, with your inventory:", command))
        ]

    def advise_on_copies(self, password: str, before: Mapping[str, str]) -> list[str]:
        """Return what the user must do with the copies that have the fingerprint `before`. Raises CustodesError."""
        return copies.advise(before, self.fingerprint(password))
