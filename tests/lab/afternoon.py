# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A scripted afternoon on a real cluster, with its own journal of the changes that a recovery will lose."""

from __future__ import annotations

import json
import re
import secrets
import textwrap
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.canary.job import Run
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.canary.settings import Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.download import take_snapshot
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.approle import SNAPSHOT_POLICY

from .canary import enable_audit
from .playbook import ROOT, Origin
from .search import SearchServer
from .seed import create_approle
from .vault import VaultCluster

APP = "auth/approle/role/app"
VALUE = secrets.token_hex(12)
TOKENS = ("by-accessor", "by-value", "self", "unused", "orphaning", "by-intruder", "kept", "custodes-agent")


def run_canary(cluster: VaultCluster, token: str, directory: Path, **options: Any) -> dict[str, Any]:
    """Run the canary once, and return its report."""
    login = {"url": cluster.leader().address, "ca_cert": str(cluster.ca_file), "auth_method": "token", "token": token}
    config = {"vault": {**login, "proxies": {}}, "read_path": "secret/custodes-canary/read"}
    settings = Settings.from_config({**config, "state_directory": str(directory), **options})
    return Run(settings, VaultClient(settings.connection)).execute()


def read_review_policy() -> str:
    """Return the policy that the guide shows."""
    text = (ROOT / "docs/guides/lost-window.md").read_text()
    return textwrap.dedent(re.findall(r"(?s)# lost-window\.hcl\n(.*?)```", text)[0])


def wrap(lines: Iterable[str]) -> Iterator[dict[str, str]]:
    """Yield the lines as the records that the log pipeline sends to a search server."""
    return ({"@timestamp": json.loads(line)["time"], "log": line, "file": "/var/log/vault/audit.log"} for line in lines)


def index(server: SearchServer, name: str, lines: Iterable[str]) -> None:
    """Store audit lines in an index."""
    body = "".join(f'{{"index":{{}}}}\n{json.dumps(record)}\n' for record in wrap(lines))
    assert not server.request("POST", f"/{name}/_bulk?refresh=true", body)["errors"]


class Afternoon:
    """A cluster with an audit log, and objects to change.

    Attributes:
        journal: the kind and the path of each change after the snapshot.
        tokens, secret_ids, entities, certificates: the responses that created the objects, by their fates.
    """

    def __init__(self, origin: Origin) -> None:
        self.origin, self.cluster = origin, origin.cluster
        self.log = enable_audit(self.cluster, self.cluster.directory)
        self.has_namespaces = self.cluster.server.product != "Vault"
        self.journal: list[tuple[str, str]] = []
        self.connection = Connection(self.cluster.addresses[0], str(self.cluster.ca_file), proxies={})
        self._root = VaultClient(self.connection, origin.root_token)
        for mount in ("pki", "transit", "retired"):
            self.send(f"sys/mounts/{mount}", type="kv" if mount == "retired" else mount)
        self.send("pki/root/generate/internal", common_name="root", key_type="ec", ttl="100h")
        self.send("pki/config/crl", auto_rebuild=True)
        self.send("pki/roles/web", allow_any_name=True, key_type="ec")
        for path in ("transit/keys/orders", APP, "auth/approle/role/old", "identity/group/name/admins"):
            self.send(path)
        self.send("sys/policies/acl/old", policy="# none")
        for path in ("secret/data/custodes-canary/read", "secret/data/recreated", "secret/data/gone", "kv1/gone"):
            self.send(path, data={"value": VALUE})
        client = self.cluster.client()
        self.backup = create_approle(client, "nightly", "nightly", SNAPSHOT_POLICY)
        self.reviewer = create_approle(client, "reviewer", "lost-window", read_review_policy())
        self.intruder = self.send("auth/token/create", display_name="mallory", policies=["root"])["client_token"]
        self.tokens = {name: self.send("auth/token/create", display_name=name, policies=["default"]) for name in TOKENS}
        for name in ("by-value", "orphaning"):
            self.send("auth/token/lookup-self", "GET", self.tokens[name]["client_token"])
        self.secret_ids = {name: self.send(f"{APP}/secret-id") for name in ("by-accessor", "by-value", "kept")}
        names = ("by-id", "by-name", "by-body", "enabled-again", "kept")
        self.entities = {name: self.send(f"identity/entity/name/{name}")["id"] for name in names}
        self.certificates = {name: self._issue() for name in ("by-serial", "by-hyphens", "by-pem", "kept")}
        if self.has_namespaces:
            self.send("sys/namespaces/team")
            self.tokens["team-kept"] = self.send("team/auth/token/create", policies=["default"])
            self.tokens["team"] = self.send("team/auth/token/create", display_name="team", policies=["default"])
        if origin.seed.dynamic_canaries:
            self.send("database/config/postgres", allowed_roles="*")

    def send(self, path: str, method: str = "POST", as_token: str = "", **body: Any) -> Any:
        """Send a request. Return the ``auth`` of the response, or its data with the lease ID."""
        client = VaultClient(self.connection, as_token) if as_token else self._root
        response = client.request(method, path, **({"json": body} if body else {}))
        return response.get("auth") or {"lease_id": response.get("lease_id"), **(response.get("data") or {})}

    def change(self, kind: str, path: str, method: str = "POST", as_token: str = "", **body: Any) -> Any:
        """Send a request, and record it in the journal."""
        self.journal.append((kind, re.sub(r"^secret/(data|metadata|delete|undelete|destroy)/", "secret/", path)))
        return self.send(path, method, as_token, **body)

    def _issue(self) -> Any:
        return self.send("pki/issue/web", common_name="web.example.com", ttl="10h")

    def back_up(self, directory: Path) -> Path:
        """Take a snapshot with the backup's policy, just after a write."""
        token = self.send("auth/approle/login", role_id=self.backup.role_id, secret_id=self.backup.secret_id)
        self.send("secret/data/app/api", data={"value": VALUE})
        directory.mkdir(mode=0o700)
        path = take_snapshot(VaultClient(self.connection, token["client_token"]), directory, 60).path
        self.send("auth/token/revoke-self", "POST", token["client_token"])
        return path

    def change_data(self) -> None:
        """Change secrets, policies, mounts and keys. Send requests that change nothing, too."""
        change, data = self.change, {"value": VALUE}
        # Vault quotes an unknown field in a warning.
        change("secret written", "secret/data/app/api", data=data, **{"No token found with this accessor": ""})
        change("secret destroyed", "secret/metadata/recreated", "DELETE")
        change("secret written", "secret/data/recreated", data=data)
        change("secret deleted", "secret/data/gone", "DELETE")
        change("secret undeleted", "secret/undelete/gone", versions=[1])
        change("secret destroyed", "secret/destroy/gone", versions=[1])
        change("secret metadata written", "secret/metadata/app/api", max_versions=5)
        change("secret written", "kv1/data/like-version-2", **data)
        change("secret deleted", "kv1/gone", "DELETE")
        change("policy written", "sys/policies/acl/new", policy="# none")
        change("policy deleted", "sys/policies/acl/old", "DELETE")
        change("auth role written", APP, token_ttl=600)
        change("auth role deleted", "auth/approle/role/old", "DELETE")
        change("mount enabled", "sys/mounts/new", type="kv")
        change("secret written", "new/one", **data)
        change("mount tuned", "sys/mounts/kv1/tune", description="changed")
        change("mount disabled", "sys/mounts/retired", "DELETE")
        change("transit key written", "transit/keys/new")
        self.send("transit/encrypt/orders", plaintext="AA==")
        change("transit key rotated", "transit/keys/orders/rotate")
        change("newer transit key version used", "transit/encrypt/orders", plaintext="AA==")
        change("encryption key rotated", "sys/rotate")
        change("CA changed", "pki/keys/generate/internal", key_type="ec")
        change("other write", "pki/roles/web", allow_any_name=True, key_type="ec")
        change("identity written", "identity/group/name/admins", policies=["new"])
        change("identity deleted", "identity/group/name/admins", "DELETE")
        change("entity written", "identity/entity/name/new")
        change("entity deleted", "identity/entity/name/new", "DELETE")
        if self.origin.seed.dynamic_canaries:
            lease = change("lease created", "database/creds/readonly", "GET")["lease_id"]
            change("lease revoked", "sys/leases/revoke", lease_id=lease)
            change("leases revoked by prefix", "sys/leases/revoke-prefix/database/creds/readonly")
        if self.has_namespaces:
            change("namespace written", "sys/namespaces/other")
            change("policy written", "team/sys/policies/acl/new", policy="# none")
        else:
            change("audit device changed", "sys/audit/later", type="file", options={"file_path": "discard"})
        node, token = self.cluster.nodes[0], self.tokens["kept"]["client_token"]
        assert node.request("POST", "secret/data/denied", token=token, json={"data": data}).status_code == 403
        assert node.request("POST", "secret/data/invalid", token=self.origin.root_token, json={}).status_code == 400
        self.send("auth/token/revoke-accessor", accessor="unknown")

    def withdraw_access(self) -> None:
        """Withdraw access in every way that the API has."""
        change, tokens, entities, certificates = self.change, self.tokens, self.entities, self.certificates
        for name in ("by-accessor", "custodes-agent"):
            change("token revoked", "auth/token/revoke-accessor", accessor=tokens[name]["accessor"])
        # A client tries to pass another accessor off as that of its own token.
        forged = {"token": tokens["by-value"]["client_token"], "accessor": tokens["kept"]["accessor"]}
        self.send("auth/token/lookup-accessor", **forged)
        for name in ("by-value", "unused"):
            change("token revoked", "auth/token/revoke", token=tokens[name]["client_token"])
        change("token revoked", "auth/token/revoke-orphan", token=tokens["orphaning"]["client_token"])
        change("token revoked", "auth/token/revoke-self", "POST", tokens["self"]["client_token"])
        accessor = tokens["by-intruder"]["accessor"]
        change("token revoked", "auth/token/revoke-accessor", "POST", self.intruder, accessor=accessor)
        if self.has_namespaces:
            change("token revoked", "team/auth/token/revoke-accessor", accessor=tokens["team"]["accessor"])
        brief = change("token created", "auth/token/create", policies=["default"])
        change("token revoked", "auth/token/revoke-accessor", accessor=brief["accessor"])
        issued = change("secret ID created", f"{APP}/secret-id")["secret_id"]
        change("login", "auth/approle/login", role_id=self.send(f"{APP}/role-id", "GET")["role_id"], secret_id=issued)
        kind, accessor = "secret ID destroyed", self.secret_ids["by-accessor"]["secret_id_accessor"]
        change(kind, f"{APP}/secret-id-accessor/destroy", secret_id_accessor=accessor)
        change(kind, f"{APP}/secret-id/destroy", secret_id=self.secret_ids["by-value"]["secret_id"])
        change(kind, "auth/approle/role/nightly/secret-id/destroy", secret_id=self.backup.secret_id)
        change("entity disabled", f"identity/entity/id/{entities['by-id']}", disabled=True)
        # The command line sends every value as a string.
        change("entity disabled", "identity/entity/name/by-name", disabled="true")
        change("entity disabled", "identity/entity", id=entities["by-body"], disabled=True)
        change("entity disabled", "identity/entity/name/enabled-again", disabled=True)
        change("entity enabled", "identity/entity", id=entities["enabled-again"], disabled="false")
        kind, serial = "certificate revoked", certificates["by-hyphens"]["serial_number"]
        change(kind, "pki/revoke", serial_number=certificates["by-serial"]["serial_number"])
        change(kind, "pki/revoke", serial_number=serial.replace(":", "-"))
        change(kind, "pki/revoke", certificate=certificates["by-pem"]["certificate"] + "\n")
        self.journal.append(("certificate issued", "pki/issue/web"))
        change(kind, "pki/revoke", serial_number=self._issue()["serial_number"])

    def list_valid(self) -> set[str]:
        """Return the objects that grant access, as ``TYPE FATE``."""
        namespaces = ("", "team/") if self.has_namespaces else ("",)
        accessors = [key for one in namespaces for key in self.send(f"{one}auth/token/accessors", "LIST")["keys"]]
        accessors += self.send(f"{APP}/secret-id", "LIST")["keys"]
        certificates = {
            name: self.send(f"pki/cert/{x['serial_number']}", "GET") for name, x in self.certificates.items()
        }
        entities = {name: self.send(f"identity/entity/id/{key}", "GET") for name, key in self.entities.items()}
        return {
            *(f"token {name}" for name, one in self.tokens.items() if one["accessor"] in accessors),
            *(f"secret ID {name}" for name, one in self.secret_ids.items() if one["secret_id_accessor"] in accessors),
            *(f"entity {name}" for name, one in entities.items() if not one["disabled"]),
            *(f"certificate {name}" for name, one in certificates.items() if not one["revocation_time"]),
        }
