# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the problems that no single disaster shows.

Only the version of the node that answers is checked. Only a PKI mount of the root namespace counts as the issuer of a
listener's certificate. A standby's Raft ID or host must match its inventory name or vault_api_addr.
"""

from __future__ import annotations

from collections.abc import Iterator

from ...base.times import format_time
from ...vault_api.products import OPENBAO, RESTORE_ADVISORIES, VAULT, find_restore_fix, parse_version
from .agents import check_agents
from .audit_log import check_audit_log
from .estate import FAILS, SURVIVES, Estate, Finding
from .facts import Certificate, Elector, Snapshot, Unknown
from .growth import check_growth
from .kit import check_kit, check_moves
from .log_archive import check_log_archives
from .pki import check_pki
from .places import KEY_ARN
from .pods import check_pods
from .proof import find_rotation
from .restart import check_starts
from .standby import judge_standby

EXPIRY_WARNING = 30 * 86400
"""A certificate is reported this long before it expires, but only in the last third of its lifetime."""


def list_findings(estate: Estate) -> list[Finding]:
    """Return each finding once. Those about backups that do not run come first."""
    checks = (
        check_moves,
        check_agents,
        check_starts,
        check_pods,
        check_log_archives,
        _check_cluster,
        check_audit_log,
        _check_version,
        _check_seal_key,
        check_pki,
        _check_stores,
        check_kit,
        _check_places,
        check_growth,
    )
    return list(dict.fromkeys(finding for check in checks for finding in check(estate)))


def _check_cluster(estate: Estate) -> Iterator[Finding]:
    cluster = estate.cluster
    if estate.has_other_storage:
        message = f"The storage is '{cluster.storage}'. Snapshots and recoveries need Raft."
        yield Finding("not_raft", f"{message} {estate.migration}")
    if not isinstance(cluster.voters, Unknown) and len(set(cluster.voters.hosts)) < len(cluster.voters.hosts):
        yield Finding("shared_host", "Several voters have the same host, and would be lost together.")
    yield from _check_sites(estate)
    yield from _check_standby_votes(estate)
    yield from _check_audit_devices(estate)
    for certificate in cluster.certificates:
        if isinstance(certificate, Unknown):
            yield Finding("certificate_expires", f"A listener's certificate: {certificate.reason}", checked=False)
        else:
            yield from _check_certificate(estate, certificate)


def _check_version(estate: Estate) -> Iterator[Finding]:
    product, version = estate.cluster.product, estate.cluster.version
    if estate.has_other_storage:
        return
    if not product or not parse_version(version):
        yield Finding(
            "vulnerable_version", "The server's version is not known, so it may be vulnerable.", checked=False
        )
    elif release := find_restore_fix(product, version):
        condition = "With a Shamir seal and a plugin_directory, a" if product == VAULT else "A"
        yield Finding(
            "vulnerable_version",
            f"{product} {version} has {RESTORE_ADVISORIES[product]}. {condition} forged snapshot can run code on the "
            f"node that restores it. Upgrade to {release} or later.",
        )


def _check_seal_key(estate: Estate) -> Iterator[Finding]:
    if rotation := find_rotation(estate):
        advice = "First make sure that the previous key decrypts. A step-down then encrypts the root key again."
        fix = estate.fixes.cli(f"operator step-down -address={estate.fixes.address}")
        yield Finding("seal_key_rotated", f"{rotation} {advice}", fix)


def _check_sites(estate: Estate) -> Iterator[Finding]:
    standby, failover = estate.standby, judge_standby(estate)
    if standby is None or failover is None:
        return
    if hosts := ", ".join(standby.rivals):
        active, risk = "A" if standby.site == "B" else "B", "It may accept writes that the other site never gets."
        if standby.is_recorded:
            message = f"Site {active} is active, but the old site {standby.site} is running on {hosts}."
        else:
            message = f"Site {standby.site} also has a leader, {hosts}, and no host has recorded which site is active."
        fix = estate.fixes.switch_to(active) if standby.is_recorded else ""
        yield Finding("old_site_running", f"{message} {risk} Follow the runbook vault-site-lost.md.", fix)
    elif failover.verdict != SURVIVES:
        yield Finding("standby_not_ready", failover.why, failover.fix, checked=failover.verdict == FAILS)


def _check_standby_votes(estate: Estate) -> Iterator[Finding]:
    standby, voters = estate.standby, estate.cluster.voters
    # The voters of a site that runs on its own may be the ones that were read.
    if standby is None or standby.rivals:
        return
    if isinstance(voters, Unknown):
        if standby.follows:
            message = estate.unknown(voters, f"A node of the standby site {standby.site} may vote.").why
            yield Finding("standby_votes", message, checked=False)
        return
    for elector in voters.electors:
        if elector.id in standby.hosts or elector.host in standby.hosts:
            yield _report_vote(estate, elector, standby.site)


def _report_vote(estate: Estate, elector: Elector, site: str) -> Finding:
    state = "votes" if elector.is_voter else "is not a permanent non-voter, and will be promoted"
    message = f"{elector.id} of the standby site {site} {state}. A voter counts for the quorum, and can lead."
    change = "demote" if estate.cluster.product == OPENBAO else "remove-peer"
    command = estate.fixes.cli(f"operator raft {change} -address={estate.fixes.address}", elector.id)
    return Finding("standby_votes", message, command)


def _check_audit_devices(estate: Estate) -> Iterator[Finding]:
    lacks_device, fixes = estate.cluster.lacks_audit_device, estate.fixes
    why = "The cluster has no audit device, so review_lost_window cannot list what a recovery has lost."
    if isinstance(lacks_device, Unknown):
        message = estate.unknown(lacks_device, "The cluster may have no audit device.").why
        yield Finding("no_audit_device", message, checked=False)
    elif lacks_device and estate.cluster.pods:
        yield _advise_audit_in_pods(estate, why)
    elif lacks_device and estate.cluster.product == OPENBAO:
        yield Finding(
            "no_audit_device",
            f"{why} On every node, create /var/log/openbao for the server's user, add this stanza to the "
            'configuration, and restart the server: audit "file" "main" { options { file_path = '
            '"/var/log/openbao/audit.log" } }',
        )
    elif lacks_device:
        fix = fixes.cli(f"audit enable -address={fixes.address} file file_path=/var/log/vault/audit.log")
        yield Finding("no_audit_device", f"{why} First create /var/log/vault for the server's user on every node.", fix)


def _advise_audit_in_pods(estate: Estate, why: str) -> Finding:
    """An audit file would be lost with the pod's volume."""
    why += " Write the audit log to the pods' output, and collect that."
    if estate.cluster.product != OPENBAO:
        return Finding("no_audit_device", why, estate.fixes.cli("audit enable file file_path=stdout"))
    stanza = 'audit "file" "main" { options { file_path = "stdout" } }'
    advice = f"Add this stanza to the Helm value server.ha.raft.config, and restart the pods: {stanza}"
    return Finding("no_audit_device", f"{why} {advice}")


def _check_certificate(estate: Estate, certificate: Certificate) -> Iterator[Finding]:
    name, mount, end = f"The certificate of {certificate.address}", certificate.mount, certificate.not_after
    if end - estate.now < min(EXPIRY_WARNING, (end - certificate.not_before) / 3):
        verb = "expires" if end > estate.now else "expired"
        yield Finding("certificate_expires", f"{name} {verb} at {format_time(end)}. Renew it.")
    if isinstance(mount, Unknown):
        message = estate.unknown(mount, "The listeners' certificates may come from this cluster.").why
        yield Finding("certificate_from_cluster", message, checked=False)
    elif mount:
        yield Finding(
            "certificate_from_cluster",
            f"{name} comes from {mount} in this cluster, so a new node cannot get one before the recovery. A "
            "recovery on new machines requests one after the restore, if you keep a token that may sign certificates. "
            "Otherwise, use another CA, or keep a certificate and its key outside the cluster.",
        )


def _check_stores(estate: Estate) -> Iterator[Finding]:
    for store in estate.stores:
        snapshot = store.snapshot
        if isinstance(snapshot, Unknown) and len(estate.stores) > 1:
            yield Finding("store_unread", snapshot.reason, checked=False)
            if snapshot.is_key_refused:
                advice = "If it is the kit's key, run protect_vault with -e vault_kit_store_credentials=ask."
                yield Finding("key_refused", f"{store.label} refuses its key, so no recovery can use it. {advice}")
        versions = None if isinstance(store.lock, Unknown) else store.lock.versions
        if versions and versions.permission:
            text = f"The key for {store.label} lacks {versions.permission}, so it cannot read what a thief has hidden."
            yield Finding("key_refused", text)
        if store.rejected:
            yield Finding(
                "snapshot_rejected", f"A recovery would skip a snapshot in {store.label}. {store.rejected[0]}"
            )
        if isinstance(snapshot, Snapshot) and snapshot.tampering:
            yield Finding("store_tampered", snapshot.tampering)
        if forecast := store.forecast:
            yield from (Finding("bucket_at_risk", text, checked=not forecast.unknown) for text in forecast.warnings)


def _check_places(estate: Estate) -> Iterator[Finding]:
    places, elsewhere = estate.places, estate.fixes.protect_elsewhere()
    site, key = places.site, KEY_ARN.fullmatch(estate.key_id)
    if site and site == places.seal:
        message = (
            f"The seal key is in the cluster's region, {site}. No snapshot can be unsealed while that region is down."
        )
        yield Finding("seal_key_in_region", message, estate.fixes.escrow())
    for store in estate.stores:
        region = places.locate(store)
        if region and region == site:
            yield Finding("bucket_in_region", f"{store.label} is in the cluster's region, {site}.", elsewhere)
        if region and region == places.seal and "/mrk-" not in estate.key_id:
            message = f"{store.label} and the seal key are both in {region}, so one outage affects both."
            yield Finding("bucket_with_seal_key", message, elsewhere)
        if key and store.shares_account:
            message = f"{store.label} and the seal key are both in the AWS account {key['account']}."
            yield Finding("bucket_in_account", f"{message} The loss of that account destroys both.", elsewhere)
