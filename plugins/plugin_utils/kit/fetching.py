# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give the copy of a kit that the run is inside of the newest authentic content in its stores.

A failure stops nothing here. `Edition.problem` carries it to the playbook's own check for an old kit.
"""

from __future__ import annotations

import os
import shutil
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from ansible import constants
from ansible.errors import AnsibleError
from ansible.utils.display import Display

from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.errors import ConfigError, CustodesError, FileError, StoreError
from ...module_utils.base.playbooks.open_project import advise_private_copy
from ...module_utils.base.text import count
from ...module_utils.base.times import format_time
from ...module_utils.base.untrusted import load_json
from ...module_utils.report.model import Note
from ...module_utils.report.risks import Risk
from ...module_utils.vault.catalog.kit_content import Revision
from ...module_utils.vault.catalog.request import LATEST, Request
from ...module_utils.vault.kit import directory, namespace, sealing, servers
from ...module_utils.vault.kit.content import INVENTORY, PUBLIC_VARIABLES, VARIABLES
from ...module_utils.vault.kit.copies import Edition
from ...module_utils.vault.kit.location import MARKER, find_kit
from ...module_utils.vault.kit.published import Published
from ...module_utils.vault.kit.secrets import SECRETS, recall_key, recall_password
from ...module_utils.vault.kit.store_access import VARIABLE, StoreAccess
from ...module_utils.vault.kit.stores import STORES
from ...module_utils.vault.snapshot.names import time_in_name
from ...module_utils.vault.stores.spec import StoreSpec
from .. import run_state
from ..ansible_core import Result
from ..door.task import Task
from ..inputs.stores import read_given
from ..inputs.variables import read_set
from ..values import hide
from . import this_run
from .files import VaultCipher, read_public_variables
from .locked_kit import find_edition, read_edition

REKEYED = (
    "The kit has a newer content, but only this copy has got another password, for example from 'ansible-vault rekey'. "
    f"Give {VARIABLES} its previous password again. To change the password, follow the runbook kit-lost.md."
)
_CONFIG, _TIME = "ansible.cfg", "vault_kit_time"
_FROM_NODES = (servers.FILE, namespace.CHART, namespace.VALUES)
"""The files that an intruder in the cluster can influence, and that a recovery installs."""
_SUBJECTS = {
    INVENTORY: "the nodes",
    servers.FILE: "the saved servers",
    namespace.FILE: "the namespace",
    namespace.VALUES: "the Helm values",
    ".pem": "a CA",
    VARIABLES: "logins or keys",
    PUBLIC_VARIABLES: "settings",
    _CONFIG: "the options of Ansible",
    "collections": "the collection",
}


@on_controller
def fetch(task: Task) -> Result:
    """Begin a playbook of the kit. This asks for no key, because the playbook may not need the store."""
    variables = task.variables["hostvars"]["localhost"]
    stores: list[StoreSpec] = []
    try:
        # The playbook reports a mistake in these variables.
        with suppress(AnsibleError, ConfigError, StoreError, ValueError):
            given = read_set(variables, [STORES, "vault_store", VARIABLE])
            in_kit, others = (read_given(given.get(name), name) for name in (STORES, "vault_store"))
            stores = add_given_key(in_kit, others, given)
        return {"changed": update(task, stores, may_go_on=True)}
    except (AnsibleError, CustodesError) as error:
        return {"failed": True, "msg": hide(str(error), {"stores": stores}, [])}


def add_given_key(
    in_kit: Sequence[StoreSpec], given: Sequence[StoreSpec], variables: Mapping[str, Any]
) -> list[StoreSpec]:
    """Return the stores of `StoreAccess.choose`, without a question. Raises ConfigError and StoreError."""
    credentials = None if variables.get(VARIABLE) == "ask" else variables.get(VARIABLE)
    return StoreAccess(credentials, False, os.environ, lambda _question: None, lambda _note: None).choose(in_kit, given)


def update(task: Task, stores: Sequence[StoreSpec], *, may_go_on: bool) -> bool:
    """Return whether the copy has got a newer content. Raises CustodesError if the run must start again.

    Args:
        may_go_on: whether the run has not used the kit's variables and its inventory yet.
    """
    path = find_kit(task.variables["ansible_inventory_sources"])
    secrets = _read_secrets(task.variables)
    if not (path and stores and recall_key(secrets)):
        return False
    published = Published(stores, recall_key(secrets))
    this_run.keep("is_read", published.is_read)
    problems, files = list(published.flooded), None
    try:
        _choose_earlier(task, published)
    except FileError as error:
        problems.append(f"{error} To recover with the newest content, add -e {_TIME}={LATEST}.")
    try:
        if files := read_newer(path, published):
            _require_fit(task, path, recall_password(secrets))
    except FileError as error:
        problems.append(str(error))
        files = None
    if files:
        _install(task, path, files, may_go_on=may_go_on)
    this_run.keep("problem", hide(" ".join(problems), {"stores": stores}, []))
    doubts = [*problems, *published.unread] or ([] if published.is_read else ["This machine has none of its stores."])
    if doubts and (own := read_edition(path).revision):
        age = count(int(max(0, time.time() - own.time) // (24 * 3600)), "day")
        text = f"This run uses the kit's content of {format_time(own.time)}, {age} old."
        text += "" if problems else " A newer one may exist."
        _say(hide(" ".join([text, *doubts]), {"stores": stores}, []))
    return bool(files)


def prove_edition(task_vars: Mapping[str, Any], stores: Sequence[StoreSpec]) -> Edition | None:
    """Return the result of `find_edition`. It also has a problem if an older copy could not fetch its content."""
    edition, key = find_edition(task_vars), recall_key(_read_secrets(task_vars))
    if not (edition and edition.revision and key) or edition.problem:
        return edition
    published = Published(stores, key)
    try:
        if published.is_read:
            published.read(edition.revision)
    except FileError as error:
        return edition._replace(problem=f"{error} An older copy of the kit would need it. Run protect_vault.")
    return edition


def _read_secrets(task_vars: Mapping[str, Any]) -> Mapping[str, Any]:
    return read_set(task_vars["hostvars"]["localhost"], [SECRETS]).get(SECRETS) or {}


def read_newer(path: Path, published: Published) -> dict[str, bytes] | None:
    """Return the newest content, unless the copy has that or one that follows from it. Raises FileError."""
    edition = read_edition(path)
    own, newest = edition.revision, max(published.revisions, default=None)
    if own and newest and newest < own and newest.name not in edition.revisions:
        raise FileError(
            f"This copy was updated without the kit's content of {format_time(newest.time)}, so it may lack logins. "
            "Use another copy, or run protect_vault with a new directory."
        )
    is_needed = newest and (
        own is None or newest > own or (newest == own and directory.read_marker(path).get("is_partial"))
    )
    return sealing.read_files(published.read(newest)) if newest and is_needed else None


def _require_fit(task: Task, path: Path, password: str) -> None:
    if not os.access(path, os.W_OK):
        # A note has no line breaks.
        advice = " ".join(filter(None, map(str.strip, advise_private_copy(path).splitlines())))
        raise FileError(f"The store has a newer content, but {path} is read-only. {advice}")
    try:
        directory.open_kit(path, VaultCipher(task.templar, password))
    except FileError:
        raise FileError(REKEYED) from None


def _install(task: Task, path: Path, files: sealing.Files, *, may_go_on: bool) -> None:
    marker, changes = load_json(files[MARKER]), directory.install_content(path, files, check_mode=True)
    if "collections" in changes:
        text = "The kit's newest content comes with another release of the collection, which this machine would run."
        risk = Risk(f"new_collection:{marker['collection'][:12]}", text)
        # A plan would run that code too.
        replace(task.consent, is_plan=False, report=lambda _remark: None).require(risk)
    before, edited = read_public_variables(path), directory.list_edited(path, changes)
    directory.install_content(path, files)
    revision = Revision.parse(marker["revisions"][-1])
    subjects = [subject for end, subject in _SUBJECTS.items() if any(name.endswith(end) for name in changes)]
    when = format_time(revision.time if revision else 0)
    text = f"This copy has fetched the kit's content of {when}. It changes {', '.join(subjects) or 'only its page'}."
    if edited:
        # The operator may have entered other hosts there.
        raise ConfigError(
            f"{text} That has replaced your changes of {', '.join(edited)}, which are now in "
            f"{path / directory.EDITED}. Repeat those that you need, and run the command again."
        )
    reloads = may_go_on and "custodes.security_dr._kit" in constants.VARIABLE_PLUGINS_ENABLED
    if not reloads or {"collections", _CONFIG}.intersection(changes):
        raise ConfigError(f"{text} Nothing else was changed. Run the same command again.")
    # The file cluster.yml that Ansible has read still defines these. Ansible reads this file first.
    dropped = {name: _empty(before[name]) for name in before.keys() - read_public_variables(path).keys()}
    # Not through base/: the directory is private to this run.
    shutil.copytree(path / "group_vars", this_run.FETCHED / "group_vars", dirs_exist_ok=True)
    lines = ["---\n", *(f"{name}: {value}\n" for name, value in dropped.items())]
    directory.write_files(this_run.FETCHED, {"group_vars/all/0.yml": "".join(lines).encode()})
    Display().display(text)


def _empty(value: object) -> str:
    return "{}" if isinstance(value, Mapping) else "[]" if isinstance(value, list) else "''"


def _choose_earlier(task: Task, published: Published) -> None:
    """The stores and the keys stay those of today, because a takeover needs them."""
    given = read_set(task.variables["hostvars"]["localhost"], [_TIME, "vault_recovery_snapshot"])
    request = Request.parse(str(given.get(_TIME) or given.get("vault_recovery_snapshot") or LATEST))
    moment = request.time or time_in_name(request.text)
    if given.get(_TIME) and not moment and request.text != LATEST:
        raise ConfigError(f"{_TIME} must be {LATEST}, or a time such as 2027-01-04T14:00:00Z. Nothing was changed.")
    revision = published.find_at(moment.timestamp()) if moment else None
    if not (moment and revision):
        return
    if revision != published.revisions[-1]:
        archive = published.read(revision)
        names = set(_FROM_NODES).intersection(archive.namelist())
        directory.write_files(this_run.EARLIER, {name: archive.read(name) for name in names})
        way = f"For the newest, add -e {_TIME}={LATEST}."
        _say(f"New servers get the files that the kit has saved on {format_time(revision.time)}. {way}")
    if revision.time > moment.timestamp():
        _say(f"The kit's oldest content is of {format_time(revision.time)}, which is after the time that you recover.")


def _say(text: str) -> None:
    """The operator needs this before the plan's question, and the record needs it too."""
    Display().display(text)
    run_state.report(Note(text))
