# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Derive Ansible's argument spec from the signature of a function, and call the function with validated options."""

from __future__ import annotations

import dataclasses
import inspect
import sys
from collections.abc import Callable, Mapping, Sequence
from typing import Annotated, Any, Literal, NamedTuple, TypeVar, get_args, get_origin

from .marks import FLAT

Rules = dict[str, Any]
Spec = dict[str, Rules]
_Dataclass = TypeVar("_Dataclass")

TASK = "task"
"""The parameter that gets the calling task instead of an argument."""

_TYPES: dict[Any, str] = {
    str: "str",
    int: "int",
    float: "float",
    bool: "bool",
    list: "list",
    Sequence: "list",
    Mapping: "dict",
    object: "raw",
    Any: "raw",
}


class _Parameter(NamedTuple):
    """A parameter of a function, or a field of a dataclass.

    Attributes:
        kind: the class that the value, or each item of a list, becomes.
    """

    rules: Rules
    kind: type | None


def read_spec(function: Callable[..., Any]) -> Spec:
    """Return the argument spec of a function or a dataclass."""
    spec: Spec = {}
    for name, parameter in _read_parameters(function).items():
        spec.update(parameter.rules["options"] if parameter.rules.get(FLAT) else {name: parameter.rules})
    return spec


def call(function: Callable[..., Any], options: Mapping[str, Any], task: object) -> dict[str, Any]:
    """Return the result of a task. The function returns a dictionary, a dataclass or None."""
    arguments = _bind(function, options)
    if TASK in inspect.signature(function).parameters:
        arguments[TASK] = task
    result: Any = function(**arguments) or {}
    return {"changed": False, **unwrap(result if isinstance(result, Mapping) else dataclasses.asdict(result))}


def unwrap(value: Any) -> Any:
    """Return a value for Ansible, with a dictionary in place of each other mapping, such as a StoreSpec."""
    if isinstance(value, Mapping):
        return {name: unwrap(item) for name, item in value.items()}
    return [unwrap(item) for item in value] if isinstance(value, (list, tuple)) else value


def load(kind: type[_Dataclass], options: Mapping[str, Any]) -> _Dataclass:
    """Return a dataclass from options that are validated with its spec. Further options are ignored."""
    if issubclass(kind, Mapping):
        return kind(options)  # type: ignore[call-arg]
    return kind(**_bind(kind, options))


def dump(value: Any) -> dict[str, Any]:
    """Return the argument for a dataclass. A default is left out, because a module refuses an empty option."""
    fields = [one.name for one in dataclasses.fields(value) if getattr(value, one.name) != one.default]
    values = {name: getattr(value, name) for name in fields}
    return {name: dump(item) if dataclasses.is_dataclass(item) else item for name, item in values.items()}


def _bind(function: Callable[..., Any], options: Mapping[str, Any]) -> dict[str, Any]:
    arguments = {}
    for name, (rules, kind) in _read_parameters(function).items():
        value: Any = {option: options[option] for option in rules["options"]} if rules.get(FLAT) else options[name]
        if kind and isinstance(value, list):
            value = [load(kind, item) for item in value]
        elif kind and value is not None:
            value = load(kind, value)
        arguments[name] = value
    return arguments


def _read_parameters(function: Callable[..., Any]) -> dict[str, _Parameter]:
    parameters = {}
    for name, annotation, default in _list_declared(function):
        if name == TASK:
            continue
        # Python 3.9 cannot evaluate `X | None`. The default None says the same.
        hint = eval(annotation.replace(" | None", ""), vars(sys.modules[function.__module__]))  # noqa: S307 - our source
        rules, kind = _read_type(hint)
        if default is inspect.Parameter.empty:
            rules["required"] = True
        elif default is not None:
            rules["default"] = _convert_default(default)
        parameters[name] = _Parameter(rules, kind)
    return parameters


def _list_declared(function: Callable[..., Any]) -> list[tuple[str, str, Any]]:
    """Return the name, the annotation as text, and the default of each parameter."""
    fields = dataclasses.fields(function) if dataclasses.is_dataclass(function) else ()
    made = {one.name: one.default_factory() for one in fields if callable(one.default_factory)}
    parameters = inspect.signature(function).parameters.values()
    return [(one.name, one.annotation, made.get(one.name, one.default)) for one in parameters]


def _read_type(hint: Any) -> _Parameter:
    origin, arguments = get_origin(hint) or hint, get_args(hint)
    if origin is Annotated:
        rules, kind = _read_type(arguments[0])
        for added in arguments[1:]:
            rules.update(added)
        return _Parameter(rules, kind)
    if origin is Literal:
        return _Parameter({"type": _TYPES[type(arguments[0])], "choices": list(arguments)}, None)
    if isinstance(origin, type) and dataclasses.is_dataclass(origin):
        return _Parameter({"type": "dict", "options": read_spec(origin)}, origin)
    if isinstance(origin, type) and issubclass(origin, dict):
        # This includes a TypedDict, whose keys only mypy checks.
        return _Parameter({"type": "dict"}, None)
    if origin not in _TYPES and issubclass(origin, Mapping):
        return _Parameter({"type": "dict"}, origin)
    if _TYPES[origin] == "list":
        rules, kind = _read_type(arguments[0])
        return _Parameter({**rules, "type": "list", "elements": rules["type"]}, kind)
    return _Parameter({"type": _TYPES[origin]}, None)


def _convert_default(default: Any) -> Any:
    """A default in a signature is immutable, but Ansible expects a list or a dictionary."""
    if isinstance(default, tuple):
        return list(default)
    return dict(default) if isinstance(default, Mapping) else default
