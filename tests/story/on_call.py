# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The operator, who types the commands of the manual, and otherwise does only what a result or an alert says."""

import json
import re
import shlex
import shutil
import time
from urllib.parse import urlencode

from lab.operator_shell import list_notes, type_command
from lab.playbook import ROOT
from lab.processes import LabError, wait_for
from lab.sites import BUCKET, KIT_PASSWORD, check
from lab.total_loss import BESIDE_KIT
from story.estate import PAGER, TICKETS

_SETUP = "vault-bucket-setup"
_QUERY = (
    'cd /etc/custodes/monitoring; curl -sf --netrc-file netrc --cacert ca.pem "https://localhost:9090/api/v1/query?$1"'
)
_OLDEST_SCRAPE = 'min(timestamp(up{job="node"}))'
_LAST_EVALUATION = "min(prometheus_rule_group_last_evaluation_timestamp_seconds)"
_FIRING = 'ALERTS{alertstate="firing", alertname!="Watchdog"}'
_WAITING = "Point .* Waiting for the clients"
_WATCH = r"(?s)Nothing\s+watches.*?(ansible-playbook [^\n]*)"
_RUNBOOKS = {
    # vault-snapshot-failed.md, for a key that the store refuses
    ("VaultSnapshotFailed",): "-e vault_store_credentials=ask -e vault_kit_store_credentials=ask",
    # vault-kit-outdated.md
    ("VaultKitOutdated", "VaultEscrowOutdated"): "",
}
"""The options with which the runbook of these alerts runs protect_vault."""


def find_command(page, playbook):
    """Return the first command of a page that runs the playbook."""
    commands = re.findall(r"(?m)^\s*(?:\$ )?(ansible-playbook .*)", (ROOT / page).read_text())
    return next(command for command in commands if playbook in command)


class Operator:
    """`on_success` is called after each playbook of the backups that has exited 0, once its advice is followed.

    Attributes:
        safe: the copy of the kit that survives the disaster.
        keys: the store's keys of the ``agent`` and of the ``kit``.
        screens: the output of all commands.
    """

    def __init__(self, estate):
        self.estate, self.safe = estate, estate.lab.directory / "safe"
        self.keys, self.screens = {}, []
        self.on_success = lambda: None

    def type(self, command, directory=None):
        """Run a command, and return its output. Raises LabError if it fails, or if it asks to accept a risk."""
        estate = self.estate
        print(f"day {estate.clock.day}: $ {command}", flush=True)
        directory, answers = directory or estate.home, self._list_answers()
        transcript = type_command(command, directory, estate.environment, answers, before_answer=self._act)
        print(f"{transcript.output[-3000:]}\n({transcript.seconds:.0f} s)", flush=True)
        self.screens.append(transcript.output)
        return check(transcript).output

    def assess(self):
        """Return the verdict for each disaster."""
        self.type(find_command("README.md", "assess_vault"))
        disasters = json.loads((self.estate.home / "vault-assessment.json").read_text())["disasters"]
        return {disaster["id"]: disaster["verdict"] for disaster in disasters}

    def set_up_bucket(self):
        """Apply the three files of ``protect_vault --check`` as they are."""
        self.type(f"{self._format_protect()} --check")
        rules = json.loads((self.estate.home / _SETUP / "lifecycle.json").read_text())
        self.estate.s3.s3().put_bucket_lifecycle_configuration(Bucket=BUCKET, LifecycleConfiguration=rules)
        self.create_keys()

    def create_keys(self):
        for holder in ("agent", "kit"):
            policy = self.estate.home / _SETUP / f"{holder}-policy.json"
            self.keys[holder] = self.estate.s3.create_key(policy.read_text())

    def protect(self, options=""):
        self.follow(self.type(f"{self._format_protect()} {options}"))

    def recover(self):
        """Recover onto the hosts in the kit's file new-hosts, and return the result."""
        return self.type(find_command("README.md", "recover-vault.yml"), self.estate.kit)

    def watch_new_nodes(self, output):
        """Update the team's inventory, and paste the one command of a result."""
        (command,) = re.findall(_WATCH, output)
        self.estate.write_inventory()
        with self.estate.clock.in_the_present():
            self.type(command)

    def list_alerts_about(self, names):
        """Return the labels of each firing alert that has one of these host names or addresses."""
        self.estate.run_timers(["detection"])
        self._list_firing()
        pattern = rf"\b({'|'.join(map(re.escape, names))})\b"
        return [series["metric"] for series in self._query(_FIRING) if re.search(pattern, str(series["metric"]))]

    def _act(self, question):
        if question == _WAITING:
            self.estate.balance()

    def deploy_monitoring(self):
        with self.estate.clock.in_the_present():
            self.type(find_command("docs/guides/monitoring.md", "deploy_monitoring"))

    def deploy_scanner(self):
        with self.estate.clock.in_the_present():
            self.type(find_command("docs/guides/host-detection.md", "deploy_host_detection"))

    def follow(self, output):
        """Do what the result of a playbook of the backups asks for."""
        estate = self.estate
        steps = " ".join([*list_notes(output), *re.split("Notes:|NEXT STEPS", output)[-1].split()])
        if re.search(r"(?i)(keep|replace) [\w ]*cop(y|ies) of the kit", steps):
            shutil.rmtree(self.safe, ignore_errors=True)
            shutil.copytree(estate.kit, self.safe, ignore=shutil.ignore_patterns(*BESIDE_KIT))
        self.on_success()
        if "to DNS or the load balancer" in steps:
            estate.balance()
        if re.search(_WATCH, output):
            self.watch_new_nodes(output)
        if (command := "ansible-playbook protect-vault.yml") in steps:
            self.follow(self.type(command, estate.kit))

    def handle_alerts(self):
        """Follow the runbook of each alert once it has been notified. Any other alert must end without help."""
        self.estate.run_timers()
        firing = self._list_firing()
        for names, options in _RUNBOOKS.items():
            if due := firing.intersection(names):
                self._wait_for_notification(min(due))
                self.protect(options)
                self.estate.run_timers()
        if firing:
            try:
                wait_for("no alert fires", lambda: not self._list_firing(), 600)
            except LabError as error:
                raise LabError(f"{error}: {self._query(_FIRING)}") from None

    def _format_protect(self):
        return find_command("README.md", "protect_vault").replace("s3://BUCKET/prod", shlex.quote(self.estate.store))

    def _list_firing(self):
        """Return the alerts that fire after Prometheus has scraped the agents and evaluated its rules again."""
        for expression in (_OLDEST_SCRAPE, _LAST_EVALUATION):
            since = time.time()
            wait_for(expression, lambda one=expression, since=since: self._read_number(one) > since, 180)
        return {series["metric"]["alertname"] for series in self._query(_FIRING)}

    def _wait_for_notification(self, name):
        def is_open():
            arrivals = [one for hook in (PAGER, TICKETS) for one in self.estate.lab.receiver.arrived(hook)]
            alerts = [alert for one in sorted(arrivals, key=lambda one: one.time) for alert in one.body["alerts"]]
            states = {alert["fingerprint"]: alert["status"] for alert in alerts if alert["labels"]["alertname"] == name}
            return "firing" in states.values()

        wait_for(f"a notification of {name}", is_open, 400)

    def _read_number(self, expression):
        return max((float(series["value"][1]) for series in self._query(expression)), default=0)

    def _query(self, expression):
        answer = self.estate.run(self.estate.monitor, _QUERY, urlencode({"query": expression}))
        return json.loads(answer)["data"]["result"]

    def _list_answers(self):
        estate, agents, kit = self.estate, self.keys.get("agent", {}), self.keys.get("kit", {})
        return {
            "Risk: The run makes spare": "yes",
            "Risk:": "no",
            _WAITING: "",
            "nothing to use VAULT_TOKEN": "",
            "Key for the kit": " ".join(kit.values()),
            "(?i)password": KIT_PASSWORD,
            "access_key .*s3:": agents.get("access_key"),
            "secret_key .*s3:": agents.get("secret_key"),
            "heartbeat service": "",
            "Can the new hosts use the key": "usable",
            "Type takeover": "takeover",
            "(?i)key share 1": estate.shares[0],
            "(?i)key share 2": estate.shares[1],
            "(?i)key share 3": "",
            "key shares": " ".join(estate.shares),
            **estate.typed_secrets,
        }
