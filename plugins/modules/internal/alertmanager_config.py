#!/usr/bin/python
# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Configure a running Alertmanager, and verify that it uses the configuration."""

from __future__ import annotations

DOCUMENTATION = r"""
module: alertmanager_config
short_description: (Internal) Configure the receivers and routes of a running Alertmanager
version_added: 1.0.0
description:
  - Checks the new configuration with C(amtool check-config), and writes it together with its secret files. Then reloads
    Alertmanager, and checks that the hash of the loaded configuration matches the file.
  - If amtool or Alertmanager rejects the configuration, the module restores all files, and Alertmanager keeps running
    with the previous configuration.
  - Critical alerts go to all receivers in O(critical) simultaneously. Delivery to one receiver does not wait for
    another receiver to fail.
author: the custodes.security_dr authors (@custodes)
extends_documentation_fragment:
  - custodes.security_dr.attributes
  - custodes.security_dr.building_block
attributes:
  check_mode:
    support: full
    details:
      - The configuration is also validated with amtool in check mode.
  diff_mode:
    support: full
    details:
      - Shows URLs without their path, and hides receiver options that may be secret. Shows which secrets and
        templates change, but not their content.
  idempotent:
    support: full
notes:
  - The module runs on the Alertmanager host. It reloads Alertmanager, but never restarts it.
  - If O(dest) contains a configuration that this module did not write, the module keeps a copy of that file in the same
    directory, with the suffix C(.orig). It never overwrites a copy. Further copies end in C(.orig.1), C(.orig.2) and so
    on, and stay until you remove them.
options:
  receivers:
    description:
      - Receivers by name. Each receiver has a C(type) and the options for that type. Each option that ends in
        C(_secret) names an entry in O(secrets).
      - C(webhook) and C(heartbeat) take C(url) or C(url_secret), C(token_secret), C(token_type) (default C(Bearer)) and
        C(ca_cert). C(heartbeat) also takes C(prometheus), which restricts the receiver to the C(Watchdog) alert from
        that Prometheus server.
      - C(slack) takes C(url_secret) and C(channel). C(pagerduty) takes C(key_secret). C(opsgenie) and C(jsm) take
        C(key_secret) and C(api_url). C(email) takes C(to).
    type: dict
    default: {}
  default:
    description:
      - Names of the receivers for alerts that are not critical.
    type: list
    elements: str
    default: []
  critical:
    description:
      - Names of the receivers for critical alerts. At least one is required. Two receivers on independent
        infrastructure are recommended.
    type: list
    elements: str
    default: []
  watchdog:
    description:
      - Names of the receivers that get the C(Watchdog) alert once a minute. Their type must be C(heartbeat) or
        C(webhook). No other list and no route in O(config) may use them.
    type: list
    elements: str
    default: []
  smtp:
    description:
      - SMTP settings. The keys are C(smarthost), C(from), C(hello), C(auth_username), C(auth_identity),
        C(auth_password_secret) and
        C(require_tls).
    type: dict
    default: {}
  config:
    description:
      - Your own configuration in the syntax of C(alertmanager.yml), with any receiver type that amtool supports.
      - Your C(route) keeps your alerts to itself if it has a top-level C(receiver), and the module's routes then get
        only the collection's alerts. Otherwise, both get every alert. O(critical) and O(default) can name your
        receivers. For C(inhibit_rules), see C(docs/reference/alert-routing.md).
      - 'The value C({secret: NAME}) refers to an entry in O(secrets). An option that ends in C(_file) gets the path of
        the secret file, and any other option gets the secret itself. The module refuses a secret in an option that
        the diff shows.'
    type: dict
    default: {}
  templates:
    description:
      - Go templates by file name, which must end in C(.tmpl). The module writes them next to the secrets.
    type: dict
    default: {}
  mute_time_intervals:
    description:
      - Names of the C(time_intervals) in O(config) during which the module's routes send nothing.
    type: dict
    suboptions:
      default:
        description: Intervals for alerts that are not critical.
        type: list
        elements: str
        default: []
      critical:
        description: Intervals for critical alerts.
        type: list
        elements: str
        default: []
  replace:
    description:
      - Whether to replace a file that the module did not write, although O(config) has no C(route). The module always
        replaces the unchanged example of the Debian or Ubuntu package.
    type: bool
    default: false
  secrets:
    description:
      - Secrets by name. Secrets that a receiver uses are written with mode 0640 to the
        C(alertmanager-secrets) directory next to O(dest).
      - If another user can write to the directory of O(dest), the module deletes unused secrets only from a directory
        that belongs to that user, or that has mode 0750 and O(group).
      - For a webhook, the URL that C(url_secret) names is written directly to O(dest), because Alertmanager before 0.26
        cannot read the URL from a separate file. These versions also show the URL in their API, which is a risk.
    type: dict
    default: {}
  dest:
    description:
      - Path to the Alertmanager configuration file, which is written with mode 0640.
    type: path
    default: /etc/prometheus/alertmanager.yml
  group:
    description:
      - The group that Alertmanager runs as.
    type: str
    default: prometheus
  state:
    description:
      - V(absent) restores the configuration from before the first run, and removes the secrets.
      - If another user can change the C(.orig) file, the module does not run amtool on that file.
        Alertmanager still checks the configuration when it reloads.
    type: str
    choices: [present, absent]
    default: present
  amtool:
    description:
      - The program that checks the configuration.
    type: path
    default: amtool
  reload:
    description:
      - Whether to reload Alertmanager at O(url), and to verify that it uses the configuration. If V(false), you must
        reload Alertmanager yourself.
    type: bool
    default: true
  url:
    description:
      - Address of Alertmanager.
    type: str
    default: http://127.0.0.1:9093
  ca_cert:
    description:
      - CA certificates for an C(https) O(url). Defaults to the system trust store.
    type: path
"""

EXAMPLES = r"""
- name: Send critical alerts to two receivers, and a heartbeat to an external service
  custodes.security_dr.alertmanager_config:
    receivers:
      pager: {type: pagerduty, key_secret: pagerduty}
      chat: {type: slack, url_secret: slack, channel: "#incidents"}
      outside: {type: heartbeat, url_secret: healthchecks}
    critical: [pager, chat]
    default: [chat]
    watchdog: [outside]
    secrets: "{{ vaulted_alertmanager_secrets }}"
"""

RETURN = r"""
changed_files:
  description: Paths of the files that the module wrote or removed, or would write or remove in check mode.
  returned: success
  type: list
  elements: str
  sample: [/etc/prometheus/alertmanager.yml]
reloaded:
  description: Whether Alertmanager was reloaded and uses the configuration, or would be reloaded in check mode.
  returned: success
  type: bool
  sample: true
"""

from collections.abc import Sequence
from functools import partial

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.setup import configure


def _run(module: SecurityDrModule, command: Sequence[str]) -> tuple[int, str]:
    try:
        code, out, err = module.run_command(list(command), handle_exceptions=False, expand_user_and_vars=False)
    except OSError as error:
        raise AlertingError(
            f"Cannot run {command[0]}: {error.strerror}. Install amtool, or set the amtool option to its path."
        ) from error
    return code, out + err


def main() -> None:
    """Entry point."""
    names = {"type": "list", "elements": "str", "default": []}
    module = SecurityDrModule(
        {
            "receivers": {"type": "dict", "default": {}},
            "default": names,
            "critical": names,
            "watchdog": names,
            "smtp": {"type": "dict", "default": {}},
            "config": {"type": "dict", "default": {}},
            "templates": {"type": "dict", "default": {}},
            "mute_time_intervals": {"type": "dict", "options": {"default": names, "critical": names}},
            "replace": {"type": "bool", "default": False},
            "secrets": {"type": "dict", "default": {}, "no_log": True},
            "dest": {"type": "path", "default": "/etc/prometheus/alertmanager.yml"},
            "group": {"type": "str", "default": "prometheus"},
            "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
            "amtool": {"type": "path", "default": "amtool"},
            "reload": {"type": "bool", "default": True},
            "url": {"type": "str", "default": "http://127.0.0.1:9093"},
            "ca_cert": {"type": "path"},
        },
        vault=False,
    )
    module.run(
        lambda: configure(module.params, partial(_run, module), module.report, module.consent, module.check_mode)
    )


if __name__ == "__main__":
    main()
