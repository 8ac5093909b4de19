# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Alertmanager matchers that distinguish the collection's alerts from the operator's alerts."""

from __future__ import annotations

# Other rule sets use names such as VaultSealed too, so these count only together with their component label.
_COMMON_NAMES = (
    "AlertmanagerClusterOutOfSync|AlertmanagerDeliveryFailing|AlertmanagerDown|CertificateAuthorityExpiring|"
    "CertificateExpiring|CertificateNotReady|CertificateRenewalFailing|FilesystemAlmostFull|FilesystemFillingUp|"
    "GrafanaDown|HostClockNotSynchronized|HostClockSkew|LogPipelineDeadLetterLimit|LogPipelineDeadLetters|"
    "LogPipelineDiskFull|LogPipelineDiskLow|LogPipelineDown|LogPipelineInputSilent|LogPipelineInputStalled|"
    "LogPipelineOutputMissing|LogPipelinePrimaryLagging|LogPipelineQueueFilling|LogPipelineRecordsDropped|"
    "LogPipelineRetrying|LogPipelineSecondaryLagging|LogPipelineUploadFailing|LokiCanaryMissingEntries|"
    "LokiDiscardingSamples|LokiNotReady|LokiRequestsFailing|LokiStorageFailing|MonitoringConfigRejected|"
    "MonitoringTargetDown|MonitoringTargetFlapping|MonitoringTargetVanished|PrometheusCompactionFailing|"
    "PrometheusDiscoveryFailing|PrometheusDown|PrometheusNotIngesting|PrometheusNotificationsFailing|"
    "PrometheusRemoteWriteFailing|PrometheusRuleEvaluationFailing|PrometheusRuleEvaluationsMissed|"
    "PrometheusSamplesRejected|PrometheusStorageFailing|VaultAuditFailing|VaultAutopilotUnhealthy|VaultDown|"
    "VaultMultipleLeaders|VaultNoFailureTolerance|VaultNoLeader|VaultNodeLost|VaultSealed|Watchdog"
)
_DISTINCT_NAMES = (
    "DR_DRILL_TEST|DeliveryTest|DrillFindingsOpen|DrillOverdue|HostDetectionBlind|HostDetectionBlindSpots|"
    "HostDetectionFailed|HostDetectionFinding|HostDetectionMissing|HostDetectionRebaselined|HostDetectionSilent|"
    "HostDetectionUndelivered|VaultAuditLogNotDelivered|VaultAuditLogNotRedundant|VaultAuditLogRaw|"
    "VaultCanarySilent|VaultEscrowOutdated|VaultKitOutdated|VaultLogArchiveLagging|VaultLogArchiveUntrusted|"
    "VaultPkiCrlExpiring|VaultPkiIssuerExpiring|VaultPkiNotSeen|VaultRequestsFailing|VaultRestoreTestFailed|"
    "VaultRestoreTestStale|VaultSnapshotDestinationFailed|VaultSnapshotFailed|VaultSnapshotMetricsMissing|"
    "VaultSnapshotShrinking|VaultSnapshotStale|VaultStandbySiteLagging|VaultDiskTooSmall|VaultLeasesGrowing|"
    "VaultRestoreTestSlow"
)
_COMPONENTS = "alertmanager|certificates|fluent_bit|grafana|loki|prometheus|vault"

COLLECTION_ALERTS = (
    (f'alertname=~"{_COMMON_NAMES}"', f'component=~"{_COMPONENTS}"'),
    (f'alertname=~"{_DISTINCT_NAMES}"',),
)
"""Each alert of the collection matches exactly one of these sets of matchers."""
OTHER_ALERTS = (
    (f'alertname=~"{_COMMON_NAMES}"', f'component!~"{_COMPONENTS}"'),
    (f'alertname!~"{_COMMON_NAMES}|{_DISTINCT_NAMES}"',),
)
"""Each other alert matches exactly one of these."""
