# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The ordinary events of a year. Each one is the team's own work, and none repairs anything of the collection."""

import shlex
import shutil
import tempfile
from pathlib import Path

import hvac
from lab import backup
from lab.binaries import server
from lab.processes import wait_for
from lab.total_loss import DOMAIN
from story.next_start import half_renewed_certificate
from story.on_call import find_command


def new_leader(year):
    estate = year.estate
    former = estate.find_leader()

    def has_changed():
        leader = estate.find_leader()
        if leader == former:
            estate.ask(former, "sys/step-down", method="PUT")
        return leader not in (former, None)

    wait_for("another node leads", has_changed, 180)


def reboots(year):
    with year.judge.outage():
        for host in year.estate.hosts:
            year.estate.reboot_host(host)
            year.estate.wait_for_failure_tolerance()


def renewed_certificates(year):
    for host in year.estate.hosts:
        year.estate.renew_certificate(host)


def replaced_node(year):
    """Follow vault-node-lost.md."""
    estate, operator = year.estate, year.operator
    with year.judge.outage():
        new = estate.swap(year.random.choice(estate.hosts), f"spare.{DOMAIN}")
        (estate.kit / "new-hosts").rename(estate.kit / "nodes")
        certificate, key = map(str, estate.issue(new))
        command = find_command("docs/runbooks/disasters/vault-node-lost.md", "replace-vault-node.yml")
        command = command.replace("new.pem", shlex.quote(certificate)).replace("new.key", shlex.quote(key))
        estate.point_shell_to_leader()
        operator.follow(operator.type(command, estate.kit))
        (estate.kit / "nodes").unlink()


def server_upgrade(year):
    estate = year.estate
    with year.judge.outage():
        for host in estate.list_with_leader_last():
            estate.upgrade(host)
            estate.wait_for_failure_tolerance()


def new_store_key(year):
    """The owner of the bucket replaces the agents' key, and revokes the previous one. The kit's key stays."""
    previous = dict(year.operator.keys)
    year.operator.create_keys()
    year.estate.s3.revoke_key(previous["agent"])
    year.operator.keys["kit"] = previous["kit"]


def rekey(year):
    estate = year.estate
    admin = hvac.Client(f"https://{estate.find_leader().address}:8200", estate.token, verify=str(estate.ca_file))
    admin.session.trust_env = False
    estate.shares = backup.rekey(admin, estate.shares, server().product == "OpenBao")[:2]


def drill(year):
    """The drill uses the copy from the safe, because the disaster will."""
    kit = Path(tempfile.mkdtemp(prefix="drill-", dir=year.estate.lab.directory), "vault-kit")
    shutil.copytree(year.operator.safe, kit)
    year.operator.follow(year.operator.type(find_command("docs/guides/drills.md", "dr-drill.yml"), kit))


FEW = (new_leader, rekey, drill, half_renewed_certificate)
"""The events of `make ci`."""
ALL = (*FEW, reboots, renewed_certificates, replaced_node, server_upgrade, new_store_key)
