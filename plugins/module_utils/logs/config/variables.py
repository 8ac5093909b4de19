# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the values that Fluent Bit would change when it replaces ``${NAME}``.

Fluent Bit 5.1.1 has no escape for a variable. It replaces variables twice, so also within a secret, and splits a list
only afterward. Sources: flb_env.c and flb_config_map.c.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from typing import Any, Optional

from ...report.model import Note

BUILTIN_VARIABLES = ("HOSTNAME",)
"""Variables that Fluent Bit sets itself."""

VARIABLE = re.compile(r"\$\{([^}]*)\}")
_SEPARATORS = {
    "inputs": {"path": ",", "exclude_path": ","},
    "outputs": {"labels": ",", "http_user": ":", "uri": " #", "logs_uri": " #", "index": '"\\'},
}
"""By option, the characters that would end the value of a variable early."""


def find_problems(sections: Mapping[str, Any], environment: Optional[Mapping[str, str]]) -> list[str]:
    """Return one message per problem, without any secret. `environment` is None if it is not known here."""
    problems: list[str] = []
    for kind, alias, option, text in _list_values(sections):
        # Fluent Bit takes the first closing brace for the end of the next variable.
        texts_before_variables = VARIABLE.split(text)[:-1:2]
        if any("}" in before for before in texts_before_variables):
            problems.append(
                f"The {alias} section's {option} has a closing brace before a variable, so Fluent Bit would not "
                "replace the variable. Remove the brace or the variable."
            )
        separators = _SEPARATORS.get(kind, {}).get(option, "")
        for name in VARIABLE.findall(text):
            if environment is not None and name not in BUILTIN_VARIABLES:
                problems += _check_secret(name, environment.get(name, ""), alias, separators)
    return list(dict.fromkeys(problems))


def note_unknown(sections: Mapping[str, Any], provided: Collection[str]) -> Iterator[Note]:
    """Yield a note for each other variable in a manifest. It is no error, because the pods may set the variable."""
    for _kind, alias, option, text in _list_values(sections):
        for name in VARIABLE.findall(text):
            if name not in provided and name not in BUILTIN_VARIABLES:
                yield Note(
                    f"The {alias} section's {option} contains ${{{name}}}. Fluent Bit replaces that part with a "
                    "variable of the pod, or with nothing, and has no way to escape it. Check that the pods set "
                    f"{name}, or choose a value without ${{."
                )


def list_names(sections: Mapping[str, Any]) -> set[str]:
    """Return the variables that the configuration uses."""
    return {name for *_place, text in _list_values(sections) for name in VARIABLE.findall(text)}


def _list_values(sections: Mapping[str, Any]) -> Iterator[tuple[str, str, str, str]]:
    """Yield the kind of section, its alias, the option and the text of each value."""
    for kind, group in {**sections, "service": [sections["service"]]}.items():
        for section in group:
            alias = section.get("alias") or section.get("name", kind)
            for option, value in section.items():
                for item in value if isinstance(value, list) else [value]:
                    yield kind, alias, option, str(item)


def _check_secret(name: str, value: str, alias: str, separators: str) -> Iterator[str]:
    if not value:
        yield (
            f"The {alias} section uses the variable {name}, which is not set. Fluent Bit would only log that, and send "
            "an empty value. Add the variable to the secrets option."
        )
    elif not value.isprintable() or value != value.strip():
        yield f"The secret {name} has a line break, or leading or trailing whitespace. Remove that character."
    elif VARIABLE.search(value):
        yield (
            f"The secret {name} contains ${{...}}. Fluent Bit would replace that part as a variable, and has no way "
            "to escape it. Choose a secret without ${."
        )
    elif set(value) & set(separators):
        characters = " or ".join(map(repr, separators))
        yield f"The secret {name} contains {characters}, which would end it in the {alias} section. Change the secret."
