# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the dependencies of a snapshot with the nodes, the key shares and the time of the recovery.

Key IDs are compared only for the seals awskms, gcpckms and static, and not for an alias. A rekey shows only if the same
store has a later snapshot with a manifest. What cannot be compared becomes a note that begins with "Not checked".
"""

from __future__ import annotations

import json
import math
import shlex
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, Union

from .....base.errors import VaultUnreachableError
from .....base.text import shorten_output
from .....base.times import format_time, parse_time
from .....base.untrusted import sanitize
from .....report.charts import duration
from .....report.model import Fix, Note, OpenPoint, Remark
from .....report.risks import Risk
from .....vault_api.client import VaultClient
from .....vault_api.login.key_shares import describe_invalid
from .....vault_api.mounts.dead import format_mounts, predict_dead
from .....vault_api.products import detect_product
from ....node.checks import is_official
from ....node.server.config import has_key
from ....snapshot.chosen import ChosenSnapshot, get_earlier_upload, get_moment
from ....snapshot.key_check import shares_match
from ....snapshot.manifest import known_dependencies
from ....snapshot.passport import Passport, get_passport, is_root_lease_path, secret_leases
from ...report.diagnosis import audit_target, explain_key_shares
from ...report.summary import name_data

CLOCK_NOTE, CLOCK_LIMIT = 60, 300
"""Clock offsets in seconds. Vault allows 60 s for JWT logins by default, and AWS allows 300 s for signed requests."""

LEASE_MARGIN = 300
"""A lease that expires within this number of seconds may expire before the recovery ends."""

Hosts = Mapping[str, Mapping[str, Any]]
"""Result of `inspect_server` by host. For a node that was not checked, ``msg`` has the reason."""


Finding = Union[Risk, Remark]
"""A risk stops the restore. An open point is a fault of a node that the API does not show after the restore."""

UNCHECKED_SHARES = Note("Not checked: the key shares must have been valid when the snapshot was taken.")
LEASES = "leases"
_UNKNOWN = "unknown"


def assess(
    snapshot: ChosenSnapshot,
    nodes: Sequence[VaultClient],
    node_checks: Sequence[Mapping[str, Any]],
    key_shares: Sequence[str],
    restored: bool,
    is_isolated: bool = False,
) -> list[Finding]:
    """Read the clocks of the nodes, and return all findings.

    Args:
        node_checks: results of `node_checks.inspect_server`, each with its host in ``item``.
        restored: whether the snapshot is already restored, so that its leases are no longer a risk.
    """
    hosts = {result["item"]: result for result in node_checks}
    if len(node_checks) < len(nodes):
        hosts["the other nodes" if hosts else "the nodes"] = {"msg": "not in the inventory"}
    clocks, servers = {}, set()
    for node in nodes:
        with suppress(VaultUnreachableError):
            health = node.status("sys/health")[1]
            if node_time := sanitize(health.get("server_time_utc"), int):
                clocks[node.connection.url] = round(node_time - time.time())
            version = sanitize(health.get("version"), str)
            servers.add((detect_product(version, health) or "", version))
    findings = find_risks(snapshot, hosts, clocks, time.time(), restored=restored, is_isolated=is_isolated)
    findings += check_key_shares(snapshot, key_shares)
    return findings + [one for server in sorted(servers) for one in check_built_in_plugins(snapshot, *server)]


def find_risks(
    snapshot: ChosenSnapshot,
    hosts: Hosts,
    clocks: Mapping[str, int],
    now: float,
    *,
    restored: bool = False,
    is_isolated: bool = False,
) -> list[Finding]:
    """Return all findings about restoring the snapshot, except those of `check_key_shares`.

    Args:
        snapshot: result of vault_snapshot_fetch or vault_raft_snapshot_find.
        hosts: see `Hosts`.
        clocks: seconds by which the clock of each node is ahead of the controller's clock.
        now: Unix time on the controller.
        is_isolated: the servers reach no database.
    """
    manifest, passport = snapshot.get("manifest") or {}, get_passport(snapshot)
    dependencies, taken_at = known_dependencies(manifest), parse_time(get_moment(snapshot))
    has_audit_salt = "audit" in (snapshot.get("key_counts") or manifest.get("key_counts") or {})
    node_time, rekey = now + max(clocks.values(), default=0), snapshot.get("rekey")
    leases = _check_leases(passport, dependencies, taken_at, node_time, name_data(snapshot))
    return [
        *_check_audit_devices(
            dependencies, hosts, has_salt=has_audit_salt, has_stanzas=bool(manifest.get("audit_stanzas"))
        ),
        *_check_plugins(passport, dependencies, hosts),
        *_check_seal_key(passport, hosts),
        *_check_clocks(clocks, hosts, snapshot.get("store_clock_offset"), taken_at - now, name_data(snapshot)),
        *_check_date(snapshot),
        *(() if restored or is_isolated else leases),
        *(() if is_isolated else _check_static_roles(dependencies)),
        *_check_access(passport, dependencies, node_time),
        *([Note(rekey)] if rekey else []),
    ]


def describe_finding(finding: Finding) -> dict[str, Any]:
    """Return the form for the record."""
    if isinstance(finding, Risk):
        return {"kind": finding.kind.name, "message": finding.text, "stops": True}
    return {"kind": finding.kind, "message": finding.text, "stops": False}


def check_built_in_plugins(snapshot: ChosenSnapshot, product: str, version: str) -> Iterator[Finding]:
    """Yield a risk if this server lacks the plugin of a mount in the manifest."""
    mounts = known_dependencies(snapshot.get("manifest") or {})["mounts"]
    if dead := predict_dead(mounts, product, version):
        yield Risk(
            f"dead_mounts:{version}",
            f"{product} {version} lacks the built-in plugins of {shorten_output(format_mounts(dead))}. These mounts "
            "will be listed, but will not work, and the previous server may not run on the data afterward.",
            Fix("Install the version of the snapshot."),
        )


def check_key_shares(snapshot: ChosenSnapshot, key_shares: Sequence[str]) -> Iterator[Finding]:
    """Yield a refusal if the key shares cannot unseal a snapshot with a Shamir seal."""
    passport = get_passport(snapshot)
    matches = shares_match(key_shares, passport["key_check"]) if key_shares else None
    if matches is None and passport["seal_type"] == "shamir":
        yield UNCHECKED_SHARES
    elif matches is False:
        reason = describe_invalid(key_shares, "key_shares") or explain_key_shares(snapshot)
        yield Risk("wrong_key_shares", f"The key shares do not unseal this snapshot. {reason}")


def describe_open_rehearsal(hosts: Sequence[str]) -> Risk:
    """Return the risk of a rehearsal whose new hosts do not confine their servers."""
    return Risk(
        "not_isolated",
        f"Nothing keeps the servers on {', '.join(hosts)} away from production's databases, where they would revoke "
        "leases and rotate passwords.",
    )


def group_results(hosts: Hosts, section: str, index: int) -> dict[str | None, str]:
    """Group the host names by their problem with one audit device or plugin. The key None means "not checked"."""
    groups: dict[str | None, list[str]] = {}
    for host, result in hosts.items():
        problem = next(iter(result.get(section, [])[index:]), None)
        reason = f" ({sanitize(result.get('msg'), str).rstrip('.')})" if section not in result else ""
        groups.setdefault(problem, []).append(host + reason)
    return {problem: ", ".join(names) for problem, names in groups.items() if problem != ""}


def _name_risks(kind: str, refusal: str, failing: Sequence[str], hosts: Hosts) -> list[str]:
    """Return a name for each failing host. If no host is left, the restore is known to fail."""
    return [refusal] if failing and len(failing) == len(hosts) else [f"{kind}:{host}" for host in failing]


def _check_audit_devices(
    dependencies: Mapping[str, Any], hosts: Hosts, *, has_salt: bool, has_stanzas: bool
) -> Iterator[Finding]:
    if has_salt and "audit_devices" in dependencies["unreadable"]:
        yield Note(
            "Not checked: the cluster has or had audit devices, but no manifest lists them. Every node needs the log "
            "directories, sockets and syslog that those devices use. If no audit device works, Vault rejects all "
            "requests.",
        )
    elif has_salt and not dependencies["audit_devices"]:
        yield Note("The cluster once had an audit device. According to the manifest, none is enabled.")
    checked = {host: result["audit_devices"] for host, result in hosts.items() if "audit_devices" in result}
    # Vault serves requests as long as at least one audit device logs them.
    mute = [host for host, problems in checked.items() if any(problems) and "" not in problems]
    # An unchecked device may work, and OpenBao replaces a device by the node's stanza.
    is_certain = not has_stanzas and all(all(checked[host]) for host in mute)
    messages = []
    for index, device in enumerate(dependencies["audit_devices"]):
        target = audit_target(device)
        for problem, names in group_results(hosts, "audit_devices", index).items():
            if problem:
                messages.append(f"The audit device {device['path']} cannot log to {target} on {names}: {problem}.")
            else:
                requirement = f"the server must be able to log to {target} for the audit device {device['path']}"
                yield Note(f"Not checked on {names}: {requirement}.")
    advice = ""
    if directories := sorted({one for host in checked for one in hosts[host].get("creatable_directories", ())}):
        advice = (
            "To let the playbook create the directories, set vault_recovery_create_directories to "
            f"{','.join(directories)}."
        )
    for name in _name_risks("audit", "dead_audit", mute, hosts if is_certain else {}):
        yield from (Risk(name, message, Fix(advice)) for message in messages)
    # An accepted risk does not repair the node.
    yield from map(OpenPoint, messages)
    if advice and not mute:
        yield Note(advice)


def _check_plugins(passport: Passport, dependencies: Mapping[str, Any], hosts: Hosts) -> Iterator[Finding]:
    if len(passport["plugins"]) > len(dependencies["plugins"]):
        yield Note(f"Not checked: every node needs the external plugins {', '.join(passport['plugins'])}.")
    for index, plugin in enumerate(dependencies["plugins"]):
        name = f"{plugin['name']} {plugin['version']}".strip()
        mounts = [
            mount["path"] for mount in dependencies["mounts"] if mount["running_sha256"] == plugin["sha256"] != ""
        ]
        requirement = f"{plugin['oci_image'] or plugin['command']} with the SHA-256 {plugin['sha256']}"
        # A manifest can list each mount for each plugin, and the size of a record is limited.
        shown = shorten_output(", ".join(mounts), 300)
        impact = f" Without the plugin, these mounts are unavailable: {shown}." if mounts else ""
        if is_official(plugin):
            requirement += ", and the other files of its release"
            impact = " Without an official plugin, no node becomes active."
        for problem, names in group_results(hosts, "plugins", index).items():
            if problem:
                message = f"The plugin {name} cannot start on {names}: {problem}. Install {requirement}.{impact}"
                lacking = [host for host in hosts if any(hosts[host].get("plugins", [])[index : index + 1])]
                for risk in _name_risks("plugins", "missing_plugin", lacking, hosts) if is_official(plugin) else ():
                    yield Risk(risk, message)
                yield OpenPoint(message)
            else:
                yield Note(f"Not checked on {names}: the plugin {name} needs {requirement}.")


def _check_seal_key(passport: Passport, hosts: Hosts) -> Iterator[Finding]:
    key_id, is_static = passport["key_id"], passport["seal_type"] == "static"
    unchecked = []
    has_it = {host: has_key(result.get("key_ids", ()), key_id, passport["seal_type"]) for host, result in hosts.items()}
    for host, result in hosts.items():
        keys, matches = result.get("key_ids", ()), has_it[host]
        if matches is None or not (is_static or result.get("kms")):
            unchecked.append(host)
        if key_id and matches is False:
            advice = (
                "Configure the snapshot's key as current_key or previous_key, with its ID, and restart the node."
                if is_static
                else "The restore works only if the node still has permission to decrypt with the snapshot's key."
            )
            difference = f"This snapshot was sealed with the key {key_id}, but {host} has the key {', '.join(keys)}."
            name = "wrong_seal_key" if set(has_it.values()) == {False} else f"seal_key:{host}"
            yield Risk(name, difference, Fix(advice)) if is_static else Note(f"{difference} {advice}")
        if problem := result.get("kms", {}).get("problem"):
            yield Risk(
                f"seal_key:{host}", f"{host} cannot reach the KMS of its {passport['seal_type']} seal: {problem}."
            )
    if key_id and unchecked:
        yield Note(f"Not checked on {', '.join(unchecked)}: the seal needs access to the key {key_id}.")


def _check_date(snapshot: ChosenSnapshot) -> Iterator[Finding]:
    if stored_at := get_earlier_upload(snapshot):
        yield Note(
            f"The store got the {name_data(snapshot)} at {stored_at}, before its own date, so a clock was wrong. "
            "The exact loss is unknown: it begins at that time, or shortly before."
        )


def _check_clocks(
    nodes: Mapping[str, int], hosts: Hosts, store: int | None, snapshot: float, data: str
) -> Iterator[Finding]:
    comparisons = [
        *((node, "the controller", offset) for node, offset in nodes.items()),
        *(("the KMS", host, result.get("kms", {}).get("clock_offset")) for host, result in hosts.items()),
        ("the snapshot store", "the controller", store),
    ]
    for name, reference, offset in comparisons:
        if offset and abs(offset) > CLOCK_NOTE:
            text = (
                f"The clock of {name} is {duration(abs(offset))} {'ahead of' if offset > 0 else 'behind'} the clock of "
                f"{reference}. A wrong clock makes leases and tokens expire at the wrong time, and can invalidate "
                "certificates and signed requests."
            )
            is_harmful = abs(offset) > CLOCK_LIMIT and name != "the snapshot store"
            node = reference if name == "the KMS" else name
            yield Risk(f"clock:{node}", text) if is_harmful else Note(f"{text} Synchronize the clocks.")
    # Raft's certificates are valid from 30 seconds before their creation. A node that is further behind rejects them.
    if nodes and (spread := max(nodes.values()) - min(nodes.values())) > 30:
        yield Note(f"The clocks of the nodes differ by {spread} s, so they may reject each other's certificates.")
    if snapshot > CLOCK_NOTE:
        yield Note(f"The {data} is dated {duration(snapshot)} in the future. Check the controller's clock.")


def _check_leases(
    passport: Passport, dependencies: Mapping[str, Any], taken_at: int, now: float, data: str
) -> Iterator[Finding]:
    """Yield a finding for each mount. One restore without the leases must remove all of them."""
    counts = secret_leases(passport)
    estimates = {path: _estimate_expired(dependencies, path, count, now) for path, count in counts.items()}
    affected = [path for path, estimate in estimates.items() if estimate]
    by_mount: dict[str, list[str]] = {}
    for path in affected:
        mounts = (mount["path"] for mount in dependencies["mounts"] if path.startswith(mount["path"]))
        by_mount.setdefault(next(mounts, path.partition("/")[0]).rstrip("/"), []).append(path)
    age = f"is {duration(max(0, now - taken_at))} old" if 0 < taken_at <= now + LEASE_MARGIN else "has an unknown age"
    is_new = abs(now - taken_at) <= LEASE_MARGIN
    for mount, paths in by_mount.items():
        listed = "; ".join(f"{path}: {estimates[path]} of {counts[path]}" for path in paths)
        text = (
            f"The {data} {age} and lacks all later renewals. The restored cluster immediately revokes each expired "
            "lease and each lease of an expired token, even if an application still uses the credentials. Leases that "
            f"have expired or are about to, themselves or with their token: {listed}."
        )
        # Without the expiry times, only a new snapshot excludes the harm.
        is_excluded = is_new and all(estimates[path] == _UNKNOWN for path in paths)
        yield Note(text) if is_excluded else Risk(f"{LEASES}:{mount}", text, _offer_restore_without(affected))


def _estimate_expired(dependencies: Mapping[str, Any], path: str, count: int, now: float) -> str:
    """Return how many leases of a role the restore would revoke, such as ``about 4``, or "" for none."""
    own, of_tokens = dependencies["lease_expiry"].get(path), dependencies["token_expiry"].get(path)
    samples = [times for times in (own, of_tokens) if times]
    expired = [count * sum(end <= now + LEASE_MARGIN for end in times) / len(times) for times in samples]
    if not any(expired):
        return "" if own and of_tokens is not None else _UNKNOWN
    is_exact = all(len(times) == count for times in samples)
    return f"{'' if is_exact else 'about '}{math.ceil(max(expired))}"


def _offer_restore_without(paths: Sequence[str]) -> Fix:
    if not all(map(is_root_lease_path, paths)):
        return Fix("To keep the credentials valid, see the runbook vault-restore-problems.md.")
    option = shlex.quote(json.dumps({"vault_recovery_drop_leases": paths}))
    advice = (
        "To keep the credentials valid, recover without the leases of these roles, and delete their accounts later:"
    )
    return Fix(advice, f"-e {option}")


def _check_static_roles(dependencies: Mapping[str, Any]) -> Iterator[Finding]:
    if paths := [mount["path"] for mount in dependencies["mounts"] if mount["type"] in ("database", "openldap")]:
        yield Note(
            f"If {', '.join(paths)} has static roles, the restored cluster rotates overdue passwords immediately."
        )


def find_login_problem(login: Mapping[str, Any], now: float) -> str:
    """Return why the ``recovery_login`` of a manifest cannot work, as the end of a sentence about it, or ""."""
    if not login["secret_ids"]:
        return "has no secret ID in this snapshot"
    if 0 < login["last_expiry"] < now:
        return f"has no valid secret ID in this snapshot: the last one expired at {format_time(login['last_expiry'])}"
    return ""


def _check_access(passport: Passport, dependencies: Mapping[str, Any], now: float) -> Iterator[Finding]:
    login = dependencies["recovery_login"]
    if login["role"]:
        limit = f"accepts only secret IDs issued at or before {format_time(login['newest_created'])}"
        state = find_login_problem(login, now) or limit
        yield Note(f"The AppRole {login['role']} {state}.")
    quotas = [
        f"{item['path'] or 'all paths'}: {item['rate']} per {item['interval']} s" for item in dependencies["quotas"]
    ]
    if names := "; ".join(quotas or passport["quotas"]):
        yield Note(f"The snapshot has rate limit quotas ({names}). They can slow down the verification.")
    if count := passport["sealed_namespaces"]:
        yield Note(
            f"Namespaces with their own seal: {count}. They are sealed after the restore. Contact their key holders.",
        )
