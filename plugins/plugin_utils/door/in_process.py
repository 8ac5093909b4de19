# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Treat options and results as a module does, for an action that runs the core of that module itself."""

from __future__ import annotations

from typing import Any

from ansible.module_utils.common.arg_spec import ArgumentSpecValidator

from ...module_utils.base.errors import ConfigError
from ...module_utils.base.hiding.redaction import Redactor, list_values, mask_values
from ...module_utils.base.hiding.secret_values import clean_secrets
from ...module_utils.base.playbooks.module_options import empty_items, empty_options, find_yaml_mistakes
from ...module_utils.base.text import escape_result

Options = dict[str, Any]


def validate_options(module: str, spec: Options, given: Options) -> Options:
    """Return the options as the module would see them. Raises ConfigError."""
    validation = ArgumentSpecValidator(spec).validate(given)
    options = dict(clean_secrets(validation.validated_parameters))
    for mistake in (*find_yaml_mistakes(spec, given), *validation.error_messages):
        raise ConfigError(f"Cannot run {module}: {mistake}. Nothing was changed.")
    if problem := empty_options(spec, given) or empty_items(spec, options):
        raise ConfigError(problem)
    return options


def mask_result(result: Options, given: Options, secrets: list[Any]) -> Options:
    """Return the result without control characters, the `secrets`, and those that are recognized in `given`."""
    masked = mask_values(Redactor(given).result(result), list(list_values(secrets)))
    shown: Options = escape_result(masked, None)
    return shown
