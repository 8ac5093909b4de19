# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The search of a host for the jobs that renew certificates."""

import json
import time
from dataclasses import asdict

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CaError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_time, format_utc
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.renewals import crontabs, pauses, targets
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.renewals.host import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.renewals.renewal import AGENT, CRON, Renewal
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.renewals.search import find_renewals
from unit.fake_systemd import FakeSystemd, answer

HOUR, DAY = 3600, 86400
CERT, SCRIPT, TABLE = "/etc/tls/web.pem", "/usr/local/bin/refresh", "/etc/cron.d/refresh"
LINE = f"0 * * * * root {SCRIPT}\n"
SCRIPT_TEXT = """#!/bin/sh
export VAULT_TOKEN=hvs.planted
DIR=/etc/tls
curl "${VAULT_ADDR:-https://ca.test:8200}/v1/pki_int/issue/web" > "$DIR/web.pem"
curl https://chat.test/v1/spaces/planted
"""


class Machine(FakeSystemd):
    """A Debian host with a running cron, ten days after its files were written."""

    def __init__(self, root):
        self.root, self.now = root, int(time.time()) + 10 * DAY
        super().__init__(journal=[])
        self.write("/etc/debian_version", "12\n")
        self.write(CERT, "-----BEGIN CERTIFICATE-----\n")
        self.write(SCRIPT, SCRIPT_TEXT, 0o755)
        self.add_unit("cron.service")

    def write(self, path, text, mode=0o644):
        file = self.root / path[1:]
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        file.chmod(mode)

    def add_unit(self, name, command="", **properties):
        unit = {"Id": name, "LoadState": "loaded", "ActiveState": "active", "UnitFileState": "enabled"}
        unit.update(Result="success", ActiveEnterTimestamp=format_time(self.now - 5 * DAY))
        if command:
            program = command.split()[0]
            unit["ExecStart"] = f"{{ path={program} ; argv[]={command} ; ignore_errors=no ; pid=0 }}"
            if not (self.root / program[1:]).exists():
                self.write(program, "\0", 0o755)
        self.units[name] = {**unit, **properties}

    def add_timer(self, name="refresh"):
        self.add_unit(f"{name}.service", SCRIPT, Type="oneshot", ActiveState="inactive")
        self.add_unit(f"{name}.timer", TimersMonotonic="{ OnUnitActiveUSec=1h ; next_elapse=0 }", AccuracyUSec="1min")

    def log(self, age, command):
        self.journal.append(f"{self.now - age}.000001 web CRON[7]: (root) CMD ({command})")

    def run_other(self, argv, _environment):
        if argv[0] == "journalctl":
            return Completed(0, "\n".join(self.journal))
        return Completed(0, "\n".join(f"Iter: Mon {format_time(self.now + days * DAY)}" for days in (0, 1, 4)))

    def control(self, _verb, _names):
        return Completed(0, "\n".join(f"{name} enabled" for name in self.units if "@" not in name))

    def find(self, *programs):
        return find_renewals(self, self.now, [CERT, "/srv/other.pem"], programs, str(self.root))

    def find_one(self, *programs):
        (renewal,) = self.find(*programs)
        assert "planted" not in repr(renewal)
        assert Renewal(**json.loads(json.dumps(asdict(renewal)))) == renewal
        return renewal


@pytest.fixture
def machine(tmp_path):
    return Machine(tmp_path)


def test_healthy_cron_job(machine):
    machine.write(TABLE, f"VAULT_ADDR=https://vault.test\n{LINE}")
    machine.write(f"{TABLE}.dpkg-old", LINE)
    machine.log(60, SCRIPT)
    evidence = f"last ran at {format_utc(machine.now - 60)}"
    assert machine.find_one() == Renewal(TABLE, CRON, [CERT], ["vault.test:443"], ["pki_int"], "", evidence, HOUR)


@pytest.mark.parametrize(
    ("path", "text", "mode", "cause"),
    [
        (f"{TABLE}.cron", LINE, 0o644, "has a dot"),
        (TABLE, LINE, 0o666, "writable"),
        (TABLE, LINE.strip(), 0o644, "newline"),
        ("/etc/cron.daily/refresh", SCRIPT_TEXT, 0o644, "not executable"),
        ("/etc/cron.daily/refresh.sh", SCRIPT_TEXT, 0o755, "has a dot"),
        (TABLE, "@daily root flock -n /run/a /opt/renew-cert.sh planted\n", 0o644, "renew-cert.sh does not exist"),
        ("/var/spool/cron/crontabs/root", "@daily certbot -q renew\n", 0o600, "certbot is not installed"),
    ],
)
def test_broken_cron_file(machine, path, text, mode, cause):
    machine.write(path, text, mode)
    renewal = machine.find_one()
    assert cause in renewal.problem
    assert renewal.name in renewal.problem


@pytest.mark.parametrize(
    ("text", "is_broken"),
    [
        ("@daily root refresh\n", True),
        ("@daily root /opt/renew.sh\n", True),
        ("PATH=/usr/local/bin:/usr/bin\n@daily root refresh\n", False),
        ("@daily root . /etc/profile; refresh\n", False),
    ],
)
def test_program_outside_of_the_path_of_cron(machine, text, is_broken):
    machine.write("/usr/local/bin/certbot", "\0", 0o755)
    machine.write("/opt/renew.sh", "#!/bin/sh\ncertbot renew\n", 0o755)
    machine.write(TABLE, text)
    assert ("PATH lacks /usr/local/bin" in machine.find_one().problem) == is_broken


@pytest.mark.parametrize(
    ("properties", "is_broken"),
    [
        ({"ProtectSystem": "full"}, True),
        ({"ProtectSystem": "strict", "ReadWritePaths": "/var/log"}, True),
        ({"ProtectSystem": "yes"}, False),
        ({"ProtectSystem": "strict", "ReadWritePaths": "/var/log -/etc/tls"}, False),
        ({"ProtectSystem": "full", "ConfigurationDirectory": "tls"}, False),
        ({"ProtectSystem": "full", "ExecStartPostEx": "{ path=/bin/cp ; flags=privileged }"}, False),
    ],
)
def test_service_that_cannot_write_its_certificate(machine, properties, is_broken):
    machine.add_timer()
    machine.units["refresh.service"].update(properties)
    assert (f"makes {CERT} read-only" in machine.find_one().problem) == is_broken


def test_cron_file_of_another_owner(machine):
    machine.write(TABLE, LINE)
    host = Host(machine, machine.now, str(machine.root))
    host.root_uid += 1
    assert [job.ignored_because for job in crontabs.list_jobs(host)] == ["root does not own the file"]


def test_rhel_accepts_a_dot_and_has_other_crontabs(machine):
    (machine.root / "etc/debian_version").unlink()
    machine.write(f"{TABLE}.cron", LINE)
    machine.write("/var/spool/cron/app", "@daily refresh\n", 0o600)
    assert [(one.name, one.problem) for one in machine.find()] == [(f"{TABLE}.cron", ""), ("crontab of app", "")]


@pytest.mark.parametrize(("command", "is_broken"), [(SCRIPT, True), (f"sh {SCRIPT} >/a 2>&1 || /missing", False)])
def test_script_without_permission(machine, command, is_broken):
    machine.write(SCRIPT, SCRIPT_TEXT)
    machine.write(TABLE, f"@daily root {command}\n")
    assert machine.find_one().problem.endswith("is not executable.") == is_broken


@pytest.mark.parametrize(
    ("change", "cause"),
    [
        ({"LoadState": "not-found"}, "no cron daemon"),
        ({"ActiveState": "inactive"}, "cron.service is not running"),
        ({"UnitFileState": "disabled"}, "cron.service is not enabled"),
    ],
)
def test_broken_cron_daemon(machine, change, cause):
    machine.write(TABLE, LINE)
    machine.add_unit("ssh.service")
    machine.units["cron.service"].update(change)
    assert cause in machine.find_one().problem


@pytest.mark.parametrize("excuse", ["", "short journal", "no journal", "new file", "restarted daemon"])
def test_skipped_job_needs_proof(machine, excuse):
    if excuse == "new file":
        machine.now = int(time.time())
        machine.add_unit("cron.service")
    if excuse == "restarted daemon":
        machine.add_unit("cron.service", ActiveEnterTimestamp=format_time(machine.now - HOUR))
    machine.write(TABLE, LINE)
    if excuse != "no journal":
        machine.log(HOUR if excuse == "short journal" else DAY, "true")
        machine.log(60, f"{SCRIPT}-other")
    assert ("has not started" in machine.find_one().problem) == (not excuse)


@pytest.mark.parametrize(
    "line",
    [
        f"# {LINE}",
        f"@daily root tar czf /backup/a.tgz {CERT} {SCRIPT} /etc/letsencrypt/renewal",
        f"@daily root openssl x509 -checkend 9 -in {CERT} || echo please renew",
        "@daily root test -x /usr/bin/certbot -a \\! -d /run/systemd/system && certbot -q renew",
        "@daily root vault write ssh/sign/host",
        "@daily root curl https://jira.test/rest/api/2/issue/1",
    ],
)
def test_other_cron_jobs(machine, line):
    machine.write(TABLE, f"{line}\n")
    assert machine.find("vault", "/bin/sh", CERT) == []


def test_operator_marks_a_script_and_a_unit(machine):
    machine.write(SCRIPT, "#!/bin/sh\n/opt/tool --out /etc/tls/\n", 0o755)
    machine.write(TABLE, LINE)
    machine.add_unit("tool.service", "/opt/tool")
    assert machine.find() == []
    assert machine.find_one("refresh").files == [CERT]
    assert machine.find_one("systemctl", "tool.service").kind == AGENT


def test_word_with_a_link_to_the_certificate(machine):
    (machine.root / "etc/link.pem").symlink_to("tls/web.pem")
    machine.write(TABLE, "@daily root est enroll /etc/link.pem\n")
    assert machine.find_one().files == [CERT]


@pytest.mark.parametrize(
    ("unit", "change", "cause"),
    [
        ("timer", {"ActiveState": "inactive"}, "is not running"),
        ("timer", {"UnitFileState": "disabled"}, "is not enabled"),
        ("timer", {"SubState": "elapsed"}, "has no next run"),
        ("service", {"SubState": "exited"}, "has no next run"),
        ("service", {"Result": "exit-code"}, "last run failed"),
    ],
)
def test_broken_timer(machine, unit, change, cause):
    machine.add_timer()
    healthy = machine.find_one()
    assert (healthy.problem, healthy.evidence, healthy.max_pause) == ("", "was not yet due", HOUR + 60)
    machine.units[f"refresh.{unit}"].update(change)
    assert cause in machine.find_one().problem


def test_instance_with_a_calendar_and_an_environment_file(machine):
    machine.write("/var/lib/systemd/timers/stamp-renewer@web.timer", "")
    machine.write("/etc/default/step", f"STEPPATH=/etc/step\nCERT={CERT}\nPASSWORD=planted\n")
    machine.write("/etc/step/config/defaults.json", '{"ca-url": "https://step.test:9000"}')
    machine.add_unit("renewer@web.timer", TimersCalendar="{ OnCalendar=Mon,Tue ; next_elapse=n/a }")
    files = "/etc/default/step (ignore_errors=no)"
    machine.add_unit("renewer@web.service", "/usr/bin/step ca renew ${CERT}", EnvironmentFiles=files)
    renewal = machine.find_one()
    assert (renewal.files, renewal.ca_addresses, renewal.max_pause) == ([CERT], ["step.test:9000"], 3 * DAY)


@pytest.mark.parametrize(
    ("change", "cause"),
    [
        ({"ActiveState": "failed"}, "is not running"),
        ({"UnitFileState": "disabled"}, "is not enabled"),
        ({"ActiveState": "activating", "SubState": "auto-restart"}, "does not keep running"),
        ({"NRestarts": "9", "ActiveEnterTimestamp": "Mon 2200-01-01 00:00:00 UTC"}, "does not keep running"),
    ],
)
def test_broken_agent_among_other_services(machine, change, cause):
    config = 'listener "tcp" { address = "http://127.0.0.1:1" }\nvault {\n address = "https://ca.test:8200"\n}\n'
    machine.write("/etc/vault.d/agent.hcl", f'{config}template {{ destination = "{CERT}" }}')
    machine.write("/etc/vault.d/web.tpl", '{{ with pkiCert "pki/issue/web" }}')
    machine.write("/etc/nginx.conf", f"ssl_certificate {CERT}; # renew it\nlocation /v1/pki/issue/ {{}}")
    machine.write("/etc/Caddyfile", f"web.test {{\n tls {CERT} /etc/tls/web.key\n}}")
    machine.add_unit("agent.service", "/usr/bin/vault agent -config=/etc/vault.d/agent.hcl")
    machine.add_unit("vault.service", "/usr/bin/vault server -config=/etc/vault.d")
    machine.add_unit("nginx.service", "/usr/sbin/nginx -c /etc/nginx.conf")
    machine.add_unit("caddy.service", "/usr/bin/caddy run --config /etc/Caddyfile")
    machine.add_timer("custodes-check")
    evidence = f"runs since {format_utc(machine.now - 5 * DAY)}"
    assert machine.find_one() == Renewal("agent.service", AGENT, [CERT], ["ca.test:8200"], ["pki"], "", evidence, 0)
    machine.units["agent.service"].update(change)
    assert cause in machine.find_one().problem


def test_failing_systemctl_is_an_error(tmp_path):
    with pytest.raises(CaError, match="no bus"):
        find_renewals(answer(1, "", "no bus"), 0, [], [], str(tmp_path))


@pytest.mark.parametrize(
    ("schedule", "pause"),
    [
        ("*/7 * * * *", 420),
        ("0 9,17 * * mon-fri", 64 * HOUR),
        ("0 0 31 * *", 61 * DAY),
        ("0 0 1 * 7", 7 * DAY),
        ("*/0 * * * *", 0),
    ],
)
def test_cron_pause(schedule, pause):
    assert pauses.compute_cron_pause(schedule) == pause


@pytest.mark.parametrize(
    ("text", "addresses"),
    [
        ("BAO_ADDR='https://me:planted@ca.test:8200'", ["ca.test:8200"]),
        ("VAULT_ADDR=https://planted/x@ca.test", []),
        ("vault write -address=http://[::1]:8200", ["[::1]:8200"]),
        ("lego --server https://acme.test/dir renew", ["acme.test:443"]),
        ("curl https://ping.test/api/v1/heartbeat/planted", []),
    ],
)
def test_ca_addresses(text, addresses):
    assert targets.find_ca_addresses(text) == addresses
