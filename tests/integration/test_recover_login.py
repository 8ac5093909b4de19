# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""recover_vault_login asks for the key shares on a terminal, as every other job does."""

import base64
import json
import shlex

from lab.operator_shell import type_command
from lab.playbook import ROOT, ansible_playbook, make_origin


def test_each_key_holder_types_one_share_and_a_wrong_one_is_asked_for_again(lab, tmp_path, request):
    origin = make_origin(lab, "login", nodes=1, database=False)
    cluster = origin.cluster
    request.addfinalizer(cluster.stop)
    listener = json.loads(cluster.nodes[0].config_file.read_text())["listener"]
    listener["tcp"]["disable_unauthed_generate_root_endpoints"] = False
    cluster.configure(listener=listener, enable_unauthenticated_access=["generate-root"])
    cluster.restart()
    variables = {
        "vault_login_url": cluster.addresses[0],
        "vault_recovery_ca_cert": str(cluster.ca_file),
        "vault_login_policies": "recovery-verify",
        "vault_login_file": str(tmp_path / "login.json"),
    }
    command = shlex.join([*ansible_playbook(), "playbooks/recover_vault_login.yml", "-e", json.dumps(variables)])
    answers = {
        f"key share {number + 1} of {origin.threshold}": origin.keys[number] for number in range(origin.threshold)
    }
    answers[f"key share 1 of {origin.threshold}"] = base64.b64encode(b"w" * 33).decode()
    answers["the corrected key share"] = origin.keys[0]

    typed = type_command(command, ROOT, origin.playbook(tmp_path).environment, answers)

    assert (typed.rc, typed.asked) == (0, list(answers)), typed.output
    token = json.loads((tmp_path / "login.json").read_text())["vault_recovery_auth"]["token"]
    assert cluster.client(token=token).read(origin.seed.canary_v1)["data"] == origin.seed.value
    assert not [share for share in origin.keys if share in typed.output]
