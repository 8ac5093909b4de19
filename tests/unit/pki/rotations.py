# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the state of a rotation with the defaults of its role."""

from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.family import split_pems
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.settings import Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.state import Rotation


def pem(pair):
    return split_pems(pair.pem.decode())[0]


def make_rotation(old_root=None, new_root=None, *, is_recovery=False, **settings):
    rotation = Rotation(is_recovery, Settings(**{"new": "new", **settings}), ["web-1"])
    rotation.old_name = rotation.settings.old or "old"
    rotation.old_roots = [pem(old_root)] if old_root else []
    rotation.new_root = pem(new_root) if new_root else ""
    return rotation
