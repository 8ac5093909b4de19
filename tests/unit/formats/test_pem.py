# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""PEM as people save it, and the rule that one file reads it."""

import re
import ssl
import textwrap

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.formats import pem
from tools.checkout import ROOT

FIRST, SECOND = b"\x30\x82\x00\x60" + bytes(96), b"\x30\x82\x00\x02ab"
ONE, TWO = ssl.DER_cert_to_PEM_cert(FIRST), ssl.DER_cert_to_PEM_cert(SECOND)
ENCRYPTED_KEY = "Proc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\nAAAA\n".join(
    f"-----{word} RSA PRIVATE KEY-----\n" for word in ("BEGIN", "END")
)


def test_writes_the_layout_of_openssl():
    assert pem.to_pem(FIRST) == ONE


@pytest.mark.parametrize("text", [ONE + TWO, (ONE + TWO).replace("\n", "\r\n"), ONE.strip() + TWO, f"a: '{ONE}' {TWO}"])
def test_finds_the_blocks_anywhere(text):
    assert [block.decode() for block in pem.find_blocks(text)] == [FIRST, SECOND]


def test_a_truncated_block_hides_no_later_one():
    blocks = pem.find_blocks(ONE[:50] + TWO)
    assert [block.normalize() for block in blocks] == ["", TWO]
    assert pem.select_certificates(ONE[:50] + ENCRYPTED_KEY + TWO + TWO) == TWO


def test_a_certificate_that_is_commented_out_is_no_part_of_a_chain():
    assert pem.split_certificates(textwrap.indent(ONE, "# ") + TWO) == [TWO]


def test_leaves_out_the_trust_settings():
    assert pem.to_der(pem.to_pem(SECOND + b"\x30\x00", pem.TRUSTED_CERTIFICATE)) == SECOND


@pytest.mark.parametrize(
    ("text", "are_complete"),
    [
        (f"\ufeff{ONE}{TWO}", [True, True]),
        (f"# {ONE}{TWO}", [True]),
        (ONE.strip() + TWO, [False, False]),
        (ONE.replace("\n", "", 1), [False]),
    ],
)
def test_a_client_needs_each_boundary_on_its_own_line(text, are_complete):
    assert [block.is_complete for block in pem.find_like_a_client(text.encode())] == are_complete


def test_finds_a_key_with_headers():
    assert pem.find_private_key(ONE + ENCRYPTED_KEY) == ENCRYPTED_KEY


def test_no_other_file_reads_pem():
    """The patterns that hide secrets must also match the fragments of a key, so they read nothing."""
    hiding = {"secret_patterns.py", "redaction_rules.py", "public_config.py"}
    boundary = re.compile(r"-----(BEGIN|END)|PEM_cert_to_DER_cert")
    code = [path for folder in ROOT.glob("plugins/*_utils") for path in folder.rglob("*.py")]
    assert {path.name for path in code if boundary.search(path.read_text())} - hiding == {"pem.py"}
