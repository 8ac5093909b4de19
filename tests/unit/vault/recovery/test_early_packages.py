# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""When a new host gets the agent's packages before the takeover."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.rebuild import host_steps
from ansible_collections.custodes.security_dr.plugins.plugin_utils.recovery import early_packages
from lab.stores import specs


@pytest.mark.parametrize("takes_over", [True, False, None])
def test_only_a_takeover_requests_them(monkeypatch, takes_over):
    context = Mock(takes_over=takes_over, settings=SimpleNamespace(ca_cert="", stores=specs(["/backups"])))
    context.journal.get().plans = {"new-1": {}}
    monkeypatch.setattr(host_steps.certificate_steps, "describe_certificate", lambda *_: {})
    monkeypatch.setattr(host_steps, "on_hosts", lambda *_, **options: [options])
    (options,) = host_steps.request_start(context)
    assert bool(options["early_packages"]) == bool(takes_over)


@pytest.mark.parametrize(
    ("transport", "of_host", "is_sent"),
    [("ssh", {}, True), ("paramiko", {}, False), ("ssh", {"vault_snapshot_wheels": "/wheels"}, False)],
)
def test_other_connections_and_own_packages_wait_for_the_takeover(monkeypatch, transport, of_host, is_sent):
    monkeypatch.setattr(early_packages.background, "start", start := Mock())
    variables = {"hostvars": {"new-1": of_host}}
    task = Mock(host="new-1", connection=Mock(transport=transport), variables=variables)
    early_packages.send(task, {}, needs_optional=False)
    assert start.called == is_sent
