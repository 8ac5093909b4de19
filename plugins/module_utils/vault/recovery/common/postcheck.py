# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the parts of a recovered cluster that are enabled but do not work, although the cluster reports good health.

To test a database connection, it closes and reopens that connection. A drill and a rehearsal skip this test.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import asdict
from typing import Any

from ....base.errors import VaultApiError, VaultError, VaultPermissionError, VaultProxyError
from ....base.times import parse_time
from ....base.untrusted import sanitize
from ....report.model import Fix
from ....vault_api.cli import format_command
from ....vault_api.client import VaultClient
from ....vault_api.mounts.audit import read_options
from ....vault_api.mounts.consistency import avoid_standby_reads
from ....vault_api.mounts.dead import is_dead
from ....vault_api.nodes.cluster import read_cluster
from ....vault_api.nodes.cluster_name import list_stale_names
from ....vault_api.nodes.health import read_health
from ....vault_api.nodes.operator import format_errors
from ....vault_api.products import OPENBAO, VAULT
from ....vault_api.server_log import hide_credentials
from ....vault_api.survey import Survey
from ...snapshot.chosen import ChosenSnapshot
from ...snapshot.manifest import DEPENDENCIES, known_dependencies
from ...snapshot.passport import get_passport, is_root_lease_path, secret_leases

STATIC_ROLES = {"database": "static-roles", "ldap": "static-role", "openldap": "static-role"}
"""The path that lists the static roles, by the type of the secrets engine."""
MAX_LEASE_LOOKUPS = 100
"""Maximum number of leases per path to check for expiry. Each lease needs one request."""

_UNSEAL = "Run 'bao namespace unseal NAME' with the key shares of the namespace."


class Postcheck:
    """The checks of one cluster. A check that cannot run raises no exception and is listed in `unchecked`.

    Args:
        survey: access to the cluster.
        snapshot: description of the restored snapshot. Empty after a quorum recovery.
        pod_product: VAULT or OPENBAO if the nodes are pods, or else "".

    Attributes:
        problems: one message for each part that does not work.
        fixes: ``advice`` and ``command`` of each step that only the operator can take.
        unchecked: the checks that could not run, with the reason.
        limits: those of `unchecked` that a healthy cluster and the kit's login have, too.
        leases: lease counts for each path: ``in_snapshot``, ``revoked``, and ``not_revoked`` (expired, but still
            present).
        static_roles: the path that rotates each static role. Its password is that of the snapshot.
        unlisted_devices: the audit devices, in the form of a manifest, if the snapshot's manifest lists none.
    """

    def __init__(self, survey: Survey, snapshot: ChosenSnapshot, pod_product: str = "") -> None:
        self._pod_product = pod_product
        self._survey, self._snapshot, self._passport = survey, snapshot, get_passport(snapshot)
        self.problems: list[str] = []
        self.fixes: list[dict[str, str]] = []
        self.unchecked: list[str] = []
        self.limits: list[str] = []
        self.leases: list[dict[str, Any]] = []
        self.static_roles: list[str] = []
        self.unlisted_devices: list[dict[str, str]] = []

    def run(self, started_at: int, namespaces: bool, databases: bool) -> dict[str, Any]:
        """Run all checks, and return the attributes.

        Args:
            started_at: Unix time of the start of the recovery. Leases issued later are not from the snapshot.
            namespaces: whether the product has namespaces with their own seal.
            databases: whether to reopen the database connections.
        """
        if not self._snapshot or "audit" in self._snapshot.get("key_counts", ()):
            with self._checking("audit devices"):
                self._check_audit_devices()
        if self._passport["sealed_namespaces"] or (namespaces and not self._snapshot):
            self._check_namespaces()
        mounts: list[dict[str, Any]] = []
        with self._checking("mounts and database connections"):
            mounts = self._list_mounts()
        if "namespaces" in self._snapshot.get("key_counts", ()) or (namespaces and not self._snapshot):
            mounts += self._list_child_mounts("")
        with self._checking("plugins of the mounts"):
            for mount in mounts:
                self._check_mount(mount)
        if self._snapshot and self._pod_product:
            self._check_reviewers(mounts)
        for path, count in secret_leases(self._passport).items():
            with self._checking(f"leases at {path}", may_be_denied=True):
                self._check_leases(path, count, started_at)
        for path in (mount["path"] for mount in mounts if databases and mount["type"] == "database"):
            with self._checking(f"connections of {path}"):
                self._check_connections(path)
        for mount in mounts if databases and self._snapshot else ():
            self._list_static_roles(mount["path"], mount["type"])
        fields = ("problems", "fixes", "unchecked", "limits", "leases", "static_roles", "unlisted_devices")
        return {name: getattr(self, name) for name in fields}

    def _list_static_roles(self, mount: str, kind: str) -> None:
        if kind in STATIC_ROLES and not mount.startswith("auth/") and "/auth/" not in mount:
            with self._checking(f"static roles at {mount}", may_be_denied=True):
                names = self._survey.keys(mount + STATIC_ROLES[kind])
                self.static_roles += [f"{mount}rotate-role/{name}" for name in names]

    def _add_limit(self, subject: str) -> None:
        self.unchecked.append(subject)
        self.limits.append(subject)

    @contextmanager
    def _checking(self, subject: str, *, may_be_denied: bool = False) -> Iterator[None]:
        """`may_be_denied` marks a request that a login which only reads, such as the kit's, need not be allowed."""
        try:
            yield
        except VaultPermissionError as error:
            add = self._add_limit if may_be_denied else self.unchecked.append
            add(f"{subject} (permission denied: {str(error).partition(' at ')[0]})")
        except VaultError as error:
            self.unchecked.append(f"{subject} ({hide_credentials(str(error))})")
        except (LookupError, TypeError, AttributeError, ValueError) as error:
            self.unchecked.append(f"{subject} (the response is invalid: {type(error).__name__})")

    def _check_audit_devices(self) -> None:
        devices = self._survey.read("sys/audit")
        if self._snapshot and not known_dependencies(self._snapshot.get("manifest") or {})["audit_devices"]:
            found = [{**read_options(one), "path": path, "type": one.get("type")} for path, one in devices.items()]
            self.unlisted_devices = sanitize(found, DEPENDENCIES["audit_devices"])
        # sys/audit also lists the devices that failed to start. Only a running device can compute a hash.
        for path in devices:
            try:
                self._survey.write(f"sys/audit-hash/{path}", input="check")
            except VaultApiError as error:
                self.problems.append(
                    f"The audit device {path} is enabled but not running ({format_errors(error)}). Fix its target on "
                    "every node, and restart Vault. Do not disable the device."
                )

    def _check_namespaces(self) -> None:
        try:
            if sealed := [f"The namespace {name} is sealed." for name in self._find_sealed("")]:
                self.problems.append(" ".join([*sealed, _UNSEAL]))
        except VaultError as error:
            if count := self._passport["sealed_namespaces"]:
                self.problems.append(f"Namespaces with their own seal: {count}. The restore sealed them. {_UNSEAL}")
            self.unchecked.append(f"namespaces that a restart may have sealed ({hide_credentials(str(error))})")

    def _find_sealed(self, parent: str) -> Iterator[str]:
        for name in self._survey.keys(f"{parent}sys/namespaces"):
            try:
                sealed = self._survey.read(f"{parent}sys/namespaces/{name}seal-status").get("sealed")
            except VaultApiError as error:
                # The namespace has no seal of its own.
                if error.status not in (400, 404) and "not sealable" not in str(error):
                    raise
                sealed = False
            if sealed:
                yield parent + name
            else:
                with self._checking(f"seals of the namespaces in {parent}{name}"):
                    yield from self._find_sealed(parent + name)

    def _list_mounts(self) -> list[dict[str, Any]]:
        recorded = known_dependencies(self._snapshot.get("manifest") or {})
        try:
            return self._survey.mounts()
        except (VaultPermissionError, VaultProxyError):
            if "mounts" in recorded["unreadable"]:
                raise
        # Fall back to the mounts in the manifest. Skip the database check, because it sends a write request, and paths
        # from a manifest are not trusted for writes.
        if any(mount["type"] == "database" for mount in recorded["mounts"]):
            self.unchecked.append("database connections (permission denied: GET sys/mounts or sys/auth)")
        return [mount for mount in recorded["mounts"] if mount["type"] != "database"]

    def _list_child_mounts(self, parent: str) -> list[dict[str, Any]]:
        """Return the mounts of all namespaces below this one, each with its full path."""
        mounts: list[dict[str, Any]] = []
        with self._checking(f"mounts in the child namespaces of {parent or 'the root namespace'}"):
            for name in self._survey.keys(f"{parent}sys/namespaces"):
                with self._checking(f"mounts in the namespace {parent}{name}"):
                    mounts += self._survey.mounts(parent + name)
                    mounts += self._list_child_mounts(parent + name)
        return mounts

    def _check_mount(self, mount: Mapping[str, Any]) -> None:
        try:
            if is_dead(self._survey, mount):
                self.problems.append(
                    f"The mount {mount['path']} is unavailable, because its plugin {mount['type']} is not running. "
                    "Install the plugin on every node, and reload the plugin. Do not disable the mount: that deletes "
                    "its data."
                )
        except VaultApiError as error:
            self.problems.append(f"The mount {mount['path']} fails: {hide_credentials(format_errors(error))}")

    def _check_reviewers(self, mounts: Sequence[Mapping[str, Any]]) -> None:
        """Vault does not show the token, and only an application's login could test it."""
        for mount in mounts:
            path, has_token = mount["path"], None
            if mount["type"] != "kubernetes" or not path.startswith("auth/"):
                continue
            with self._checking(f"token_reviewer_jwt of {path}", may_be_denied=True):
                has_token = self._has_reviewer_token(path)
            if has_token is False:
                continue
            read = format_command("read -format=json -field=data", f"{path}config", product=self._pod_product)
            write = format_command("write", f"{path}config", product=self._pod_product)
            # A write replaces the whole configuration, so the command repeats the other settings.
            fix = Fix(
                f"The mount {path} {'has' if has_token else 'may have'} a token_reviewer_jwt from the snapshot. If its "
                "service account was recreated, as with the namespace, every login there gets 403. In that case, save "
                "a new token of that account in FILE, and run:",
                read and f"{read} | {write} - token_reviewer_jwt=@FILE",
            )
            self.fixes.append(asdict(fix))

    def _has_reviewer_token(self, mount: str) -> bool | None:
        """Return None if the server is too old to report it."""
        try:
            return self._survey.read(f"{mount}config").get("token_reviewer_jwt_set")
        except VaultApiError as error:
            if error.status != 404:
                raise
            return False

    def _check_connections(self, mount: str) -> None:
        for name in self._survey.keys(f"{mount}config"):
            with self._checking(f"connection {mount}config/{name}"):
                try:
                    self._survey.write(f"{mount}reset/{name}")
                    self._check_verification(f"{mount}config/{name}")
                except VaultApiError as error:
                    self.problems.append(
                        f"The database connection {mount}config/{name} fails: "
                        f"{hide_credentials(format_errors(error))}. "
                        "If its password was rotated after the snapshot, set a new one in the database and in Vault."
                    )

    def _check_verification(self, path: str) -> None:
        """With verify_connection=false, a reset succeeds without the database. The kit's login cannot read that."""
        try:
            if self._survey.read(path).get("verify_connection") is False:
                self._add_limit(f"connection {path} (verify_connection is false)")
        except VaultPermissionError:
            self._add_limit(f"whether {path} has verify_connection, without which its reopening proves nothing")

    def _check_leases(self, path: str, count: int, started_at: int) -> None:
        if not is_root_lease_path(path):
            self._add_limit(f"{count} leases at {path}")
            return
        lease_ids = self._survey.lease_ids(path)
        leases = map(self._survey.lease, lease_ids[:MAX_LEASE_LOOKUPS])
        restored = [lease for lease in leases if lease and parse_time(lease["issue_time"]) <= started_at]
        skipped = len(lease_ids[MAX_LEASE_LOOKUPS:])
        revoked, expired = max(0, count - len(restored) - skipped), sum(lease["ttl"] <= 0 for lease in restored)
        self.leases.append({"path": path, "in_snapshot": count, "revoked": revoked, "not_revoked": expired})
        if skipped:
            self._add_limit(f"{skipped} more leases at {path}")
        if revoked:
            advice = f"{revoked} of {count} were revoked. The affected applications need new credentials."
            self.fixes.append(asdict(Fix(f"Leases at {path}: {advice}")))
        if expired:
            advice = f"{expired} of {count} are expired but not revoked yet. The cluster keeps trying to revoke them."
            self.fixes.append(asdict(Fix(f"Leases at {path}: {advice}")))


def check_cluster(
    client: VaultClient, nodes: Sequence[str], snapshot: ChosenSnapshot, started_at: str, databases: bool
) -> dict[str, Any]:
    """Return the result of `Postcheck.run` on the leader, and the problems of the nodes. Raises VaultError."""
    leader = client.for_listed_leader(nodes, 30) if nodes else avoid_standby_reads(client)
    is_openbao = read_health(client).product == OPENBAO
    product = OPENBAO if is_openbao else VAULT
    checks = Postcheck(Survey(leader, 60), snapshot, product if client.connection.kubernetes else "")
    result = checks.run(parse_time(started_at), namespaces=is_openbao, databases=databases)
    if nodes:
        states = read_cluster([VaultClient(client.for_node(url).connection) for url in nodes]).nodes
        result["fixes"] += [asdict(Fix(advice)) for advice in list_stale_names(states)]
    return result
