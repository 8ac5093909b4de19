# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster that is rolled back serves its clients until the restore, so its lost window lasts until then."""

import json

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.steps import Step
from lab.afternoon import Afternoon
from lab.playbook import Playbook, make_origin
from lab.recovery import Recovery


def test_no_token_that_was_revoked_before_the_restore_works_after_the_repair(lab, tmp_path, request):
    origin = make_origin(lab, "rolled", nodes=1, database=False)
    request.addfinalizer(origin.cluster.stop)
    afternoon = Afternoon(origin)
    tokens = [afternoon.send("auth/token/create", policies=["default"]) for _moment in range(3)]
    snapshot = afternoon.back_up(tmp_path / "store")

    def revoke(number):
        afternoon.send("auth/token/revoke-accessor", accessor=tokens[number]["accessor"])

    def list_working():
        return [origin.cluster.client(token=token["client_token"]).is_authenticated() for token in tokens]

    revoke(0)
    logins = {"auth": {"token": origin.root_token}, "target_token": origin.root_token}
    recovery = Recovery.of(origin, tmp_path, snapshot=str(snapshot), **logins)
    assert recovery.run().rc
    revoke(1)
    rollback = recovery.run(confirm="rolled", before={Step.RESTORE: lambda: revoke(2)})
    assert (rollback.rc, list_working()) == (0, [True] * 3), rollback.output

    variables = {
        "vault": {"url": afternoon.connection.url, "ca_cert": str(origin.cluster.ca_file), "token": origin.root_token},
        "sources": [{"name": "node", "type": "audit_file", "url": str(afternoon.log)}],
        "recovery": str(recovery.directory),
        "directory": str(tmp_path / "review"),
    }
    variables = {f"vault_lost_window_{name}": value for name, value in variables.items()}
    playbook = Playbook(variables, tmp_path / "run", None, "playbooks/review_lost_window.yml")

    review = playbook.run()
    withdrawals = json.loads((tmp_path / "review/lost-window.json").read_text())["withdrawals"]
    assert {one["name"] for one in withdrawals if one["status"] == "planned"} == {one["accessor"] for one in tokens}
    assert (review.rc, "1 open point" in review.flat_output) == (2, True), review.output

    unconfirmed = playbook.run(vault_lost_window_until="end")
    assert (unconfirmed.rc, list_working()) == (2, [True] * 3)
    assert "3 rolled" in unconfirmed.flat_output

    repair = playbook.run(vault_lost_window_until="end", vault_lost_window_confirm="3 rolled")
    assert (repair.rc, list_working()) == (0, [False] * 3), repair.output
