# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Mark the functions that YAML may call, and type their parameters. See docs/development/code.md.

A parameter's annotation becomes its rule in the argument spec. ``Annotated[TYPE, RULES]`` adds any rule of Ansible.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from enum import Enum
from types import MappingProxyType
from typing import Annotated, Any, TypeVar

from ..durations import SECONDS, WHOLE_SECONDS
from ..errors import ConfigError
from ..hiding.redaction import PRIVATE

_Value = TypeVar("_Value")
_Function = TypeVar("_Function", bound=Callable[..., Any])

FLAT = "flat"
"""A rule of the door: the fields or ``options`` of this parameter are arguments of the task themselves."""

Secret = Annotated[_Value, {"no_log": True}]
"""All of the value is secret. Ansible masks it wherever it occurs."""
Private = Annotated[_Value, PRIVATE]
"""The value has secrets among ordinary values. Only the output of this task hides it."""
Flat = Annotated[_Value, {FLAT: True}]
"""A dataclass that several functions share, or that a core takes as its settings."""
FilePath = Annotated[str, {"type": "path"}]
Seconds = Annotated[float, {"type": SECONDS}]
WholeSeconds = Annotated[int, {"type": WHOLE_SECONDS}]

EMPTY: Mapping[str, Any] = MappingProxyType({})
"""The default of a dictionary."""


class Place(str, Enum):
    """How YAML calls a function. The first two values are options of the action `_call`."""

    HOST = "on_host"
    CONTROLLER = "on_controller"
    FILTER = "as_filter"
    LOOKUP = "as_lookup"


def _mark(place: Place) -> Callable[[_Function], _Function]:
    def decorate(function: _Function) -> _Function:
        vars(function)["door"] = place
        return function

    return decorate


on_host = _mark(Place.HOST)
on_controller = _mark(Place.CONTROLLER)
as_filter = _mark(Place.FILTER)
as_lookup = _mark(Place.LOOKUP)


def get_marked(module: object, name: str, place: Place) -> Callable[..., Any]:
    """Return the function of a Python module that has the last part of `name`. Raises ConfigError."""
    function: Callable[..., Any] | None = getattr(module, name.rpartition(".")[2], None)
    if function is None or getattr(function, "door", None) is not place:
        raise ConfigError(f"Cannot call {name}: no such function is marked with @{place.value}.")
    return function
