# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the ca_* modules with invalid options, and with a simulated spire-server that keeps its state in a file."""

from __future__ import annotations

import base64
import json
import sys
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.ca.certificates import subject_key_id
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding
from lab.pki import Authority
from unit.modules.runner import Runner

Capture = pytest.CaptureFixture[str]

PROGRAM = """#!{python} -IS
import json, pathlib, sys
state = pathlib.Path({state!r})
slots, roots, spare = json.loads(state.read_text())
words = [word for word in sys.argv[1:] if word not in ("-output", "json")]
if words == ["bundle", "show"]:
    print(json.dumps({{"x509_authorities": list(roots.values())}}))
    sys.exit()
verb, key = words[2], words[-1]
if verb == "prepare":
    roots.update(spare)
    slots["prepared"] = {{"authority_id": next(iter(spare))}}
elif verb == "activate":
    slots["old"], slots["active"] = slots["active"], slots.pop("prepared")
elif verb == "taint":
    roots[key]["tainted"] = True
elif verb == "revoke":
    del roots[key]
state.write_text(json.dumps([slots, roots, spare]))
print(json.dumps(slots))
"""


@pytest.fixture
def spire(tmp_path: Path) -> tuple[str, str, str]:
    """Return the path of the program, and the IDs of the active authority and the next authority."""
    roots = []
    for name in ("first", "second"):
        pem = Authority(tmp_path / name, name).ca_file.read_text()
        der = x509.load_pem_x509_certificate(pem.encode()).public_bytes(Encoding.DER)
        roots.append({subject_key_id(pem, name): {"asn1": base64.b64encode(der).decode()}})
    first, second = (next(iter(root)) for root in roots)
    state, program = tmp_path / "state.json", tmp_path / "spire-server"
    state.write_text(json.dumps([{"active": {"authority_id": first}}, *roots]))
    program.write_text(PROGRAM.format(python=sys.executable, state=str(state)))
    program.chmod(0o700)
    return str(program), first, second


@pytest.mark.slow
def test_rotates_the_spire_authority(spire: tuple[str, str, str], capsys: Capture) -> None:
    program, first, second = spire
    run = Runner(capsys, "ca_issuer", provider="spire", spire_server=program)
    info = Runner(capsys, "ca_issuer_info", provider="spire", spire_server=program)
    predicted, prepared, _again, after = run.check_and_apply_twice(state="prepared")
    assert predicted["issuer"] is None
    assert (prepared["issuer"]["id"], prepared["issuer"]["state"], after["issuer"]) == (
        second,
        "standby",
        prepared["issuer"],
    )
    *_rest, active = run.check_and_apply_twice(state="active", name=second)
    assert (active["issuer"]["state"], active["issuer"]["subject"]) == ("active", "CN=second")
    assert "confirm: true" in run.fails(state="retired", name=first)["msg"]
    assert "the active authority" in run.fails(state="retired", name=second, confirm=True)["msg"]
    assert [issuer["state"] for issuer in info()["issuers"]] == ["active", "old"]
    run.check_and_apply_twice(state="retired", name=first, confirm=True)
    assert [(issuer["id"], issuer["certificate"] is None) for issuer in info()["issuers"]] == [
        (second, False),
        (first, True),
    ]


def test_missing_name_fails(capsys: Capture) -> None:
    run = Runner(capsys, "ca_issuer", provider="spire", spire_server="/nowhere/spire-server")
    assert "The name option is missing" in run.fails(state="active")["msg"]


def test_missing_program_fails(capsys: Capture) -> None:
    run = Runner(capsys, "ca_issuer_info", provider="spire", spire_server="/nowhere/spire-server")
    assert run.fails()["msg"]


@pytest.mark.parametrize("name", ["ca_issuer_info", "ca_issue_probe"])
def test_step_ca_requires_certificate_verification(name: str, capsys: Capture) -> None:
    probe = {"name": "a.example.com", "provisioner": "drill", "provisioner_password": "open-sesame"}
    options = probe if name == "ca_issue_probe" else {}
    run = Runner(capsys, name, provider="step_ca", url="https://127.0.0.1:1")
    run.options.update(options)
    assert "without verifying its certificate" in run.fails(validate_certs=False)["msg"]
    assert "Check that step-ca is running" in run.fails()["msg"]
    assert "https://HOST:PORT" in run.fails(url="http://127.0.0.1:1")["msg"]
    assert "open-sesame" not in run.output
