# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write a secret of KV version 2 back to the live cluster, with its versions and its settings.

Vault numbers the versions itself. A secret that has lost them all therefore gets one write for each number, and an
empty version takes the place of each one that has no value any more. Meanwhile, the current version is not the right
one. A mark in the custom metadata lets the next run see that, and continue.
"""

from __future__ import annotations

import signal
import time
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Optional

from ...base.errors import Code, CustodesError, SecretsError, VaultApiError, VaultPermissionError
from ...base.times import parse_time
from ...base.untrusted import dump_exact_json
from ...report.model import Fix, OpenPoint
from ...vault_api.cli import format_command
from ..snapshot.reader.kv import RESTORE_MARK
from .secrets_compare import UNDELETE, Difference, has_history_to_return
from .secrets_objects import CUSTOM, KV2, Cluster, Collection, State, fingerprint
from .secrets_write_back import CHANGED_MEANWHILE, FAILED, RESTORED, UNCHANGED, KeepCopy, Outcome

DEFAULT_MAX_VERSIONS = 10
MAX_GAP = 1000
"""If Vault has removed more early versions than this, the numbers begin again at 1."""
_MIN_LIFETIME = 60
"""A restored version has at least these seconds until it expires, because it is read back."""
_NO_VALUE = "The snapshot has no readable value for it."
_HALF_DONE = "Its restore has stopped halfway, so clients may read an old or an empty version."
_HIDDEN = "Its restore has stopped halfway. The current version is deleted, so that no client reads an old value."


class Secret:
    """A secret on one side. Every method raises SecretsError and VaultError."""

    def __init__(self, cluster: Cluster, mount: Collection, name: str) -> None:
        self._cluster, self._mount, self._name = cluster, mount, name
        self.path = mount.path + name

    def describe(self) -> Optional[State]:
        """Return the versions and the settings, or None if the secret does not exist."""
        return self._cluster.describe(self._mount, self._name)

    def read(self, version: int) -> Optional[Any]:
        """Return the fields of a version, or None if it has no value."""
        return (self._cluster.read(f"{self._mount.path}data/{self._name}", f"?version={version}") or {}).get("data")

    def read_expiries(self) -> dict[int, int]:
        """Return the Unix time of each version's deletion, or 0 if none is scheduled."""
        versions = (self._cluster.read(self._mount.get_api_path(self._name)) or {}).get("versions") or {}
        return {int(number): parse_time(one.get("deletion_time")) for number, one in versions.items()}

    def has(self, version: int, value: object) -> bool:
        """Compare as JSON, because Python takes true for 1."""
        return dump_exact_json(self.read(version)) == dump_exact_json(value)

    def write(self, version: int, value: object) -> None:
        """Write the next version, unless a client has, and read it back."""
        try:
            self._cluster.write(
                f"{self._mount.path}data/{self._name}", {"data": value, "options": {"cas": version - 1}}
            )
        except VaultApiError as error:
            if error.cause is Code.WRITE_CONFLICT:
                raise SecretsError(CHANGED_MEANWHILE) from error
            raise
        if not self.has(version, value):
            raise SecretsError(f"Version {version} was written, but reading it back returns another value.")

    def change(self, operation: str, versions: list[int]) -> None:
        """Delete, undelete or destroy versions."""
        if versions:
            self._cluster.write(f"{self._mount.path}{operation}/{self._name}", {"versions": versions})

    def configure(self, settings: Mapping[str, Any]) -> None:
        """Write the settings if they differ, and read them back."""
        if (self.describe() or {}).get("settings") == settings:
            return
        path = self._mount.get_api_path(self._name)
        # Only OpenBao counts the versions of metadata, and a mount can demand that number. Vault ignores it.
        version = (self._cluster.read(path) or {}).get("current_metadata_version") or 0
        self._cluster.write(path, {**settings, "metadata_cas": version})
        if (self.describe() or {}).get("settings") != settings:
            raise SecretsError("Its settings were written, but reading them back shows a difference.")

    def count_kept(self, settings: Mapping[str, Any]) -> int:
        """Return the number of versions that a write keeps under these settings."""
        mount = self._cluster.read(f"{self._mount.path}config", schema={"max_versions": int}) or {}
        return max(settings["max_versions"], mount.get("max_versions") or 0) or DEFAULT_MAX_VERSIONS


def restore(old: Secret, live: Secret, difference: Difference, keep_copy: KeepCopy) -> Outcome:
    """Restore a secret. Raises SecretsError and VaultError."""
    after = live.describe()
    # A run that only undeletes takes nothing from the snapshot.
    before = after if difference.action == UNDELETE else old.describe()
    if before is None:
        raise SecretsError(CHANGED_MEANWHILE if difference.action == UNDELETE else _NO_VALUE)
    value = _find_missing_value(old, live, before, after)
    hidden = [number for number in difference.undelete if number not in (after or {}).get("live", ())]
    is_empty = has_history_to_return(before, after)
    if after and not (is_empty or hidden) and value is None and after["settings"] == before["settings"]:
        return Outcome(UNCHANGED, after["version"])
    if fingerprint(KV2, after) != difference.seen:
        raise SecretsError(CHANGED_MEANWHILE)
    copy = keep_copy(live.path, after["settings"]) if after and CUSTOM in difference.settings else ""
    if copy and live.describe() != after:
        raise SecretsError(CHANGED_MEANWHILE)
    if after is None or is_empty:
        # An old version is current until the last write, so a signal must wait for it.
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, (signal.SIGINT, signal.SIGTERM, signal.SIGHUP))
        try:
            return _replay(old, live, before, after)._replace(copy=copy)
        finally:
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)
    return _update(live, after, before["settings"], hidden, value)._replace(copy=copy)


def _find_missing_value(old: Secret, live: Secret, before: State, after: Optional[State]) -> Optional[Any]:
    """Return the current value of the snapshot, or None if it has none, or if the live cluster needs no write."""
    if before["state"] != "live":
        return None
    if after and before["created"] == after["created"] and after["state"] != "destroyed":
        return None
    value = old.read(before["version"])
    if value is None:
        raise SecretsError(_NO_VALUE)
    return None if after and live.has(after["version"], value) else value


def _update(live: Secret, state: State, settings: Mapping[str, Any], hidden: list[int], value: object) -> Outcome:
    """Give a secret that has versions its settings, undelete versions, and write `value` unless it is None."""
    version = state["version"] + (value is not None)
    settings, todo = _keep_higher_limit(live, state, settings, version)
    limit = 0 if value is None else max(map(live.count_kept, (settings, state["settings"])))
    if limit and (refusal := _check_history(live.path, state, limit)):
        return refusal
    if state["settings"] != settings:
        # A wrong delete_version_after would expire the restored versions, and a low max_versions would remove others.
        live.configure({**settings, "max_versions": limit or settings["max_versions"]})
    live.change("undelete", hidden)
    if failed := [number for number in hidden if number not in (live.describe() or state)["live"]]:
        raise SecretsError(f"Vault accepted the request to undelete version {failed[0]}, but it is still deleted.")
    if value is not None:
        live.write(version, value)
        live.configure(settings)
    return Outcome(RESTORED, version, todo)


def _keep_higher_limit(
    live: Secret, state: State, settings: Mapping[str, Any], version: int
) -> tuple[Mapping[str, Any], Fix]:
    """Return settings under which the write after `version` removes no more versions than under the live ones."""
    wanted, present = settings["max_versions"], state["settings"]["max_versions"]
    if wanted == present:
        return settings, Fix()
    removed = range(version + 2 - live.count_kept(state["settings"]), version + 2 - live.count_kept(settings))
    if not any(number in removed for number in (*state["live"], *state["deleted"])):
        return settings, Fix()
    advice = f"max_versions stays {present}, because the next write would remove versions. To restore it anyway:"
    command = format_command(f"kv metadata put -max-versions={wanted}", live.path)
    return {**settings, "max_versions": present}, Fix(advice, command)


def _check_history(path: str, state: State, limit: int) -> Optional[Outcome]:
    """Refuse a write that makes Vault remove a version that is not destroyed, because that cannot be undone."""
    kept = sorted([*state["live"], *state["deleted"]])
    if lost := [str(number) for number in kept if number <= state["version"] + 1 - limit]:
        problem = f"A new version would remove version {', '.join(lost)}, because max_versions is {limit}."
        command = format_command(f"kv metadata put -max-versions={state['version'] - kept[0] + 2}", path)
        todo = Fix("Raise the limit, then run this again:", command)
        return Outcome(FAILED, todo=todo, problem=f"{problem} It was not written.")
    return None


def _replay(old: Secret, live: Secret, before: State, after: Optional[State]) -> Outcome:
    """Write all versions of a secret that has none, or continue a run that was interrupted."""
    last, settings = before["version"], before["settings"]
    kept = sorted([*before["live"], *before["deleted"], *before["destroyed"]]) or [1]
    shift = kept[0] - 1 if kept[0] - 1 > MAX_GAP else 0
    # Only the isolated node reveals them. Without that permission, they count as destroyed.
    with suppress(VaultPermissionError):
        old.change("undelete", list(before["deleted"]))
    values = {number - shift: value for number in kept if (value := old.read(number)) is not None}
    written = after["version"] if after else 0
    if written > last - shift or not all(live.has(one, values.get(one, {})) for one in (after or {}).get("live", ())):
        raise SecretsError(
            f"A client has written it after a restore was interrupted. Remove {RESTORE_MARK} from its custom metadata, "
            "and run this again."
        )
    expiries = {number - shift: end for number, end in old.read_expiries().items() if number in before["live"]}
    deleted = [number - shift for number in before["deleted"] if number - shift in values]
    # A lower limit would cost a client its versions while the restore is interrupted.
    marked = {**settings, "max_versions": max(len(kept), live.count_kept(settings)), CUSTOM: {RESTORE_MARK: "true"}}
    live.configure({**marked, "delete_version_after": "0s"})
    try:
        # An earlier run has deleted these when it failed.
        for number in sorted(expiries.keys() & values.keys() & set((after or {}).get("deleted", ()))):
            live.configure({**marked, "delete_version_after": _format_lifetime(expiries[number])})
            live.change("undelete", [number])
        for number in range(written + 1, last - shift + 1):
            if number in values or number - 1 in values:
                live.configure({**marked, "delete_version_after": _format_lifetime(expiries.get(number, 0))})
            live.write(number, values.get(number, {}))
        # A higher number is a client's.
        state = live.describe() or {"live": (), "deleted": ()}
        ours = [number for number in (*state["live"], *state["deleted"]) if number <= last - shift]
        point = _hide(live, {"delete": deleted, "destroy": [number for number in ours if number not in values]})
    except BaseException as error:
        is_hidden = _hide_current(live, values, last - shift + (last not in before["live"]))
        if isinstance(error, CustodesError):
            error.args = (f"{_HIDDEN if is_hidden else _HALF_DONE} {error}",)
        raise
    live.configure(settings)
    lost = [str(number) for number in (*before["live"], *before["deleted"]) if number - shift not in values]
    advice = [f"It was version {last}, and is now version {last - shift}. Update pinned versions."] if shift else []
    if lost:
        advice.append(f"Version {', '.join(lost)} was deleted or has expired, and has returned without its value.")
    return Outcome(RESTORED, last - shift, Fix(" ".join(advice)), open_point=point)


def _hide_current(live: Secret, values: Mapping[int, Any], first_valid: int) -> bool:
    """Delete the current version if it is an old one from the replay, and not a client's. Return whether it was."""
    with suppress(CustodesError):
        number = (live.describe() or {}).get("version", 0)
        if 0 < number < first_valid and live.has(number, values.get(number, {})):
            live.change("delete", [number])
            return True
    return False


def _format_lifetime(expiry: int) -> str:
    """Return the delete_version_after that lets a new version expire at a Unix time, spelled as Vault returns it."""
    if not expiry:
        return "0s"
    minutes, seconds = divmod(max(expiry - int(time.time()), _MIN_LIFETIME), 60)
    hours, minutes = divmod(minutes, 60)
    return f"{hours}h{minutes}m{seconds}s".removeprefix("0h")


def _hide(live: Secret, versions: Mapping[str, list[int]]) -> Optional[OpenPoint]:
    """Delete and destroy versions. If the token may not, return the commands for the operator."""
    commands = []
    for operation, numbers in versions.items():
        try:
            live.change(operation, numbers)
        except VaultPermissionError:
            commands.append(format_command(f"kv {operation} -versions={','.join(map(str, numbers))}", live.path))
    problem = "The token cannot hide the versions that were deleted or destroyed in the snapshot."
    return OpenPoint(problem, Fix("Hide them:", " && ".join(filter(None, commands)))) if commands else None
