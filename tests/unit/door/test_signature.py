# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A signature is an argument spec, and only a marked function can be called."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

import pytest
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible_collections.custodes.security_dr.plugins.module_utils.base.door import signature
from ansible_collections.custodes.security_dr.plugins.module_utils.base.door.marks import (
    EMPTY,
    Flat,
    Place,
    Seconds,
    Secret,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import Stores, StoreSpec
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door import functions
from unit.door.controller import build_task, run_task


@dataclass(frozen=True)
class Peer:
    name: str
    password: Secret[str] | None = None
    ports: list[int] = field(default_factory=list)


@dataclass(frozen=True)
class Limits:
    timeout: Seconds = 5.0


def connect(
    task: object,
    peers: Sequence[Peer],
    limits: Flat[Limits],
    leader: Peer | None = None,
    mode: Literal["fast", "safe"] = "safe",
    labels: Mapping[str, Any] = EMPTY,
):
    return {"seen": [task, peers, limits, leader, mode, labels]}


def validate(**given):
    return ArgumentSpecValidator(signature.read_spec(connect)).validate(given)


def test_the_function_gets_typed_values():
    options = validate(peers=[{"name": "a", "ports": ["80"]}], timeout="2m").validated_parameters
    seen = ["the task", [Peer("a", None, [80])], Limits(120), None, "safe", {}]
    assert signature.call(connect, options, "the task") == {"changed": False, "seen": seen}


@pytest.mark.parametrize(
    ("given", "named"),
    [({}, "peers"), ({"peers": [{}]}, "name"), ({"peers": [], "mode": "x"}, "mode"), ({"peers": [], "y": 1}, "y")],
)
def test_a_wrong_argument_is_refused(given, named):
    assert named in validate(**given).error_messages[0]


def test_a_type_marks_a_secret():
    assert signature.read_spec(connect)["peers"]["options"]["password"] == {"type": "str", "no_log": True}


@pytest.mark.parametrize(
    "name", ["hosts.commands.run_hidden", "hosts.commands.missing", "hosts.play.is_controller", "os.system", "..x", ""]
)
def test_only_a_function_with_the_right_mark_can_be_called(name):
    with pytest.raises(ConfigError, match="Cannot call"):
        functions.load(name, Place.CONTROLLER)


def test_the_options_of_a_task_override_its_arguments():
    result = run_task(build_task(check_mode=True), "hosts.commands.run", arguments={"command": "true"}, command=" ")
    assert "it is empty" in result["msg"]


@pytest.mark.parametrize(
    ("error", "cause"),
    [(KeyError("pattern", "my-password"), "pattern"), (MemoryError(), "memory"), (OSError(28, "No space"), "No space")],
)
def test_an_unexpected_exception_fails_with_its_cause(monkeypatch, error, cause):
    def stumble(password: Secret[str]):
        raise error

    monkeypatch.setattr(functions, "load", lambda _name, _place: stumble)
    result = run_task(build_task(), "stumble", password="my-password")
    assert (result["failed"], cause in result["msg"], "my-password" in str(result)) == (True, True, False)


def test_a_role_stops_at_a_removed_variable():
    variables = {"role_name": "custodes.security_dr.watchdog", "watchdog_grace_period": 5}
    assert run_task(build_task(variables), "inputs.selection.check_role") == {"changed": False}
    result = run_task(build_task({**variables, "watchdog_patience": 5}), "inputs.selection.check_role")
    assert result["failed"]
    assert "Did you mean watchdog_grace_period?" in result["msg"]


def move(stores: Stores, target: StoreSpec | None = None):
    return {"labels": [store.label for store in [*stores, target]], "targets": [target], "shown": repr(stores)}


def test_a_store_passes_the_door_as_its_type_and_shows_no_key():
    bucket = {"type": "s3", "bucket": "b", "access_key": "the-id", "secret_key": "the-secret"}
    target = {"type": "filesystem", "path": "/backups"}
    options = ArgumentSpecValidator(signature.read_spec(move)).validate({"stores": [bucket], "target": target})
    result = json.loads(json.dumps(signature.call(move, options.validated_parameters, None)))
    assert (result["labels"], result["targets"]) == (["s3://b", "/backups"], [target])
    assert "the-" not in result["shown"]
