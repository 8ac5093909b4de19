# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Resolve the paths in the options of a connection that starts on the controller."""

from __future__ import annotations

DOCUMENTATION = r"""
name: controller_connection
short_description: (Internal) Resolve the paths in connection options like the filter controller_path
version_added: 1.1.0
description:
  - Resolves C(ca_cert), the client certificate and its key, C(token_path) and the kubeconfig.
  - A relative C(token_file) starts at the home directory. If it exists only in the working directory, that is used.
author: the custodes.security_dr authors (@custodes)
options:
  _input:
    description: Connection and login options, or a list of them.
    type: raw
    required: true
  environment:
    description: Whether relative paths in variables such as E(VAULT_CACERT) and E(VAULT_CLIENT_CERT) are defaults.
    type: bool
    default: true
"""

EXAMPLES = r"""
- name: Show options with the absolute path of the CA file
  ansible.builtin.debug:
    msg: "{{ {'url': 'https://vault-1:8200', 'ca_cert': 'ca.pem'} | custodes.security_dr.controller_connection }}"
"""

RETURN = r"""
_value:
  description: The options.
  type: raw
"""

import os
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.filter.controller_kubeconfig import controller_kubeconfig
from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path

CONNECTION_PATHS = ("ca_cert", "cacert", "cert_auth_public_key", "cert_auth_private_key", "token_path")


def controller_connection(options: Any, *, environment: bool = True) -> Any:
    """Return the options with absolute paths. Invalid options stay for the module to refuse. Raises ValueError."""
    from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.environment import (
        CLIENT_PAIR,
        SOURCES,
        list_set,
        read_option,
    )

    if isinstance(options, list):
        return [controller_connection(item, environment=environment) for item in options]
    if not isinstance(options, Mapping):
        return options
    result = dict(options)
    for name in ("ca_cert", *CLIENT_PAIR) if environment else ():
        is_given = name in result or (name == "ca_cert" and "cacert" in result)
        variables = list_set(os.environ, SOURCES[name])
        if variables and not is_given and not os.environ[variables[0]].startswith("/"):
            result[name] = read_option(os.environ, name)
    for name in CONNECTION_PATHS:
        # Text with a line break is the content of a file. Modules expand variables in a path.
        if isinstance(path := result.get(name), str) and "\n" not in path:
            result[name] = controller_path(os.path.expandvars(path))
    if isinstance(file := result.get("token_file"), str) and not result.get("token_path"):
        is_at_home = os.path.lexists(Path.home() / file)
        if not is_at_home and os.path.lexists(path := controller_path(file)):
            result["token_file"] = path
    if isinstance(result.get("kubernetes"), Mapping):
        result["kubernetes"] = controller_kubeconfig(result["kubernetes"])
    return result


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., Any]]:
        """Return the filter by its name."""
        return {"controller_connection": controller_connection}
