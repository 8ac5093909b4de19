# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the collection's playbooks deploy after the baseline is no finding. The host is simulated."""

from __future__ import annotations

import pytest

UNIT, DROP_IN = "/etc/systemd/system/vault.service", "/etc/systemd/system/vault.service.d/own.conf"
LINK, PROGRAM = "/usr/local/bin/vault", "/opt/releases/1/vault"
COMMAND = [LINK, "server", "-config=/etc/vault.hcl"]
TEXT = f"[Service]\nExecStart={' '.join(COMMAND)}\n"
ROTATION = "/var/log/vault/audit.log {\n  postrotate\n    systemctl reload vault\n  endscript\n}\n"


@pytest.fixture
def host(host):
    host.file(PROGRAM, "program")
    host.real_path(PROGRAM).chmod(0o755)
    host.link(LINK, f"../../..{PROGRAM}")
    return host


def listen(host, program=PROGRAM, command=COMMAND, **options):
    """Start a listener, and return whether the next scan reports it."""
    host.proc.process(
        60, "vault", program, command, sockets=[1], **{"cgroup": "/system.slice/vault.service", **options}
    )
    host.proc.socket("tcp", ("0.0.0.0", 8200), 1)
    return is_reported(host)


def is_reported(host):
    return any(subject.startswith("tcp 0.0.0.0:8200") for subject in host.scan())


@pytest.mark.parametrize(
    ("path", "text"),
    [
        (UNIT, TEXT),
        (UNIT, f'[Service]\nExecStart={LINK} server \\\n  "-config=/etc/vault.hcl"\n'),
        (DROP_IN, f"[Service]\nExecStart=\nExecStart={LINK} $ARGS\n"),
    ],
)
def test_the_server_of_our_unit_may_listen_until_the_unit_changes(host, path, text):
    host.install(path, text)
    assert not listen(host)
    host.real_path(path).write_text(f"{text}Environment=A=b\n")
    assert is_reported(host)


@pytest.mark.parametrize(
    "process",
    [
        pytest.param({"program": "/opt/releases/1/other"}, id="another program with the same arguments"),
        pytest.param({"command": [LINK, "server", "-dev"]}, id="other arguments"),
        pytest.param({"command": [*COMMAND, "-dev"]}, id="further arguments"),
        pytest.param({"ppid": 50}, id="a child"),
        pytest.param({"cgroup": "/system.slice/other.service"}, id="another unit"),
        pytest.param({"cgroup": "/user.slice/user@1000.service/vault.service"}, id="a user's unit"),
        pytest.param({"user": 2}, id="a user namespace"),
    ],
)
def test_any_other_process_is_reported(host, process):
    host.install(UNIT, TEXT)
    host.file("/opt/releases/1/other", "program")
    assert listen(host, **process)


def test_a_unit_without_a_receipt_explains_nothing(host):
    host.file(UNIT, TEXT)
    host.install(DROP_IN, "[Service]\nRestart=always\n")
    assert listen(host)


def test_a_program_that_others_can_change_is_reported(host):
    host.install(UNIT, TEXT)
    host.real_path(PROGRAM).chmod(0o775)
    assert listen(host)


def test_an_interpreter_is_reported(host):
    host.install("/usr/bin/python3", "program")
    host.install(UNIT, "[Service]\nExecStart=/usr/bin/python3 $ARGS\n")
    assert listen(host, "/usr/bin/python3", ["/usr/bin/python3", "-m", "http.server"])


def test_our_logrotate_file_is_no_finding_until_it_changes(host):
    path = "/etc/logrotate.d/vault"
    host.install(path, ROTATION)
    assert path not in host.scan()
    host.real_path(path).write_text(ROTATION.replace("reload", "stop"))
    assert path in host.scan()
