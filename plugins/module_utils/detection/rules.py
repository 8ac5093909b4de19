# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Host detection rules, one record per rule. The table in the documentation is generated from them.

Technique IDs come from MITRE ATT&CK (Enterprise).
"""

from __future__ import annotations

from typing import NamedTuple

from ..notify.events import SEVERITIES

__all__ = ["RULES", "SEVERITIES", "Rule", "can_accept"]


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
    advice: str
    false_positives: str = ""
    noun: str = ""
    deletion_severity: str = "low"
    is_past_event: bool = False


_BASELINE_ADVICE = (
    "Find out who did this. If you still trust the host, accept all of it with: custodes detect --rebaseline"
)
_PROCESS_ADVICE = (
    "Before you kill the process, find out who started it and how. You can copy /proc/PID/exe while it is running."
)
_CHANGE_ADVICE = (
    "Ask whether an administrator made this change. If not, save a copy of the file, revert the change, and find out "
    "how the intruder got in."
)
_SERVER_ADVICE = "Check the server and the network path to it from this host."
_ACCOUNT_ADVICE = (
    "Ask whether an administrator made this change. If not, lock the account, and find out how the intruder got in."
)
_FILE_ADVICE = (
    "Save a copy of the file, and compare it with its package. If no administrator changed it, rebuild the host."
)

# fmt: off
RULES = {
    "process.miner_name": Rule(
        "critical", "T1496",
        "the name of a cryptocurrency miner with a second sign, such as the location or CPU use; low for a name alone",
        advice=_PROCESS_ADVICE, false_positives="a program of your own with such a name",
    ),
    "process.miner_arguments": Rule(
        "critical", "T1496",
        "a stratum URL, a mining pool or a miner's flags in the arguments, regardless of the program's name",
        advice=_PROCESS_ADVICE, false_positives="a tool that searches or monitors for these words",
    ),
    "process.pool_connection": Rule(
        "high", "T1496", "a connection to a mining pool port; medium for a private address",
        advice=_PROCESS_ADVICE, false_positives="a service of your own on such a port",
    ),
    "process.deleted_executable": Rule(
        "medium", "T1070.004",
        "the executable of a running process was deleted; low in a container, unless busy; info if a package has "
        "replaced it",
        advice="If the program was updated, restart it. If not, investigate. " + _PROCESS_ADVICE,
        false_positives="a program without a package that was not restarted after its update",
    ),
    "process.memfd_executable": Rule(
        "critical", "T1620",
        "a program that runs from memory; low for a container runtime that starts a copy of itself",
        advice=_PROCESS_ADVICE,
    ),
    "process.temporary_executable": Rule(
        "high", "T1059",
        "a program in a temporary, data or world-writable directory; medium in a container, unless busy; "
        "low for a build tool's child and for an AppImage",
        advice=_PROCESS_ADVICE, false_positives="installers and tests that run what they have unpacked",
    ),
    "process.kernel_thread_imitation": Rule(
        "critical", "T1036.004", "a program whose name is in brackets, or is the name of a kernel thread of this host",
        advice=_PROCESS_ADVICE,
    ),
    "process.hidden": Rule(
        "critical", "T1564.013", "a process that `/proc` does not list, or whose directory in `/proc` a mount covers",
        advice="Remove any mount on /proc/PID, then inspect the process. " + _PROCESS_ADVICE,
    ),
    "process.reverse_shell": Rule(
        "critical", "T1059.004",
        "a shell, an interpreter or a program such as `nc` that connects commands to the network; high for a shell "
        "that only has a socket open; info for a packaged server on a socket",
        advice=_PROCESS_ADVICE + " If it is your own service, allow its script or unit in host_detection_allow.",
        false_positives="a script that a socket unit or inetd starts, or that writes to `/dev/tcp`",
    ),
    "process.server_shell": Rule(
        "high", "T1505.003",
        "a shell, a downloader or a program such as `nc` that a web, application or database server has started",
        advice=_PROCESS_ADVICE, false_positives="an application that runs shell commands",
    ),
    "process.library_hijack": Rule(
        "high", "T1574.006",
        "`LD_PRELOAD` or `LD_AUDIT` with a library that no package owns, or `LD_LIBRARY_PATH` with a temporary "
        "directory; low for PyInstaller, an AppImage, and a container's system library",
        advice=_PROCESS_ADVICE, false_positives="profilers and monitoring agents",
    ),
    "process.unusual_executable": Rule(
        "medium", "T1564.001",
        "a program in a hidden directory, or in a directory of a service account in `/var` or `/srv`; low for a "
        "developer's tool, and in a container unless busy",
        advice=_PROCESS_ADVICE, false_positives="tools that users install; build jobs",
    ),
    "process.temporary_script": Rule(
        "medium", "T1059",
        "a script in a temporary directory; low in `/tmp`, `/var/tmp`, `/var/cache` and `/run` "
        "during its first hour, unless it is hidden",
        advice=_PROCESS_ADVICE, false_positives="installers",
    ),
    "process.no_history": Rule(
        "medium", "T1562.003", "a shell that was started with `HISTFILE=/dev/null`",
        advice=_PROCESS_ADVICE, false_positives="an administrator who types secrets",
    ),
    "listener.unexpected": Rule(
        "high", "T1571",
        "an open TCP or UDP port that is in neither the baseline nor the allowlist; info for a known packaged server, "
        "and for a server that the collection has deployed",
        advice="Add the port to the allowlist with a reason, or find out who opened it.",
        false_positives="a new service without an entry in the allowlist",
    ),
    "listener.unexpected_loopback": Rule(
        "low", "T1571", "the same on a loopback address",
        advice="Add the port to the allowlist with a reason, or find out who opened it.",
        false_positives="tools that developers start",
    ),
    "listener.packet_socket": Rule(
        "high", "T1040",
        "a packet or raw socket that is in neither the baseline nor the allowlist; info for a known packaged program",
        advice=_PROCESS_ADVICE, false_positives="an administrator who runs `tcpdump`",
    ),
    "schedule.cron": Rule(
        "high", "T1053.003",
        "a crontab or a cron script was added, changed or deleted, also for anacron, fcron and incron",
        advice=_CHANGE_ADVICE, false_positives="configuration management that changes cron jobs", noun="A cron job",
        deletion_severity="medium",
    ),
    "schedule.at": Rule(
        "high", "T1053.002", "a change to an `at` job, or to the list of users who may create `at` jobs",
        advice=_CHANGE_ADVICE, false_positives="an administrator who uses `at`", noun="An at job",
        deletion_severity="medium",
    ),
    "schedule.timer": Rule(
        "high", "T1053.006", "a change to a systemd timer (system or user), or to the service that it starts",
        advice=_CHANGE_ADVICE, false_positives="software that was installed without a package",
        noun="A timer or the service that it starts", deletion_severity="medium",
    ),
    "persistence.authorized_keys": Rule(
        "high", "T1098.004", "a change to authorized SSH keys, or to the configuration of sshd and its included files",
        advice=_CHANGE_ADVICE, false_positives="keys added for new team members",
        noun="An SSH key or configuration file", deletion_severity="medium",
    ),
    "persistence.ld_preload": Rule(
        "critical", "T1574.006", "`/etc/ld.so.preload` is not empty or has changed",
        advice=_CHANGE_ADVICE, false_positives="memory allocators and profilers that are preloaded for every program",
        noun="The list of preloaded libraries",
    ),
    "persistence.sudoers": Rule(
        "high", "T1548.003", "a change to the configuration of sudo and its included files, or of doas",
        advice=_CHANGE_ADVICE, false_positives="configuration management that changes sudo rules",
        noun="A sudoers file", deletion_severity="medium",
    ),
    "persistence.setuid": Rule(
        "high", "T1548.001", "a new, changed or deleted file with the setuid or setgid bit, or with capabilities",
        advice=_CHANGE_ADVICE, false_positives="software that was installed without a package",
        noun="A privileged file",
    ),
    "persistence.unit": Rule(
        "medium", "T1543.002", "a change to a systemd unit, `rc.local` or an init script",
        advice=_CHANGE_ADVICE, false_positives="software that was installed without a package, or as a snap",
        noun="A systemd unit or init script", deletion_severity="medium",
    ),
    "persistence.profile": Rule(
        "medium", "T1546.004", "a change to a system-wide or per-user startup file for sh, bash, zsh, ksh or csh",
        advice=_CHANGE_ADVICE, false_positives="users who customize their shell", noun="A shell startup file",
    ),
    "persistence.library": Rule(
        "high", "T1574.006", "a change to the search path for libraries, or to the sources of NSS",
        advice=_CHANGE_ADVICE, false_positives="software that was installed without a package",
        noun="A library configuration file", deletion_severity="medium",
    ),
    "persistence.pam": Rule(
        "high", "T1556.003", "a change to the configuration of PAM",
        advice=_CHANGE_ADVICE, false_positives="`pam-auth-update` and `authselect` after a new package",
        noun="A PAM configuration file", deletion_severity="medium",
    ),
    "persistence.hook": Rule(
        "medium", "T1546", "a change to a file that runs code at an event, such as a udev rule or an APT hook",
        advice=_CHANGE_ADVICE, false_positives="software that was installed without a package", noun="A hook",
    ),
    "persistence.kernel_module": Rule(
        "medium", "T1547.006", "a change to the kernel modules that load at boot, or to the commands of modprobe",
        advice=_CHANGE_ADVICE, false_positives="the setup of Kubernetes or of a driver", noun="A kernel module list",
    ),
    "persistence.uid0": Rule(
        "critical", "T1136.001", "an account other than root with user ID 0",
        advice=_CHANGE_ADVICE, noun="An account with user ID 0",
    ),
    "account.added": Rule(
        "low", "T1136.001", "an ordinary account was added, changed or deleted",
        advice=_ACCOUNT_ADVICE, false_positives="new team members", noun="An account",
    ),
    "account.changed": Rule(
        "high", "T1098",
        "a new password for root, a member of a privileged group or a user of sudo or doas, a login shell or a "
        "password for a system account, or an empty password",
        advice=_ACCOUNT_ADVICE, false_positives="a planned change of an administrator's password", noun="An account",
    ),
    "account.group": Rule(
        "high", "T1098.007",
        "a new member of a group that gives root access, such as `sudo`, `docker` or `disk`, or a new user of sudo",
        advice=_ACCOUNT_ADVICE, false_positives="new administrators", noun="A member of a privileged group",
    ),
    "file.modified": Rule(
        "high", "T1554", "a program or a library that differs from its package",
        advice=_FILE_ADVICE, false_positives="a manual patch",
    ),
    "file.unpackaged": Rule(
        "medium", "T1036.005",
        "a new system program, PAM module or NSS library that no package owns; low for a link to a packaged file",
        advice=_FILE_ADVICE, false_positives="a program that was copied to `/usr/bin`",
    ),
    "log.history": Rule(
        "medium", "T1070.003", "a shell history file that is a link or a device, such as `/dev/null`",
        advice=_CHANGE_ADVICE, false_positives="users who keep their history elsewhere",
        noun="A replacement for a history file",
    ),
    "package.changed": Rule(
        "info", "", "a changed file that matches its package (for `schedule` and `persistence` rules)",
        advice="No action is needed. The file matches the checksum in its package.",
    ),
    "infrastructure.unreachable": Rule(
        "high", "", "Vault, the log store, Prometheus or Alertmanager is unreachable from this host",
        advice=_SERVER_ADVICE,
    ),
    "infrastructure.unhealthy": Rule(
        "high", "", "the server responds but is unhealthy: sealed, not ready, or without a leader",
        advice=_SERVER_ADVICE,
    ),
    "infrastructure.certificate": Rule(
        "high", "", "a certificate of a file or of a server's chain that expires soon or cannot be verified",
        advice="Renew the certificate, or reload a server whose file is renewed. Find out why that was not automatic.",
    ),
    "heartbeat.missing": Rule(
        "critical", "",
        "Prometheus or Alertmanager is down, or the `Watchdog` alert is missing (reported by the watchdog)",
        advice="Alerts may not reach on-call now. Check Prometheus and Alertmanager, then the network between them.",
    ),
    "baseline.written": Rule(
        "info", "", "a baseline was written; this is an event in `alerts.log`, and no report lists it as a finding",
        advice="If you expected a new baseline, no action is needed. Everything on the host now counts as legitimate.",
    ),
    "baseline.incomplete": Rule(
        "low", "", "the baseline of an earlier release lacks accounts or some files; medium if accounts changed",
        advice="Review the other findings, and the accounts that this command lists before it asks: custodes detect "
        "--rebaseline",
    ),
    "baseline.missing": Rule(
        "high", "T1070.004", "the baseline was removed",
        advice=_BASELINE_ADVICE,
    ),
    "baseline.damaged": Rule(
        "high", "T1565.001", "the baseline does not match its own checksum",
        advice=_BASELINE_ADVICE,
    ),
    "allowlist.expired": Rule(
        "low", "", "an allowlist entry has expired and has no effect",
        advice="Extend the entry if its reason still applies, or remove it.",
    ),
    "scan.blind_spot": Rule(
        "medium", "T1562.001", "a location that could not be scanned",
        advice="Fix the reported cause. Until then, an intruder could hide in that location.",
    ),
    "scan.interrupted": Rule(
        "medium", "T1562.001", "no scan ran for an hour, although the host was running",
        advice="Find out who stopped the timer: journalctl -u custodes-detection.timer",
        false_positives="a longer interval in `host_detection_on_calendar`", is_past_event=True,
    ),
    "config.invalid": Rule(
        "high", "T1562.001", "the configuration or a credential is unreadable or invalid",
        advice="Find out who changed the file, then run the rollout again.",
    ),
    "delivery.rejected": Rule(
        "medium", "", "a webhook refused an alert; a high one that no webhook has accepted is offered again for a day",
        advice="Correct the URL or the token of that webhook. The refused alerts are in alerts.log.",
    ),
    "delivery.dropped": Rule(
        "medium", "", "too many alerts were queued for a webhook; the dropped ones are only in `alerts.log`",
        advice="Read the dropped alerts in alerts.log, and find out why no webhook accepted them.",
    ),
    "state.damaged": Rule(
        "medium", "T1565.001", "the record of earlier scans was damaged",
        advice="Find out what damaged the file. Expect known findings to be reported again as new.", is_past_event=True,
    ),
    "state.unwritable": Rule(
        "high", "T1562.001", "the state directory of the scanner or the watchdog is missing, read-only or full",
        advice="Check the disk with df and dmesg. If the directory is missing, find out who removed it, then run the "
        "playbook again.",
    ),
    "state.rolled_back": Rule(
        "high", "T1562.001", "the record of earlier scans or the baseline was replaced with an older one",
        advice="Unless an administrator restored the files, do not trust the state of this host.",
        false_positives="a restore from a backup", is_past_event=True,
    ),
    "state.flood": Rule(
        "high", "",
        "one scan found more than 20 cases of one rule; it has their severity, and replaces them at the webhooks",
        advice="Check each case, because a flood can be a distraction. To list them, run: custodes detect --last",
        false_positives="configuration management that changes many files",
    ),
    "state.full": Rule(
        "high", "T1562.006", "there are more findings than the scan can record, possibly to hide a real attack",
        advice="Log in to the host and inspect it manually.",
    ),
    "log.tampered": Rule(
        "high", "T1070.002",
        "`alerts.log`, a login record, a system log or the journal was cut, replaced or deleted since the last scan",
        advice="Unless an administrator changed the log, rely on the copy in the log store, not on this file.",
        false_positives="a power failure; a vacuum of the newest journal file; rotation to a place outside `/var/log`",
        is_past_event=True,
    ),
}
# fmt: on

_ALWAYS_REPORTED = ("persistence.ld_preload", "persistence.uid0")


def can_accept(rule: str) -> bool:
    """Return whether the rule reports a change or a past event. A process or an outage is in no baseline."""
    if rule not in RULES or rule in _ALWAYS_REPORTED:
        return False
    return bool(RULES[rule].noun) or RULES[rule].is_past_event or rule.startswith(("listener.", "file."))
