# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let protect_vault and a takeover begin with the cluster's newest kit, in whatever directory they run."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

from ansible.utils.display import Display

from ...module_utils.base.errors import ConfigError, CustodesError, FileError, ProtectionError, StoreError
from ...module_utils.report.model import Note
from ...module_utils.report.risks import Risk
from ...module_utils.vault.catalog.kit_content import Revision
from ...module_utils.vault.kit import directory, sealing
from ...module_utils.vault.kit.content import VARIABLES
from ...module_utils.vault.kit.location import read_cluster_name
from ...module_utils.vault.kit.published import Published
from ...module_utils.vault.kit.secrets import recall_key, recall_password
from ...module_utils.vault.kit.staleness import check_staleness
from ...module_utils.vault.kit.stores import list_stores
from ...module_utils.vault.protection.for_kit import in_vault
from ...module_utils.vault.protection.for_kit.saved_agent import SavedAgent
from ...module_utils.vault.protection.pods.job import read_cronjob
from ...module_utils.vault.protection.pods.target import open_for_cronjob
from ...module_utils.vault.protection.questions import Interview
from ...module_utils.vault.protection.run import Run
from ...module_utils.vault_api.client import VaultClient
from ...module_utils.vault_api.connection import Connection
from ...module_utils.vault_api.nodes.health import read_health
from . import new_password, publishing, this_run
from .current_kit import CurrentKit
from .fetching import REKEYED, add_given_key, read_newer
from .files import read_kit_hosts, read_kit_without_secrets, read_secrets
from .locked_kit import read_agent_settings, read_edition

_NAME = "vault_snapshot_name"


def recall_kit(kit: CurrentKit, run: Run, admin: VaultClient, cluster_id: str) -> Run:
    """Update the directory of the kit, and return the run with its password. Raises CustodesError."""

    present = ""

    def write_kit(password: str, options: Mapping[str, Any], **keywords: Any) -> None:
        new_password.apply(kit, present or password, password)
        kit.write(password, options, **keywords)
        # If a later step fails, the next run finds no change, and would not ask for new copies.
        for advice in kit.advise_on_copies(password, kit.before) if kit.before else ():
            Display().display(advice)
        publishing.remember(kit, password, admin)

    exists = kit.read(None, cluster_id)["exists"]
    entry = in_vault.read(admin, may_log_in=not run.check_mode)
    this_run.keep("version", entry.version if entry else 0)
    run = replace(run, write_kit=write_kit)
    if not (exists or entry):
        if in_vault.has_kit_login(admin):
            _require_new_kit(run, "unpublished", f"It is not in {kit.path}, and this run finds no key for it in Vault.")
        kit.require_lasting_place()
        return run
    password = Interview(run).require("vault_kit_password", "Password of the recovery kit", is_secret=True)
    if password is None:
        raise ProtectionError("There is no terminal for the password of the recovery kit. Set vault_kit_password.")
    opened = replace(run, variables={**run.variables, "vault_kit_password": password})
    if run.settings.replace_keys:
        opened = new_password.ask(kit, opened, entry)
    recalled = _recall(kit, opened, entry, exists)
    if recalled is None:
        kit.require_lasting_place()
    elif run.settings.replace_keys:
        new_password.require_change(kit, recalled)
        present = recalled.settings.kit_password
    return recalled or run


def catch_up(kit: CurrentKit, password: str) -> None:
    """Update a kit that a takeover is not inside of. If that fails, the stores refuse the takeover's content."""
    with suppress(FileError):
        secrets = read_secrets(kit.path, kit.open_cipher(password))
        if not kit.is_inside and recall_key(secrets) and recall_password(secrets) == password.strip():
            published = Published(list_stores(kit.read(password)["variables"]), recall_key(secrets))
            if files := read_newer(kit.path, published):
                directory.install_content(kit.path, directory.omit_collection(files))


def _recall(kit: CurrentKit, run: Run, entry: in_vault.Entry | None, exists: bool) -> Run | None:
    """Return None if the operator has chosen a new kit."""
    password, key, files = run.settings.kit_password, "", None
    generation = directory.read_marker(kit.path).get("generation", 0)
    # After a recovery to an earlier time, the key in Vault may be the older one.
    if entry is None or generation > entry.generation:
        key = kit.read_key(password)
    else:
        is_same_key = generation == entry.generation
        key = kit.read_key(password) if is_same_key else kit.open_cipher(password).decrypt(entry.wrapped_key) or ""
        if not key and exists:
            raise ProtectionError("This is not the password of the cluster's current recovery kit.")
        if not key:
            _require_new_kit(run, str(entry.generation), "This password does not open it.")
            return None
        own, in_entry = read_edition(kit.path).revision if exists else None, Revision.parse(entry.revision)
        if not is_same_key or own is None or (in_entry and in_entry > own):
            files = sealing.read_files(sealing.unseal(key, entry.token.encode(), entry.revision))
    if entry and files and not (exists or _has_agent(run)) and _may_be_copy(run, files):
        reason = (
            "These nodes may be a copy of it, because they have no agent, and another store or name. If they "
            "replace that cluster, run this with its stores and its name, or with its kit."
        )
        _require_new_kit(run, str(entry.generation), reason)
        return None
    if files:
        _install(kit, run, files)
    if key and not kit.is_inside:
        _fetch(kit, run, key)
    kit.before = kit.fingerprint(password)
    return _read_again(kit, run)


def _require_new_kit(run: Run, subject: str, reason: str) -> None:
    harm = "The copies of that kit would get no further update, and their logins would end."
    run.require(Risk(f"new_kit:{subject}", f"This cluster already has a recovery kit. {reason} {harm}"))


def _has_agent(run: Run) -> bool:
    with suppress(CustodesError):
        return bool(read_cronjob(open_for_cronjob(run)) if run.is_in_pods else run.installed_agents)
    return False


def _may_be_copy(run: Run, files: sealing.Files) -> bool:
    """A rehearsal has the secret too, and must take neither the original's stores nor its kit."""
    if not run.settings.stores:
        raise ProtectionError(
            "These nodes have no agent, so they may be a copy of the kit's cluster. Set vault_store: to the stores of "
            "that cluster if they replace it, or else to a new store."
        )
    place = this_run.DIRECTORY / "recalled"
    directory.install_content(place, files)
    stores = list_stores(read_kit_without_secrets(place))
    name = read_health(VaultClient(Connection.from_options(run.admin)), use_token=False).cluster_name
    return read_cluster_name(place) != name or not any(store.find_in(stores) for store in run.settings.stores)


def _install(kit: CurrentKit, run: Run, files: sealing.Files) -> None:
    if kit.open_cipher(run.settings.kit_password).decrypt(files[VARIABLES].decode()) is None:
        raise ProtectionError(REKEYED)
    if run.check_mode and not (kit.is_inside or kit.path.is_relative_to(this_run.DIRECTORY)):
        kit.path = this_run.DIRECTORY / "planned"
    directory.install_content(kit.path, directory.omit_collection(files))
    if kit.is_inside:
        raise ProtectionError("This copy of the kit has got a newer content from Vault. Run the same command again.")


def _fetch(kit: CurrentKit, run: Run, key: str) -> None:
    """A takeover has no token, so only the stores have its content."""
    stores = list_stores(kit.read(run.settings.kit_password)["variables"])
    published = Published(stores, key)
    if not published.is_read:
        with suppress(ConfigError, StoreError):
            published = Published(add_given_key(stores, run.settings.stores, run.variables), key)
    problems = list(published.flooded)
    try:
        if files := read_newer(kit.path, published):
            _install(kit, run, files)
    except FileError as error:
        problems.append(str(error))
    # Vault may have been restored to a time before a change of the kit key.
    found = check_staleness(stores, read_edition(kit.path)._replace(problem=" ".join(problems)))
    if found.differences:
        run.require(Risk(f"old_kit:{found.newer_kit}", " ".join(found.differences)))
    elif published.unread:
        run.report(Note(f"Cannot check whether a recovery has changed the kit. {published.unread[0]}"))


def _read_again(kit: CurrentKit, run: Run) -> Run:
    settings, hosts = read_agent_settings(kit.path), read_kit_hosts(kit.path)
    inspected, remembered = (SavedAgent.from_kit(one).variables.get(_NAME, "") for one in (run.kit, settings))
    if inspected != remembered and not all(_NAME in host.variables for host in run.agents):
        raise ProtectionError(f"The kit has another name for the agents. Add -e {_NAME}={remembered}.")
    second = replace(run.second, in_kit=hosts) if run.second else None
    unreachable = {name: known | hosts.get(name, {}) for name, known in run.unreachable.items()}
    return replace(run, kit=settings, kit_hosts=list(hosts), second=second, unreachable=unreachable)
