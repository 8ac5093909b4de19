# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The kinds of changes: how to recognize each one, and what the operator must do. Source: Vault's API documentation."""

from __future__ import annotations

import re
from typing import Optional

KEY_ROTATED, KEY_USED = "transit key rotated", "newer transit key version used"
SECRET_WRITTEN, LEASE_CREATED, LOGIN = "secret written", "lease created", "login"
TOKEN_CREATED, SECRET_ID_CREATED, CERTIFICATE_ISSUED = "token created", "secret ID created", "certificate issued"
TOKEN_REVOKED, TOKEN_UNWRAPPED = "token revoked", "wrapping token used"
SECRET_ID_DESTROYED, CERTIFICATE_REVOKED = "secret ID destroyed", "certificate revoked"
ENTITY_DISABLED, ENTITY_ENABLED, ENTITY_SWITCHED = "entity disabled", "entity enabled", "entity disabled or enabled"
ENTITY_WRITTEN, ENTITY_DELETED = "entity written", "entity deleted"
MOUNT_ENABLED, MOUNT_MOVED, AUDIT_CHANGED = "mount enabled", "mount moved", "audit device changed"
PREFIX_REVOKED, SNAPSHOT = "leases revoked by prefix", "snapshot taken"
MOUNT_DISABLED, NAMESPACE_DELETED = "mount disabled", "namespace deleted"
LEASE_REVOKED, KEYRING_ROTATED = "lease revoked", "encryption key rotated"
LATER, REVOKED_LATER = "access written after the recovery", "credential revoked after the recovery"
SECRET_DESTROYED = "secret destroyed"  # noqa: S105 - the name of a kind
METADATA_WRITTEN, CANARY_READ = "secret metadata written", "read by the canary"

_UNDECRYPTABLE = (
    "DATA LOSS: data that was encrypted with this key version CANNOT BE DECRYPTED. Do not rotate the key, because that "
    "reuses the version number. Look for a newer snapshot or a backup of the key."
)
_REPEAT = "Ask the owner to repeat the change. The log does not show its content."
_IS_BACK = "The recovery has brought the object back. Delete it again if the deletion was intended."
_WITHDRAWN = "See the withdrawn access."

ADVICE = {
    KEY_ROTATED: _UNDECRYPTABLE,
    KEY_USED: _UNDECRYPTABLE,
    "transit key written": "If the key was created or imported in the window, data encrypted with it is lost.",
    "root credential rotated": "Vault has the wrong password. Set a new one in the external system and in Vault.",
    "static credential rotated": "Vault returns the wrong password. Rotate the role again.",
    "CA changed": "A key that was generated in the window is lost. Repeat the change, and reissue its certificates.",
    KEYRING_ROTATED: "Rotate the key again.",
    **dict.fromkeys((TOKEN_REVOKED, SECRET_ID_DESTROYED, ENTITY_DISABLED, CERTIFICATE_REVOKED), _WITHDRAWN),
    **dict.fromkeys((ENTITY_SWITCHED, TOKEN_UNWRAPPED), _WITHDRAWN),
    PREFIX_REVOKED: "The tokens and leases below this prefix are valid again. The command also revokes newer ones.",
    LEASE_REVOKED: "The lease exists again. If it belongs to a token, that token is valid again.",
    **dict.fromkeys((ENTITY_DELETED, "policy deleted", "auth role deleted", "identity deleted"), _IS_BACK),
    **dict.fromkeys((MOUNT_DISABLED, NAMESPACE_DELETED, "secret deleted", "other deletion"), _IS_BACK),
    SECRET_DESTROYED: "The secret can be read again. Destroy it again if it had leaked.",
    **dict.fromkeys(("policy written", "auth role written"), f"Withdrawn access may be granted again. {_REPEAT}"),
    **dict.fromkeys((AUDIT_CHANGED, MOUNT_ENABLED, "mount tuned", MOUNT_MOVED, "namespace written"), _REPEAT),
    SECRET_WRITTEN: "The secret has its old value, or is missing. Ask the owner to write it again.",
    **dict.fromkeys(("secret undeleted", METADATA_WRITTEN, ENTITY_ENABLED, ENTITY_WRITTEN), _REPEAT),
    "identity written": f"A member that was removed from a group is a member again. {_REPEAT}",
    LEASE_CREATED: "Vault will never revoke these accounts. Remove those that still exist in the external system.",
    CERTIFICATE_ISSUED: "The certificates stay valid, but the CA cannot revoke them by serial number.",
    SECRET_ID_CREATED: "These secret IDs are invalid. Issue new ones.",
    TOKEN_CREATED: "These tokens are invalid. Create new ones.",
    LOGIN: "These clients must log in again.",
    "other write": _REPEAT,
}
"""The operator's task for each kind. The most urgent kind is first."""

WITHDRAWING = (
    *("policy written", "policy deleted", "auth role written", "auth role deleted", "identity written"),
    *("identity deleted", ENTITY_WRITTEN, ENTITY_DELETED, MOUNT_DISABLED, NAMESPACE_DELETED),
    *(PREFIX_REVOKED, LEASE_REVOKED, KEY_ROTATED, KEYRING_ROTATED),
)
"""Kinds that can withdraw access, and that only an operator repeats."""
SOMETIMES_WITHDRAWING = (
    *("other write", "other deletion", "CA changed", SECRET_DESTROYED),
    *(ENTITY_DISABLED, ENTITY_ENABLED, ENTITY_SWITCHED),
)
"""The same for an auth method, or for a path that matches _GRANTING."""
_GRANTING = re.compile(
    r"entity.*|(static-)?roles?/.+|keys?/[^/]+(/config|/soft-delete.*)?|issuer/[^/]+(/revoke)?|root|config/ca"
    r"|(destroy|metadata)/.+"
)

_WRITE, _DELETE, _ANY = "(create|update|patch) ", "delete ", "(create|update|patch|delete) "
_ENTITY = "entity(/(id|name)/.+)?"
_ROLES = "(roles?|users|groups|certs|map)/.+"

_RULES: dict[str, list[tuple[str, Optional[str]]]] = {
    "kv1": [(_WRITE + ".+", SECRET_WRITTEN), (_DELETE + ".+", "secret deleted")],
    "kv": [
        (_WRITE + "data/.+", SECRET_WRITTEN),
        (f"{_DELETE}data/.+|{_WRITE}delete/.+", "secret deleted"),
        (f"{_DELETE}metadata/.+|{_WRITE}destroy/.+", SECRET_DESTROYED),
        (_WRITE + "undelete/.+", "secret undeleted"),
        (_WRITE + "metadata/.+", METADATA_WRITTEN),
        (_WRITE + "config", "mount tuned"),
        (_WRITE + ".+", SECRET_WRITTEN),
        (_DELETE + ".+", "secret deleted"),
    ],
    "system": [
        ("read storage/raft/snapshot", SNAPSHOT),
        (_WRITE + "(policy|policies/[^/]+)/.+", "policy written"),
        (_DELETE + "(policy|policies/[^/]+)/.+", "policy deleted"),
        (_WRITE + "(mounts|auth)/.+/tune", "mount tuned"),
        (_WRITE + "(mounts|auth)/.+", MOUNT_ENABLED),
        (_DELETE + "(mounts|auth)/.+", MOUNT_DISABLED),
        (_WRITE + "remount", MOUNT_MOVED),
        (_WRITE + "audit/test", None),
        (_ANY + "audit/.+", AUDIT_CHANGED),
        (_WRITE + "namespaces/.+", "namespace written"),
        (_DELETE + "namespaces/.+", NAMESPACE_DELETED),
        (_WRITE + "(leases/)?revoke-(prefix|force)/.+", PREFIX_REVOKED),
        (_WRITE + "(leases/)?revoke(/.+)?", LEASE_REVOKED),
        (_WRITE + "rotate(/keyring|/root)?", KEYRING_ROTATED),
        (_WRITE + "wrapping/(un|re)wrap", TOKEN_UNWRAPPED),
        (_WRITE + "mfa/validate", LOGIN),
        (_WRITE + "(audit-hash|capabilities|tools/|wrapping/|(leases/)?renew|leases/lookup|step-down).*", None),
    ],
    "token": [
        (_WRITE + "revoke(-accessor|-self|-orphan)?", TOKEN_REVOKED),
        (_WRITE + "create(-orphan|/.+)?", TOKEN_CREATED),
        (_WRITE + "(lookup|renew|tidy).*", None),
    ],
    "approle": [
        (_ANY + "role/[^/]+/secret-id(-accessor)?/destroy/?", SECRET_ID_DESTROYED),
        (_WRITE + "role/[^/]+/(custom-)?secret-id/?", SECRET_ID_CREATED),
        (_WRITE + "role/[^/]+/secret-id(-accessor)?/lookup/?", None),
    ],
    "identity": [
        (f"{_DELETE}{_ENTITY}|{_WRITE}entity/batch-delete", ENTITY_DELETED),
        (_WRITE + _ENTITY, ENTITY_WRITTEN),
        (_WRITE + "(lookup/.+|oidc/introspect)", None),
        (_WRITE + ".+", "identity written"),
        (_DELETE + ".+", "identity deleted"),
    ],
    "transit": [
        (_WRITE + "keys/[^/]+/(rotate|import_version)", KEY_ROTATED),
        (_WRITE + "(keys/[^/]+(/import)?|restore.*)", "transit key written"),
        (_WRITE + "(encrypt|rewrap|datakey/[^/]+)/.+", KEY_USED),
        (_WRITE + "(decrypt|sign|verify|hmac|hash|random).*", None),
    ],
    "pki": [
        (_WRITE + "revoke(-with-key)?", CERTIFICATE_REVOKED),
        (_WRITE + "(issuer/[^/]+/|root/)?(issue|sign)([/-].+)?", CERTIFICATE_ISSUED),
        (_ANY + "(root|intermediate|issuers?|keys?|config/ca)(/.+)?", "CA changed"),
        (_WRITE + "ocsp.*", None),
    ],
    "ssh": [(_WRITE + "(sign|issue|verify|lookup).*", None)],
    "totp": [(_WRITE + "code/.+", None)],
    "cubbyhole": [(".*", None)],
    "auth": [
        (_WRITE + "login(/.+)?|(read|update) oidc/callback", LOGIN),
        (_WRITE + "oidc/auth_url", None),
        (_WRITE + _ROLES, "auth role written"),
        (_DELETE + _ROLES, "auth role deleted"),
    ],
    "": [
        (_WRITE + "(config/)?rotate-root(/.+)?", "root credential rotated"),
        (_WRITE + "rotate-role/.+", "static credential rotated"),
        ("(read|update) (creds|sts)/.+", LEASE_CREATED),
        (_WRITE + ".*", "other write"),
        (_DELETE + ".*", "other deletion"),
    ],
}
"""Patterns for ``OPERATION PATH`` below the mount, by the type of the mount. None marks a request without a change."""
_PATTERNS = {name: [(re.compile(text), kind) for text, kind in rules] for name, rules in _RULES.items()}


def classify(mount_type: str, operation: str, path: str, *, is_auth: bool) -> Optional[str]:
    """Return the kind of change that a request makes, or None. `path` is relative to the mount."""
    request = f"{operation} {path}"
    for name in (mount_type, "auth" if is_auth else None, ""):
        for pattern, kind in _PATTERNS.get(name, ()) if name is not None else ():
            if pattern.fullmatch(request):
                return kind
        if mount_type in ("kv", "kv1"):
            break
    return None


def can_withdraw(kind: str, path: str, *, is_auth: bool) -> bool:
    """Return whether a change can end access in a way that only an operator repeats. `path` is below the mount.

    A move counts, because it decides which mount a later request disables.
    """
    is_granting = not path.startswith("tidy") if is_auth else bool(_GRANTING.fullmatch(path))
    return kind in (*WITHDRAWING, MOUNT_MOVED) or (kind in SOMETIMES_WITHDRAWING and is_granting)
