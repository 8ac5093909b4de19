# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The checks of the settings that run before a drill starts. A rehearsal needs the same, except for the approval."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from datetime import datetime, timezone

from ..base.errors import DrillError
from ..base.times import parse_exact_time
from ..report.risks import Consent, Risk
from ..vault.catalog.request import LATEST
from ..vault_api.nodes.addresses import spelled_as
from .faults.fault_commands import FAULT_TYPES
from .history import earlier
from .history.fields import SURVEY, SURVEY_VERSION
from .settings import PARTS, STOP_NOTHING, Json, Settings, is_command

_SHARED_LOGIN = Risk(
    "shared_alertmanager_login",
    "Each host of a fault gets the password in dr_drill_alertmanager_options, which stays valid after the drill.",
)


def check(settings: Settings, now: datetime, consent: Consent) -> Json:
    """Return the values for the record, and the ``failover_hosts`` and ``vault_hosts`` if those plays must run.

    Raises DrillError with every problem of the settings, and RiskError if the operator does not approve the drill.
    """
    problems = list(_find_problems(settings, now))
    if problems:
        raise DrillError(f"{' '.join(problems)} The drill was not started.")
    if settings.affects_production:
        consent.require(_describe_outage(settings))
    has_own_password = settings.alertmanager_login.get("url_password") and not settings.login_lenders
    if settings.mode == "drill" and has_own_password and any(map(settings.list_watching_urls, settings.scope)):
        consent.require(_SHARED_LOGIN)
    window = f"{settings.window['begin']} to {settings.window['end']}" if settings.affects_production else ""
    hosts: Json = {}
    if "failover" in settings.scope:
        hosts["failover_hosts"] = ["localhost", *settings.production_hosts]
    if "vault" in settings.scope:
        # As a list, this pattern collides with another one in the cache of Ansible, and matches no host.
        hosts["vault_hosts"] = "all:localhost"
    return {
        "scope": settings.scope,
        "has_dr_cluster": settings.has_dr_cluster,
        "not_drilled": settings.not_drilled,
        "operator": settings.operator_name,
        "environment": settings.environment,
        "versions": {SURVEY: SURVEY_VERSION} if settings.found.is_searched else {},
        "window": window,
        **hosts,
    }


def _find_problems(settings: Settings, now: datetime) -> Iterator[str]:
    scope = settings.scope
    if settings.mode not in ("rehearsal", "drill"):
        yield f"dr_drill_mode is {settings.mode}. Set it to rehearsal or drill."
    # Ansible ignores an unknown tag, so the drill would inject the fault of a part that the operator has skipped.
    for tag in earlier.PART_NAMES.keys() & {*settings.tags, *settings.skip_tags}:
        yield f"The tag {tag} does not exist. Use {earlier.PART_NAMES[tag]}."
    if settings.parts and not settings.wanted_parts:
        yield "No part is configured. Run dr-drill.yml in a recovery kit, or set vault_store (docs/guides/drills.md)."
        return
    if not scope or set(scope) - set(PARTS):
        yield (
            f"No part is selected, or a selected part does not exist: {scope}. The drill parts are {', '.join(PARTS)}. "
            "Select them with dr_drill_parts and --tags."
        )
        return
    if settings.has_stopping_part:
        yield from _check_safeguards(settings, now)
    # Ansible's filters and loops would print the credentials.
    nodes = settings.addresses(settings.vault_hosts) if "vault" in scope else []
    if "@" in "".join(nodes) or re.search("://[^:]*:.*@", settings.logs_primary.get("url", "")):
        yield (
            "The vault_api_addr of a DR node, or the url of dr_drill_logs_primary, contains a password. "
            "Use the options for credentials instead."
        )
    if "vault" in scope and settings.has_dr_cluster:
        yield from _check_dr_cluster(settings)
    elif "vault" in scope and settings.vault_recovery_snapshot not in ("", LATEST):
        yield (
            "Without hosts in the group vault_dr, the drill restores only the newest snapshot of a store. Set "
            "vault_recovery_snapshot to latest, or set dr_drill_vault_hosts."
        )
    for part in scope:
        yield from _check_part(settings, part)


def _describe_outage(settings: Settings) -> Risk:
    moves = ", and moves the production Vault to site B and back" if "failover" in settings.scope else ""
    stopping = [part for part in settings.scope if part not in STOP_NOTHING]
    return Risk(
        f"drill:{settings.environment}",
        f"This drill stops services in '{settings.environment}' ({', '.join(stopping)}){moves}.",
    )


def _check_safeguards(settings: Settings, now: datetime) -> Iterator[str]:
    if not settings.environment:
        yield "Set dr_drill_environment to the name of the environment in which a drill stops services."
    window, minute = settings.window, f"{now.astimezone(timezone.utc):%Y-%m-%dT%H:%MZ}"
    times = {name: parse_exact_time(time) for name, time in window.items()}
    if not all(times.values()):
        yield "dr_drill_window has an invalid time. Use UTC times such as 2026-11-27T20:00Z."
    elif settings.affects_production and not (
        "begin" in times and times["begin"] <= now.timestamp() < times.get("end", 0)
    ):
        yield (
            f"The current time {minute} is outside the maintenance window {window.get('begin', '(no begin)')} to "
            f"{window.get('end', '(no end)')}. Set dr_drill_window, in UTC."
        )
    if not settings.alertmanagers:
        yield (
            "Set dr_drill_alertmanagers. The drill queries these Alertmanager instances, and aborts if a real alert is "
            "firing."
        )


def _check_dr_cluster(settings: Settings) -> Iterator[str]:
    hosts, production = settings.vault_hosts, settings.production_hosts
    addresses = settings.addresses(production)
    if set(hosts) & set(production):
        yield (
            "dr_drill_vault_hosts contains hosts from production (group vault or vault_site_b). The drill would "
            "destroy their data. Remove these hosts."
        )
    elif unknown := [host for host in (*hosts, *production) if not settings.of_host(host, "vault_api_addr")]:
        yield f"Set vault_api_addr (https://HOST:PORT) in the inventory for {', '.join(unknown)}."
    elif set(spelled_as(settings.addresses(hosts), addresses)) & set(addresses):
        yield (
            "Hosts in dr_drill_vault_hosts share addresses with production (group vault or vault_site_b). The "
            "drill would destroy production data. Correct vault_api_addr."
        )


def _check_part(settings: Settings, part: str) -> Iterator[str]:
    if settings.list_missing(part):
        yield _describe_missing(settings, part)
    fault = settings.fault(part)
    has_host = fault.get("host") or ("unreachable" in fault and part != "monitoring")
    if fault and (not has_host or len(fault.keys() & FAULT_TYPES) != 1):
        yield (
            f"dr_drill_{part}_fault needs a host and exactly one of {', '.join(FAULT_TYPES)}. "
            f"Found: {', '.join(fault)}."
        )
    if not isinstance(fault.get("unreachable", []), list):
        yield f"unreachable in dr_drill_{part}_fault must be a list of addresses, such as [loki.example.com:3100]."
    if part in ("logs", "host_detection", "certificates") and not settings.list_missing(part):
        yield from _check_hosts(settings, part)
    primary, secondary = settings.logs_primary, settings.logs_secondary
    is_one_backend = "url" in primary and all(primary.get(key) == secondary.get(key) for key in ("url", "tenant"))
    if part == "logs" and is_one_backend:
        yield "dr_drill_logs_secondary has the url of dr_drill_logs_primary, which the drill stops. Correct the url."
    if part == "failover" and not settings.has_second_site:
        yield "The failover part needs hosts in the inventory group vault_site_b (docs/guides/second-site.md)."
    if part == "monitoring" and not settings.monitoring_labels.get("alertname"):
        yield "dr_drill_monitoring_labels needs an alertname."


def _describe_missing(settings: Settings, part: str) -> str:
    skip = f"skip the part with --skip-tags {part}"
    if part == "logs" and settings.logs_problem and settings.logs_hosts:
        return f"The logs part cannot search the backends: {settings.logs_problem} Correct that, or {skip}."
    names, lacks = settings.list_missing(part), settings.list_lacks(part)
    message = f"The {part} part needs {', '.join(names)}. Set these variables (docs/guides/drills.md), or {skip}."
    return message if lacks == names else f"{message} To do without them, the part needs only {lacks[0]}."


def _check_hosts(settings: Settings, part: str) -> Iterator[str]:
    if part == "certificates" and (problem := _check_renewal(settings)):
        yield problem
    elif part == "certificates" and not settings.list_fault_hosts(part):
        yield "dr_drill_certificates_fault needs a host, because the drill forces no renewal on a host."
    elif part in settings.planned_parts:
        # Ansible would connect to any name.
        unknown = [host for host in settings.list_hosts(part) if host not in settings.hostvars]
        if unknown:
            yield f"The {part} part has hosts that are not in the inventory: {', '.join(unknown)}. Add it with -i."


def _check_renewal(settings: Settings) -> str:
    renew = settings.certificates_renew
    if "certificate" in renew:
        return ""
    by_host = renew.get("commands", {})
    commands = [renew["command"]] if "command" in renew else isinstance(by_host, Mapping) and list(by_host.values())
    if not commands or not all(map(is_command, commands)):
        return (
            "dr_drill_certificates_renew needs a certificate, or a command as a list of arguments, or commands with "
            "such a list for each host."
        )
    if not settings.renewal_commands:
        return (
            "dr_drill_certificates_renew needs a host and a command, because no endpoint belongs to a host of the "
            "inventory that has answered."
        )
    return ""
