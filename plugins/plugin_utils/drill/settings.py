# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the settings of a drill, with the files of its plan."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import Any

from ansible import constants

from ...filter.controller_path import controller_path
from ...module_utils.base.errors import CustodesError, LogsError
from ...module_utils.drill.faults.fault_options import read_ca
from ...module_utils.drill.plan.values import apply_plan
from ...module_utils.drill.settings import Json, Settings, VaultConnection
from ...module_utils.monitoring.login.files import PASSWORD_BYTES, USERNAME
from ...module_utils.settings.declaration import Basis, Variables
from ...module_utils.vault.catalog.request import LATEST
from ...module_utils.vault_api.sites.record import GROUPS
from .. import run_state
from ..ansible_core import to_plain
from ..door.task import Task
from ..inputs.paths import operator_path
from ..inputs.texts import merged_default
from ..inputs.variables import Reader
from ..logs.searches import find_shared_search
from ..monitoring import tls
from ..monitoring.login import find_drill_password, list_lenders
from ..values import hide

_CERTIFICATE, _KEY = "vault_recovery_auth.cert_auth_public_key", "vault_recovery_auth.cert_auth_private_key"
_OPTIONAL = (
    *("dr_drill_operator", "vault_recovery_canaries", "vault_recovery_snapshot", "vault_failover_directory"),
    *(_CERTIFICATE, _KEY),
)
_WITH_PATHS = ("receiver", "host_detection_receiver", "certificates_renew", "logs_primary", "logs_secondary")
"""The settings that are options of a module on the controller."""


@contextmanager
def reading_settings(task: Task) -> Iterator[Settings]:
    """Yield the settings, and hide their secrets in an error. Raises CustodesError and AnsibleError."""
    settings = _read(task)
    try:
        yield settings
    except CustodesError as error:
        error.args = (hide(str(error), {**vars(settings), "hostvars": {}}, []),)
        raise


def _read(task: Task) -> Settings:
    variables = task.variables
    reader = Reader("dr_drill", task.templar, variables, _OPTIONAL)
    resolve = partial(operator_path, variables=variables)
    presets = {"vault_recovery_snapshot": LATEST} if reader.is_set("vault_store") else {}
    own = Settings.read(Basis(reader.collect(Settings)), presets)
    own = replace(own, **{name: resolve(getattr(own, name)) for name in _WITH_PATHS})
    groups, controller = variables["groups"], variables["hostvars"]["localhost"]
    own = replace(
        own,
        plan=_locate_files(own.plan, controller),
        tags=list(map(to_plain, variables["ansible_run_tags"])),
        skip_tags=list(map(to_plain, variables["ansible_skip_tags"])),
        records=reader.get("__dr_drill_directory"),
        has_signature=reader.is_set("dr_drill_signature"),
        abort_labels=_merge_labels(own, "abort_labels"),
        alerting_labels=_merge_labels(own, "alerting_labels"),
        alertmanager_ca_cert=controller_path(own.alertmanager_options.get("ca_cert", "")),
        certificates_ca_cert=controller_path(own.certificates_ca_cert),
        failover_directory=controller_path(own.failover_directory),
        logs_primary=own.logs_primary or _find_search("primary", own, variables),
        logs_secondary=own.logs_secondary or _find_search("secondary", own, variables),
        vault_connection=_read_connection(reader, resolve),
        production_hosts=[to_plain(host) for group in GROUPS.values() for host in groups.get(group, ())],
        has_second_site=bool(groups.get(GROUPS["b"])),
        hostvars=variables["hostvars"],
        estate=to_plain(controller.get("__dr_drill_surveyed", {}).get("estate", {})),
    )
    return _add_password(_add_tls(apply_plan(own)))


def _read_connection(reader: Reader, resolve: Callable[[Any], Any]) -> VaultConnection:
    return VaultConnection(
        namespace="",
        ca_cert=reader.get("__dr_drill_vault_ca_cert") or None,
        cert_auth_public_key=resolve(reader.get(_CERTIFICATE)),
        cert_auth_private_key=resolve(reader.get(_KEY)),
    )


def _merge_labels(own: Settings, name: str) -> Any:
    return merged_default(getattr(own, name), getattr(Settings(), name), constants.DEFAULT_HASH_BEHAVIOUR)


def _find_search(alias: str, own: Settings, variables: Variables) -> Json:
    """The preflight reports why there is none, if the drill needs it."""
    with suppress(LogsError):
        return find_shared_search(alias, own.logs_hosts, own.plan, variables)
    return {}


def _locate_files(plan: Any, controller: Variables) -> Any:
    """In a kit, the plan names its CA files without a directory, so that a copy of the kit works too."""
    if not isinstance(plan, dict):
        return plan
    with_file = {name: entry for name, entry in plan.items() if isinstance(entry, dict) and "ca_cert" in entry}
    return plan | {name: operator_path(entry, variables=controller) for name, entry in with_file.items()}


def _add_tls(settings: Settings) -> Settings:
    """The servers have their CA too, so a plan from the time before their TLS keeps working."""
    controller = settings.hostvars["localhost"]
    if not any(tls.is_own(url, controller) for url in settings.alertmanagers):
        return settings
    given = read_ca(settings.alertmanager_ca_cert) if settings.alertmanager_ca_cert else ""
    ca_file = run_state.keep_file("monitoring-ca.pem", f"{given}\n{tls.find_ca(variables=controller)}")
    urls = [tls.secure_url(url, controller) for url in settings.alertmanagers]
    return replace(settings, alertmanagers=urls, alertmanager_ca_cert=ca_file)


def _add_password(settings: Settings) -> Settings:
    """Neither the plan nor the kit has the generated password, so each run reads it from the servers."""
    options = settings.alertmanager_options
    has_own_login = options.get("url_password") or options.get("url_username", USERNAME) != USERNAME
    controller = settings.hostvars["localhost"]
    password = "" if has_own_login else find_drill_password(settings.alertmanagers, controller)
    if not password:
        return settings
    return replace(
        settings,
        alertmanager_options={**options, "url_username": USERNAME, "url_password": password},
        login_lenders=list_lenders(controller),
        lent_password=run_state.get_secret("drill", PASSWORD_BYTES),
    )
