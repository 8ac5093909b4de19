# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Evaluate the conditions in which roles compare addresses, paths and certificates."""

from __future__ import annotations

from base64 import b64encode
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

import pytest
from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar
from ansible_collections.custodes.security_dr.plugins.filter._call import call

ROLES = Path(__file__).parents[2] / "roles"
NODE = "https://vault-1.example.com:443"
SPELLINGS = [f"{NODE}//", "HTTPS://Vault-1.Example.com:443", "https://vault-1.example.com.:443", NODE[:-4]]


@cache
def load(file: str) -> Any:
    return DataLoader().load_from_file(str(ROLES / file), trusted_as_template=True)


def make_templar(variables: dict[str, Any]) -> Templar:
    templar = Templar(DataLoader(), variables)
    # Ansible's collection loader is not installed in this process.
    templar._engine.environment.filters["custodes.security_dr._call"] = call
    return templar


def walk(tasks: list[Any], inherited: dict[str, Any]) -> Iterator[dict[str, Any]]:
    for task in tasks:
        variables = {**inherited, **task.get("vars", {})}
        yield {**task, "vars": variables}
        yield from walk(task.get("block", []), variables)


def find(role: str, file: str, name: str, **variables: Any) -> tuple[dict[str, Any], Templar]:
    """Return a task, and a templar with the variables of its role."""
    (task,) = (task for task in walk(load(f"{role}/tasks/{file}.yml"), {}) if name in task["name"])
    role_variables = {**load(f"{role}/defaults/main.yml"), **load(f"{role}/vars/main.yml")}
    return task, make_templar({**role_variables, **task["vars"], **variables})


def installed(config):
    files = [{"content": b64encode(config.encode()).decode()}]
    return {"__vault_server_old": {"files": files}, "__vault_server_config_file": "vault.hcl"}


def holds(templar: Templar, conditions: Any) -> bool:
    return all(map(templar.evaluate_conditional, conditions if isinstance(conditions, list) else [conditions]))


@pytest.mark.parametrize(
    ("old", "extra", "refused"), [("", "a = <<E\nb\nE", False), ("a {", "", True), ("", "a {", True)]
)
def test_configuration_that_cannot_be_parsed_stops_the_server_role(old, extra, refused):
    task, templar = find("vault_server", "preflight", "be parsed", **installed(old), vault_server_extra_config=extra)
    assert holds(templar, task["when"]) is refused
