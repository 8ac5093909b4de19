# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The hidden defects. A subject is `HOST` or `HOST:PORT`, however the record spells it."""

from __future__ import annotations

from dataclasses import dataclass, field, replace

from .changes import DamagedSnapshots, DeletedBucket, Scripts, alter, create, disable, edit, stop
from .layout import (
    ADMIN_PORT,
    ALERTMANAGER_CONFIG,
    ALERTMANAGER_PORT,
    AUDIT_FILE,
    CRON_FILE,
    EXPIRED_TOKEN,
    HOSTS,
    LOG_PORT,
    MONITORS,
    NGINX_CONFIG,
    PAGER_DIRECTORY,
    PAGER_HOST,
    PRIMARY_HOST,
    PROMETHEUS_CONFIG,
    PROMETHEUS_PORT,
    RENEWAL_SCRIPT,
    RENEWAL_TOKEN,
    SECONDARY_HOST,
    WEB_SERVERS,
)

ALERTMANAGERS = tuple(f"{host}:{ALERTMANAGER_PORT}" for host in MONITORS)
SUBJECTS = {
    "vault": ("kit", "cluster_lost"),
    "logs": HOSTS,
    "certificates": WEB_SERVERS,
    "alerting": ALERTMANAGERS,
    "host_detection": HOSTS,
    "monitoring": (),
}
"""The subjects that must pass in each part, unless they have a defect. The drill chooses the Prometheus to cut off."""

_PIPELINE = "/etc/fluent-bit/custodes.yaml"
_RESTART_PIPELINE = "systemctl restart fluent-bit"
_RELOAD = "systemctl reload prometheus"
_RELOAD_ALERTMANAGER = "systemctl reload prometheus-alertmanager"
# Without its history, a server cannot notice that a target has vanished, so the defect stays hidden.
_RESET_PROMETHEUS = f"""\
systemctl stop prometheus
rm -rf /var/lib/prometheus/metrics2/*
systemctl start prometheus
curl --silent --fail --retry 30 --retry-delay 1 --retry-all-errors http://127.0.0.1:{PROMETHEUS_PORT}/-/ready"""
_AMTOOL = f"amtool --alertmanager.url=http://127.0.0.1:{ALERTMANAGER_PORT}"


@dataclass(frozen=True)
class Defect:
    """A defect, and the result that the drill of its part must have.

    Attributes:
        causes: a regular expression for the cause of each subject that must fail.
        cause: a regular expression for a finding of the part, if no particular subject must fail.
        suspects: the subjects that may fail for that cause.
    """

    name: str
    part: str
    changes: list
    causes: dict[str, str] = field(default_factory=dict)
    cause: str = ""
    suspects: tuple[str, ...] = ()

    def __str__(self):
        return f"{self.part}-{self.name}"


_SKIPPED_SERVICE = create(
    "bao",
    "/run/systemd/system/custodes-snapshot.service.d/skip.conf",
    "[Unit]\nConditionPathExists=/nonexistent\n",
    then="systemctl daemon-reload; systemctl start custodes-snapshot.service",
)
_ELAPSED_TIMER = create(
    "bao",
    "/run/systemd/system/custodes-snapshot.timer.d/once.conf",
    "[Timer]\nOnCalendar=\nOnCalendar=2020-01-01\nPersistent=false\n",
    then="systemctl daemon-reload; systemctl restart custodes-snapshot.timer",
)
# A new snapshot during the test would be a valid one.
_NO_NEW_SNAPSHOT = create(
    "bao",
    "/run/systemd/system/custodes-snapshot.service.d/skip.conf",
    "[Service]\nExecStart=\nExecStart=/bin/true\n",
    then="systemctl daemon-reload",
)
_VAULT = [
    Defect("service_skipped", "vault", [_SKIPPED_SERVICE], {"agent_failing": "condition"}, suspects=("cluster_lost",)),
    Defect("timer_elapsed", "vault", [_ELAPSED_TIMER], {"agent_failing": "next start"}, suspects=("cluster_lost",)),
    Defect(
        "timer_disabled",
        "vault",
        [disable("bao", "custodes-snapshot.timer")],
        {"timer_disabled": "bao"},
        suspects=("cluster_lost",),
    ),
    Defect(
        "snapshots_damaged",
        "vault",
        [_NO_NEW_SNAPSHOT, DamagedSnapshots()],
        cause="damaged|checksum|SHA-256|corrupt",
        suspects=SUBJECTS["vault"],
    ),
    Defect("store_deleted", "vault", [_NO_NEW_SNAPSHOT, DeletedBucket()], cause="bucket", suspects=SUBJECTS["vault"]),
]

# Fluent Bit runs with the loopback address, while its file has the address that the drill blocks.
_OTHER_ADDRESS = Scripts(
    PRIMARY_HOST,
    f"""\
cp --archive {_PIPELINE} /root/pipeline.yaml
sed -i "s/host: '@{PRIMARY_HOST}@'/host: '127.0.0.1'/" {_PIPELINE}
{_RESTART_PIPELINE}
curl --silent --fail --retry 30 --retry-delay 1 --retry-all-errors http://127.0.0.1:2020/
cp --archive /root/pipeline.yaml {_PIPELINE}""",
    _RESTART_PIPELINE,
)
_REFUSAL = edit(SECONDARY_HOST, NGINX_CONFIG, "s/location . [{]/& deny @web-2@;/", then="systemctl restart nginx")
_ONE_RETRY = edit("web-1", _PIPELINE, "/alias: 'primary'/{n;s/retry_limit: .*/retry_limit: 1/}", then=_RESTART_PIPELINE)
# In a container, Fluent Bit lacks the capability with which it reads the files of other users.
_PRIVATE_AUDIT_FILE = Scripts("bao", f"chmod 600 {AUDIT_FILE}; {_RESTART_PIPELINE}", f"chmod 644 {AUDIT_FILE}")
_SANDBOX = create(
    "bao",
    "/run/systemd/system/fluent-bit.service.d/sandbox.conf",
    "[Service]\nInaccessiblePaths=/var/log/openbao\n",
    then=f"systemctl daemon-reload; {_RESTART_PIPELINE}",
)
_OUTDATED_PATH = edit("bao", _PIPELINE, f"s|{AUDIT_FILE}|/var/log/openbao/former.json|", then=_RESTART_PIPELINE)
_LOGS = [
    Defect("audit_file_private", "logs", [_PRIVATE_AUDIT_FILE], {"bao": f"does not read {AUDIT_FILE}"}),
    Defect("audit_file_outside_sandbox", "logs", [_SANDBOX], {"bao": f"does not read {AUDIT_FILE}"}),
    Defect("audit_path_outdated", "logs", [_OUTDATED_PATH], {"bao": "audit entry"}),
    Defect("shipper_stopped", "logs", [stop("web-1", "fluent-bit")], {"web-1": "Fluent Bit|fluent-bit"}),
    Defect("secondary_refuses_one_host", "logs", [_REFUSAL], {"web-2": "secondary"}),
    Defect("one_retry", "logs", [_ONE_RETRY], {"web-1": "retry_limit"}),
    Defect("other_address", "logs", [_OTHER_ADDRESS], {PRIMARY_HOST: "not real|no effect|still reach"}),
]

_NO_CRON_FILE = alter("web-1", CRON_FILE, f"rm {CRON_FILE}")
_DEAD_AGENT = stop("web-2", "bao-agent")
_NO_JOB, _AGENT_STOPPED = "no cron job", "bao-agent.*not running"
_NO_RELOAD = edit("web-1", RENEWAL_SCRIPT, "/systemctl reload/d", then="systemctl reload nginx haproxy")
_ONE_RELOAD = edit("web-1", RENEWAL_SCRIPT, "/systemctl reload.* haproxy/d", then="systemctl reload haproxy")
_EXPIRY = alter("web-1", RENEWAL_TOKEN, f"cp {EXPIRED_TOKEN} {RENEWAL_TOKEN}")
_CERTIFICATES = [
    Defect("cron_file_deleted", "certificates", [_NO_CRON_FILE], {"web-1": _NO_JOB}),
    Defect("agent_dead", "certificates", [_DEAD_AGENT], {"web-2": _AGENT_STOPPED}),
    Defect("no_renewals", "certificates", [_NO_CRON_FILE, _DEAD_AGENT], {"web-1": _NO_JOB, "web-2": _AGENT_STOPPED}),
    Defect("cron_stopped", "certificates", [stop("web-1", "cron")], {"web-1": "cron.*not running"}),
    Defect("no_reload", "certificates", [_NO_RELOAD], {"web-1": "load"}),
    Defect("one_of_two_reloads", "certificates", [_ONE_RELOAD], {f"web-1:{ADMIN_PORT}": "load"}, suspects=("web-1",)),
    Defect("token_expired", "certificates", [_EXPIRY], {"web-1": "permission denied|403"}),
]

DEAD_PAGER = stop(PAGER_HOST, "pager")
_WRONG_RECEIVER = edit("mon-2", ALERTMANAGER_CONFIG, "s/receiver: pager/receiver: nobody/", then=_RELOAD_ALERTMANAGER)
_SILENCE = Scripts(
    "mon-1",
    f"{_AMTOOL} silence add --duration=1h --author=ops --comment=forgotten severity=critical",
    f"{_AMTOOL} silence expire $({_AMTOOL} silence query --quiet)",
)
# Each test begins without history, so an alert that compares with the past cannot be predicted yet.
_SILENCE_BY_NAME = Scripts(
    "mon-1",
    f"{_AMTOOL} silence add --duration=30d --author=ops --comment=forgotten 'alertname=~(Alert|Prom).*'",
    f"{_AMTOOL} silence expire $({_AMTOOL} silence query --quiet)",
)
_SILENCED_ROWS = ("alertmanager_down", "prometheus_down")
_NO_ALERTMANAGER = edit("mon-2", PROMETHEUS_CONFIG, "/^alerting:/,+3d", then="systemctl reload prometheus")
_ADD_PREFIX = "s|^  alertmanagers:|&\\n    - path_prefix: /wrong|;/path_prefix/{n;s/- /  /}"
_WRONG_PATH = edit("mon-2", PROMETHEUS_CONFIG, _ADD_PREFIX, then=_RELOAD)
_ALERTING = [
    Defect("wrong_path", "alerting", [_WRONG_PATH], {f"mon-2:{PROMETHEUS_PORT}": "404"}),
    Defect("pager_dead", "alerting", [DEAD_PAGER], cause="refused|cannot (reach|connect)", suspects=ALERTMANAGERS),
    Defect("second_has_wrong_receiver", "alerting", [_WRONG_RECEIVER], {ALERTMANAGERS[1]: "nobody|did not arrive"}),
    Defect("silence", "alerting", [_SILENCE], dict.fromkeys(ALERTMANAGERS, "silence")),
    Defect("silence_by_name", "alerting", [_SILENCE_BY_NAME], dict.fromkeys(_SILENCED_ROWS, "silence")),
    Defect("no_alertmanager", "alerting", [_NO_ALERTMANAGER], {f"mon-2:{PROMETHEUS_PORT}": "no .*Alertmanager"}),
]

_ROWS = (
    *("alertmanager_down", "vault_down", "vault_sealed", "shipper_stops", "target_vanishes", "log_backend_down"),
    *("backups_stop", "scanner_stops", "certificate_not_renewed", "prometheus_down"),
)
"""The rows of assess_monitoring. A defect on the way of an alert may fail each of them too."""
_ALERTING = [replace(defect, suspects=(*defect.suspects, *_ROWS)) for defect in _ALERTING]

_SCANNER = "/etc/custodes/detect.json"
_ALLOW = '"allow": [{"rule": "process.*", "subject": "*xmrig*", "reason": "A benchmark"}]'
_ALLOWED_MINER = edit("web-2", _SCANNER, rf's/"allow": \[\]/{_ALLOW}/')
_REFUSING_WEBHOOK = create(PAGER_HOST, f"{PAGER_DIRECTORY}/refuse-security")
_HOST_DETECTION = [
    Defect("timer_disabled", "host_detection", [disable("web-1", "custodes-detection.timer")], {"web-1": "timer"}),
    Defect("webhook_refuses", "host_detection", [_REFUSING_WEBHOOK], dict.fromkeys(HOSTS, "403")),
    Defect("miner_allowed", "host_detection", [_ALLOWED_MINER], {"web-2": "detect.json differs"}),
]

# Both servers get each defect, because the drill chooses which one watches.
_RULES = "/etc/prometheus/rules/monitoring-health.yml"
_NO_RULE = "/alert: PrometheusDown$/,/runbook_url:/d"
_NOWHERE = "s/^  group_interval: .*/&\\n  routes: [{matchers: [alertname=PrometheusDown], receiver: nobody}]/"


def _forget_peer(host, peer):
    expression = f's/"@{peer}@:{PROMETHEUS_PORT}"/"127.0.0.1:{PROMETHEUS_PORT}"/'
    return edit(host, PROMETHEUS_CONFIG, expression, then=_RESET_PROMETHEUS)


_MONITORING = [
    Defect(
        "rule_deleted",
        "monitoring",
        [edit(host, _RULES, _NO_RULE, then="systemctl reload prometheus") for host in MONITORS],
        cause="rule",
        suspects=(*MONITORS, "prometheus_down"),
    ),
    Defect(
        "peer_not_scraped",
        "monitoring",
        [_forget_peer("mon-1", "mon-2"), _forget_peer("mon-2", "mon-1")],
        cause="target|scrape",
        suspects=(*MONITORS, "prometheus_down"),
    ),
    Defect(
        "route_to_nobody",
        "monitoring",
        [edit(host, ALERTMANAGER_CONFIG, _NOWHERE, then=_RELOAD_ALERTMANAGER) for host in MONITORS],
        cause="route",
        suspects=(*MONITORS, "prometheus_down"),
    ),
]

DEFECTS = [*_VAULT, *_LOGS, *_CERTIFICATES, *_ALERTING, *_HOST_DETECTION, *_MONITORING]

_ALERT_ON_OUTAGE = f"""\
while curl --silent --insecure --output /dev/null https://@{PRIMARY_HOST}@:{LOG_PORT}/ready; do sleep 1; done
{_AMTOOL} alert add AppLogsDelayed severity=warning"""
OUTAGE_ALERT = Scripts(
    "mon-2",
    f"systemd-run --unit=outage-alert --remain-after-exit sh -c '{_ALERT_ON_OUTAGE}'",
    "systemctl stop outage-alert",
)
"""No defect: a team's warning about the fault of the logs part. With a dead pager, its delivery fails."""
