# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the trust store options, bundles and endpoint scans of earlier releases.

bundle.pem is the output of each release's trust_store, for the roots old and new and a bundle with system=true.
scan.json has the `certificates` of its tls_endpoint_info, for a certificate file that the new root has signed.
"""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import TlsError
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.roots import split_bundle
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.store_files import BundleFile
from tools.checkout import ROOT
from unit.modules.runner import PACKAGE, Runner
from unit.pki.test_chain import make_cert
from unit.pki.test_trust_store import DISTRIBUTION, EXPIRED, NEW, Host, fingerprint, make_root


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


def test_census_decides_about_a_root_that_is_trusted_elsewhere(samples, capsys):
    old, new = read_roots(samples)
    module = Runner(capsys, "trust_store", system=False, elsewhere=old["content"] + new["content"])
    scan = {"census": json.loads((samples / "scan.json").read_text()), "census_max_age": 1e10}
    without_old = read_roots(samples, old="absent")
    result = module(roots=without_old, **scan)
    assert result["bundle"] == f"# new\n{new['content']}"
    assert "without an endpoint scan" in module.fails(roots=without_old)["msg"]
    assert "was scanned at" in module.fails(roots=without_old, **scan | {"census_max_age": 0})["msg"]
    assert "still chains to new" in module.fails(roots=read_roots(samples, new="absent"), **scan)["msg"]
    assert "not listed" in module.fails(roots=[new])["msg"]
    assert "expired" in module.fails(roots=[old, new, make_root("expired", EXPIRED)])["msg"]


@pytest.mark.parametrize("options", [{}, {"census": [], "census_max_age": 1, "elsewhere": NEW.pem.decode()}])
def test_only_an_earlier_option_causes_a_deprecation_warning(options):
    # Ansible adds deprecations to the result only outside the controller's process.
    arguments = json.dumps({"ANSIBLE_MODULE_ARGS": {"system": False, "roots": [make_root("new", NEW)], **options}})
    output = subprocess.check_output([sys.executable, "-m", f"{PACKAGE}.trust_store"], input=arguments, text=True)
    deprecations = json.loads(output).get("deprecations", [])
    assert len(deprecations) == len(options)
    assert all(f"'{name}'" in str(deprecations) for name in options)


def test_a_scan_has_the_keys_of_each_release(samples, tmp_path, capsys):
    (tmp_path / "ca.pem").write_bytes(NEW.pem)
    (tmp_path / "www.pem").write_bytes(make_cert("www", NEW).pem)
    files = [str(tmp_path / "www.pem"), str(tmp_path / "missing.pem")]
    module = Runner(capsys, "tls_endpoint_info", files=files, ca_cert=str(tmp_path / "ca.pem"))
    for result in (module(), module.fails(required=True)):
        good, bad = result["certificates"]
        assert good.keys() >= json.loads((samples / "scan.json").read_text())[0].keys()
        assert (good["good"], good["verifies"], good["looked_at"]) == (True, True, good["checked_at"])
        assert (bad["good"], bad["why"]) == (False, bad["reason"])
