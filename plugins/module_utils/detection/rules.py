# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Host detection rules, one record per rule. The table in the documentation is generated from them.

Technique IDs come from MITRE ATT&CK (Enterprise).
"""

from __future__ import annotations

from typing import NamedTuple

from ..notify.events import SEVERITIES

__all__ = ["RULES", "SEVERITIES", "Rule"]


class Rule(NamedTuple):
    """One kind of finding.

    Attributes:
        severity: one of SEVERITIES.
        technique: the ATT&CK technique ID, or "" if the finding does not indicate an attack.
        detects: the condition, for the documentation.
        false_positives: legitimate activity that also triggers the rule, or "" if none is known.
        advice: the next step for the person who receives the alert.
        noun: for a rule about files, the kind of file, as the subject of a sentence such as "A cron job was added".
        deletion_severity: for a rule about files, the severity when the file was deleted.
        is_past_event: whether the finding reports a past event. Its absence in a later scan does not resolve it.
    """

    severity: str
    technique: str
    detects: str
    false_positives: str
    advice: str
    noun: str = ""
    deletion_severity: str = ""
    is_past_event: bool = False


_PROCESS_ADVICE = (
    "Before you kill the process, find out who started it and how. You can copy /proc/PID/exe while it is running."
)
_CHANGE_ADVICE = (
    "Ask whether an administrator made this change. If not, save a copy of the file, revert the change, and find out "
    "how the intruder got in."
)
_SERVER_ADVICE = "Check the server and the network path to it from this host."

RULES = {
    "process.miner_name": Rule(
        severity="critical",
        technique="T1496",
        detects="a process whose name, executable or command has the name of a cryptocurrency miner",
        false_positives="a program of your own with such a name",
        advice=_PROCESS_ADVICE,
    ),
    "process.miner_arguments": Rule(
        severity="critical",
        technique="T1496",
        detects="a stratum URL, a mining pool or a miner's flags in the arguments, regardless of the program's name",
        false_positives="a tool that searches or monitors for these words",
        advice=_PROCESS_ADVICE,
    ),
    "process.pool_connection": Rule(
        severity="high",
        technique="T1496",
        detects="a connection to a mining pool port",
        false_positives="a service of your own on such a port",
        advice=_PROCESS_ADVICE,
    ),
    "process.deleted_executable": Rule(
        severity="medium",
        technique="T1070.004",
        detects="the executable of a running process was deleted",
        false_positives="a service that was not restarted after its update",
        advice="If the program was updated, restart it. If not, investigate. " + _PROCESS_ADVICE,
    ),
    "process.memfd_executable": Rule(
        severity="critical",
        technique="T1620",
        detects="a program that runs from memory and never existed as a file",
        false_positives="a container runtime that starts a copy of itself",
        advice=_PROCESS_ADVICE,
    ),
    "process.temporary_executable": Rule(
        severity="high",
        technique="T1059",
        detects="a program that runs from `/tmp`, `/var/tmp` or `/dev/shm`",
        false_positives="installers, compilers and tests that run what they have built",
        advice=_PROCESS_ADVICE,
    ),
    "process.kernel_thread_imitation": Rule(
        severity="critical",
        technique="T1036.004",
        detects="a program that has the name of a kernel thread",
        false_positives="",
        advice=_PROCESS_ADVICE,
    ),
    "process.hidden": Rule(
        severity="critical",
        technique="T1564.013",
        detects="a mount that hides a process by covering its directory in `/proc`",
        false_positives="",
        advice="Remove the mount, then inspect the process that it was hiding. " + _PROCESS_ADVICE,
    ),
    "listener.unexpected": Rule(
        severity="high",
        technique="T1571",
        detects="an open TCP or UDP port that is not in the allowlist",
        false_positives="a new service without an entry in the allowlist",
        advice="Add the port to the allowlist with a reason, or find out who opened it.",
    ),
    "listener.unexpected_loopback": Rule(
        severity="low",
        technique="T1571",
        detects="an open loopback port that is not in the allowlist",
        false_positives="tools that developers start",
        advice="Add the port to the allowlist with a reason, or find out who opened it.",
    ),
    "schedule.cron": Rule(
        severity="high",
        technique="T1053.003",
        detects="a crontab, a cron script or the anacrontab was added, changed or deleted",
        false_positives="configuration management that changes cron jobs",
        advice=_CHANGE_ADVICE,
        noun="A cron job",
        deletion_severity="medium",
    ),
    "schedule.at": Rule(
        severity="high",
        technique="T1053.002",
        detects="a change to an `at` job, or to the list of users who may create `at` jobs",
        false_positives="an administrator who uses `at`",
        advice=_CHANGE_ADVICE,
        noun="An at job",
        deletion_severity="medium",
    ),
    "schedule.timer": Rule(
        severity="high",
        technique="T1053.006",
        detects="a change to a systemd timer (system or user), or to the service that it starts",
        false_positives="software that was installed without a package",
        advice=_CHANGE_ADVICE,
        noun="A timer or the service that it starts",
        deletion_severity="medium",
    ),
    "persistence.authorized_keys": Rule(
        severity="high",
        technique="T1098.004",
        detects="a change to authorized SSH keys, or to the sshd settings that specify the key files",
        false_positives="keys added for new team members",
        advice=_CHANGE_ADVICE,
        noun="An SSH key or configuration file",
        deletion_severity="medium",
    ),
    "persistence.ld_preload": Rule(
        severity="critical",
        technique="T1574.006",
        detects="`/etc/ld.so.preload` is not empty or has changed",
        false_positives="memory allocators and profilers that are preloaded for every program",
        advice=_CHANGE_ADVICE,
        noun="The list of preloaded libraries",
        deletion_severity="low",
    ),
    "persistence.sudoers": Rule(
        severity="high",
        technique="T1548.003",
        detects="a change to `/etc/sudoers` or `/etc/sudoers.d`",
        false_positives="configuration management that changes sudo rules",
        advice=_CHANGE_ADVICE,
        noun="A sudoers file",
        deletion_severity="medium",
    ),
    "persistence.setuid": Rule(
        severity="high",
        technique="T1548.001",
        detects="a new, changed or deleted setuid or setgid file in the scanned directories",
        false_positives="software that was installed without a package",
        advice=_CHANGE_ADVICE,
        noun="A setuid or setgid file",
        deletion_severity="low",
    ),
    "persistence.unit": Rule(
        severity="medium",
        technique="T1543.002",
        detects="a change to a systemd unit, `rc.local` or an init script",
        false_positives="software that was installed without a package; snapd mounts",
        advice=_CHANGE_ADVICE,
        noun="A systemd unit or init script",
        deletion_severity="medium",
    ),
    "persistence.profile": Rule(
        severity="medium",
        technique="T1546.004",
        detects="a change to a system-wide or per-user startup file for sh, bash, zsh, ksh or csh",
        false_positives="users who customize their shell",
        advice=_CHANGE_ADVICE,
        noun="A shell startup file",
        deletion_severity="low",
    ),
    "persistence.uid0": Rule(
        severity="critical",
        technique="T1136.001",
        detects="an account other than root with user ID 0",
        false_positives="",
        advice=_CHANGE_ADVICE,
        noun="An account with user ID 0",
        deletion_severity="low",
    ),
    "package.changed": Rule(
        severity="info",
        technique="",
        detects="a changed file that matches its Debian package (for `schedule` and `persistence` rules)",
        false_positives="",
        advice="No action is needed. The file matches the checksum in its package.",
    ),
    "infrastructure.unreachable": Rule(
        severity="high",
        technique="",
        detects="Vault, the log store, Prometheus or Alertmanager is unreachable from this host",
        false_positives="",
        advice=_SERVER_ADVICE,
    ),
    "infrastructure.unhealthy": Rule(
        severity="high",
        technique="",
        detects="the server responds but is unhealthy: sealed, not ready, or without a leader",
        false_positives="",
        advice=_SERVER_ADVICE,
    ),
    "infrastructure.certificate": Rule(
        severity="high",
        technique="",
        detects="a certificate that expires soon or cannot be verified",
        false_positives="",
        advice="Renew the certificate, and find out why it was not renewed automatically.",
    ),
    "heartbeat.missing": Rule(
        severity="critical",
        technique="",
        detects="Prometheus or Alertmanager is down, or the `Watchdog` alert is missing (reported by the watchdog)",
        false_positives="",
        advice="Alerts may not reach on-call now. Check Prometheus and Alertmanager, then the network between them.",
    ),
    "baseline.written": Rule(
        severity="info",
        technique="",
        detects="a baseline was created on a host that had none",
        false_positives="",
        advice="If you expected a new baseline, no action is needed. Everything on the host now counts as legitimate.",
    ),
    "baseline.missing": Rule(
        severity="high",
        technique="T1070.004",
        detects="the baseline was removed",
        false_positives="",
        advice="Unless an administrator removed the baseline, do not trust the state of this host.",
    ),
    "baseline.damaged": Rule(
        severity="high",
        technique="T1565.001",
        detects="the baseline does not match its own checksum",
        false_positives="",
        advice="Keep the file, check what has changed, then run: custodes detect --rebaseline",
    ),
    "allowlist.expired": Rule(
        severity="low",
        technique="",
        detects="an allowlist entry has expired and has no effect",
        false_positives="",
        advice="Extend the entry if its reason still applies, or remove it.",
    ),
    "scan.blind_spot": Rule(
        severity="medium",
        technique="T1562.001",
        detects="a location that could not be scanned",
        false_positives="",
        advice="Fix the reported cause. Until then, an intruder could hide in that location.",
    ),
    "delivery.rejected": Rule(
        severity="medium",
        technique="",
        detects="a webhook refused an alert permanently",
        false_positives="",
        advice="Correct the URL or the token of that webhook. The refused alerts are in alerts.log.",
    ),
    "delivery.dropped": Rule(
        severity="medium",
        technique="",
        detects="too many alerts were queued for a webhook; the dropped ones are only in `alerts.log`",
        false_positives="",
        advice="Read the dropped alerts in alerts.log, and find out why no webhook accepted them.",
    ),
    "state.damaged": Rule(
        severity="medium",
        technique="T1565.001",
        detects="the record of earlier scans was damaged",
        false_positives="",
        advice="Find out what damaged the file. Expect known findings to be reported again as new.",
        is_past_event=True,
    ),
    "state.full": Rule(
        severity="high",
        technique="T1562.006",
        detects="there are more findings than the scan can record, possibly to hide a real attack",
        false_positives="",
        advice="Log in to the host and inspect it manually.",
    ),
    "log.tampered": Rule(
        severity="high",
        technique="T1070.002",
        detects="`alerts.log` was removed, replaced or truncated since the last scan",
        false_positives="",
        advice="Unless an administrator changed the log, rely on the copy in the log store, not on this file.",
        is_past_event=True,
    ),
}
