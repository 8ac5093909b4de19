# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The canary and the mount of the login come from the manifest, unless the operator has set them."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import manifest_defaults
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Settings

APPROLE = {"auth_method": "approle", "role_id": "r", "secret_id": "s"}


def manifest(mount, *other_mounts):
    mounts = [{"path": path} for path in (f"auth/{mount}/", *other_mounts)]
    return {"dependencies": {"recovery_login": {"role": f"auth/{mount}/role/recovery"}, "mounts": mounts}}


PROTECTED = manifest("custodes", "custodes/")


@pytest.mark.parametrize(
    ("given", "recorded", "canaries", "mount"),
    [
        ({}, PROTECTED, ["custodes/canary"], None),
        ({"typed": {"login": "t"}}, PROTECTED, ["custodes/canary"], None),
        ({"auth": APPROLE}, PROTECTED, ["custodes/canary"], "custodes"),
        ({"auth": APPROLE}, manifest("ops/dr"), [], "ops/dr"),
        ({"auth": APPROLE}, manifest("custodes", "custodes/", "auth/approle/"), [], None),
        ({"auth": {**APPROLE, "mount_point": "own"}}, PROTECTED, [], "own"),
        ({"auth": {"token": "t"}}, PROTECTED, [], None),
        ({"canaries": ["secret/own"]}, PROTECTED, ["secret/own"], None),
        ({"namespace": "team"}, PROTECTED, [], None),
        ({}, manifest("custodes"), [], None),
        ({"auth": APPROLE}, {}, [], None),
    ],
)
def test_defaults(given, recorded, canaries, mount):
    settings = manifest_defaults.apply(Settings(directory="", **given), recorded)
    assert (settings.canaries, settings.login.get("mount_point")) == (canaries, mount)
