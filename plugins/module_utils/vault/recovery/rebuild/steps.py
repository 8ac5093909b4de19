# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps that a restore gains without servers and in a takeover. decide.py says when each is needed."""

from __future__ import annotations

from ..common import end_steps
from ..engine.step import BaseStep, Interview, OnHosts, Work
from ..restore import escrow_steps, key_shares, lease_steps, succession
from . import (
    certificate_steps,
    client_steps,
    host_steps,
    kit_steps,
    namespace_steps,
    plan_steps,
    questions,
    takeover_steps,
)


class Step(BaseStep):
    """No run goes back in this list. All questions come before the installation, which is the first change."""

    CLOSE_RECORD = Work(1, client_steps.close_record, OnHosts("Look for a firewall", client_steps.request_firewalls))
    CHECK_KIT = Work(1, kit_steps.check)
    PREPARE_SERVERS = Work(2, plan_steps.prepare, title="Download the saved programs")
    PREVIEW_SERVERS = Work(2, plan_steps.preview)
    ASK_FOR_PLAN = Work(2, need=Interview(questions.list_for_plan))
    PLAN_SERVERS = Work(2, plan_steps.plan)
    PLAN_RELEASE = Work(2, namespace_steps.plan)
    ASK_TO_INSTALL = Work(2, namespace_steps.check_consent)
    ASK_PURPOSE = Work(2, plan_steps.note_purpose, Interview(questions.list_for_purpose))
    ASK_TAKEOVER_KEYS = Work(2, takeover_steps.ask_keys)
    ASK_SERVER_SECRETS = Work(2, plan_steps.check_secrets, Interview(questions.list_for_secrets))
    ASK_SHARES_EARLY = Work(2, need=key_shares.KEY_SHARES)
    COMBINE_EARLY = Work(2, escrow_steps.combine, title="Combine the snapshot with the escrow")
    DROP_LEASES_EARLY = Work(2, lease_steps.drop, title="Leave out the leases")
    CHECK_RISKS_EARLY = Work(2, plan_steps.check_risks)
    END_WITH_PLAN = Work(2, end_steps.discard)

    INSTALL_SERVERS = Work(
        2,
        host_steps.note_install,
        OnHosts("Install the servers", host_steps.request_install, host_steps.intend_install),
    )
    START_SERVERS = Work(2, host_steps.note_start, OnHosts("Start the new servers", host_steps.request_start))
    INSTALL_RELEASE = Work(2, namespace_steps.install, title="Install the Helm release")
    AWAIT_PODS = Work(2, namespace_steps.await_pods, title="Wait for the pods")

    PREVIEW_NODES = Work(2, plan_steps.preview_nodes)
    ASK_PURPOSE_OF_NODES = Work(2, plan_steps.note_purpose, Interview(questions.list_for_purpose))
    ASK_KEYS_FOR_NODES = Work(2, takeover_steps.ask_keys)
    ASK_SECRETS_FOR_NODES = Work(2, need=Interview(questions.list_for_secrets))

    SIGN_CERTIFICATES = Work(6, certificate_steps.sign)
    REPLACE_CERTIFICATES = Work(
        6,
        certificate_steps.note_replacement,
        OnHosts("Load the real certificates", certificate_steps.request_replacement),
    )
    MOVE_CLIENTS = Work(6, client_steps.move, title="Move the clients, and read through their address")
    TAKE_OVER = Work(6, takeover_steps.note_takeover, takeover_steps.AFTER_RESTORE)
    NOTE_MISSING_BACKUPS = Work(6, takeover_steps.note_missing_backups)
    LEAVE_NOTE = Work(6, need=OnHosts("Note the restore for later agents", succession.request_backups))
    TEST_CLIENTS_AGAIN = Work(6, client_steps.test_again, title="Read through the clients' address again")
