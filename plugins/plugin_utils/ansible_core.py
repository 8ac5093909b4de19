# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Hide the differences between the supported versions of ansible-core from the other plugins.

Before 2.19, every string is a template unless it is marked, and the result of a template passes through text.
Ansible marks what a task returns. `to_plain` drops the marks, so never give its result to a templar: use `evaluate`.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from typing import Any

from ansible import template
from ansible.errors import AnsibleActionFail, AnsibleError
from ansible.plugins.action import ActionBase
from ansible.release import __version__
from ansible.utils.display import Display

from ..module_utils.report.risks import Consent
from . import run_state

Result = dict[str, Any]

OLDEST = "2.16"
_HAS_TAGS = hasattr(template, "trust_as_template")
_DEPRECATED = {"skipped_reason": "skipped", "frame": "period"}
"""Ansible warns when these fields of an empty loop or of a timeout are read. Each has a neighbor that identifies it."""


def check_version() -> None:
    """Raise AnsibleActionFail if ansible-core is too old."""
    if _parse_version(__version__) < _parse_version(OLDEST):
        raise AnsibleActionFail(
            f"custodes.security_dr needs ansible-core {OLDEST} or newer, so upgrade from {__version__}."
        )


def masks_secrets() -> bool:
    """Return whether Ansible masks every value of an encrypted file or a no_log option in all later output."""
    return _parse_version(__version__) >= [2, 22]


class Action(ActionBase):  # type: ignore[misc]
    """The base of every action. Its options behave the same on each version."""

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Prepare the task. Raises AnsibleActionFail if ansible-core is too old."""
        check_version()
        return dict(super().run(tmp, task_vars))

    def validate_argument_spec(self, *args: Any, **kwargs: Any) -> tuple[Any, dict[str, Any]]:
        """Return the validation and the options, without the marked strings that libraries such as PyYAML refuse."""
        validation, options = super().validate_argument_spec(*args, **kwargs)
        return validation, options if _HAS_TAGS else to_plain(options)

    def open_consent(self, variables: Mapping[str, Any], host: str = "") -> Consent:
        """Return the operator's consent to risks: the variables of this task, or else the terminal.

        Args:
            host: the host that has the risks, in a task that runs for each host.
        """

        def read(name: str) -> Any:
            # Before 2.19, a template keeps its type only inside a list.
            return to_plain(self._templar.template([variables.get(name)]))[0]

        return Consent(
            read=read,
            ask=partial(run_state.ask_once, host=host),
            report=partial(run_state.report, host=host),
            is_plan=bool(self._task.check_mode),
        )


def name_host(variables: Mapping[str, Any], delegate_to: object = None) -> str:
    """Return the host that a remark of this task is about, or "" for the controller."""
    host = str(delegate_to or variables.get("inventory_hostname", ""))
    return "" if host == "localhost" else host


def _parse_version(version: str) -> list[int]:
    return [int(part) for part in version.split(".")[:2]]


def to_plain(value: Any) -> Any:
    """Return a variable with Python's own types. This also renders its templates and decrypts it."""
    if isinstance(value, Mapping):
        names = [name for name in value if name not in _DEPRECATED or _DEPRECATED[name] not in value]
        return {to_plain(str(name)): to_plain(value[name]) for name in names}
    if isinstance(value, (list, tuple)):
        return [to_plain(item) for item in value]
    if value is None or isinstance(value, bool):
        return value
    if isinstance(value, (int, float)):
        return int(value) if isinstance(value, int) else float(value)
    return "".join([str(value)])


def read_variable(variables: Mapping[str, Any], name: str) -> Any:
    """Return a variable of a dictionary, or of a host in ``hostvars``. Raises AnsibleError.

    Before 2.19, ``hostvars`` returns a template that it cannot render, so "{{ typo }}" would become a password.
    """
    value = variables[name]
    if not _HAS_TAGS and not isinstance(variables, dict) and _has_template(value):
        raise AnsibleError(
            f"Cannot use {name}: its value still has a template after rendering. Define the variables that it refers "
            "to, or mark text with braces as !unsafe."
        )
    return to_plain(value)


def _has_template(value: object) -> bool:
    from ansible.utils.unsafe_proxy import AnsibleUnsafe  # noqa: PLC0415 - later versions do not need it

    if isinstance(value, Mapping):
        return any(map(_has_template, value.values()))
    if isinstance(value, (list, tuple)):
        return any(map(_has_template, value))
    is_unmarked = isinstance(value, str) and not isinstance(value, AnsibleUnsafe)
    return is_unmarked and any(start in str(value) for start in ("{{", "{%"))


def as_template(source: str) -> str:
    """Return text of our own so that a templar renders it."""
    return template.trust_as_template(source) if _HAS_TAGS else source


def evaluate(templar: template.Templar, expression: str, **texts: str) -> Any:
    """Return the value of a Jinja expression of our own, with its type. `texts` are variables that stay text."""
    if _HAS_TAGS:
        return to_plain(templar.evaluate_expression(as_template(expression), local_variables=texts))
    # What goes in and out through calls is neither rendered nor converted.
    results: list[Any] = []
    variables = {**templar.available_variables, "__read": texts.get, "__keep": results.append}
    call = f"{{{{ __keep({expression}) }}}}"
    assignments = "".join(f"{{% set {name} = __read('{name}') %}}" for name in texts)
    templar.copy_with_new_env(available_variables=variables).template(assignments + call)
    return to_plain(results[0])


def match_hosts(templar: template.Templar, pattern: str) -> list[str]:
    """Return the matching hosts of the whole inventory. Only this lookup is a public interface to host patterns."""
    patterns = "pattern | custodes.security_dr._call('inputs.hosts.patterns')"
    expression = f"q('ansible.builtin.inventory_hostnames', *{patterns})"
    return list(evaluate(templar, expression, pattern=pattern))


def can_read_results() -> bool:
    """Return whether a callback has public access to the task and the fields of a result."""
    return _HAS_TAGS


@contextmanager
def without_verbosity() -> Iterator[None]:
    """Turn off what -vvv prints and logs. Each task has its own process, so other tasks keep their output."""
    display = Display()
    levels = {name: getattr(display, name) for name in ("verbosity", "log_verbosity") if hasattr(display, name)}
    vars(display).update(dict.fromkeys(levels, 0))
    try:
        yield
    finally:
        vars(display).update(levels)


def is_controller(task_vars: Mapping[str, Any], host: str = "") -> bool:
    """Return whether a host, or else the task's host, is localhost.

    Ansible gives that role to an inventory's 127.0.0.1 or ::1.
    """
    name = host or task_vars["inventory_hostname"]
    return name in ("localhost", task_vars["hostvars"]["localhost"]["inventory_hostname"])
