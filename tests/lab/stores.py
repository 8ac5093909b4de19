# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Stores as a user writes them: a path, a URL or a dictionary."""

from __future__ import annotations

from ansible_collections.custodes.security_dr.plugins.module_utils.vault import stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog import escrows
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.options import parse_store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import StoreSpec


def spec(value):
    return StoreSpec(parse_store(value))


def specs(values):
    return [spec(value) for value in values]


def locate_escrow(value):
    """Return the options of the folder, which a variable of Ansible can hold."""
    return dict(escrows.locate_escrow(spec(value)))


def open_store(value, log_days=0):
    return stores.open_store(spec(value), log_days)
