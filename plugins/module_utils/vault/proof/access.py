# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ask a node what each entity may do under the templated policies.

The same policy and the same entity can grant other rights under another program, which may refuse some characters in
a value. This module fills in the templates only to choose the paths. The servers decide on the rights.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from ...base.errors import VaultApiError, VaultError, VaultPermissionError
from ...formats import hcl
from ...vault_api.client import VaultClient
from ..objects.secrets_objects import Cluster
from .content import Tally, iter_namespaces

KIND = "entities with templated policies"
_NAME = "custodes-proof"
_TEMPLATE = re.compile(r"\{\{\s*(.*?)\s*\}\}")
_KNOWN_TEMPLATE = re.compile(
    r"identity\.(entity|entity\.aliases\.[^.]+|groups\.(ids|names)\..+)\.(id|name|(custom_)?metadata\..+)"
)

Identity = Mapping[str, Any]
"""An entity, an alias or a group, as the API returns it."""
Rights = dict[str, list[str]]
"""The capabilities on each path. Empty if the server refuses the token as a whole."""


class Question(NamedTuple):
    """What may an entity do on these paths, with a token that has this policy?"""

    namespace: str
    policy: str
    entity_id: str
    paths: Sequence[str]
    entities: list[str]
    """The name of that entity, and the names of the entities that it represents."""


@dataclass
class Access:
    """The answers of the present program. `untested` names the policies and entities that have no answer."""

    answers: list[tuple[Question, Rights]] = field(default_factory=list)
    untested: list[str] = field(default_factory=list)


def read_access(admin: VaultClient) -> Access:
    """Ask the present program. This adds a token role and aliases to its node. Raises VaultError."""
    access, examiner = Access(), _Examiner(admin)
    questions: list[Question] = []
    for namespace, client in iter_namespaces(admin):
        try:
            questions += _read_questions(Cluster(client), namespace, access.untested)
        except VaultError:
            access.untested.append(f"the entities in {namespace or 'the root namespace'}")
    for question in questions:
        if (rights := examiner.ask(question)) is None:
            access.untested += _describe(question)
        else:
            access.answers.append((question, rights))
    return access


def compare_access(old: Access, admin: VaultClient) -> tuple[Tally, list[str]]:
    """Ask the new program. Return the entities whose rights differ, and those that could not be compared."""
    examiner, untested = _Examiner(admin), list(old.untested)
    changed: dict[str, list[str]] = {}
    for question, before in old.answers:
        after = examiner.ask(question)
        if after is None:
            untested += _describe(question)
            continue
        for entity in question.entities:
            policies = changed.setdefault(entity, [])
            if after != before:
                policies.append(question.policy)
    different = [f"{entity} (policy {', '.join(policies)})" for entity, policies in changed.items() if policies]
    return Tally(KIND, len(changed), sorted(different)), untested


def _describe(question: Question) -> list[str]:
    return [f"{entity} (policy {question.policy})" for entity in question.entities]


def _read_questions(cluster: Cluster, namespace: str, untested: list[str]) -> list[Question]:
    entities, groups = _read_all(cluster, "identity/entity/id"), _read_all(cluster, "identity/group/id")
    policies = {}
    for name, policy in _read_all(cluster, "sys/policies/acl").items():
        if "{{" not in policy.get("policy", ""):
            continue
        try:
            policies[name] = _read_rules(policy["policy"])
        except ValueError:
            untested.append(f"the policy {namespace}{name}")
    for group in groups.values():
        members = {*(group.get("member_entity_ids") or ()), *(group.get("member_group_ids") or ())}
        has_outsiders = any(member not in entities and member not in groups for member in members)
        if namespace and has_outsiders and policies.keys() & set(group.get("policies") or ()):
            untested.append(f"the members of {namespace}{group['name']} from other namespaces")
    return list_questions(namespace, policies, list(entities.values()), groups)


def _read_all(cluster: Cluster, path: str) -> dict[str, Identity]:
    return {name: cluster.read(f"{path}/{name}") or {} for name in cluster.list_keys(path) if name != "root"}


def _read_rules(policy: str) -> list[str]:
    """Return the path of each rule. Raises ValueError for a syntax or a template that is unknown here."""
    rules: list[str] = []
    for keys, value in hcl.parse(policy).find("path"):
        rules += keys[1:2] or hcl.decode(value)
    if not all(map(_KNOWN_TEMPLATE.fullmatch, _list_templates(rules))):
        raise ValueError("unknown template")
    return rules


def _list_templates(rules: Sequence[str]) -> list[str]:
    return _TEMPLATE.findall("\n".join(rules))


def list_questions(
    namespace: str, policies: Mapping[str, Sequence[str]], entities: Sequence[Identity], groups: Mapping[str, Identity]
) -> list[Question]:
    """Pair each entity with each policy that uses one of its values, because any login can add any policy.

    One entity represents all that have the same policies of their own, and values of the same shape.
    """
    templates = {policy: _list_templates(rules) for policy, rules in policies.items()}
    questions: dict[object, Question] = {}
    for entity in entities:
        if entity.get("disabled"):
            continue
        own_groups = [groups[key] for key in entity.get("group_ids") or () if key in groups]
        own_policies = frozenset(name for one in (entity, *own_groups) for name in one.get("policies") or ())
        values = dict(_iter_values(entity, own_groups))
        for policy, rules in policies.items():
            shapes = tuple((name, _get_shape(values[name])) for name in templates[policy] if name in values)
            if not shapes:
                continue
            key = policy, own_policies, shapes
            if key not in questions:
                questions[key] = Question(namespace, policy, entity["id"], _list_paths(rules, values), [])
            questions[key].entities.append(namespace + entity["name"])
    return list(questions.values())


def _get_shape(value: str) -> str:
    return re.sub("[a-z0-9]+", "a", re.sub("[A-Z]+", "A", value))


def _iter_values(entity: Identity, groups: Sequence[Identity]) -> Iterator[tuple[str, str]]:
    """Yield each template with its value. Source: "Templated policies" in Vault's documentation."""
    sources = {"entity": entity}
    for alias in entity.get("aliases") or ():
        sources.setdefault(f"entity.aliases.{alias['mount_accessor']}", alias)
    for group in groups:
        sources[f"groups.ids.{group['id']}"] = group
        sources[f"groups.names.{group['name']}"] = group
    for prefix, source in sources.items():
        for name in ("id", "name"):
            yield f"identity.{prefix}.{name}", source[name]
        for table in ("metadata", "custom_metadata"):
            for name, value in (source.get(table) or {}).items():
                yield f"identity.{prefix}.{table}.{name}", value


def _list_paths(rules: Sequence[str], values: Mapping[str, str]) -> list[str]:
    """Return each rule's own path, and a path that only its wildcards match. A value can be a wildcard, too."""
    paths: set[str] = set()
    for rule in rules:
        # The server, too, skips a rule for which the entity has no value.
        with suppress(KeyError):
            path = _TEMPLATE.sub(lambda match: values[match[1]], rule).removeprefix("/")
            paths.update((path, re.sub(r"(?<![^/])\+(?![^/])|\*$", _NAME, path)))
    return sorted(filter(None, paths)) or [_NAME]


class _Examiner:
    """Creates tokens of entities on one node. That needs a token role, and an alias at the token auth method."""

    def __init__(self, admin: VaultClient) -> None:
        self._admin = admin
        self._namespaces: dict[str, tuple[VaultClient, str]] = {}

    def ask(self, question: Question) -> Rights | None:
        """Return the rights, or None if the node gives no answer."""
        try:
            client, accessor = self._enter(question.namespace)
            alias = _provide_alias(client, question.entity_id, accessor)
            body: dict[str, object] = {"entity_alias": alias, "policies": [question.policy]}
            body["no_default_policy"] = question.policy != "default"
            login = client.request("POST", f"auth/token/create/{_NAME}", json=body)["auth"]
            if login["entity_id"] != question.entity_id:
                return None
            return _read_rights(client, login["client_token"], question.paths)
        except VaultError:
            return None

    def _enter(self, namespace: str) -> tuple[VaultClient, str]:
        """Return a client of the namespace, and the accessor of its token auth method."""
        if namespace not in self._namespaces:
            client = VaultClient(replace(self._admin.connection, namespace=namespace or None), self._admin.token)
            role = {"allowed_entity_aliases": ["*"], "allowed_policies_glob": ["*"], "orphan": True}
            client.request("POST", f"auth/token/roles/{_NAME}", json=role)
            methods = client.request("GET", "sys/auth")["data"]
            self._namespaces[namespace] = client, methods["token/"]["accessor"]
        return self._namespaces[namespace]


def _read_rights(admin: VaultClient, token: str, paths: Sequence[str]) -> Rights:
    try:
        rights = admin.request("POST", "sys/capabilities", json={"token": token, "paths": paths})["data"]
    except (VaultApiError, VaultPermissionError):
        # OpenBao 2.7 refuses the whole token for one value. That is the cause only if it answers for another token.
        admin.request("POST", "sys/capabilities", json={"token": admin.token, "paths": paths})
        return {}
    return {path: sorted(rights[path]) for path in paths}


def _provide_alias(client: VaultClient, entity_id: str, accessor: str) -> str:
    """Return the entity's alias at an auth method, where it can have only one."""
    entity = client.request("GET", f"identity/entity/id/{entity_id}")["data"]
    for alias in entity.get("aliases") or ():
        if alias["mount_accessor"] == accessor:
            return str(alias["name"])
    name = f"{_NAME}-{entity_id}".lower()
    body = {"name": name, "canonical_id": entity_id, "mount_accessor": accessor}
    client.request("POST", "identity/entity-alias", json=body)
    return name
