# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Damage one thing that a start reads, or nothing. Ask the check, and then really reboot. SEED chooses the damages.

AWS KMS is SIMULATED. A container has no /etc/fstab of its own disks, so a bind mount SIMULATES the data disk.
With LAB_EXTRA=1, each product and seal gets every damage. LAB_DAMAGES names some, separated by commas.
"""

import json
import os
import random
import secrets
import threading
from contextlib import contextmanager
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.record import STAGE_DIRECTORY
from lab.binaries import OPENBAO, OPENBAO_2_7, PROGRAMS, VAULT_2_0, binary, server
from lab.estate import format_seal
from lab.handmade import AUDIT_LOG, CERTIFICATE, CONFIG, ENVIRONMENT, KEY, PROGRAM, SERVICE, UNIT
from lab.hosts import Hosts, podman
from lab.lab import Lab
from lab.playbook import ROOT
from lab.processes import wait_for
from lab.total_loss import World

SEED = int(os.environ.get("SEED") or 1)
DATA = "/srv/secrets/raft"


def drop_in(*lines, directory=f"{UNIT}.d"):
    """No damage reloads systemd."""
    return f"mkdir -p {directory}; printf '%s\\n' '[Service]' {' '.join(map(repr, lines))} > {directory}/new.conf"


_DATA_DISK = (
    f"systemctl stop {SERVICE}; mv {DATA} /srv/disk; install -d -o {SERVICE} {DATA}; mount --bind /srv/disk {DATA}; "
    f"systemctl start {SERVICE}"
)
HARMLESS = {
    "nothing": "true",
    "drop_in_until_the_reboot": drop_in("User=nobody", directory=f"/run/systemd/system/{SERVICE}.service.d"),
    "key_as_credential": f"chmod 600 {KEY}; sed -i 's|{KEY}|/run/credentials/{SERVICE}.service/key|' {CONFIG}; "
    + drop_in(f"LoadCredential=key:{KEY}"),
    "data_path_in_variable": f"echo VAULT_RAFT_PATH={DATA} >> {ENVIRONMENT}",
    "data_disk_in_fstab": f"{_DATA_DISK}; echo '/srv/disk {DATA} none bind 0 0' > /etc/fstab",
}
OF_ANY_SEAL = {
    "key_does_not_fit": f"cat /root/other.key > {KEY}",
    "key_unreadable": f"chmod 600 {KEY}",
    "certificate_expired": f"cat /root/other.pem > {CERTIFICATE}; cat /root/other.key > {KEY}",
    "key_on_tmpfs": f"cp -p {KEY} /run/node.key; sed -i 's|{KEY}|/run/node.key|' {CONFIG}",
    "config_cut_off": f"echo 'listener \"tcp\" {{' >> {CONFIG}",
    "config_unreadable": f"chmod 600 {CONFIG}",
    "environment_deleted": f"rm {ENVIRONMENT}",
    "program_not_executable": f"chmod 644 {PROGRAM}",
    "unit_disabled": f"rm /etc/systemd/system/*.wants/{SERVICE}.service",
    "user_unknown": drop_in("User=gone"),
    "sandbox_hides_key": drop_in("InaccessiblePaths=/etc/secrets/tls"),
    "sandbox_locks_data": f"sed -i /ReadWritePaths/d {UNIT}",
    "too_few_files": drop_in("LimitNOFILE=6"),
    "credential_missing": drop_in("LoadCredential=token:/etc/secrets/token"),
    "condition_unmet": drop_in("[Unit]", "ConditionPathExists=/etc/secrets/enabled"),
    "port_taken": f"sed -i s/0.0.0.0:8200/0.0.0.0:22/ {CONFIG}",
    "data_of_root": f"chown root {DATA}/vault.db",
    "audit_log_of_root": f"chown root {AUDIT_LOG}",
    "data_disk_not_in_fstab": _DATA_DISK,
    "pid_directory_on_tmpfs": f"install -d -o {SERVICE} /run/own; sed -i '1i pid_file = \"/run/own/pid\"' {CONFIG}; "
    + drop_in("ReadWritePaths=-/run/own"),
    # The resolver refuses a name with an empty label, and sends no query.
    "sink_unresolved": f"sed -i '1i telemetry {{ dogstatsd_addr = \"gone..invalid:8125\" }}' {CONFIG}",
    "peers_left_over": f"echo '[{{}},]' > {DATA}/raft/peers.json",
    "required_program_deleted": "cp /bin/true /root/prepare; printf '%s\\n' '[Service]' Type=oneshot "
    "RemainAfterExit=yes "
    "ExecStart=/root/prepare > /etc/systemd/system/prepare.service; systemctl start prepare; rm /root/prepare; "
    + drop_in("[Unit]", "Requires=prepare.service", "After=prepare.service"),
}
OF_OPENBAO = {
    "audit_edited": f"sed -i '/file_path/a elide_list_responses = \"true\"' {CONFIG}",
    "audit_path_twice": f'sed -i \'1i audit "file" "main" {{ options {{ file_path = "stdout" }} }}\' {CONFIG}',
    "audit_prefix": f'sed -i \'s/"main"/"new"/; /file_path/a prefix = "a"\' {CONFIG}',
}
OF_AUTO_UNSEAL = {"seal_stanza_removed": f"sed -i '/^seal /,$d' {CONFIG}"}
OF_SEAL = {
    "shamir": {},
    "transit": {
        **OF_AUTO_UNSEAL,
        "token_wrong": f"sed -i s/^VAULT_TOKEN=.*/VAULT_TOKEN=revoked-long-ago/ {ENVIRONMENT}",
        "other_key_under_its_name": f"sed -i 's|transit/|again/|' {CONFIG}",
    },
    "awskms": {**OF_AUTO_UNSEAL, "key_unknown": f"sed -i '/kms_key_id/s|=.*|= \"alias/deleted\"|' {CONFIG}"},
}
_PREPARE = """
printf '[Unit]\\nDefaultDependencies=no\\nBefore=sysinit.target\\n[Service]\\nType=oneshot\\n%s\\n%b\\n' \
  'ExecStart=/bin/mount --make-rshared /' '[Install]\\nWantedBy=sysinit.target' > /etc/systemd/system/shared.service
systemctl enable --quiet shared
tar -C / -cf /root/good.tar etc/secrets etc/systemd/system etc/fstab
"""
_REPAIR = f"""
systemctl stop {SERVICE}
if [ -e /srv/disk ]; then umount {DATA} || true; rm -r {DATA}; mv /srv/disk {DATA}; fi
rm -r /etc/secrets /etc/systemd/system
tar -C / -xf /root/good.tar
rm -f {DATA}/raft/peers.json
chown -R {SERVICE} {DATA} {AUDIT_LOG}
chmod 755 {PROGRAM}
systemctl daemon-reload
systemctl start {SERVICE}
"""
_CHECK = "rm -f /run/systemd/container; /root/custodes start-check --config /root/agent.json || true"
_SCAN = """
import json, subprocess, sys
sys.path.insert(0, "/root/custodes")
from custodes.detection.scanners import listeners
from custodes.proc.procfs import Proc
check, seen, reported = subprocess.Popen(sys.argv[1], shell=True, stdout=subprocess.DEVNULL), set(), set()
while check.poll() is None:
    proc = Proc()
    findings = listeners.scan(proc, listeners.Options.from_config({}, "2000-01-01")).findings
    seen |= {one.port for one in proc.network.list_listeners()[0] if one.loopback and one.protocol == "tcp"}
    reported |= {one.evidence["port"] for one in findings if one.key[:2] == ("tcp", "loopback")}
print(json.dumps([len(seen), len(reported)]))
"""
_STANDBY = f"""
import sys
sys.path.insert(0, "/root")
from module_utils.base.host.commands import run_program
from module_utils.vault.node.start.failover import check_standby
print(check_standby(run_program, "{SERVICE}", dict(name="staged.snap", encrypted=False, key_id="v1")))
"""
_STAGE = f"""
mkdir -p {STAGE_DIRECTORY}
curl -sfk -H "X-Vault-Token: $1" -o {STAGE_DIRECTORY}/staged.snap https://localhost:8200/v1/sys/storage/raft/snapshot
systemctl stop {SERVICE}
mv {DATA} /srv/disk
install -d -o {SERVICE} {DATA}
"""
_LEFT_OVER = (
    "ls -d /run/custodes-*server* /run/custodes-start-check-*/ /run/systemd/system/custodes* 2> /dev/null || true; "
    "systemctl list-units --all --no-legend 'custodes*'; pgrep -af custodes-[s]econd || true"
)
_HAS_GIVEN_UP = (
    f"systemctl is-system-running --wait > /dev/null; systemctl is-active -q {SERVICE} || echo ended; "
    f"journalctl -q _SYSTEMD_INVOCATION_ID=$(systemctl show -P InvocationID {SERVICE}) "
    "| grep -E 'failed to unseal|setup failed|failed to setup audit|peers.json|"
    "seal migration mode|not initialized' || true"
)


class Node(World):
    """One node that was installed by hand, and its KMS."""

    has_own_pki = False

    def __init__(self, lab, network, seal):
        self.seal = seal
        super().__init__(lab, network, quick=True)
        self.install(1)
        (self.host,) = self.hosts
        certificate, key = lab.authority.issue("other", [self.host.name, self.host.address], expired=True)
        agent = {"service": SERVICE, "metrics_file": "/root/agent.prom"}
        files = {"other.pem": certificate.read_text(), "other.key": key.read_text(), "agent.json": json.dumps(agent)}
        self._write_files(self.host, {f"/root/{name}": text for name, text in files.items()})
        (program := lab.directory / "custodes").write_bytes(zipapp.build("/usr/bin/python3", compiled=False))
        podman("cp", str(program), f"{self.host.container}:/root/custodes")
        self.run(self.host, f"chmod 700 /root/custodes {_PREPARE}")

    @property
    def hosts(self):
        return [host for host in self._network.hosts if host.name != "kms"]

    def _set_up_store(self):
        return SimpleNamespace(endpoint="")

    def _create_home(self, *, has_collection):
        super()._create_home(has_collection=False)

    def _set_up_seal(self):
        self._seal, self.withheld = "", {}
        if self.seal == "awskms":
            super()._set_up_seal()
        elif self.seal == "transit":
            kms, token = self._add_host("kms", [f"--volume={server().path}:/mnt/program:ro"]), secrets.token_hex()
            address = f"http://{kms.address}:8200"
            options = f"-dev -dev-no-store-token -dev-listen-address={kms.address}:8200 -dev-root-token-id={token}"
            self.run(kms, f"systemd-run -E HOME=/root /mnt/program server {options}")
            post = f"curl -sf --retry 60 --retry-delay 1 --retry-all-errors -H 'X-Vault-Token: {token}' {address}/v1"
            for mount in ("transit", "again"):
                self.run(
                    kms, f"""{post}/sys/mounts/{mount} -d '{{"type": "transit"}}'; {post}/{mount}/keys/seal -d {{}}"""
                )
            self._seal = format_seal("transit", {"address": address, "mount_path": "transit/", "key_name": "seal"})
            self.withheld = {"VAULT_TOKEN": token}

    @contextmanager
    def client(self):
        """Yield the ledger of a client, which has the status of each write."""
        ledger, ended = [], threading.Event()

        def write():
            while True:
                ledger.append(self.ask(self.host, "apps/ledger", {"number": len(ledger)})["status"])
                if ended.wait(0.2):
                    return

        (thread := threading.Thread(target=write)).start()
        try:
            yield ledger
        finally:
            ended.set()
            thread.join()

    def serves_after_a_reboot(self):
        """Return whether a client that verifies the certificate reads its secret."""
        self._network.reboot(self.host, is_clean=True)

        def find_outcome():
            status = self.ask(self.host, "sys/seal-status")
            if self.seal == "shamir" and status.get("sealed") and status["initialized"]:
                self._unseal(self.host)
            if self.ask(self.host, "apps/first").get("value"):
                return "serves"
            is_hopeless = "CERTIFICATE_VERIFY" in status.get("error", "") or status.get("initialized") is False
            return "down" if is_hopeless or self.run(self.host, f"set +e; {_HAS_GIVEN_UP}") else None

        outcomes = []
        wait_for("the outcome of the reboot", lambda: outcomes.append(find_outcome()) or outcomes[-1], 120)
        return outcomes[-1] == "serves"

    def scan_during_a_check(self):
        """Return the numbers of the loopback ports that the scanner of host detection has seen, and has reported."""
        return json.loads(self.run(self.host, 'python3 -c "$1" "$2"', _SCAN, _CHECK))

    def check_as_a_standby(self):
        """Return the outcomes for a stopped, empty node with a staged snapshot: with its key, and with another one."""
        podman("cp", str(ROOT / "plugins/module_utils"), f"{self.host.container}:/root/module_utils")
        self.run(self.host, _STAGE, self.token)
        damages = ("true", OF_SEAL["transit"]["other_key_under_its_name"])
        outcomes = [self.run(self.host, f'{damage}; python3 -c "$1"', _STANDBY) for damage in damages]
        self.repair()
        return outcomes

    def repair(self):
        self.run(self.host, _REPAIR)
        self.resume()

    def resume(self):
        self._resume(self.hosts)


def draw(product, seal):
    """Return the damages of a product and a seal. Without LAB_EXTRA, they share the common ones."""
    own = OF_OPENBAO if product == "openbao" else {}
    if named := os.environ.get("LAB_DAMAGES"):
        return [name for name in named.split(",") if name in {**HARMLESS, **OF_ANY_SEAL, **OF_SEAL[seal], **own}]
    common = [name for name in (*HARMLESS, *OF_ANY_SEAL) if name != "nothing"]
    random.Random(SEED).shuffle(common)  # noqa: S311
    if os.environ.get("LAB_EXTRA") != "1":
        common = common[KINDS.index((product, seal)) :: len(KINDS)]
        own = list(own)[list(OF_SEAL).index(seal) :: len(OF_SEAL)]
    return ["nothing", *OF_SEAL[seal], *common, *own]


KINDS = [(product, seal) for product in ("openbao", "vault") for seal in OF_SEAL]


@pytest.mark.parametrize(("product", "seal"), KINDS)
def test_the_verdict_equals_the_outcome_of_a_reboot(product, seal, monkeypatch):
    # OpenBao 2.7 has no built-in seal for AWS.
    version = VAULT_2_0 if product == "vault" else OPENBAO if seal == "awskms" else OPENBAO_2_7
    monkeypatch.setenv("LAB_SERVER", product)
    monkeypatch.setenv(PROGRAMS[product].variable, str(binary(version)))
    wrong = []
    with Lab() as lab, Hosts(lab.directory / "hosts", []) as network:
        network.keep_gateway()
        lab.address = network.gateway
        node = Node(lab, network, seal)
        if seal == "shamir":
            assert all(node.scan_during_a_check()), "without a receipt, the scanner reports the ports"
            node.run(node.host, "mkdir /etc/custodes; touch /etc/custodes/detect.json")
            seen, reported = node.scan_during_a_check()
            assert (seen > 0, reported) == (True, 0)
        if seal == "transit":
            accepted, refused = node.check_as_a_standby()
            assert ("'passed'" in accepted, "'failed'" in refused) == (True, True), (accepted, refused)
        for name in draw(product, seal):
            if name in ("key_as_credential", *OF_OPENBAO):
                # As the timer does after a restart, this records the settings with which the server has started.
                node.run(node.host, _CHECK)
            node.run(node.host, {**HARMLESS, **OF_ANY_SEAL, **OF_SEAL[seal], **OF_OPENBAO}[name])
            node.resume()
            with node.client() as ledger:
                verdict = node.run(node.host, _CHECK)
            assert set(ledger) == {204}, name
            assert node.run(node.host, _LEFT_OVER) == ""
            assert not [secret for secret in node.withheld.values() if secret in verdict]
            serves = node.serves_after_a_reboot()
            print(f"{product} {seal} {name}: serves={serves}, {verdict}", flush=True)  # noqa: T201
            expected = "passed" if serves else "failed"
            if serves != (name in HARMLESS) or not verdict.startswith(expected):
                wrong.append((name, serves, verdict))
            node.repair()
    assert wrong == [], f"SEED={SEED}"
