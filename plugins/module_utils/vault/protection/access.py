# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plan and create the objects in Vault: the canary, and one policy and AppRole for each job."""

from __future__ import annotations

import json
import re
import time
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import Any, NamedTuple, Optional

from ...base.errors import ProtectionError, VaultApiError, VaultPermissionError
from ...base.times import parse_time
from ...vault_api.client import VaultClient
from ...vault_api.listing import list_keys
from ...vault_api.login import approle, auth
from ...vault_api.mounts import pki as pki_mounts
from ...vault_api.mounts.new_kv import write_when_ready
from ...vault_api.nodes.operator import find_missing_permissions
from ...vault_api.own_objects import (
    AUTH_MOUNT,
    CANARY,
    KIT,
    KV_MOUNT,
    KV_SECRETS,
    MARK,
    RECOVERY,
    RESTORE_TEST,
    ROLES,
    SNAPSHOT,
    get_policy_name,
)
from ...vault_api.own_objects import get_role_path as role_path
from ...vault_api.sites import voters
from ...vault_api.survey import Survey
from ..sandbox.node import CLIENT_ADDRESS

Login = dict[str, str]
Logins = Mapping[str, Login]
Rules = dict[str, str]
"""Capabilities, separated by spaces, by path."""

SPARE = "spare"
"""The kit's login for the agents of new hosts. It is not a role, but a secret ID of SNAPSHOT."""
KIT_HOLDER = "recovery-kit"
"""The holder of each secret ID of a kit. Release 2.0 gave it only to the spare one."""
LOGIN_DAYS = 90
"""The first run after this many days replaces the logins."""

_CANARY_PATH, _CANARY_DATA = CANARY.replace("/", "/data/", 1), {"value": "ok"}

ADMINISTRATOR: Rules = {
    **dict.fromkeys(("sys/mounts", "sys/auth"), "read"),
    f"sys/mounts/{KV_MOUNT}": "update",
    f"sys/mounts/{KV_MOUNT}/tune": "update",
    f"sys/auth/{AUTH_MOUNT}": "update sudo",
    f"sys/auth/{AUTH_MOUNT}/tune": "update sudo",
    **{f"sys/policies/acl/{get_policy_name(role)}": "create read update" for role in ROLES},
    **{role_path(role): "create read update" for role in ROLES},
    **{f"{role_path(role)}/role-id": "read" for role in ROLES},
    **{f"{role_path(role)}/secret-id{end}": "update" for role in ROLES for end in ("", "/lookup")},
}
RETIRE: Rules = {
    **{f"{role_path(role)}/secret-id/": "list" for role in ROLES},
    **{f"{role_path(role)}/secret-id-accessor/{end}": "update" for role in ROLES for end in ("lookup", "destroy")},
}
"""What a token also needs to destroy the logins that it has replaced."""
_WRITE_CANARY: Rules = {_CANARY_PATH: "create read update"}
KEEP_KIT: Rules = {KIT.replace("/", "/data/", 1): "create read update"}
SETUP = "setup"
"""A login that exists only while it uses our KV mount, for an administrator who may not do that."""
_MANAGE_SETUP: Rules = {
    **dict.fromkeys((f"sys/policies/acl/{get_policy_name(SETUP)}", role_path(SETUP)), "create update delete"),
    f"{role_path(SETUP)}/role-id": "read",
    f"{role_path(SETUP)}/secret-id": "update",
}
_ASSESS: Rules = {
    **dict.fromkeys(("sys/storage/raft/snapshot", "sys/storage/raft/autopilot/state"), "read"),
    "sys/audit": "read sudo",
    f"{role_path(RECOVERY)}/secret-id/": "list",
}
_ONE_USE = {"num_uses": 1, "ttl": "5m"}

_SHARED: Rules = {_CANARY_PATH: "read", "sys/mounts": "read", "sys/auth": "read", "auth/token/revoke-self": "update"}
_ON_RESTORED_NODE: Rules = {"sys/quotas/rate-limit/*": "delete", "sys/storage/raft/snapshot": "read"}
_VERIFY: Rules = {
    **dict.fromkeys(("sys/storage/raft/autopilot/state", "sys/storage/raft/configuration"), "read"),
    **dict.fromkeys(("auth/token/lookup-self", "sys/internal/ui/resultant-acl"), "read"),
    "sys/audit": "read sudo",
    "sys/leases/lookup/*": "list sudo",
    "sys/namespaces/*": "list read",
    "auth/token/accessors/": "list sudo",
    "identity/entity/id": "list",
    "identity/entity/id/+": "read",
    # These lookups are POST requests, but they change nothing.
    **dict.fromkeys(("sys/audit-hash/*", "sys/leases/lookup", "auth/token/lookup-accessor"), "update"),
}
_VERIFY_MOUNTS: dict[str, Rules] = {
    "namespace": {"sys/mounts": "read", "sys/auth": "read", "sys/namespaces/*": "list read"},
    # A reset only reopens a connection. Reading its settings could show a password.
    "database": {"config/": "list", "reset/+": "update", "static-roles/": "list"},
    **{kind: {"static-role/": "list"} for kind in ("ldap", "openldap")},
}
_FAIL_OVER_TO_FOLLOWERS: Rules = {"sys/capabilities-self": "update", **voters.PERMISSIONS}
_FAIL_OVER_TO_STOPPED: Rules = {"sys/capabilities-self": "update", "sys/storage/raft/snapshot": "read"}
_REVIEW: dict[str, Rules] = {
    "kv2": {"metadata/*": "read"},
    "transit": {"keys/+": "read"},
    "pki": {"certs": "list"},
    "database": {"config/": "list"},
    "system": {"policies/acl/*": "read"},
    "identity": dict.fromkeys(("group/*", "entity/name/*"), "list read"),
    "userpass": {"users/+": "read"},
    "kubernetes": {"config": "read", "role/+": "read"},
    "approle": {"role/+": "read", "role/+/secret-id": "list", "role/+/secret-id-accessor/lookup": "update"},
}
"""By type of mount. A wildcard for the mount would also match the secrets of KV version 1."""
_COUNT: dict[str, Rules] = {"kv2": {"metadata/*": "list"}, "kv1": {"*": "list"}}


class Change(NamedTuple):
    """A line of the plan, and its POST request."""

    text: str
    path: str
    body: Mapping[str, Any]


WRITE_CANARY = Change(f"Write the canary {CANARY}", _CANARY_PATH, {"data": _CANARY_DATA})


def check_permissions(client: VaultClient) -> None:
    """Raise ProtectionError with the policy that the token lacks, or VaultError."""
    needs_canary = find_missing_permissions(client, _MANAGE_SETUP)
    require_permissions(client, {**ADMINISTRATOR, **_WRITE_CANARY, **KEEP_KIT} if needs_canary else ADMINISTRATOR)


def require_permissions(client: VaultClient, needed: Rules) -> None:
    """Raise ProtectionError with those of these rules that the token lacks, or VaultError."""
    if missing := find_missing_permissions(client, needed):
        rules = " ".join(format_rules(missing).splitlines())
        raise ProtectionError(f"The token lacks permissions. Use an administrator's token, or grant these: {rules}")


def format_rules(rules: Rules) -> str:
    """Return the text of a policy."""
    return "".join(
        f"path {json.dumps(path, ensure_ascii=False)} {{ capabilities = {json.dumps(allowed.split())} }}\n"
        for path, allowed in rules.items()
    )


def plan_objects(client: VaultClient, recovery_role: str, *, follows: Optional[bool] = None) -> list[Change]:
    """Return the requests that create, adopt or update the objects. `recovery_role` is that of the manifests.

    Args:
        follows: whether the second site runs as non-voters, or None without a second site.

    Raises:
        ProtectionError: an object has one of the names, but is neither marked nor identical, or a path is taken.
        VaultError: a request failed.
    """
    mounts = dict(approle.read_data(client, "sys/mounts") or {})
    mounts.update({f"auth/{path}": one for path, one in (approle.read_data(client, "sys/auth") or {}).items()})
    _check_mount_paths(mounts, _list_namespaces(client))
    kv, method = mounts.get(f"{KV_MOUNT}/"), mounts.get(f"auth/{AUTH_MOUNT}/")
    kinds = {path: _get_kind(mount) for path, mount in mounts.items()}
    kinds.update({f"{KV_MOUNT}/": "kv2", f"auth/{AUTH_MOUNT}/": "approle"})
    failover = {} if follows is None else _FAIL_OVER_TO_FOLLOWERS if follows else _FAIL_OVER_TO_STOPPED
    engines = {path: kind for path, kind in kinds.items() if not path.startswith("auth/")}
    checks = _for_mounts({**engines, **dict(_walk_namespaces(client))}, _VERIFY_MOUNTS)
    policies = {
        SNAPSHOT: approle.plan_snapshot_policy(client, recovery_role),
        RECOVERY: format_rules({**_SHARED, **_VERIFY, **failover, **_for_mounts(kinds, _REVIEW), **checks}),
        RESTORE_TEST: format_rules({**_SHARED, **_ON_RESTORED_NODE, **_for_mounts(kinds, _COUNT)}),
    }
    steps = [*_plan_mount(client, kv), *_plan_policies(client, policies), *_plan_roles(client, method)]
    # The canary comes last, because its login may need the auth method.
    if kv is None or (_get_kind(kv) == "kv2" and read_canary(client) is None):
        steps.append(WRITE_CANARY)
    if foreign := [step for step in steps if isinstance(step, str)]:
        raise ProtectionError(
            f"Vault has objects that protect_vault did not create, and that differ from its own: {', '.join(foreign)}. "
            "Move or delete them."
        )
    return [step for step in steps if isinstance(step, Change)]


def _walk_namespaces(client: VaultClient, parent: str = "") -> Iterator[tuple[str, str]]:
    """Yield the path and the kind of each child namespace, and of each of its mounts that the token may see."""
    for name in _list_namespaces(client, parent):
        namespace = parent + name
        yield namespace, "namespace"
        with suppress(VaultApiError, VaultPermissionError):
            mounts = approle.read_data(client, f"{namespace}sys/mounts") or {}
            yield from ((namespace + path, _get_kind(mount)) for path, mount in mounts.items())
        yield from _walk_namespaces(client, namespace)


def _list_namespaces(client: VaultClient, parent: str = "") -> set[str]:
    """Not every server has namespaces, and not every administrator may list them."""
    with suppress(VaultApiError):
        return list_if_allowed(client, f"{parent}sys/namespaces") or set()
    return set()


def _check_mount_paths(mounts: Iterable[str], namespaces: Iterable[str]) -> None:
    """Vault refuses a new mount above another mount, and at the path of a namespace."""
    own = (f"{KV_MOUNT}/", f"auth/{AUTH_MOUNT}/")
    conflicts = [f"the mount {path}" for path in sorted(mounts) if path.startswith(own) and path not in own]
    conflicts += [f"the namespace {path}" for path in namespaces if path in own]
    if conflicts:
        raise ProtectionError(
            f"protect_vault needs the paths {' and '.join(own)} for its mounts, but Vault has {', '.join(conflicts)}. "
            "Move each of these to another path."
        )


def _get_kind(mount: Mapping[str, Any]) -> str:
    kind = str(mount.get("type"))
    return f"kv{(mount.get('options') or {}).get('version') or 1}" if kind in ("kv", "generic") else kind


def _for_mounts(kinds: Mapping[str, str], rules: Mapping[str, Rules]) -> Rules:
    # A policy cannot escape a wildcard or a template in the name of a mount.
    return {
        mount + path: allowed
        for mount, kind in sorted(kinds.items())
        if not re.search(r"[*+{]", mount)
        for path, allowed in rules.get(kind, {}).items()
    }


def list_if_allowed(client: VaultClient, path: str) -> Optional[set[str]]:
    """Return the keys, or None if the token cannot list them."""
    try:
        return set(list_keys(client, path))
    except VaultPermissionError:
        return None


def read_canary(client: VaultClient) -> Optional[Mapping[str, Any]]:
    """Return its data, or None if it is missing. The data is empty if the token cannot read it."""
    try:
        return (approle.read_data(client, _CANARY_PATH) or {}).get("data") or None
    except VaultPermissionError:
        return {}


def _plan_mount(client: VaultClient, mount: Optional[Mapping[str, Any]]) -> Iterator[Change | str]:
    """Yield the changes, and the name of each foreign object."""
    path, name = f"sys/mounts/{KV_MOUNT}", f"the mount {KV_MOUNT}/"
    if mount is None:
        yield Change(f"Create {name}", path, {"type": "kv", "options": {"version": "2"}, "description": MARK})
    elif _get_kind(mount) != "kv2":
        yield name
    elif mount.get("description") != MARK:
        secrets = list_if_allowed(client, f"{KV_MOUNT}/metadata")
        has_only_ours = secrets is not None and secrets <= KV_SECRETS
        is_same = has_only_ours and read_canary(client) in (None, _CANARY_DATA)
        yield Change(f"Adopt {name}", f"{path}/tune", {"description": MARK}) if is_same else name


def _plan_policies(client: VaultClient, policies: Mapping[str, str]) -> Iterator[Change | str]:
    for role, rules in policies.items():
        name, text = f"the policy {get_policy_name(role)}", f"# {MARK}\n{rules}"
        path = f"sys/policies/acl/{get_policy_name(role)}"
        current = (approle.read_data(client, path) or {}).get("policy")
        if current is None or current.startswith(f"# {MARK}\n"):
            if current != text:
                yield Change(f"{'Update' if current else 'Create'} {name}", path, {"policy": text})
        else:
            without_pki = text.partition(approle.PKI_HEADING)[0]
            is_same = _strip_layout(current) in (_strip_layout(text), _strip_layout(without_pki))
            yield Change(f"Adopt {name}", path, {"policy": text}) if is_same else name


def _strip_layout(policy: str) -> str:
    return re.sub(r"(?m)^\s*#.*|\s", "", policy)


def _plan_roles(client: VaultClient, mount: Optional[Mapping[str, Any]]) -> Iterator[Change | str]:
    path, name = f"sys/auth/{AUTH_MOUNT}", f"the auth method auth/{AUTH_MOUNT}/"
    is_marked = mount is None or mount.get("description") == MARK
    if mount is None:
        yield Change(f"Enable {name}", path, {"type": "approle", "description": MARK})
    elif mount.get("type") != "approle":
        yield name
        return
    elif not is_marked:
        roles = list_if_allowed(client, f"auth/{AUTH_MOUNT}/role")
        is_same = roles is not None and roles <= set(ROLES)
        yield Change(f"Adopt {name}", f"{path}/tune", {"description": MARK}) if is_same else name
    for role in ROLES:
        desired = approle.snapshot_role(get_policy_name(role), [CLIENT_ADDRESS] if role == RESTORE_TEST else [], 0)
        current = approle.read_data(client, role_path(role)) if mount else None
        if current is not None and role == SNAPSHOT:
            # The role vault_snapshot sets the networks and the lifetime from its own variables.
            desired = {option: desired[option] for option in ("token_policies", "token_no_default_policy")}
        if current is None or not approle.has_options(current, desired):
            change = Change(
                f"{'Update' if current else 'Create'} the login {role_path(role)}", role_path(role), desired
            )
            yield change if is_marked or current is None else f"the login {role_path(role)}"


def apply(client: VaultClient, change: Change) -> None:
    """Send the request of a change. Raises VaultError."""
    with reaching(client, _WRITE_CANARY if change is WRITE_CANARY else {}) as writer:
        _send(writer, change)


@contextmanager
def reaching(client: VaultClient, rules: Rules) -> Iterator[VaultClient]:
    """Yield the administrator's client if it has these permissions, or else one of SETUP. Raises VaultError."""
    if not (rules and find_missing_permissions(client, rules)):
        yield client
        return
    policy_name = get_policy_name(SETUP)
    policy = format_rules({**rules, "auth/token/revoke-self": "update"})
    try:
        client.request("POST", f"sys/policies/acl/{policy_name}", json={"policy": f"# {MARK}\n{policy}"})
        client.request("POST", role_path(SETUP), json=approle.snapshot_role(policy_name, [], 0))
        with auth.session(client.connection, issue_login(client, SETUP, is_for_one_use=True)) as writer:
            yield writer
    finally:
        for path in (role_path(SETUP), f"sys/policies/acl/{policy_name}"):
            client.request("DELETE", path)


def _send(client: VaultClient, change: Change) -> None:
    if change.path == _CANARY_PATH:
        write_when_ready(client, change.path, change.body)
    else:
        client.request("POST", change.path, json=dict(change.body))


def get_role(name: str) -> str:
    """Return the role of a login of the kit."""
    return SNAPSHOT if name == SPARE else name


def read_login_time(client: VaultClient, name: str, login: Optional[Login]) -> Optional[int]:
    """Return the Unix time at which Vault issued this login, or None if it is invalid or past half of its lifetime."""
    role = get_role(name)
    if not login or login.get("role_id") != approle.role_id(client, AUTH_MOUNT, role):
        return None
    metadata = approle.look_up_secret_id(client, AUTH_MOUNT, role, login["secret_id"])
    if not metadata or approle.is_half_expired(metadata, time.time()):
        return None
    return parse_time(metadata.get("creation_time"))


def is_aged(issued_at: float) -> bool:
    """Return whether a login with this Unix time is due for its replacement."""
    return time.time() - issued_at > LOGIN_DAYS * 86400


def issue_login(client: VaultClient, name: str, *, is_for_one_use: bool = False) -> Login:
    """Return the options of a new login. The other secret IDs of the role stay valid until the run ends."""
    role = get_role(name)
    if name == RECOVERY:
        # A restored cluster refuses each login that is newer than its data, and so does a live one the login of an
        # old kit. Five refusals would lock the role. A random secret ID needs no protection from guessing.
        client.request("POST", f"sys/auth/{AUTH_MOUNT}/tune", json={"user_lockout_config": {"lockout_disable": True}})
    role_id = approle.role_id(client, AUTH_MOUNT, role) or ""
    issued = (
        approle.read_data(client, f"{role_path(role)}/secret-id", _ONE_USE, "secret_id") if is_for_one_use else None
    )
    secret_id = issued["secret_id"] if issued else approle.new_secret_id(client, AUTH_MOUNT, role, holder=KIT_HOLDER)
    return {"auth_method": "approle", "mount_point": AUTH_MOUNT, "role_id": role_id, "secret_id": secret_id}


def borrow_backup_login(client: VaultClient) -> Optional[Login]:
    """Return a login with the backup's policy for one use, or None if that login cannot work from here."""
    with suppress(VaultApiError, VaultPermissionError):
        role = approle.read_data(client, role_path(SNAPSHOT))
        if role is not None and not role.get("secret_id_bound_cidrs"):
            return issue_login(client, SNAPSHOT, is_for_one_use=True)
    return None


def choose_assessment_login(client: VaultClient) -> Optional[Login]:
    """Return the backup's login if the administrator cannot read all that the assessment needs. Raises VaultError."""
    mounts = pki_mounts.find_mounts(Survey(client))
    needed = {**_ASSESS, **pki_mounts.list_permissions(mounts)}
    sees_all = not mounts.errors and not find_missing_permissions(client, needed)
    return None if sees_all else borrow_backup_login(client)
