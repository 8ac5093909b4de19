# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test requests.send with a real server: TLS, the proxy, and errors that must not show the URL's secret."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

import pytest
from integration.run_ansible import Ansible, task
from lab.pki import Authority
from lab.receiver import Receiver

send = partial(task, "_call", on_host="services.requests.send")


@pytest.fixture(scope="module")
def authority(tmp_path_factory: pytest.TempPathFactory) -> Authority:
    return Authority(tmp_path_factory.mktemp("webhook"))


@pytest.fixture
def receiver(authority: Authority) -> Iterator[Receiver]:
    with Receiver(certificate=authority.issue("webhook")) as started:
        yield started


def test_request_is_sent_only_to_a_trusted_server(ansible: Ansible, authority: Authority, receiver: Receiver) -> None:
    options = {"url": f"{receiver.https}/hook?key=sesame", "method": "POST", "body": {"text": "drill"}}
    untrusted, trusted = ansible.run([send(**options), send(**options, ca_cert=str(authority.ca_file))])
    assert "is invalid: unable to get local issuer certificate" in untrusted["msg"]
    assert "sesame" not in str(untrusted)
    assert trusted["status"] == 200
    assert [arrival.body for arrival in receiver.arrived("hook")] == [{"text": "drill"}]


def test_proxy_of_the_environment_is_used_unless_disabled(ansible: Ansible, receiver: Receiver) -> None:
    # The receiver acts as the proxy, and nothing listens on port 1. This local address is not exempt from it.
    url, env = "http://0.0.0.0:1/hook", {"http_proxy": receiver.http, "no_proxy": "", "NO_PROXY": ""}
    proxied, direct = ansible.run([send(url=url), send(url=url, use_proxy=False)], env=env)
    assert proxied["status"] == 200
    assert "Connection refused" in direct["msg"]
    assert len(receiver.arrived("hook")) == 1
