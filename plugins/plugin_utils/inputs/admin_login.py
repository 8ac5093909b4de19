# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let an action log in to Vault with the options that a module on the controller would get."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from ansible.module_utils.common.arg_spec import ArgumentSpecValidator

from ...module_utils.base.errors import VaultConfigError
from ...module_utils.module import AUTH_SPEC, CONNECTION_SPEC
from ...module_utils.net.addresses import normalize_address
from .paths import controller_connection


def complete(options: Mapping[str, Any], variable: str) -> dict[str, Any]:
    """Return the options with the defaults, and with the values from the environment. Raises VaultConfigError."""
    spec = {**CONNECTION_SPEC, **AUTH_SPEC}
    checked = ArgumentSpecValidator(spec).validate(controller_connection(options))
    if checked.error_messages:
        # After a YAML mistake, Ansible's message would quote a secret.
        raise VaultConfigError(
            f"Cannot use {variable}: an option is unknown, or its value has the wrong type. Nothing was changed. "
            f"The options are {', '.join(spec)}."
        )
    completed = checked.validated_parameters
    return {**completed, "url": normalize_address(completed["url"] or "")}


@contextmanager
def using_environment(variables: Mapping[str, Any]) -> Iterator[None]:
    """Apply the keyword ``environment`` of a play or a task, which may have the token."""
    previous = dict(os.environ)
    os.environ.update({name: str(value) for name, value in variables.items()})
    try:
        yield
    finally:
        os.environ.clear()
        os.environ.update(previous)
