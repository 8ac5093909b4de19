# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run Ansible's modules on a test host in forks of a process that has already imported `ansible.module_utils`.

Importing it takes most of the CPU time of a module. The hosts mount this file as `usercustomize`, which Python imports
at startup. A Python of root that is about to read a script from stdin then passes its descriptors to the server.
Modules of other users and of virtual environments start normally. The collection's code always comes from the payload.
"""

from __future__ import annotations

# ruff: noqa: PTH104, PTH109 - importing pathlib would cost more than the rest of the client.
import marshal
import os
import sys

_SOCKET = "/run/lab-modules.sock"
_ANSIBLE_PARENT = "/srv/lab-python"
_PRELOADED = ("_internal._ansiballz._loader", "facts.default_collectors", "service", "urls")


def _pass_to_server() -> None:
    """Let the server run the script on stdin, and exit with its exit code."""
    # The module `socket` takes longer to import than Python takes to start.
    import _socket

    connection = _socket.socket(_socket.AF_UNIX, _socket.SOCK_SEQPACKET)
    connection.connect(_SOCKET)
    descriptors = b"".join(number.to_bytes(4, sys.byteorder) for number in (0, 1, 2))
    process = marshal.dumps((dict(os.environ), os.getcwd(), os.umask(0)))
    connection.sendmsg([process], [(_socket.SOL_SOCKET, _socket.SCM_RIGHTS, descriptors)])
    os._exit(int(connection.recv(8) or 1))


def _serve() -> None:
    """Fork for each client. Return only in the fork that runs the script, which then exits like any Python."""
    import gc
    import importlib
    import signal
    import socket
    from contextlib import suppress

    sys.path.append(_ANSIBLE_PARENT)
    for name in _PRELOADED:
        importlib.import_module(f"ansible.module_utils.{name}")
    importlib.import_module("zipfile")
    gc.freeze()
    server = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    # Clients take the name as the sign that the server is ready.
    server.bind(f"{_SOCKET}.new")
    server.listen()
    os.rename(f"{_SOCKET}.new", _SOCKET)
    clients: dict[int, socket.socket] = {}

    def report_exit_codes(*_signal: object) -> None:
        with suppress(ChildProcessError):
            while (ended := os.waitpid(-1, os.WNOHANG))[0]:
                with clients.pop(ended[0]) as client, suppress(OSError):
                    client.send(str(os.waitstatus_to_exitcode(ended[1]) % 256).encode())

    signal.signal(signal.SIGCHLD, report_exit_codes)
    while True:
        client, _address = server.accept()
        process, descriptors, *_rest = socket.recv_fds(client, 1 << 16, 3)
        # The handler must not see a child that is not in `clients` yet.
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGCHLD])
        pid = os.fork()
        clients[pid] = client
        if pid == 0:
            break
        signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGCHLD])
        for descriptor in descriptors:
            os.close(descriptor)
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGCHLD])
    for connection in (server, *clients.values()):
        connection.close()
    for target, descriptor in enumerate(descriptors):
        os.dup2(descriptor, target)
        os.close(descriptor)
    environment, directory, umask = marshal.loads(process)  # noqa: S302 - only root can connect
    os.environ.clear()
    os.environ.update(environment)
    os.chdir(directory)
    os.umask(umask)
    os.setsid()


if __name__ == "__main__":
    _serve()
    sys.argv = [""]
    # A payload removes the directory of the main script from sys.path. A script on stdin has none.
    del __file__
    with open(0, "rb", closefd=False) as stdin:
        exec(compile(stdin.read(), "<stdin>", "exec"), {"__name__": "__main__"})  # noqa: S102
elif __name__ == "usercustomize" and len(sys.orig_argv) == 1 and os.access(_SOCKET, os.W_OK) and not os.isatty(0):
    _pass_to_server()
