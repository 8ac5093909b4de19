# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the differences between products and versions."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.products import (
    name_product,
    parse_version,
    read_variable,
    refuses_generate_root,
)


@pytest.mark.parametrize(
    ("version", "found"),
    [
        ("1.21.4", (1, 21, 4)),
        ("2.0.1+ent.hsm.fips1403", (2, 0, 1)),
        ("v2.6.2-rc1", (2, 6, 2)),
        ("1.9", (1, 9)),
        ("unknown", ()),
        (None, ()),
    ],
)
def test_reads_the_first_three_numbers_of_a_version(version: str | None, found: tuple[int, ...]) -> None:
    assert parse_version(version) == found


@pytest.mark.parametrize(
    ("product", "version", "refuses"),
    [
        ("Vault", "1.21.4", False),
        ("Vault", "2.0.0", True),
        ("Vault", "2.0.1+ent", True),
        ("OpenBao", "2.5.2", False),
        ("OpenBao", "2.5.3", True),
        ("OpenBao", "2.6.2", True),
        ("OpenBao", None, False),
        (None, "2.6.2", False),
    ],
)
def test_default_for_root_tokens_depends_on_product_and_version(
    product: str | None, version: str | None, refuses: bool
) -> None:
    assert refuses_generate_root(product, version) is refuses


def test_empty_bao_variable_overrides_the_vault_variable() -> None:
    assert read_variable({"BAO_TOKEN": "", "VAULT_TOKEN": "other"}, "TOKEN") == ""
    assert read_variable({"VAULT_TOKEN": "other"}, "TOKEN") == "other"


def test_advice_names_the_product_but_other_text_is_unchanged() -> None:
    message = "The snapshot is from Vault 1.21. Install Vault. See group 'vault'. Stop {}, and run '{} status'."
    assert name_product(message.format("Vault", "vault"), "OpenBao") == message.format("OpenBao", "bao")
    assert name_product("Stop Vault.", "Vault") == "Stop Vault."
