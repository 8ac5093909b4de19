# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Fill mounts with random values for the fields of their descriptions. This file uses no code of the collection."""

import re

from hvac.exceptions import VaultError

# A random value there could make the server contact an outside system, or is no setting.
_UNTOUCHED = re.compile(
    r"url|uri$|host|resolver|server|plugin|verify_connection|^generate$|rotation|^(role_)?name$|^password(_hash)?$"
)
_NAME = "random"


def list_objects(ca, public_key):
    """Return the smallest valid objects, by the path and the type of their mount."""
    connection = {"plugin_name": "postgresql-database-plugin", "verify_connection": False, "password": "only-stored"}
    connection |= {"username": "u", "connection_url": "postgresql://{{username}}:{{password}}@127.0.0.1:1/x"}
    accounts = {"bound_service_account_names": ["a"], "bound_service_account_namespaces": ["b"]}
    cluster = {"kubernetes_host": "https://127.0.0.1:1", "kubernetes_ca_cert": ca, "token_reviewer_jwt": "a.b.c"}
    return {
        ("auth/r-approle", "approle"): {f"role/{_NAME}": {}},
        ("auth/r-userpass", "userpass"): {f"users/{_NAME}": {"password": "only-stored"}},
        ("auth/r-jwt", "jwt"): {
            "config": {"jwt_validation_pubkeys": [public_key]},
            f"role/{_NAME}": {"role_type": "jwt", "user_claim": "sub", "bound_subject": "a"},
        },
        ("auth/r-kubernetes", "kubernetes"): {"config": cluster, f"role/{_NAME}": accounts},
        ("auth/r-cert", "cert"): {"config": {}, f"certs/{_NAME}": {"certificate": ca}},
        ("auth/r-ldap", "ldap"): {
            "config": {"url": "ldap://127.0.0.1:1", "binddn": "cn=a", "bindpass": "only-stored"},
            f"groups/{_NAME}": {"policies": ["a"]},
            f"users/{_NAME}": {"groups": [_NAME]},
        },
        ("r-database", "database"): {
            f"config/{_NAME}": connection,
            f"roles/{_NAME}": {"db_name": _NAME, "creation_statements": ["SELECT 1"]},
        },
        ("r-pki", "pki"): {
            "config/cluster": {"path": "http://127.0.0.1:1/v1/r-pki"},
            **{f"config/{name}": {} for name in ("crl", "auto-tidy", "acme")},
            f"roles/{_NAME}": {},
        },
        ("r-ssh", "ssh"): {
            f"roles/{_NAME}": {"key_type": "otp", "default_user": "a"},
            "config/zeroaddress": {"roles": [_NAME]},
        },
        ("r-totp", "totp"): {f"keys/{_NAME}": {"key": "DHSAOGJIXVDN7V55TZAQJMXTMZ6FNZVY"}},
        ("r-transit", "transit"): {"config/keys": {}, "cache-config": {"size": 20}},
    }


def fill(client, mount, objects, random):
    """Write each object with every random value that the server accepts. Return the number of those values."""
    openapi = client.adapter.get(f"/v1/{mount}/", params={"help": 1})["openapi"]
    accepted = 0
    for path, body in objects.items():
        url = f"/v1/{mount}/{path}"
        values = dict(body)
        client.adapter.post(url, json=values)
        for field, schema in sorted(_read_fields(openapi, path).items()):
            value = _choose(schema, random)
            if field in body or value is None or schema.get("deprecated") or _UNTOUCHED.search(field):
                continue
            try:
                client.adapter.post(url, json={**values, field: value})
            except VaultError:
                continue
            values[field] = value
            accepted += 1
        client.adapter.post(url, json=values)
    return accepted


def _read_fields(openapi, path):
    (item,) = [item for name, item in openapi["paths"].items() if re.sub(r"\{\w+\}", _NAME, name) == f"/{path}"]
    reference = item["post"]["requestBody"]["content"]["application/json"]["schema"]["$ref"]
    return openapi["components"]["schemas"][reference.rpartition("/")[2]]["properties"]


def _choose(schema, random):
    word = "".join(random.choices("abcdefgh", k=6))
    if schema.get("enum"):
        return random.choice(schema["enum"])
    if schema.get("format") in ("seconds", "duration"):
        return random.randint(600, 6000)
    values = {"boolean": random.random() < 0.5, "integer": random.randint(1, 9), "string": word, "array": [word]}
    return values.get(schema.get("type"))
