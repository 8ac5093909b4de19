# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reject options that are set but empty, or that Ansible would reject with a message that quotes a secret."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import Any

MAY_BE_EMPTY = frozenset({"namespace"})
"""Options for which the empty string is a valid value, such as the root namespace."""
_QUOTING = "Put a space after each colon, and quote each value that has a comma"


def empty_options(spec: Mapping[str, Mapping[str, Any]], params: Mapping[str, Any]) -> str | None:
    """Return an error message if an option is set but empty, otherwise None.

    An empty value is almost always caused by an empty variable. If the module ignored the empty value, it would fall
    back to something unintended, such as the token from the environment, another address or the machine's credentials.

    Args:
        spec: an argument spec. An option may be empty if its default is the empty string.
        params: the options of the task, without defaults and fallbacks.
    """
    empty_names = list(_find_empty_options(spec, params, ""))
    if not empty_names:
        return None
    return (
        f"Cannot run the task: {', '.join(empty_names)} {'is' if len(empty_names) == 1 else 'are'} set but empty. "
        "Nothing was changed. Set a value, or omit the option, for example with the default(omit, true) filter."
    )


def find_yaml_mistakes(spec: Mapping[str, Mapping[str, Any]], params: Mapping[str, Any]) -> Iterator[str]:
    """Yield a description of each mistake that Ansible would report by quoting a value, which may be a secret."""
    known = {name for option, rules in spec.items() for name in (option, *rules.get("aliases", ()))}
    if any(params[name] is None and not str(name).startswith("_ansible_") for name in params.keys() - known):
        yield f"an unknown option has no value. {_QUOTING}"
    for option, rules in spec.items():
        value = params.get(option)
        if option in ("credentials", "secrets") and isinstance(value, Mapping) and None in value.values():
            yield f"a name in {option} has no value. {_QUOTING}"
        for name in params.keys() & {option, *rules.get("aliases", ())} if rules.get("options") else ():
            for item in params[name] if isinstance(params[name], list) else [params[name]]:
                if isinstance(item, list):
                    yield f"{name} contains a list instead of a dictionary. Remove one level of brackets"
                elif isinstance(item, Mapping):
                    yield from (f"in {name}, {inner}" for inner in find_yaml_mistakes(rules["options"], item))


def list_unknown(options: Mapping[str, Any], known: Collection[str]) -> list[str]:
    """Return the unknown names for a message. A name without a value is hidden, because it may be part of a secret."""
    return sorted("(hidden)" if options[name] is None else name for name in options if name not in known)


def empty_items(spec: Mapping[str, Mapping[str, Any]], values: Mapping[str, Any]) -> str | None:
    """Return an error message if a list has an empty item after Ansible converts a string, such as ``a,``, to a list.

    Return None otherwise.
    """
    lists = {name: value for name, value in values.items() if isinstance(value, list)}
    return empty_options(spec, {name: [item for item in lists[name] if isinstance(item, str)] for name in lists})


def _find_empty_options(spec: Mapping[str, Mapping[str, Any]], params: Mapping[str, Any], prefix: str) -> Iterator[str]:
    for option, rules in spec.items():
        if option in MAY_BE_EMPTY or rules.get("default") == "":
            continue
        for name in (option, *rules.get("aliases", ())):
            if name in params:
                yield from _find_empty_values(rules, params[name], f"{prefix}{name}")


def _find_empty_values(rules: Mapping[str, Any], value: Any, name: str) -> Iterator[str]:
    nested = rules.get("options")
    if value is None or (isinstance(value, str) and not value.strip()):
        yield name
    elif isinstance(value, list):
        for number, item in enumerate(value):
            yield from _find_empty_values({"options": nested}, item, f"{name}[{number}]")
    elif nested and isinstance(value, Mapping):
        yield from _find_empty_options(nested, value, f"{name}.")
