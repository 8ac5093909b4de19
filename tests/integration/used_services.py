# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Services of a cluster, their mishaps, and their use by clients. This file uses no code of the collection.

Each service has its own mounts, identities and outside accounts, so that one restore can cover many cases.
"""

import base64
import json
import re
import secrets
from enum import IntEnum
from functools import partial

import requests
from cryptography import x509
from lab.processes import LabError
from lab.slapd import SERVICES, SUFFIX


class Kind(IntEnum):
    """The kinds of mishaps, in the order in which they happen to one service."""

    ROTATION = 1
    CHANGE = 2
    DELETION = 3
    """Deletes an object without a secret."""
    LOSS = 4
    """Deletes an object with its secret. After a rotation, no copy would have the valid one."""


def mishap(kind):
    def mark(method):
        method.kind = kind
        return method

    return mark


class UnsupportedError(Exception):
    """The server lacks a mount type or a path."""


class Estate:
    """The cluster with its outside systems. `secrets` has every secret that the test has seen."""

    def __init__(self, cluster, postgres, slapd):
        self.postgres, self.slapd, self.secrets = postgres, slapd, set()
        self._url, self._root_token = f"{cluster.leader().address}/v1", cluster.root_token
        self._session = requests.Session()
        self._session.trust_env, self._session.verify = False, str(cluster.ca_file)

    def send(self, method, path, token=None, **options):
        headers = {"X-Vault-Token": self._root_token if token is None else token}
        return self._session.request(method, f"{self._url}/{path}", headers=headers, timeout=60, **options)

    def attempt(self, method, path, token=None, **options):
        """Return the body of the response, or {} if the server refuses."""
        response = self.send(method, path, token, **options)
        return response.json() if response.ok and response.content else {}

    def require(self, method, path, **options):
        response = self.send(method, path, **options)
        if re.search("unsupported path|plugin not found", response.text):
            raise UnsupportedError(f"This server lacks {path}: {response.text.strip()}")
        assert response.ok, f"{method} {path}: {response.text}"
        return (response.json().get("data") or {}) if response.content else {}

    def read(self, path):
        return self.require("GET", path)

    def write(self, path, /, **body):
        return self.require("POST", path, json=body)

    def delete(self, path):
        self.require("DELETE", path)

    def enable_method(self, name, kind):
        """Return the accessor."""
        self.write(f"sys/auth/{name}", type=kind)
        return self.read("sys/auth")[f"{name}/"]["accessor"]

    def log_in(self, path, **body):
        return self.attempt("POST", path, "", json=body).get("auth") or {}

    def make_password(self):
        return self.remember(f"p{secrets.token_hex(12)}")

    def remember(self, secret):
        self.secrets.add(secret)
        return secret


class Service:
    """`create` sets it up. `use` returns, for each thing that its clients do, whether that works.

    Attributes:
        path: the main object.
        excused: the uses that no restore can repair, each with the object that the run must then name.
    """

    def __init__(self, estate, name):
        self.estate, self.name, self.excused = estate, name, {}

    @classmethod
    def list_mishaps(cls, *kinds):
        return [name for name in dir(cls) if getattr(getattr(cls, name), "kind", None) in kinds]

    def hold_credentials(self):
        """Fetch credentials as a client would. Return functions that try them later."""
        return {}


class BoundService(Service):
    """Vault has an account in slapd. `path` is the setting with its password."""

    def create_account(self, suffix=""):
        self.account, password = f"cn={self.name}{suffix},{SERVICES}", self.estate.make_password()
        self.estate.slapd.add_account(self.account, password)
        return {"binddn": self.account, "bindpass": password}

    def create_units(self):
        self.base = f"ou={self.name},{SUFFIX}"
        self.people = f"ou=people,{self.base}"
        for unit in (self.base, self.people):
            self.estate.slapd.add_unit(unit)

    @mishap(Kind.ROTATION)
    def new_password(self):
        password = self.estate.make_password()
        self.estate.slapd.set_password(self.account, password)
        self.estate.write(self.path, bindpass=password)

    @mishap(Kind.ROTATION)
    def new_account(self):
        self.estate.slapd.set_password(self.account, self.estate.make_password())
        self.estate.write(self.path, **self.create_account("-next"))


class LdapMethod(BoundService):
    """A person gets one policy from the method's group, and one from an external identity group."""

    def create(self):
        estate, name = self.estate, self.name
        self.mount, self.path, self.group = f"auth/{name}", f"auth/{name}/config", f"identity/group/name/{name}"
        accessor = estate.enable_method(name, "ldap")
        self.create_units()
        self.password, person, groups = estate.make_password(), f"cn=alice,{self.people}", f"ou=groups,{self.base}"
        estate.slapd.add_account(person, self.password)
        estate.slapd.add_unit(groups)
        estate.slapd.add_group(f"cn=staff,{groups}", person)
        estate.write(self.path, url=estate.slapd.url, userdn=self.people, groupdn=groups, **self.create_account())
        estate.write(f"{self.mount}/groups/staff", policies=["mapped"])
        group = estate.write("identity/group", name=name, type="external", policies=["external"])["id"]
        estate.write("identity/group-alias", name="staff", canonical_id=group, mount_accessor=accessor)

    def use(self):
        login = self.estate.log_in(f"{self.mount}/login/alice", password=self.password)
        policies = login.get("policies", [])
        return {"login": bool(login), **{f"policy {name}": name in policies for name in ("mapped", "external")}}

    @mishap(Kind.ROTATION)
    def rotate_root(self):
        self.estate.write(f"{self.path}/rotate-root")

    @mishap(Kind.CHANGE)
    def break_groupdn(self):
        self.estate.write(self.path, groupdn=self.people)

    @mishap(Kind.CHANGE)
    def break_userdn(self):
        self.estate.write(self.path, userdn=SERVICES)

    @mishap(Kind.CHANGE)
    def drop_mapped_policy(self):
        self.estate.write(f"{self.mount}/groups/staff", policies=["other"])

    @mishap(Kind.CHANGE)
    def drop_external_policy(self):
        self.estate.write(self.group, type="external", policies=[])

    @mishap(Kind.DELETION)
    def delete_mapping(self):
        self.estate.delete(f"{self.mount}/groups/staff")

    @mishap(Kind.DELETION)
    def delete_external_group(self):
        self.estate.delete(self.group)

    @mishap(Kind.LOSS)
    def delete_mount(self):
        self.estate.delete(f"sys/{self.mount}")


class LdapEngine(BoundService):
    """A dynamic and a static role."""

    def create(self):
        estate, name = self.estate, self.name
        self.path, self.role = f"{name}/config", f"{name}/role/app"
        estate.write(f"sys/mounts/{name}", type="ldap")
        self.create_units()
        estate.write(self.path, url=estate.slapd.url, userdn=self.people, **self.create_account())
        self.write_role("userPassword")
        self.static = f"cn=batch,{self.people}"
        estate.slapd.add_account(self.static, estate.make_password())
        estate.write(f"{name}/static-role/batch", dn=self.static, username="batch", rotation_period="24h")

    def write_role(self, attribute):
        dn = f"dn: cn={{{{.Username}}}},{self.people}\n"
        creation = f"{dn}objectClass: person\nsn: App\n{attribute}: {{{{.Password}}}}\n"
        self.estate.write(self.role, creation_ldif=creation, deletion_ldif=f"{dn}changetype: delete\n")

    def use(self):
        issued, works = self.estate.attempt("GET", f"{self.name}/creds/app"), False
        if issued:
            dn = f"cn={issued['data']['username']},{self.people}"
            works = self.estate.slapd.accepts(dn, issued["data"]["password"])
            self.estate.write("sys/leases/revoke", lease_id=issued["lease_id"], sync=True)
        return {"dynamic account": works, "static account": any(one() for one in self.hold_credentials().values())}

    def hold_credentials(self):
        static = self.estate.attempt("GET", f"{self.name}/static-cred/batch")
        if not static:
            return {}
        password = self.estate.remember(static["data"]["password"])
        return {"fetched static password": partial(self.estate.slapd.accepts, self.static, password)}

    @mishap(Kind.ROTATION)
    def rotate_root(self):
        self.estate.write(f"{self.name}/rotate-root")

    @mishap(Kind.ROTATION)
    def rotate_static_role(self):
        self.estate.write(f"{self.name}/rotate-role/batch")

    @mishap(Kind.CHANGE)
    def demand_starttls(self):
        self.estate.write(self.path, starttls=True)

    @mishap(Kind.CHANGE)
    def break_role(self):
        self.write_role("description")

    @mishap(Kind.DELETION)
    def delete_role(self):
        self.estate.delete(self.role)

    @mishap(Kind.LOSS)
    def delete_config(self):
        self.estate.delete(self.path)

    @mishap(Kind.LOSS)
    def delete_mount(self):
        self.estate.delete(f"sys/mounts/{self.name}")


class RotatedLdapEngine(LdapEngine):
    """Already in the snapshot, only Vault knows the bind password."""

    def create(self):
        super().create()
        self.rotate_root()


class InlineDatabase(Service):
    """A PostgreSQL connection with the password inside its URL."""

    def create(self):
        estate, name = self.estate, self.name
        self.path, self.role = f"{name}/config/main", f"{name}/roles/app"
        estate.write(f"sys/mounts/{name}", type="database")
        plugin = "postgresql-database-plugin"
        estate.write(self.path, plugin_name=plugin, allowed_roles=["app"], **self.create_account())
        self.write_role("LOGIN")

    def create_account(self, suffix=""):
        self.account = self.name.replace("-", "_") + suffix
        self.estate.postgres.query(f"CREATE ROLE {self.account} LOGIN CREATEROLE")
        return self.describe_login(self.set_password())

    def set_password(self):
        password = self.estate.make_password()
        self.estate.postgres.query(f"ALTER ROLE {self.account} PASSWORD '{password}'")
        return password

    def describe_login(self, password):
        url = self.estate.postgres.connection_url
        return {"connection_url": url.replace("{{username}}:{{password}}", f"{self.account}:{password}")}

    def write_role(self, option):
        creation = f"CREATE ROLE \"{{{{name}}}}\" {option} PASSWORD '{{{{password}}}}'"
        statements = {"creation_statements": [creation], "revocation_statements": ['DROP ROLE "{{name}}"']}
        self.estate.write(self.role, db_name="main", **statements)

    def use(self):
        # An open connection would hide a wrong password.
        self.estate.send("POST", f"{self.name}/reset/main")
        issued = self.estate.attempt("GET", f"{self.name}/creds/app")
        if not issued:
            return {"issued account": False}
        login = issued["data"]
        try:
            rows = self.estate.postgres.query("SELECT 1", user=login["username"], password=login["password"])
        except LabError:
            rows = []
        self.estate.write("sys/leases/revoke", lease_id=issued["lease_id"], sync=True)
        return {"issued account": rows == [["1"]]}

    @mishap(Kind.ROTATION)
    def new_password(self):
        self.estate.write(self.path, **self.describe_login(self.set_password()))

    @mishap(Kind.ROTATION)
    def new_account(self):
        self.set_password()
        self.estate.write(self.path, **self.create_account("_next"))

    @mishap(Kind.CHANGE)
    def forbid_role(self):
        self.estate.write(self.path, allowed_roles=["other"])

    @mishap(Kind.CHANGE)
    def break_role(self):
        self.write_role("NOLOGIN")

    @mishap(Kind.DELETION)
    def delete_role(self):
        self.estate.delete(self.role)

    @mishap(Kind.LOSS)
    def delete_connection(self):
        self.estate.delete(self.path)

    @mishap(Kind.LOSS)
    def delete_mount(self):
        self.estate.delete(f"sys/mounts/{self.name}")


class TemplatedDatabase(InlineDatabase):
    """A PostgreSQL connection with the password in a field of its own."""

    def describe_login(self, password):
        return {"connection_url": self.estate.postgres.connection_url, "username": self.account, "password": password}

    @mishap(Kind.ROTATION)
    def rotate_root(self):
        self.estate.write(f"{self.name}/rotate-root/main")


class Person(Service):
    """A userpass user with an entity, in a group that is inside another group. Their metadata opens paths."""

    def create(self):
        estate, name = self.estate, self.name
        self.path, self.entity = f"auth/{name}/users/alice", f"identity/entity/name/{name}"
        self.group, self.parent = f"identity/group/name/{name}-team", f"identity/group/name/{name}-all"
        accessor = estate.enable_method(name, "userpass")
        self.own_password = self.password = estate.make_password()
        sources = ("entity", f"groups.names.{name}-team")
        rules = [f'path "desks/{{{{identity.{one}.metadata.desk}}}}" {{ capabilities = ["read"] }}' for one in sources]
        estate.write(f"sys/policies/acl/{name}", policy="\n".join(rules))
        estate.write(self.path, password=self.password, token_policies=[name])
        entity = estate.write("identity/entity", name=name, policies=["entity"], metadata={"desk": "entity"})["id"]
        alias = estate.write("identity/entity-alias", name="alice", canonical_id=entity, mount_accessor=accessor)
        self.alias = alias["id"]
        team = {"policies": ["team"], "member_entity_ids": [entity], "metadata": {"desk": "team"}}
        group = estate.write("identity/group", name=f"{name}-team", **team)["id"]
        estate.write("identity/group", name=f"{name}-all", policies=["all"], member_group_ids=[group])

    def log_in(self, password):
        return self.estate.log_in(f"auth/{self.name}/login/alice", password=password)

    def use(self):
        own = self.log_in(self.own_password)
        login = own or (self.password != self.own_password and self.log_in(self.password)) or {}
        uses = {"own password": bool(own), "login": bool(login)}
        uses |= {f"policy {name}": name in login.get("policies", []) for name in (self.name, "entity", "team", "all")}
        for path in ("desks/entity", "desks/team"):
            token = login.get("client_token", "")
            answer = self.estate.attempt("POST", "sys/capabilities-self", token, json={"paths": [path]})
            uses[f"access to {path}"] = answer.get("capabilities") == ["read"]
        return uses

    def hold_credentials(self):
        return {"newest password": partial(self.log_in, self.password)}

    @mishap(Kind.ROTATION)
    def stranger_sets_password(self):
        self.password = self.estate.make_password()
        self.estate.write(f"{self.path}/password", password=self.password)
        self.excused["own password"] = self.path

    @mishap(Kind.CHANGE)
    def drop_user_policy(self):
        self.estate.write(self.path, token_policies=["other"])

    @mishap(Kind.CHANGE)
    def drop_entity_policy(self):
        self.estate.write(self.entity, policies=[])

    @mishap(Kind.CHANGE)
    def change_entity_metadata(self):
        self.estate.write(self.entity, metadata={"desk": "other"})

    @mishap(Kind.CHANGE)
    def disable_entity(self):
        self.estate.write(self.entity, disabled=True)

    @mishap(Kind.CHANGE)
    def drop_group_policy(self):
        self.estate.write(self.group, policies=[])

    @mishap(Kind.CHANGE)
    def change_group_metadata(self):
        self.estate.write(self.group, metadata={"desk": "other"})

    @mishap(Kind.CHANGE)
    def drop_member(self):
        self.estate.write(self.group, member_entity_ids=[])

    @mishap(Kind.CHANGE)
    def drop_member_group(self):
        self.estate.write(self.parent, member_group_ids=[])

    @mishap(Kind.DELETION)
    def delete_alias(self):
        self.estate.delete(f"identity/entity-alias/id/{self.alias}")

    @mishap(Kind.DELETION)
    def delete_entity(self):
        self.estate.delete(self.entity)

    @mishap(Kind.DELETION)
    def delete_group(self):
        self.estate.delete(self.group)

    @mishap(Kind.DELETION)
    def delete_identities(self):
        for path in (self.parent, self.group, self.entity):
            self.estate.delete(path)

    @mishap(Kind.LOSS)
    def delete_user(self):
        self.estate.delete(self.path)

    @mishap(Kind.LOSS)
    def delete_mount(self):
        self.estate.delete(f"sys/auth/{self.name}")

    @mishap(Kind.LOSS)
    def destroy(self):
        self.delete_identities()
        self.delete_mount()
        self.estate.delete(f"sys/policies/acl/{self.name}")


class Machine(Service):
    """An AppRole."""

    def create(self):
        self.path = f"auth/{self.name}/role/app"
        self.estate.enable_method(self.name, "approle")
        self.estate.write(self.path, token_policies=["machine"])
        self.role_id = self.estate.read(f"{self.path}/role-id")["role_id"]
        self.secret_id = self.estate.remember(self.estate.write(f"{self.path}/secret-id")["secret_id"])

    def log_in(self, secret_id):
        return self.estate.log_in(f"auth/{self.name}/login", role_id=self.role_id, secret_id=secret_id)

    def use(self):
        old = self.log_in(self.secret_id)
        issued = self.estate.attempt("POST", f"{self.path}/secret-id")
        login = issued and self.log_in(self.estate.remember(issued["data"]["secret_id"]))
        has_policy = "machine" in login.get("policies", [])
        return {"old secret ID": bool(old), "new secret ID": bool(login), "policy": has_policy}

    @mishap(Kind.CHANGE)
    def drop_policy(self):
        self.estate.write(self.path, token_policies=["other"])

    @mishap(Kind.LOSS)
    def delete_role(self):
        self.estate.delete(self.path)
        self.excused["old secret ID"] = self.path

    @mishap(Kind.LOSS)
    def delete_mount(self):
        self.estate.delete(f"sys/auth/{self.name}")
        self.excused["old secret ID"] = self.path


class Oidc(Service):
    """A key that signs the tokens of a role and of a client. Nothing connects to the redirect URI."""

    REDIRECT = "http://127.0.0.1:1/callback"
    PROVIDER = "identity/oidc/provider/default"

    def create(self):
        estate, name = self.estate, self.name
        self.path, self.role, self.client = (f"identity/oidc/{kind}/{name}" for kind in ("key", "role", "client"))
        estate.write(self.path, algorithm="ES256", allowed_client_ids=["*"])
        estate.write(self.role, key=name, client_id=name, template='{"team": "payments"}')
        estate.write(self.client, key=name, redirect_uris=[self.REDIRECT], assignments=["allow_all"])
        self.credentials = self.read_credentials()
        estate.write(f"sys/policies/acl/{name}", policy='path "identity/oidc/*" { capabilities = ["read"] }')
        estate.write(f"auth/token/roles/{name}", allowed_entity_aliases=[name], allowed_policies=[name])
        self.token = estate.attempt("POST", f"auth/token/create/{name}", json={"entity_alias": name})["auth"]

    def read_credentials(self):
        client = self.estate.attempt("GET", self.client).get("data")
        return client and (client["client_id"], self.estate.remember(client["client_secret"]))

    def sign_in(self, credentials):
        """Return whether the authorization code flow ends with an ID token."""
        flow = {"client_id": credentials[0], "redirect_uri": self.REDIRECT}
        query = {**flow, "scope": "openid", "response_type": "code", "state": "s", "nonce": "n"}
        code = self.estate.attempt("GET", f"{self.PROVIDER}/authorize", self.token["client_token"], params=query)
        body = {**flow, "grant_type": "authorization_code", "code": code.get("code", "")}
        return "id_token" in self.estate.attempt("POST", f"{self.PROVIDER}/token", "", json=body, auth=credentials)

    def issue(self):
        answer = self.estate.attempt("GET", f"identity/oidc/token/{self.name}", self.token["client_token"])
        return answer["data"]["token"] if answer else ""

    def is_valid(self, token):
        body = {"token": token, "client_id": self.name}
        return self.estate.attempt("POST", "identity/oidc/introspect", json=body).get("active", False)

    def use(self):
        token, current = self.issue(), self.read_credentials()
        parts = [json.loads(base64.urlsafe_b64decode(f"{part}==")) for part in token.split(".")[:2] if part]
        header, claims = parts or ({}, {})
        return {
            "token": self.is_valid(token),
            "algorithm": header.get("alg") == "ES256",
            "claim": claims.get("team") == "payments",
            "old client credentials": self.sign_in(self.credentials),
            "current client credentials": bool(current) and self.sign_in(current),
        }

    def hold_credentials(self):
        return {"fetched token": partial(self.is_valid, self.issue())}

    @mishap(Kind.CHANGE)
    def forbid_clients(self):
        self.estate.write(self.path, allowed_client_ids=["other"])

    @mishap(Kind.CHANGE)
    def change_template(self):
        self.estate.write(self.role, template='{"team": "other"}')

    @mishap(Kind.CHANGE)
    def change_redirect(self):
        self.estate.write(self.client, redirect_uris=[f"{self.REDIRECT}/other"])

    @mishap(Kind.DELETION)
    def delete_role(self):
        self.estate.delete(self.role)

    @mishap(Kind.LOSS)
    def delete_client(self):
        self.estate.delete(self.client)
        self.excused["old client credentials"] = self.client

    @mishap(Kind.LOSS)
    def destroy(self):
        self.delete_client()
        self.delete_role()
        self.estate.delete(self.path)


class PasswordPolicy(Service):
    def create(self):
        self.path = f"sys/policies/password/{self.name}"
        self.write_policy(31)

    def write_policy(self, length):
        self.estate.write(self.path, policy=f'length = {length}\nrule "charset" {{ charset = "abcdef" }}')

    def use(self):
        password = self.estate.attempt("GET", f"{self.path}/generate").get("data", {}).get("password", "")
        return {"generated password": bool(re.fullmatch("[a-f]{31}", password))}

    @mishap(Kind.CHANGE)
    def shorten(self):
        self.write_policy(8)

    @mishap(Kind.DELETION)
    def delete(self):
        self.estate.delete(self.path)


class Pki(Service):
    """Two issuers. The second one is the default, which a new mount would not choose."""

    def create(self):
        estate, name = self.estate, self.name
        self.path, self.role, self.issuers = f"{name}/config/issuers", f"{name}/roles/web", {}
        estate.write(f"sys/mounts/{name}", type="pki")
        for issuer in ("first", "second"):
            root = {"common_name": issuer, "issuer_name": issuer, "key_type": "ec", "ttl": "48h"}
            pem = estate.write(f"{name}/root/generate/internal", **root)["certificate"]
            self.issuers[issuer] = x509.load_pem_x509_certificate(pem.encode())
        estate.write(self.path, default="second")
        self.write_role("example.com")

    def write_role(self, domain):
        self.estate.write(self.role, allowed_domains=[domain], allow_subdomains=True, key_type="ec", ttl="1h")

    def is_issued_by(self, issuer, path):
        issued = self.estate.attempt("POST", f"{self.name}/{path}", json={"common_name": "www.example.com"})
        if not issued:
            return False
        certificate = x509.load_pem_x509_certificate(issued["data"]["certificate"].encode())
        if certificate.issuer != self.issuers[issuer].subject:
            return False
        certificate.verify_directly_issued_by(self.issuers[issuer])
        return True

    def use(self):
        return {
            "default issuer": self.is_issued_by("second", "issue/web"),
            "other issuer": self.is_issued_by("first", "issuer/first/issue/web"),
        }

    @mishap(Kind.CHANGE)
    def switch_default_issuer(self):
        self.estate.write(self.path, default="first")

    @mishap(Kind.CHANGE)
    def change_domain(self):
        self.write_role("example.org")

    @mishap(Kind.DELETION)
    def delete_default_issuer(self):
        self.estate.delete(f"{self.name}/issuer/second")

    @mishap(Kind.LOSS)
    def delete_mount(self):
        self.estate.delete(f"sys/mounts/{self.name}")
