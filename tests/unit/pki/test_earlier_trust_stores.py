# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the bundles and endpoint scans of earlier releases.

bundle.pem is the output of each release's trust_store, for the roots old and new and a bundle with system=true.
scan.json has the `certificates` of its tls_endpoint_info, for a certificate file that the new root has signed.
"""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import TlsError
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.roots import split_bundle
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.store_files import BundleFile
from tools.checkout import ROOT
from unit.modules.runner import Runner
from unit.pki.test_trust_store import DISTRIBUTION, Host, fingerprint


@pytest.fixture(params=["fec4a4d", "38bdca7f"])
def samples(request):
    return ROOT / "tests" / "released" / request.param / "trust_store"


def read_bundle(path):
    return split_bundle(Path(path).read_bytes(), "test bundle")


def read_roots(samples, old="present", new="present"):
    pems = read_bundle(samples / "bundle.pem").values()
    entries = zip(("old", "new"), pems, (old, new), strict=False)
    return [{"name": name, "content": pem.decode(), "state": state} for name, pem, state in entries]


def test_a_bundle_drops_a_former_system_root_but_no_unlisted_root(samples, tmp_path):
    host, file = Host(tmp_path), BundleFile(str(tmp_path / "app.pem"), system=True)
    Path(file.path).write_bytes((samples / "bundle.pem").read_bytes())
    old, new, _former_system_root = read_bundle(file.path)
    with pytest.raises(TlsError, match=old):
        host.apply(read_roots(samples)[1], bundles=[file])
    host.apply(*read_roots(samples), bundles=[file])
    assert list(read_bundle(file.path)) == [old, new, fingerprint(DISTRIBUTION)]


def test_a_stored_scan_decides_about_the_removal_of_a_root(samples, tmp_path, capsys):
    module = Runner(capsys, "trust_store", system=False, bundles=[{"path": str(tmp_path / "app.pem")}])
    module(roots=read_roots(samples))
    scan = {"endpoint_scan": json.loads((samples / "scan.json").read_text()), "endpoint_scan_max_age": 1e10}
    without_old = read_roots(samples, old="absent")
    assert "was scanned at" in module.fails(roots=without_old, **scan | {"endpoint_scan_max_age": 0})["msg"]
    assert "still chains to new" in module.fails(roots=read_roots(samples, new="absent"), **scan)["msg"]
    assert module(roots=without_old, **scan)["bundle"] == f"# new\n{without_old[1]['content']}"
