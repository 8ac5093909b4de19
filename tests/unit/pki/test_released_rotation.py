# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Continue a CA rotation from the directory that a release has left.

rotate_root_ca of a6cb43ae wrote the samples with a real OpenBao and one host, and did not retire the old root. The
copies of the trust stores and both.pem, which each run writes again, are left out. Nothing was replaced.
`keep_roots` and `record_reissue` of 7d3df535 wrote its samples for two invented roots. Its host-2 has not finished.
"""

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation import hosts, roots
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.family import parse, split_pems
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.settings import HostSettings
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.state import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.users.found import Found
from tools.checkout import ROOT
from unit.pki.rotations import make_rotation

pytestmark = pytest.mark.parametrize("commit", ["a6cb43ae", "7d3df535"])


def resume(commit, new_root):
    samples = ROOT / "tests/released" / commit / "ca_rotation"
    rotation = make_rotation(directory=str(samples))
    [rotation.new_root] = split_pems((samples / new_root).read_text())
    return rotation


@pytest.mark.parametrize(("new_root", "subjects"), [("new.pem", ["CN=root-1"]), ("old.pem", [])])
def test_only_the_same_rotation_recalls_the_old_root(commit, new_root, subjects):
    assert [parse(root).subject.rfc4514_string() for root in roots.recall_old(resume(commit, new_root))] == subjects


@pytest.mark.parametrize(
    ("name", "new_root", "is_needed"),
    [("host-1", "new.pem", False), ("host-2", "new.pem", True), ("host-1", "old.pem", True)],
)
def test_a_host_is_not_reissued_twice_for_one_root(commit, name, new_root, is_needed):
    assert hosts.needs_reissue(resume(commit, new_root), Host(name, HostSettings(), Found())) == is_needed
