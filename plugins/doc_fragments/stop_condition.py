# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The stop condition of a drill's fault."""

from __future__ import annotations


class ModuleDocFragment:
    """The option stop_condition."""

    DOCUMENTATION = r"""
options:
  stop_condition:
    description:
      - Ends the fault early. A background process on the host queries Alertmanager every second, and rolls the fault
        back as soon as an unexpected alert fires. The process does not depend on the controller.
      - Silenced alerts do not count. An inhibited alert counts, unless it has been firing since before the fault.
      - The module injects nothing if an unexpected alert fires already, or if no Alertmanager responds. Check mode
        verifies only that an Alertmanager responds.
    type: dict
    suboptions:
      urls:
        description: Addresses of the Alertmanager instances, as seen from the host.
        type: list
        elements: str
        required: true
      ca_cert_content:
        description: CA certificates in PEM format. The default is the trust store of the host.
        type: str
      url_username:
        description: User name for basic authentication.
        type: str
      url_password:
        description: Password for basic authentication.
        type: str
      labels:
        description: Labels that an alert needs to end the fault. By default, any alert can end the fault.
        type: dict
        default: {}
      ignore:
        description: Names of alerts that never end the fault.
        type: list
        elements: str
        default: [Watchdog]
      expected_alerts:
        description:
          - Alerts that the fault causes. Each entry maps C(alertname) and any other labels to regular expressions,
            which must match the whole value. A missing label has an empty value.
        type: list
        elements: dict
        default: []
      target_alerts:
        description:
          - Alerts that are expected only for the stopped service, in the format of O(stop_condition.expected_alerts).
          - Such an alert has one of O(stop_condition.instances) as its C(instance) label, or no such label. For
            a Kubernetes fault, the alert may have the C(namespace) and a C(pod) of the workload instead.
        type: list
        elements: dict
        default: []
      instances:
        description: Addresses of the stopped service, as C(HOST) or C(HOST:PORT). Of a URL, only the host counts.
        type: list
        elements: str
        default: []
      cluster:
        description: Cluster of the fault. An alert of another cluster is unexpected, unless its entry has C(cluster).
        type: str
      unreachable_after:
        description:
          - Seconds without a response from any Alertmanager until the process rolls the fault back.
          - Also accepts a duration, such as V(90s).
        type: raw
        default: 30.0
"""
