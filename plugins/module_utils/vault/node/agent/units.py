# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The systemd units of the snapshot agent and of the restore test. Source: systemd.exec(5)."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import PurePath

from ....base.disk.job_state import name_spare
from ....services.program import AGENT
from ....vault_api.sites.record import STAGE_DIRECTORY

SNAPSHOT_USER = "custodes-snapshot"
RAFT_LOG = "custodes-raft-log"
START_CHECK = "custodes-start-check"
RESTORE_TEST = "custodes-restore-test"
RESTORE_TEST_COMMAND = (AGENT, "restore-test", "--config", "/etc/custodes/restore-test.json")
RESTORE_TEST_REQUEST = f"/run/{RESTORE_TEST}.requested"
"""While this file exists, a node runs the test although another one has recently passed."""

_HARDENING = (
    *("CapabilityBoundingSet=", "LockPersonality=yes", "MemoryDenyWriteExecute=yes", "NoNewPrivileges=yes"),
    *("DevicePolicy=closed", "PrivateTmp=yes", "ProtectClock=yes", "ProtectControlGroups=yes", "ProtectHome=yes"),
    *("ProtectHostname=yes", "ProtectKernelLogs=yes", "ProtectKernelModules=yes", "ProtectKernelTunables=yes"),
    *("ProtectProc=invisible", "RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX", "RestrictNamespaces=yes"),
    *("RestrictRealtime=yes", "RestrictSUIDSGID=yes", "SystemCallArchitectures=native"),
    *("SystemCallFilter=@system-service", "SystemCallFilter=~@privileged @resources"),
)
"""PrivateDevices would keep a service from starting while /tmp is full or read-only."""
_EMPTIED = ("/media", "/mnt", "/opt", "/srv", "/var")
_OF_THE_AGENT = ("/opt/custodes", "/var/lib/ca-certificates", "/var/run/netconfig", "/var/run/NetworkManager")
"""Its packages, and the targets of links to the system's CAs and to resolv.conf."""
_SHOWN_IN_ETC = (
    *("custodes", "passwd", "group", "localtime", "os-release", "alternatives", "ld.so.cache"),
    *("nsswitch.conf", "hosts", "resolv.conf", "host.conf", "gai.conf", "services"),
    *("ssl", "pki/tls", "pki/ca-trust", "ca-certificates", "crypto-policies", "system-fips"),
)
"""With SELinux, the rest of /etc is absent. Other hosts keep it, because their drop-ins may name its files."""
_SECURITY_FILES = tuple(f"/etc/{name}" for name in ("shadow", "shadow-", "gshadow", "gshadow-", "krb5.keytab"))
"""SELinux does not let systemd mount on these. Source: files_mounton_non_security in selinux-policy's init.te."""
_PRIVATE = (
    *("/boot", "/run/secrets", "/run/log", "/opt/vault/tls", "/opt/openbao/tls", "/etc/custodes/credentials"),
    *(f"/etc/{name}" for name in ("ssh", "credstore", "ssl/private", "pki/tls/private", "letsencrypt")),
    *("/etc/vault.d", "/etc/openbao", "/etc/vault-environment"),
)
_RAFT_LOG_LIMITS = (
    *("CPUQuota=50%", "CPUWeight=20", "Nice=10", "MemoryMax=1G", "MemorySwapMax=0", "OOMScoreAdjust=500"),
    *("IOWeight=20", "IOSchedulingClass=best-effort", "IOSchedulingPriority=7", "TasksMax=128"),
)
"""The server comes first. With the class idle, a busy server would keep the archive from meeting its objective."""


def name_raft_log_service(name: str) -> str:
    """Return the unit that archives the Raft log. `name` is the value of vault_snapshot_name."""
    return f"{RAFT_LOG}-{name}.service" if name else f"{RAFT_LOG}.service"


@dataclass(frozen=True)
class SnapshotUnits:
    """The units of one snapshot agent. Time spans are in the syntax of systemd.

    Attributes:
        suffix: ``-NAME`` for an agent with a name.
        credentials: path of each credential, by its name.
        directories: the stores that are directories.
        has_objective: whether vault_rpo is set.
    """

    suffix: str
    config_file: str
    credentials: dict[str, str]
    directories: Sequence[str]
    state_directory: str
    metrics_directory: str
    on_calendar: str
    randomized_delay: str
    timeout: str
    io_class: str
    has_objective: bool

    def format_snapshot(self) -> dict[str, str]:
        """Return the service and the timer of the backup."""
        purpose = [
            "Description=Take a verified snapshot of Vault and store it in every destination",
            "# A restore test waits for a running backup. A backup never waits.",
            f"Before={RESTORE_TEST}.service",
        ]
        timer = _format_timer(
            f"Take a verified snapshot of Vault {'regularly' if self.has_objective else 'every night'}",
            f"OnCalendar={self.on_calendar}",
            "# All nodes must start at the same time. Otherwise, a leader change could cause two snapshots or none.",
            f"RandomizedDelaySec={self.randomized_delay}",
            "AccuracySec=1s",
            "Persistent=true",
        )
        writable = [f"-{self.state_directory}", *self.directories]
        service = self._format_service(purpose, "snapshot --once", writable, *self._format_spare())
        return {f"custodes-snapshot{self.suffix}.service": service, f"custodes-snapshot{self.suffix}.timer": timer}

    def format_standby(self) -> dict[str, str]:
        """Return the units of a second site. Both sites get them, and the site record decides in each run."""
        description = "Keep the standby site of Vault ready for a failover"
        service = self._format_service([f"Description={description}"], "standby", [STAGE_DIRECTORY])
        timer = _format_timer(
            f"{description}, every minute",
            "# Snapshots start at the full minute.",
            "OnCalendar=*:*:30",
            "AccuracySec=1s",
        )
        return {f"custodes-standby{self.suffix}.service": service, f"custodes-standby{self.suffix}.timer": timer}

    def format_start_check(self) -> dict[str, str]:
        """Return the units that check the server's next start."""
        description = "Check that Vault would start again"
        service = _format(
            *("[Unit]", f"Description={description}", "After=network-online.target", "", "[Service]", "Type=oneshot"),
            "# The agent needs root and the host's own mounts, to see what a boot would find.",
            f"ExecStart={AGENT} start-check --if-due --config {self.config_file}",
            *("TimeoutStartSec=15min", "Nice=10", "NoNewPrivileges=yes"),
        )
        # Most runs only compare the times of the files.
        timer = _format_timer(f"{description}, daily and after a change", "OnCalendar=*:0/10", "AccuracySec=1s")
        return {f"{START_CHECK}{self.suffix}.service": service, f"{START_CHECK}{self.suffix}.timer": timer}

    def format_raft_log(self, needed: Sequence[str], private: Sequence[str], *, has_selinux: bool) -> dict[str, str]:
        """Return the service that archives the Raft log.

        Args:
            needed: the paths that it reads. It gets their parents, because a mount does not follow a replacement.
            private: the paths with the server's secrets.
        """
        writable = [self.state_directory, *self.directories]
        parents = {os.path.dirname(path) for path in needed}
        emptied = [top for top in _EMPTIED if top not in (*parents, *writable)]
        visible = {path for path in (*parents, *_OF_THE_AGENT) if any(_contains(top, [path]) for top in emptied)}
        used = [*needed, *writable, self.config_file, AGENT, *_OF_THE_AGENT]
        hidden = {path for path in (*_PRIVATE, *private) if not _contains(path, used)}
        if has_selinux:
            emptied.append("/etc")
            visible.update(_list_shown_in_etc(needed))
        else:
            hidden.update(_SECURITY_FILES)
        service = _format(
            *self._format_start(["Description=Archive the Raft log of Vault", "StartLimitIntervalSec=0"]),
            "Type=exec",
            *self._format_command("raft-log"),
            *("Restart=always", "RestartSec=2", "UMask=0077"),
            *_RAFT_LOG_LIMITS,
            *_HARDENING,
            "",
            "# Only the server's user may read the Raft files. This capability reads any file, so the view is narrow.",
            "CapabilityBoundingSet=CAP_DAC_READ_SEARCH",
            "AmbientCapabilities=CAP_DAC_READ_SEARCH",
            "ProtectSystem=strict",
            *(f"TemporaryFileSystem={top}:ro" for top in emptied),
            *(f"BindReadOnlyPaths={_quote_optional(path)}" for path in sorted(visible.difference(writable))),
            *(f"BindPaths={_quote_optional(path)}" for path in (*writable, self._metrics_mount) if path),
            *(f"InaccessiblePaths={_quote_optional(path)}" for path in sorted(hidden)),
            *self._format_spare(),
            "",
            "[Install]",
            "WantedBy=multi-user.target",
        )
        return {name_raft_log_service(self.suffix[1:]): service}

    @property
    def _metrics_mount(self) -> str:
        # The user prometheus owns /var/lib/prometheus, and could replace a subdirectory with a link that systemd
        # cannot resolve. The service would then fail to start, so the unit names the directory itself.
        return re.sub(r"^/var/lib/prometheus/.*", "/var/lib/prometheus", self.metrics_directory)

    def _format_spare(self) -> list[str]:
        return [
            "# The state is kept here while the disk is full or read-only.",
            f"RuntimeDirectory={name_spare(self.state_directory)}",
            "RuntimeDirectoryMode=0700",
            "RuntimeDirectoryPreserve=yes",
        ]

    def _format_start(self, purpose: Sequence[str]) -> list[str]:
        return [
            "[Unit]",
            *purpose,
            "Wants=network-online.target",
            "After=network-online.target vault.service",
            *(f"RequiresMountsFor={directory}" for directory in self.directories),
            "",
            "[Service]",
        ]

    def _format_command(self, command: str) -> list[str]:
        return [
            f"User={SNAPSHOT_USER}",
            f"Group={SNAPSHOT_USER}",
            f"ExecStart={AGENT} {command} --config {self.config_file}",
            *(f"LoadCredential={name}:{path}" for name, path in sorted(self.credentials.items())),
        ]

    def _format_service(self, purpose: Sequence[str], command: str, writable: Sequence[str], *further: str) -> str:
        metrics = self._metrics_mount
        return _format(
            *self._format_start(purpose),
            "Type=oneshot",
            *self._format_command(command),
            f"TimeoutStartSec={self.timeout}",
            "UMask=0077",
            "Nice=10",
            f"IOSchedulingClass={self.io_class}",
            "",
            "# The agent can write only to its own directories. A missing metrics directory must not stop the backup.",
            "ProtectSystem=strict",
            *(f"ReadWritePaths={directory}" for directory in writable if directory),
            *([f"ReadWritePaths=-{metrics}"] if metrics else []),
            *further,
            *_HARDENING,
        )


@dataclass(frozen=True)
class RestoreTestUnits:
    """The units of the restore test. `timeout` is in the syntax of systemd."""

    on_calendar: str
    timeout: str
    memory_max: str
    io_class: str
    documentation: str
    is_on_node: bool = False

    @property
    def limits(self) -> list[str]:
        """The settings that give priority to the host's other services, also in a shortage of memory."""
        limits = [f"MemoryMax={self.memory_max}", "OOMScoreAdjust=500", "OOMPolicy=continue", "Nice=10"]
        limits.append(f"IOSchedulingClass={self.io_class}")
        # The server must answer Raft's heartbeats in time, and must not be moved to the swap space.
        return [*limits, "CPUWeight=20", "CPUQuota=100%", "MemorySwapMax=0"] if self.is_on_node else limits

    def format_all(self) -> dict[str, str]:
        """Return the services and the timers."""
        command = " ".join(RESTORE_TEST_COMMAND)
        test, cleanup = "Prove the newest Vault snapshot by restoring it", "Remove the data of a restored Vault node"
        service = _format(
            "[Unit]",
            f"Description={test}",
            f"Documentation={self.documentation}",
            "Wants=network-online.target",
            "After=network-online.target custodes-snapshot.service",
            "StartLimitIntervalSec=0",
            "",
            "[Service]",
            "Type=oneshot",
            f"ExecStart={command} --run{' --if-due' if self.is_on_node else ''}",
            f"ExecStopPost=-{command} --clean",
            f"TimeoutStartSec={self.timeout}",
            "# An operator's restored node stops this run with SIGTERM.",
            "SuccessExitStatus=143",
            "UMask=0077",
            *self.limits,
            "",
            "# The agent needs root to create the namespaces that isolate the restored node.",
            *("ProtectSystem=full", "ProtectHome=read-only", "PrivateTmp=yes", "NoNewPrivileges=yes"),
        )
        # After an outage, all nodes would catch up simultaneously.
        catches_up = f"Persistent={'false' if self.is_on_node else 'true'}"
        cleanup += " whose run was killed"
        return {
            f"{RESTORE_TEST}.service": service,
            f"{RESTORE_TEST}.timer": _format_timer(
                test, f"OnCalendar={self.on_calendar}", "AccuracySec=1s", catches_up
            ),
            "custodes-restored-cleanup.service": _format(
                "[Unit]", f"Description={cleanup}", "", "[Service]", "Type=oneshot", f"ExecStart={command} --clean"
            ),
            "custodes-restored-cleanup.timer": _format_timer(cleanup, "OnCalendar=*:20"),
        }


def _list_shown_in_etc(needed: Sequence[str]) -> list[str]:
    """A needed file brings its whole entry of /etc, because it may be a link to a neighbor, as with certbot."""
    names = [PurePath(path).parts[2] for path in needed if PurePath("/etc") in PurePath(path).parents]
    return [f"/etc/{name}" for name in (*_SHOWN_IN_ETC, *names)]


def _contains(directory: str, paths: Sequence[str]) -> bool:
    return any(PurePath(path).is_relative_to(directory) for path in paths)


def _quote_optional(path: str) -> str:
    escaped = re.sub(r'(["\\])', r"\\\1", path).replace("%", "%%")
    return f'"-{escaped}"'


def _format_timer(description: str, *schedule: str) -> str:
    install = ("[Install]", "WantedBy=timers.target")
    return _format("[Unit]", f"Description={description}", "", "[Timer]", *schedule, "", *install)


def _format(*lines: str) -> str:
    return "\n".join(["# Ansible managed", *lines, ""])
