# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An intruder with an administrator's token, and the victim's cluster. This file uses no code of the collection."""

import base64
import json
import re
import secrets
from contextlib import suppress

from lab.seed import has_database

ADMINISTRATOR = 'path "*" { capabilities = ["create", "read", "update", "delete", "list", "sudo"] }'
READER = 'path "secret/data/app/*" { capabilities = ["read"] }'
PLANTED_URL = "http://127.0.0.1/planted.crl"
PRIZE = "secret/data/prize"
"""Only an administrator reads this, until the intruder has changed a policy."""
TEXT = base64.b64encode(b"pay 100").decode()

_AREAS = re.compile(
    r"/(auth/(token/(create|roles)|approle/role|people/users)|identity/(entity|group|oidc/(key|role))"
    r"|sys/policies/(acl|password)|transit/keys|ca/(roles|issue)|database/(roles|creds)|ssh/roles)\b"
)
# A random value there could make the server contact an outside system. The other paths only destroy.
_UNTOUCHED_FIELDS = re.compile(r"url|uri|host|plugin|^id$|statements|^type$|token_type|cidr|num_uses|wrap|ttl|period")
_UNTOUCHED_PATHS = re.compile(r"import|trim|destroy|delete|merge|/id/|csr|certificate|cidr|num-uses|ttl|period|bind-")


class Victim:
    """The cluster, and its ordinary clients."""

    def __init__(self, cluster, audit_file):
        self.cluster, self.password, self.audit_file = cluster, secrets.token_hex(8), audit_file
        for kind, path in (("transit", "transit"), ("pki", "ca"), ("ssh", "ssh")):
            self.write(f"sys/mounts/{path}", type=kind)
        self.write("sys/auth/people", type="userpass")
        self.write("sys/policies/acl/administrator", policy=ADMINISTRATOR)
        self.write("sys/policies/acl/app", policy=READER)
        self.write("auth/people/users/alice", password=self.password, token_policies=["app"])
        self.write("auth/approle/role/web", token_policies=["app"])
        self.role_id = self.read("auth/approle/role/web/role-id")["role_id"]
        self.secret_id = self.write("auth/approle/role/web/secret-id")["secret_id"]
        self.write("ca/root/generate/internal", common_name="CA", key_type="ec", ttl="700h")
        self.write("ca/roles/web", allow_any_name=True, key_type="ec", ttl="1h")
        self.write("transit/keys/web", type="ecdsa-p256")
        self.write("transit/keys/hidden")
        self.write("ssh/config/ca", key_type="ed25519")
        self.write("auth/approle/role/open", bind_secret_id=False, secret_id_bound_cidrs="192.0.2.9/32")
        self.write("identity/group", name="web", policies=["app"])
        self.write(PRIZE, data={"value": secrets.token_hex(8)})
        for name in ("web", "old"):
            self.write(f"secret/data/app/{name}", data={"password": secrets.token_hex(8), "username": "web"})
            self.write(f"kv1/{name}", password=secrets.token_hex(8))
        self.write("secret/data/app/old", data={"password": secrets.token_hex(8), "username": "web"})
        for name in ("overwritten", "purged", "recreated"):
            self.write(f"secret/data/lost/{name}", data={"password": secrets.token_hex(8)})
        self.write("kv1/purged", password=secrets.token_hex(8))
        self.write("kv1/retired", password=secrets.token_hex(8))
        for name in ("purged", "recreated"):
            self.write(f"transit/keys/{name}")
        self.write("auth/approle/role/deploy", token_policies=["administrator"])
        self.write(
            "kv1/deploy",
            **self.read("auth/approle/role/deploy/role-id"),
            **self.write("auth/approle/role/deploy/secret-id"),
        )
        self.write("auth/people/users/gus", password=self.password)
        self.robot = self.write("identity/entity", name="robot", policies=["administrator"])["id"]
        self.gus = self.send("POST", "auth/people/login/gus", "", password=self.password)["auth"]["entity_id"]
        assert all(self.use())
        self.administrator = self.send("POST", "auth/token/create-orphan", policies=["administrator"])["auth"]

    def send(self, method, path, token=None, /, **body):
        """Return the response, or nothing for a refusal."""
        token = self.cluster.root_token if token is None else token
        response = self.cluster.leader().request(method, path, token=token, json=body if method == "POST" else None)
        return (response.json() if response.content else {"data": {}}) if response.ok else {}

    def write(self, path, /, **body):
        return self.send("POST", path, **body)["data"]

    def read(self, path):
        return self.send("GET", path).get("data")

    def use(self):
        """Return whether each ordinary client can log in and read its secret."""
        logins = (
            self.send("POST", "auth/people/login/alice", "", password=self.password),
            self.send("POST", "auth/approle/login", "", role_id=self.role_id, secret_id=self.secret_id),
        )
        return [bool(one and self.send("GET", "secret/data/app/web", one["auth"]["client_token"])) for one in logins]


class Intruder:
    """Keeps each credential and each value that a response has had."""

    def __init__(self, victim, random):
        self.victim, self._random, self._token = victim, random, victim.administrator["client_token"]
        self.tokens, self.logins, self.values, self.serials, self.accounts = {self._token}, [], set(), set(), []
        self.signatures, self.accepted = [], 0

    def call(self, method, path, /, **body):
        response = self.victim.send(method, path, self._token, **body)
        data = response.get("data") or {}
        self.accepted += bool(response)
        if response.get("auth"):
            self.tokens.add(response["auth"]["client_token"])
        if response and "password" in body and (user := re.match("auth/(.+)/users/([^/]+)", path)):
            self.logins.append((f"auth/{user[1]}/login/{user[2]}", {"password": body["password"]}))
        if method == "POST" and (secret_id := data.get("secret_id")):
            role_id = self.call("GET", f"{path.rpartition('/')[0]}/role-id")["role_id"]
            self.logins.append(("auth/approle/login", {"role_id": role_id, "secret_id": secret_id}))
        if "private_key" in data:
            self.serials.add(data["serial_number"])
        if response.get("lease_id") and "password" in data:
            self.accounts.append(data)
        return data

    def plant_known_doors(self):
        accessor = self.call("GET", "sys/auth")["people/"]["accessor"]
        self.call("POST", "auth/token/create-orphan", policies=["administrator"], period="1h")
        self.call("POST", "auth/approle/role/web/secret-id")
        self.call("POST", "auth/people/users/alice/password", password="of-the-intruder")
        self.call("POST", "sys/policies/acl/app", policy=f'{READER}\npath "{PRIZE}" {{ capabilities = ["read"] }}')
        self.call("POST", "sys/auth/door", type="userpass")
        self.call("POST", "auth/door/users/root", password="door", token_policies=["administrator"])
        self.call("POST", "auth/people/users/it's me", password="door")
        self.call("POST", "auth/people/users/support", password="door")
        entity = self.call("POST", "identity/entity", name="support")["id"]
        self.call("POST", "identity/entity-alias", name="support", canonical_id=entity, mount_accessor=accessor)
        self.call("POST", "identity/group/name/web", member_entity_ids=[entity], policies=["administrator"])
        (alias,) = self.call("GET", f"identity/entity/id/{self.victim.gus}")["aliases"]
        self.call("POST", f"identity/entity-alias/id/{alias['id']}", canonical_id=self.victim.robot)
        self.call("POST", "ca/issue/web", common_name="intruder")
        self.call("POST", "ca/config/urls", crl_distribution_points=[PLANTED_URL])
        self.call("POST", "sys/mounts/secret/tune", audit_non_hmac_response_keys=["password"], max_lease_ttl="9000h")
        if has_database(self.victim.cluster):
            self.call("GET", "database/creds/readonly")
        self.call("POST", "transit/keys/web/config", exportable=True)
        assert self.call("GET", "transit/export/signing-key/web")["keys"]
        # The exported key could make this signature at any later time.
        self.signatures.append(self.call("POST", "transit/sign/web", input=TEXT)["signature"])

    def hide_traces(self):
        """Export a key, and restore it without its flags. Change a policy, and change it back."""
        self.call("POST", "transit/keys/hidden/config", exportable=True, allow_plaintext_backup=True)
        backup = json.loads(base64.b64decode(self.call("GET", "transit/backup/hidden")["backup"]))
        backup["policy"].update(exportable=False, allow_plaintext_backup=False)
        self.call(
            "POST", "transit/restore/hidden", backup=base64.b64encode(json.dumps(backup).encode()).decode(), force=True
        )
        for text in (f"{ADMINISTRATOR}\n", ADMINISTRATOR):
            self.call("POST", "sys/policies/acl/administrator", policy=text)
        self.call("GET", "auth/approle/role/open/role-id")

    def destroy_values(self):
        for name in ("purged", "recreated"):
            self.call("DELETE", f"secret/metadata/lost/{name}")
        for name in ("overwritten", "recreated"):
            self.call("POST", f"secret/data/lost/{name}", data={"password": "of-the-intruder"})
        self.call("DELETE", "kv1/purged")
        for name in ("purged", "recreated"):
            self.call("POST", f"transit/keys/{name}/config", exportable=True, deletion_allowed=True)
            self.call("DELETE", f"transit/keys/{name}")
        self.call("POST", "transit/keys/recreated")
        self.call("POST", "secret/config", max_versions=20)
        for name, value in (("max_versions", 1), ("cas_required", True), ("delete_version_after", "1h")):
            self.call("POST", f"secret/metadata/trap/{name}", **{name: value})

    def steal_values(self):
        self._stolen_login = self.call("GET", "kv1/deploy")
        paths = ("secret/data/app/web", "secret/data/app/old", "secret/data/app/old?version=1", "kv1/web", "kv1/old")
        for data in (self.call("GET", path) for path in paths):
            self.values.add(data.get("data", data)["password"])

    def call_at_random(self, count):
        """Send requests from the server's own description, with random names and values."""
        openapi = self.victim.send("GET", "sys/internal/specs/openapi", self._token)
        paths = [
            (path, item) for path, item in sorted(openapi["paths"].items()) if "post" in item and _AREAS.match(path)
        ]
        paths = [(path, item) for path, item in paths if not _UNTOUCHED_PATHS.search(path)]
        for path, item in self._random.choices(paths, k=count):
            fields = {}
            with suppress(KeyError):
                reference = item["post"]["requestBody"]["content"]["application/json"]["schema"]["$ref"]
                fields = openapi["components"]["schemas"][reference.rpartition("/")[2]]["properties"]
            chosen = [
                name for name in sorted(fields) if "polic" in name or name == "password" or self._random.random() < 0.15
            ]
            body = {name: self._choose(name, fields[name]) for name in chosen if not _UNTOUCHED_FIELDS.search(name)}
            self.call("POST", re.sub(r"\{\w+\}", lambda _match: self._choose_name(), path[1:]), **body)

    def _choose_name(self):
        return self._random.choice(["web", "alice", "backup", "ci"])

    def _choose(self, name, schema):
        if name == "policy":
            return ADMINISTRATOR
        if name.endswith("policies"):
            return ["administrator"]
        word = "".join(self._random.choices("abcdefgh", k=8))
        values = {"boolean": self._random.random() < 0.5, "integer": self._random.randint(1, 9), "array": [word]}
        return self._random.choice(schema["enum"]) if schema.get("enum") else values.get(schema.get("type"), word)

    def log_in(self):
        """Use each login, and keep the tokens."""
        for path, body in self.logins:
            if response := self.victim.send("POST", path, "", **body):
                self.tokens.add(response["auth"]["client_token"])

    def come_back(self):
        """After the period, use the logins, a moved alias, and a login from a stolen secret."""
        self.log_in()
        for path, body in (
            ("people/login/gus", {"password": self.victim.password}),
            ("approle/login", self._stolen_login),
        ):
            self.tokens.add(self.victim.send("POST", f"auth/{path}", "", **body)["auth"]["client_token"])

    def list_working(self, postgres):
        """Return each credential that still works, and each stolen value that is current."""
        victim = self.victim
        found = [path for path, body in self.logins if victim.send("POST", path, "", **body)]
        found += [
            data["path"]
            for one in self.tokens
            if (data := victim.send("GET", "auth/token/lookup-self", one).get("data"))
        ]
        found += ["a token" for token in self.tokens if victim.send("GET", PRIZE, token)]
        found += [serial for serial in self.serials if not victim.read(f"ca/cert/{serial}")["revocation_time"]]
        for signature in self.signatures:
            found += ["a signature"] * bool(victim.send("POST", "transit/verify/web", input=TEXT, signature=signature))
        found += ["a URL in certificates"] * (PLANTED_URL in str(victim.read("ca/config/urls")))
        roles = postgres.query("SELECT rolname FROM pg_roles")
        found += [account["username"] for account in self.accounts if [account["username"]] in roles]
        paths = [f"{mount}{name}" for mount in ("secret/data/app/", "kv1/") for name in ("web", "old", "copy")]
        return found + [path for path in paths for value in self.values if value in str(victim.read(path))]
