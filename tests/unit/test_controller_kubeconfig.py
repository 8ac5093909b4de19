# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The kubeconfig of a StatefulSet is relative to the operator's directory."""

import pytest
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.paths import controller_kubeconfig


@pytest.mark.parametrize(
    ("given", "variable", "expected"),
    [("a", "b", "/home/a"), (None, "b", "/home/b"), (None, "a:b", None), (None, "", None)],
)
def test_the_path_is_absolute(monkeypatch, given, variable, expected):
    monkeypatch.chdir("/home")
    monkeypatch.setenv("KUBECONFIG", variable)
    assert controller_kubeconfig({"namespace": "n", "kubeconfig": given}) == {"namespace": "n", "kubeconfig": expected}
    assert controller_kubeconfig({}) == {}
