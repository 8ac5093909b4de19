# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run kubectl, which supports every way to log in to a cluster, and connect to a pod through the API server."""

from __future__ import annotations

import os
import re
import select
import shutil
import subprocess
import time
from collections import deque
from contextlib import suppress
from dataclasses import dataclass
from typing import IO, Any, ClassVar, Optional

from ..base.errors import KubectlError
from ..base.hiding.command_output import hide_in_output
from ..base.text import shorten_output
from ..base.untrusted import DataError, load_json

REQUEST_TIMEOUT = 20.0
"""Seconds for one request, including the time that a credential plugin needs."""

MAX_PORT_FORWARDS = 20

_ADVICE = (
    (r"(connection|connect) to the server", " Check the context, and that this host can reach the API server."),
    (r"is forbidden: User ", " Grant the permissions in manifests/rbac/{}.yml."),
    (r"\(Unauthorized\)", " Log in to the cluster again, or check the credentials in the kubeconfig."),
)
# Before its reason, kubectl prints an empty list, and a log line for each attempt to reach the API server.
_NOISE = r'(?m)^(?:[EWI]\d{4} .*|\{| *\}| {4,}".*)$'

# kubectl ignores its standard input. The shell stops kubectl when this process closes the pipe, or is killed.
_UNTIL_STDIN_CLOSES = '"$@" & exec >&- 2>&-; read -r line; kill $!'


@dataclass(frozen=True)
class Kubectl:
    """kubectl for one namespace. If `kubeconfig` or `context` is None, kubectl uses its default."""

    namespace: str
    kubeconfig: Optional[str] = None
    context: Optional[str] = None
    role: str = "vault-recovery"
    """The file in manifests/rbac that an error recommends."""

    def command(self, *arguments: str) -> list[str]:
        """Return the command line. Raises KubectlError if kubectl or the kubeconfig option is unusable."""
        if not shutil.which("kubectl"):
            raise KubectlError(
                "Cannot reach Kubernetes: kubectl is not on the PATH of this host. Install kubectl.", "Unusable"
            )
        return self.build(*arguments)

    def build(self, *arguments: str) -> list[str]:
        """Return the command line even if kubectl is missing, for a caller that stores it. Raises KubectlError."""
        if re.search(r"[{\n]", self.kubeconfig or ""):
            # The content has credentials, which must reach neither the command line nor an error.
            raise KubectlError("The kubeconfig option is not the path of a file. Set it to a path.", "Unusable")
        options = {"kubeconfig": self.kubeconfig, "context": self.context, "namespace": self.namespace}
        return ["kubectl", *(f"--{name}={value}" for name, value in options.items() if value), *arguments]

    def run(
        self,
        *arguments: str,
        stdin: str = "",
        output: Optional[IO[bytes]] = None,
        timeout: float = REQUEST_TIMEOUT,
        is_secret: bool = False,
    ) -> str:
        """Return the output of a command, or write it to the file `output`. Raises KubectlError.

        The file may use half of the free space. The timeout, in seconds, applies to the process. With
        --request-timeout, kubectl in a pod would ignore the service account of that pod. If `is_secret`, an error
        does not quote the output.
        """
        command = self.command(*arguments)
        try:
            if output:
                # A pod must not fill the disk of this host. The unit of ulimit is 512 bytes.
                disk = os.fstatvfs(output.fileno())
                limit = disk.f_bavail * disk.f_frsize // 2 // 512
                command = ["/bin/sh", "-c", f'ulimit -f {limit}; exec "$@"', "sh", *command]
            # pylint: disable-next=ansible-bad-function
            result = subprocess.run(
                command,
                input=stdin.encode(),
                stdout=output or subprocess.PIPE,
                stderr=subprocess.PIPE,
                timeout=timeout,
                check=False,
            )
        except subprocess.TimeoutExpired:
            raise self.make_error(arguments, f"no result within {timeout:g} s") from None
        except OSError as error:
            raise self.make_error(arguments, str(error)) from None
        if result.returncode != 0:
            tail = b"" if is_secret else (result.stdout or b"")[-200:]
            text = (result.stderr + tail).decode(errors="replace")
            raise self.make_error(arguments, text or f"exit code {result.returncode}")
        return (result.stdout or b"").decode(errors="replace")

    def get(self, *arguments: str, schema: Any) -> Any:
        """Return the result of ``kubectl get``, or None if the object does not exist. Raises KubectlError."""
        text = self.run("get", *arguments, "--ignore-not-found", "--output=json", is_secret=True)
        try:
            return load_json(text, schema, max_bytes=2**24) if text.strip() else None
        except DataError as error:
            raise self.make_error(("get", *arguments), f"the response is not valid, because {error}") from None

    def describe_place(self) -> str:
        """Return the namespace and the context. In a pod, kubectl has no context."""
        context = self.context
        with suppress(KubectlError):
            context = context or self.run("config", "current-context").strip()
        return f"the namespace {self.namespace}" + (f" of the context {context}" if context else "")

    def make_error(self, arguments: tuple[str, ...], output: str) -> KubectlError:
        """Return the error for the output of a failed command."""
        text, reason, advice = explain_failure(output, self.role)
        context = f" of the context {self.context}" if self.context else ""
        return KubectlError(
            f"'kubectl {' '.join(arguments[:2])}' failed in the namespace {self.namespace}{context}: "
            f"{text.rstrip('.?')}.{advice}",
            reason,
        )


def explain_failure(output: str, role: str) -> tuple[str, str, str]:
    """Return kubectl's message, the `reason` of a KubectlError, and advice. `role` is a name in manifests/rbac."""
    text = shorten_output(hide_in_output(" ".join((re.sub(_NOISE, "", output).strip() or output).splitlines())))
    status = re.search(r"Error from server \((\w+)\)|\((Unauthorized)\)|is (forbidden)", text)
    reason = next(filter(None, status.groups())).replace("forbidden", "Forbidden") if status else ""
    return text, reason, next((advice.format(role) for sign, advice in _ADVICE if re.search(sign, text)), "")


class PortForward:
    """A local port that leads to a port of a pod. kubectl runs until this process ends, or has enough newer forwards.

    Attributes:
        port: the port on 127.0.0.1.

    Raises:
        KubectlError: the pod is not running, or the API server refuses or does not respond.
    """

    _running: ClassVar[deque[subprocess.Popen[bytes]]] = deque()

    def __init__(self, kubectl: Kubectl, pod: str, port: int) -> None:
        self._kubectl = kubectl
        self._arguments = ("port-forward", f"pod/{pod}", f":{port}", "--address=127.0.0.1")
        # pylint: disable-next=ansible-bad-function
        self._process = subprocess.Popen(  # pylint: disable=consider-using-with
            ["/bin/sh", "-c", _UNTIL_STDIN_CLOSES, "sh", *kubectl.command(*self._arguments)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
        )
        self._open = [pipe for pipe in (self._process.stdout, self._process.stderr) if pipe]
        self._output: dict[object, str] = dict.fromkeys(self._open, "")
        self._running.append(self._process)
        # HTTP libraries do not report when they no longer need a connection. They reconnect if it is closed.
        if len(self._running) > MAX_PORT_FORWARDS:
            self._running.popleft().__exit__(None, None, None)
        # Standard error has the messages of the API server, which must not choose the port.
        listening = r"(?m)^Forwarding from 127\.0\.0\.1:(\d+) .*\n"
        if not (match := re.search(listening, self._read_until(self._process.stdout, listening, REQUEST_TIMEOUT))):
            reason = self._output[self._process.stderr] or f"no result within {REQUEST_TIMEOUT:g} s"
            raise kubectl.make_error(self._arguments, reason)
        self.port = int(match[1])

    def read_error(self) -> Optional[KubectlError]:
        """Return the reason why the connection to the pod was lost, or None if kubectl reports none."""
        output = self._read_until(self._process.stderr, r"(?i)error.*\n", 0.5)
        if "connection refused" in output:
            return self._kubectl.make_error(self._arguments, "the pod refused the connection, so Vault is not running")
        error = re.search(r"(?i)error.*", output)
        return self._kubectl.make_error(self._arguments, error[0]) if error else None

    def _read_until(self, wanted: object, pattern: str, timeout: float) -> str:
        """Return the output of one pipe, as soon as it matches the pattern, kubectl ends, or the timeout expires."""
        deadline = time.monotonic() + timeout
        while not re.search(pattern, self._output[wanted]) and sum(map(len, self._output.values())) < 2**16:
            pipes = [pipe for pipe in self._open if not pipe.closed]
            if not (readable := pipes and select.select(pipes, [], [], max(0, deadline - time.monotonic()))[0]):
                break
            if not (chunk := os.read(readable[0].fileno(), 4096)):
                self._open.remove(readable[0])
            self._output[readable[0]] += chunk.decode(errors="replace")
        return self._output[wanted]
