# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Perform the operations of a failover on the real hosts, with the collection's own functions.

Only Ansible's transport is simulated: one ssh session to site_worker.py replaces the upload of a module for each task.
"""

import base64
import json
import shlex
import socket
import subprocess
from contextlib import suppress
from pathlib import Path
from types import SimpleNamespace

from ansible.errors import AnsibleConnectionFailure
from unit.door.controller import build_task, run_task

from .sites import MOUNTED_CODE

_WORKER = Path(__file__).with_name("site_worker.py").read_text()


class Connection:
    """The session with a host, which has these inventory variables. It has the methods that a task calls."""

    _shell = SimpleNamespace(tmpdir="unused")
    transport = "ssh"
    become = None

    def __init__(self, variables):
        self._variables, self._ssh = variables, None

    def has_option(self, _name):
        return False

    def reset(self):
        """Fail if the host is unreachable. End a session that has not survived a fault."""
        try:
            socket.create_connection((self._variables["ansible_host"], 22), timeout=0.5).close()
        except OSError as error:
            self.close()
            raise AnsibleConnectionFailure(f"Cannot connect to the host: {error}") from None
        with suppress(AnsibleConnectionFailure):
            self.ask(command="true")

    def exec_command(self, command, **_options):
        answer = self.ask(command=command)
        return answer["rc"], answer["stdout"].encode(), answer["stderr"].encode()

    def put_file(self, source, destination):
        content = base64.b64encode(Path(source).read_bytes()).decode()
        answer = self.ask(command=f"base64 --decode > {shlex.quote(destination)}", stdin=content)
        assert answer["rc"] == 0, answer["stderr"]

    def fetch_file(self, source, destination):
        content = self.ask(command=shlex.join(["base64", source]))["stdout"]
        Path(destination).write_bytes(base64.b64decode(content))

    def ask(self, **request):
        self._ssh = self._ssh or self._open()
        with suppress(BrokenPipeError):
            print(json.dumps(request), file=self._ssh.stdin, flush=True)
        if answer := self._ssh.stdout.readline():
            return json.loads(answer)
        self.close()
        raise AnsibleConnectionFailure("The ssh session has ended.")

    def close(self):
        if self._ssh:
            self._ssh.kill()
            self._ssh.communicate()
            self._ssh = None

    def _open(self):
        host = self._variables
        python = ["env", f"PYTHONPATH={MOUNTED_CODE}", host["ansible_python_interpreter"]]
        command = ["ssh", "-i", host["ansible_ssh_private_key_file"], *host["ansible_ssh_common_args"].split()]
        command += ["-o", "ServerAliveInterval=20", "-l", host["ansible_user"], host["ansible_host"]]
        command.append(shlex.join(["sudo", *python, "-c", _WORKER]))
        return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)


def perform(connection, variables, function, /, *, check, **arguments):
    """Return the result of a function on the controller, whose task reaches its host through `connection`."""
    task = build_task(variables, check_mode=check, connection=connection)
    task.run_command = lambda command, **_options: connection.ask(command=command)
    task.call = lambda name, options: connection.ask(name=name, options={**options, "_ansible_check_mode": check})
    # The hosts have the code mounted, so no removal is due.
    task.forget_code = lambda: None
    return run_task(task, function, **arguments)
