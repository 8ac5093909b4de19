# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The processes of a run share the byte code of the collection."""

from importlib.util import module_from_spec

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import version
from ansible_collections.custodes.security_dr.plugins.module_utils.base import code_bundle
from ansible_collections.custodes.security_dr.plugins.module_utils.base.code_bundle import PACKAGE, Cache
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door import functions


def load_version():
    spec = functions._SharingFinder().find_spec(version.__name__)
    module = module_from_spec(spec)
    spec.loader.exec_module(module)
    return module.VERSION, module.__file__


def test_a_later_worker_needs_no_compiler(tmp_path, monkeypatch):
    monkeypatch.setattr(functions, "_get_cache", lambda: Cache(str(tmp_path / "compiled")))
    assert load_version() == (version.VERSION, version.__file__)
    monkeypatch.setattr(code_bundle, "compile", None, raising=False)
    assert load_version() == (version.VERSION, version.__file__)


@pytest.mark.parametrize("name", ["json", f"{PACKAGE}.action._call", f"{PACKAGE}.module_utils.agent"])
def test_packages_and_plugins_are_left_to_ansible(name):
    assert functions._SharingFinder().find_spec(name) is None
