# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Change the password of the kit for vault_protect_replace_keys. The same command must work again after a kill.

Only the file VARIABLES gets it here. The next `CurrentKit.write` gives it to the other files, and makes a new kit key.
"""

from __future__ import annotations

from dataclasses import replace

from ...module_utils.base.errors import ProtectionError
from ...module_utils.vault.kit.content import VARIABLES
from ...module_utils.vault.kit.directory import change_password
from ...module_utils.vault.kit.secrets import recall_password
from ...module_utils.vault.kit.stores import list_stores
from ...module_utils.vault.protection.destinations.store_key import is_changing
from ...module_utils.vault.protection.for_kit.in_vault import Entry
from ...module_utils.vault.protection.questions import Interview
from ...module_utils.vault.protection.run import Run
from .current_kit import CurrentKit
from .files import read_secrets

_NEW = "vault_kit_new_password"


def ask(kit: CurrentKit, run: Run, entry: Entry | None) -> Run:
    """Return the run with the new password. If the kit has that already, it is also the present one."""
    new = Interview(run).choose_password(_NEW).strip()
    if not new and run.check_mode:
        return run
    if not new:
        raise ProtectionError(f"There is no terminal for the new password of the recovery kit. Set {_NEW}.")
    is_set = kit.find_password(new) == new or (entry and kit.open_cipher(new).decrypt(entry.wrapped_key))
    present = new if is_set else run.settings.kit_password
    return replace(run, variables={**run.variables, _NEW: new, "vault_kit_password": present})


def require_change(kit: CurrentKit, run: Run) -> None:
    """Raise ProtectionError if the new password is the present one, unless an interrupted run has set it."""
    password = run.settings.new_password
    if password != run.settings.kit_password.strip():
        return
    variables = kit.read(password)["variables"]
    is_written = recall_password(read_secrets(kit.path, kit.open_cipher(password))) == password
    if is_written and not is_changing(variables, list_stores(variables)):
        raise ProtectionError(
            "The recovery kit already has the new password. Choose another one. If this command has set it, run "
            "protect_vault with that password, and without vault_protect_replace_keys."
        )


def apply(kit: CurrentKit, present: str, new: str) -> None:
    """Encrypt the kit's variables with the new password. Raises CustodesError."""
    if present != new:
        change_password(kit.path, [VARIABLES], kit.open_cipher(present), kit.open_cipher(new))
