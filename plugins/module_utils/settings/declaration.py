# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The means to declare a setting once: its variable, its default, its parser, and where it persists."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, fields, replace
from enum import Flag, auto
from functools import cache
from typing import Any, ClassVar, TypeVar

from ..base.errors import ConfigError

Options = dict[str, Any]
Variables = Mapping[str, Any]
"""Values as the user has written them, by the name of their variable."""
Group = TypeVar("Group", bound="Settings")


class Kept(Flag):
    """The places that remember a setting for the next run. See vault/protection/merge.py."""

    NOWHERE = 0
    CONFIG = auto()
    """The agent's configuration file has an option of the same name."""
    HOST = auto()
    """The host shows it in another way, such as in a unit."""
    KIT = auto()
    """The kit has the value that the user has set."""
    KIT_ALWAYS = auto()
    """The kit also has its default."""
    KIT_APART = auto()
    """The kit has it in a variable of its own, which other playbooks read."""


@dataclass(frozen=True)
class Basis:
    """The input of a default that depends on other variables, or on what the job has `deployed` earlier."""

    variables: Variables
    deployed: Any = None


@dataclass(frozen=True)
class Setting:
    """A declaration.

    Attributes:
        default: a value, or a function of a `Basis`.
        may_be_empty: "" is a value of its own. For other settings that the kit keeps, "" selects the default again.
    """

    default: Any
    parse: Callable[[Any], Any]
    kept: Kept
    variable: str
    may_be_empty: bool
    name: str = ""

    def get_default(self, basis: Basis) -> Any:
        """Return the default, as the user would write it. Raises ConfigError."""
        return self.default(basis) if callable(self.default) else self.default

    def select(self, variables: Variables, default: Any) -> Any:
        """Return the parsed variable, or else the parsed default. Raises CustodesError."""
        value = variables.get(self.variable, default)
        is_reset = value == "" and Kept.KIT in self.kept and not self.may_be_empty
        return self.read(default if is_reset else value)

    def read(self, value: Any) -> Any:
        """Return a parsed value. The error does not quote it, because it may be a secret. Raises CustodesError."""
        try:
            return self.parse(value)
        except (TypeError, ValueError) as error:
            raise ConfigError(f"Cannot use {self.variable}: {error}.") from None


def declare(
    default: Any, parse: Callable[[Any], Any], kept: Kept = Kept.KIT, *, variable: str = "", may_be_empty: bool = False
) -> Any:
    """Return a field of `Settings`. Without `variable`, the class's prefix and the field's name make that name."""
    setting = Setting(default, parse, kept, variable, may_be_empty)
    # pylint: disable-next=invalid-field-call
    return field(default_factory=lambda: parse(setting.get_default(Basis({}))), metadata={"setting": setting})


@dataclass(frozen=True, repr=False)
class Settings:
    """A group of parsed settings. A field without `declare` has no variable, and gets its value later."""

    PREFIX: ClassVar[str]

    @classmethod
    @cache
    def list_settings(cls) -> list[Setting]:
        """Return the declarations."""
        settings = []
        for one in fields(cls):
            if not (setting := one.metadata.get("setting")):
                continue
            declarer: Any = next(base for base in cls.__mro__ if one.name in base.__annotations__)
            variable = setting.variable or declarer.PREFIX + one.name
            settings.append(replace(setting, name=one.name, variable=variable))
        return settings

    @classmethod
    def list_variables(cls) -> list[str]:
        """Return the names of the variables."""
        return [setting.variable for setting in cls.list_settings()]

    @classmethod
    def list_defaults(cls, basis: Basis) -> Options:
        """Return the defaults, by the names of the fields. Raises ConfigError."""
        return {setting.name: setting.get_default(basis) for setting in cls.list_settings()}

    @classmethod
    def read(cls: type[Group], basis: Basis, presets: Mapping[str, Any] | None = None) -> Group:
        """Return the settings. `presets` replace defaults, by the names of the fields. Raises CustodesError."""
        defaults = cls.list_defaults(basis)
        defaults.update(presets or {})
        values = {one.name: one.select(basis.variables, defaults[one.name]) for one in cls.list_settings()}
        return cls(**values)
