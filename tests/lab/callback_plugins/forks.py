# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Do the common work of all tasks once in the process of ansible-playbook, instead of in the fork of each task.

With connection_plugins/local.py it saves a third of the CPU time of a playbook. The payload of a module does not
contain its module_utils, because the module runs from the checkout.
"""

from __future__ import annotations

import gc
import importlib
import os
from typing import Any

from ansible.executor import module_common
from ansible.plugins.callback import CallbackBase
from ansible.plugins.loader import filter_loader, test_loader

DOCUMENTATION = """
name: forks
type: aggregate
short_description: Load the common dependencies of all tasks once
description:
  - Loads the plugins of Jinja and the packages that C(LAB_IMPORTS) names, before the first task. It reports nothing.
requirements:
  - Enable it in C(ANSIBLE_CALLBACKS_ENABLED).
"""


def _only_module(name: str, _qualified_name: str, source: bytes, *_archive: Any) -> Any:
    """Add no dependencies to the payload of the module. Return its metadata, like the original function."""
    return module_common._get_module_metadata(module_common._compile_module_ast(name, source))


class CallbackModule(CallbackBase):  # type: ignore[misc]
    """The callback."""

    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "forks"
    CALLBACK_NEEDS_ENABLED = True

    def v2_playbook_on_start(self, playbook: Any) -> None:
        """Prepare this process for its forks."""
        module_common.recursive_finder = _only_module
        for package in os.environ.get("LAB_IMPORTS", "").split():
            importlib.import_module(package)
        for loader in (filter_loader, test_loader):
            list(loader.all())
        # A garbage collection in a fork would copy every memory page that contains an object.
        gc.freeze()
