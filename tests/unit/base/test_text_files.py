# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Text gives the same result however an editor or a shell has saved it."""

from __future__ import annotations

import pytest
from ansible.errors import AnsibleFilterError
from ansible_collections.custodes.security_dr.plugins.filter.file_text import file_text
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import read_json
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError, VaultConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text_files import decode_text
from ansible_collections.custodes.security_dr.plugins.module_utils.formats.pem import decode_certificates
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import auth

TEXT = '{"name": "Zürich"}\n\nsecond\n'


@pytest.mark.parametrize("line_end", ["\n", "\r\n", "\r", "\r\r\n"])
@pytest.mark.parametrize("bom", ["", "\ufeff"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])
def test_encodings_and_line_ends(encoding, bom, line_end):
    assert decode_text((bom + TEXT.replace("\n", line_end)).encode(encoding)) == TEXT


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-32"])
def test_concatenated_files(encoding):
    assert decode_text(TEXT.encode(encoding) * 2) == TEXT * 2


@pytest.mark.parametrize(
    "data", [b"a\xfcb", b"ab\n" + "cd\n".encode("utf-16-le"), "ab".encode("utf-16")[:-1], bytes(8)]
)
def test_other_data_is_refused_with_the_name_of_its_file(data, tmp_path):
    (tmp_path / "token").write_bytes(data)
    with pytest.raises(VaultConfigError, match=f"{tmp_path}/token.*not text in UTF-8 or UTF-16"):
        auth.find_token({"token_path": str(tmp_path), "token_file": "token"}, {})
    with pytest.raises(FileError, match=f"{tmp_path}/token.*not text in UTF-8 or UTF-16"):
        read_json(tmp_path / "token")


def test_comment_of_a_certificate_can_be_in_any_encoding():
    assert decode_certificates(b"# Z\xfcrich\r\n") == "# Zrich\n"


@pytest.mark.parametrize("bom", ["", "\ufeff"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])
def test_filter_decodes_the_result_of_the_lookup(encoding, bom):
    looked_up = (bom + TEXT).encode(encoding).decode(errors="surrogateescape")
    assert file_text(looked_up) == TEXT
    assert file_text(looked_up.rstrip()).rstrip() == TEXT.rstrip()


def test_filter_refuses_two_encodings():
    with pytest.raises(AnsibleFilterError, match="not text"):
        file_text("ab\nc\0d\0")
