# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Specify the restore test of one host, for the role vault_restore_test and for protect_vault."""

from __future__ import annotations

from dataclasses import dataclass, field, replace

from ....base.errors import ConfigError
from ....settings.declaration import Basis, Options, Variables
from ....vault_api.own_objects import AUTH_MOUNT, CANARY
from ...stores.spec import StoreSpec
from ..access import Login
from ..destinations import storage
from ..destinations.storage import Attachments
from ..settings import RestoreTestSettings, read_given_stores

POD_PROGRAM = "/var/lib/custodes/restore-test/pod-server"
"""The copy of a pod's program on a host of the restore test."""
SECRET_PREFIX = "restore-"  # noqa: S105 - begins the names of credentials


@dataclass(frozen=True, repr=False)
class RestoreTest:
    """The specification of a restore test. Only that of a Vault node has the section `server`. Raises ConfigError."""

    settings: RestoreTestSettings
    server: Options = field(default_factory=dict)

    def __post_init__(self) -> None:
        if not all(name.startswith(SECRET_PREFIX) for name in self.settings.credentials):
            raise ConfigError(
                "Cannot install the restore test: each name in vault_restore_test_credentials must begin with "
                f'"{SECRET_PREFIX}", because all agent commands share /etc/custodes/credentials. Nothing was changed. '
                "Rename the credentials."
            )

    @property
    def is_wanted(self) -> bool:
        """False if the host must lose its restore test."""
        return self.settings.state == "present"


def specify_for_role(variables: Variables) -> RestoreTest:
    """Return the test for a run of the role. Raises CustodesError."""
    settings = RestoreTestSettings.read(Basis(variables))
    stores = settings.stores or read_given_stores(variables, "vault_store")
    test = RestoreTest(replace(settings, stores=stores))
    if test.is_wanted and not stores:
        raise ConfigError("The restore test has no store. Nothing was changed. Set vault_store.")
    return test


def add_access(
    settings: RestoreTestSettings, store: StoreSpec, login: Login, attachments: Attachments
) -> RestoreTestSettings:
    """Return the settings with the store and the login of protect_vault, where the user has set none."""
    node, canaries = dict(settings.node), settings.canaries or [CANARY]
    attachments.secrets.update(settings.credentials)
    if "restored_role_id" not in node:
        node["restored_mount_point"] = AUTH_MOUNT
        node["restored_role_id"] = login["role_id"]
        node["restored_secret_id_credential"] = _add_secret(attachments, "secret-id", login["secret_id"])
    seal = node["seal_credentials"] = dict(node.get("seal_credentials") or {})
    for option in [name for name in seal if not name.endswith("_credential")]:
        seal[f"{option}_credential"] = _add_secret(attachments, f"seal-{option}", seal.pop(option))
    # Without the key, the results of the test would not count.
    own = [one if _has_other_key(one, store) else attachments.add_key(one, store) for one in settings.stores]
    stores = own or [attachments.add_store(storage.for_recovery(store))]
    credentials = attachments.select_secrets([node, stores], settings.credentials)
    return replace(settings, node=node, canaries=canaries, stores=stores, credentials=credentials)


def _has_other_key(own: StoreSpec, store: StoreSpec) -> bool:
    return bool(storage.select_log_key(own)) and not store.find_in([own])


def _add_secret(attachments: Attachments, subject: str, secret: str) -> str:
    name = SECRET_PREFIX + subject.replace("_", "-")
    attachments.secrets[name] = secret
    return name
