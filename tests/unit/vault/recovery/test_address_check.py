# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the check of the addresses with simulated nodes behind a proxy that ends TLS."""

from itertools import cycle

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RecoveryError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import RiskError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common.address_check import (
    check_addresses,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common.failure_steps import (
    describe_failure,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.steps import Step
from unit.vault_api.fake import URL, Answer

EMPTY = Answer(501, {"initialized": False})
SEALED = Answer(503, {"initialized": True})
STANDBY = Answer(429, {"initialized": True})
ACTIVE = Answer(200, {"initialized": True})
PROXY_ERROR = Answer(503, b"No server is available")


def answer_in_turn(vault, answers):
    turns = cycle(answers)
    vault.on("GET", "sys/health", call=lambda _request: next(turns))


@pytest.mark.parametrize(
    ("answers", "observed"),
    [
        ([ACTIVE, *[STANDBY] * 6], "'active' and 'standby'"),
        ([EMPTY, EMPTY, SEALED], "'not initialized' and 'sealed'"),
        (
            [Answer(501, EMPTY.body, {"X-Vault-Raft-Node-ID": name}) for name in "ab"],
            "'not initialized, a' and 'not initialized, b'",
        ),
    ],
)
def test_nodes_that_answer_in_turn_are_refused(vault, start, answers, observed):
    answer_in_turn(vault, answers)
    with pytest.raises(RiskError, match=f"{URL} has more than one .*{observed}.*In vault_recovery_nodes"):
        check_addresses(start(), [URL])


@pytest.mark.parametrize(
    "answers",
    [[EMPTY], [ACTIVE, PROXY_ERROR], [ACTIVE, SEALED, STANDBY, *[ACTIVE] * 99]],
    ids=["one node", "other nodes are down", "restart"],
)
def test_one_node_is_accepted(vault, start, answers):
    answer_in_turn(vault, answers)
    check_addresses(start(), [URL])
    assert len(vault.sent("GET", "sys/health")) > len(set(map(id, answers)))
    assert not vault.tokens_at(URL)


@pytest.mark.parametrize(
    ("other", "observed"),
    [(URL, r"\(a, b\) is listed more than once"), ("https://VAULT-1.:8200", r"\(a\) and .* \(b\) reach the same")],
)
def test_hosts_with_the_same_address_are_refused(vault, start, other, observed):
    answer_in_turn(vault, [EMPTY])
    context = start(nodes=[], hosts=[Host("a", URL), Host("b", other)])
    with pytest.raises(RiskError, match=f"{observed}.*In vault_api_addr"):
        check_addresses(context, context.nodes)


def test_later_failure_names_the_nodes_behind_the_address(vault, start):
    answer_in_turn(vault, [SEALED, EMPTY])
    failure = describe_failure(start(), Step.INITIALIZE, RecoveryError("The node is sealed."), "Step 3")
    assert failure.message.startswith(f"{URL} has more than one Vault server behind it")
    assert failure.message.endswith("The node is sealed.")
