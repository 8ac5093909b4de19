# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test drill record signatures with the real ssh-keygen and with a simulated Vault transit engine."""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import write_json
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history import chain, signature
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history.signature import (
    SshSigner,
    TransitSigner,
)
from lab.drill_records import sample_records
from tools.checkout import ROOT

needs_ssh = pytest.mark.skipif(
    shutil.which("ssh-keygen") is None, reason="ssh-keygen (openssh-client) is not installed"
)


@pytest.fixture
def record(tmp_path: Path) -> Path:
    file = tmp_path / "drill-20261127T090000Z.json"
    write_json(file, {**chain.link({"verdict": "passed"}, None), "signature": None})
    return file


def generate_key(directory: Path, name: str) -> Path:
    file = directory / name
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", name, "-f", str(file)], check=True)
    return file


@pytest.fixture
def signers(tmp_path: Path) -> Path:
    public = generate_key(tmp_path, "drill").with_suffix(".pub").read_text()
    file = tmp_path / "allowed_signers"
    file.write_text(f"drill@example.com {public}")
    return file


@needs_ssh
class TestSsh:
    def test_sign_and_verify(self, record: Path, signers: Path, tmp_path: Path) -> None:
        assert signature.sign(record, SshSigner(str(tmp_path / "drill"))) is True
        signed = json.loads(record.read_text())
        assert signed["signature"]["method"] == "ssh"
        assert chain.find_problems([(record.name, signed)]) == [], "the hash does not cover the signature"
        assert signature.sign(record, SshSigner(str(tmp_path / "drill"))) is False
        verifier = SshSigner("drill@example.com", str(signers))
        assert signature.verify_records([(record.name, signed)], verifier) == ([], [])

    @pytest.mark.slow
    def test_script_in_the_guide_agrees_with_the_collection(self, signers: Path, tmp_path: Path) -> None:
        for name, content in sample_records(3):
            write_json(file := tmp_path / name, content)
            signature.sign(file, SshSigner(str(tmp_path / "drill")))
        script = (ROOT / "docs/reference/drill-record.md").read_text().split("```python")[1].split("```")[0]
        command = [sys.executable, "-c", script, tmp_path, signers, "drill@example.com", content["sha256"]]
        assert subprocess.call(command) == 0
        original = file.read_text()
        for old, new in (('"passed"', '"failed"'), ("SSH SIGNATURE", "X"), ("{", '{"verdict": "failed",')):
            file.write_text(original.replace(old, new, 1))
            assert subprocess.call(command) == 1
        with pytest.raises(DrillError, match="duplicate key"):
            chain.read_records(tmp_path)

    def test_signature_of_another_key(self, record: Path, signers: Path, tmp_path: Path) -> None:
        signature.sign(record, SshSigner(str(generate_key(tmp_path, "other"))))
        signed = json.loads(record.read_text())
        assert signature.verify_records([("r", signed)], SshSigner("drill@example.com", str(signers))) == (["r"], [])

    def test_signature_of_another_record(self, record: Path, signers: Path, tmp_path: Path) -> None:
        signature.sign(record, SshSigner(str(tmp_path / "drill")))
        signed = json.loads(record.read_text())
        other = {**chain.link({"verdict": "failed"}, None), "signature": signed["signature"]}
        assert signature.verify_records([("r", other)], SshSigner("drill@example.com", str(signers))) == (["r"], [])

    def test_signature_of_a_modified_record(self, record: Path, signers: Path, tmp_path: Path) -> None:
        signature.sign(record, SshSigner(str(tmp_path / "drill")))
        changed = {**json.loads(record.read_text()), "verdict": "failed"}
        assert signature.verify_records([("r", changed)], SshSigner("drill@example.com", str(signers))) == (["r"], [])

    def test_missing_key(self, record: Path, tmp_path: Path) -> None:
        before = record.read_bytes()
        with pytest.raises(DrillError, match=r"ssh-keygen cannot sign with .*none"):
            signature.sign(record, SshSigner(str(tmp_path / "none")))
        assert record.read_bytes() == before


def test_missing_allowed_signers(tmp_path: Path) -> None:
    with pytest.raises(DrillError, match="without allowed_signers"):
        SshSigner("drill").verify("a", "b")
    with pytest.raises(DrillError, match=r"the allowed signers file .*none is missing"):
        SshSigner("drill", str(tmp_path / "none")).verify("a", "b")


def test_missing_ssh_keygen(record: Path) -> None:
    def run(_argv: Any, stdin: str) -> Completed:
        return Completed(127, "", "No such file or directory")

    with pytest.raises(DrillError, match="No such file or directory"):
        signature.sign(record, SshSigner("drill", run=run))


class Vault:
    """A simulated transit engine. Its signatures contain the input."""

    def __init__(self, response: Any = None) -> None:
        self.response = response
        self.requests: list[tuple[str, str]] = []

    def __call__(self, method: str, path: str, json: dict[str, str]) -> Any:
        self.requests.append((method, path))
        if self.response is not None:
            return self.response
        if "/verify/" in path:
            return {"data": {"valid": json["signature"] == f"vault:v1:{json['input']}"}}
        return {"data": {"signature": f"vault:v1:{json['input']}"}}


class TestTransit:
    def test_sign_and_verify(self, record: Path) -> None:
        vault = Vault()
        assert signature.sign(record, TransitSigner(vault, "dr-drill", "/transit/")) is True
        signed = json.loads(record.read_text())
        assert signature.verify_records([("r", signed)], TransitSigner(vault, "dr-drill")) == ([], [])
        assert vault.requests == [("POST", "transit/sign/dr-drill"), ("POST", "transit/verify/dr-drill")]
        other = {**chain.link({"verdict": "failed"}, None), "signature": signed["signature"]}
        assert signature.verify_records([("r", other)], TransitSigner(vault, "dr-drill")) == (["r"], [])

    @pytest.mark.parametrize(
        ("response", "expected"),
        [({}, "returned no data"), ({"data": {}}, "returned no signature"), ({"data": None}, "returned no data")],
    )
    def test_invalid_transit_response_fails(self, record: Path, response: Any, expected: str) -> None:
        with pytest.raises(DrillError, match=expected):
            signature.sign(record, TransitSigner(Vault(response), "dr-drill"))


def test_unsigned_records_are_not_invalid(record: Path) -> None:
    unsigned = json.loads(record.read_text())
    assert signature.verify_records([("r", unsigned)], TransitSigner(Vault(), "k")) == ([], ["r"])
    ssh_signed = {**unsigned, "signature": {"method": "ssh", "key": "x", "value": "y"}}
    assert signature.verify_records([("r", ssh_signed)], TransitSigner(Vault(), "k")) == ([], ["r"])


def test_modified_record_is_not_signed(record: Path) -> None:
    record.write_text(record.read_text().replace("passed", "failed"))
    with pytest.raises(DrillError, match=r"it was modified after it was written\. Nothing was signed"):
        signature.sign(record, TransitSigner(Vault(), "k"))


def test_check_mode_signs_nothing(record: Path) -> None:
    before, vault = record.read_bytes(), Vault()
    assert signature.sign(record, TransitSigner(vault, "k"), check_mode=True) is True
    assert (record.read_bytes(), vault.requests) == (before, [])


@pytest.mark.parametrize(
    "forged",
    [True, "signed", ["ssh"], {}, {"method": "gpg", "value": "x"}]
    + [{"method": "vault_transit", "value": value} for value in (None, "x", "\ud800", "vault:v1:AAAA")],
)
def test_forged_field_does_not_count_as_signed(record: Path, forged: Any) -> None:
    content = {**json.loads(record.read_text()), "signature": forged}
    record.write_text(json.dumps(content))
    assert signature.verify_records([("r", content)], TransitSigner(Vault(), "k")) == (["r"], [])
    with pytest.raises(DrillError, match="not a valid signature by k"):
        signature.sign(record, TransitSigner(Vault(), "k"))
    assert json.loads(record.read_text()) == content


@needs_ssh
def test_record_that_another_key_signed_does_not_count_as_signed(record: Path, tmp_path: Path) -> None:
    signature.sign(record, SshSigner(str(generate_key(tmp_path, "other"))))
    with pytest.raises(DrillError, match="not a valid signature by"):
        signature.sign(record, SshSigner(str(generate_key(tmp_path, "drill"))))


def test_replaced_record_is_not_signed(record: Path) -> None:
    sha256 = json.loads(record.read_text())["sha256"]
    assert signature.sign(record, None, check_mode=True, sha256=sha256)
    write_json(record, {**chain.link({"verdict": "forged"}, None), "signature": None})
    with pytest.raises(DrillError, match="modified after it was written"):
        signature.sign(record, None, sha256=sha256)
