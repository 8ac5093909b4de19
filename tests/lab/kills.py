# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Kill the controller or a node with SIGKILL at an exact moment of a recovery.

The controller is simulated: it is a forked process that runs the procedure without Ansible, see recovery.py. It reports
each moment to the test, and waits for the answer. The moments are:

- the code of a step, before the step's function. For a step on hosts, that is after all operations.
- an operation and its host, such as ``stop vault-2``, after that operation.
- ``init sent`` and ``init answered``, before the keys are saved.
- ``upload sent``, ``upload half sent`` and ``upload answered``. A request counts as sent just before it leaves.
- ``unseal N``, after node N has got a key share.
"""

import enum
import multiprocessing
import time
from dataclasses import dataclass, replace

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery import procedures
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.api_restore.verified_upload import (
    VerifiedUpload,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.step import BaseStep
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import data_steps as restore
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient

from .playbook import Finished
from .processes import LabError

CONTROLLER, FIRST, OTHER = "controller", "first", "other"
RESTORED = "restored user snapshot"


@dataclass(frozen=True)
class Kill:
    """A kill at a moment. With `logged`, the run goes on from that moment until a node logs this text."""

    victim: str
    moment: str
    logged: str = ""

    def __str__(self):
        return f"{self.victim}: {self.logged or self.moment}"


def run_with_kill(recovery, cluster, kill):
    """Run the recovery once. Return its result, and whether the kill has happened."""
    # A fork of this process could inherit a lock that one of the lab's threads holds, and would wait for it forever.
    context = multiprocessing.get_context("forkserver")
    context.set_forkserver_preload([restore.__name__, procedures.__name__])
    pipe, child_pipe = context.Pipe()
    controller = context.Process(target=_control, args=(recovery, cluster.addresses, kill, child_pipe))
    controller.start()
    child_pipe.close()
    killed = False
    try:
        while pipe.poll(300):
            if isinstance(message := pipe.recv(), Finished):
                return message, killed
            node = cluster.nodes[0 if kill.victim == FIRST else 1]
            if killed or not (kill.victim == CONTROLLER or node.running):
                pipe.send(killed)
                continue
            if kill.logged:
                wait = watch_logs(cluster.nodes[:1] if kill.victim == FIRST else cluster.nodes, kill.logged)
                pipe.send(True)
                wait()
            if kill.victim == CONTROLLER:
                return Finished(-9, "", recovery.directory), True
            node.kill()
            killed = True
            if not kill.logged:
                pipe.send(True)
        raise LabError(f"The recovery hangs ({kill}).")
    finally:
        controller.kill()
        controller.join()


def watch_logs(nodes, text, timeout=120):
    """Return a function that returns within milliseconds after one of the nodes logs the text, from now on."""
    offsets = {node.log_file: node.log_file.stat().st_size for node in nodes}

    def wait():
        deadline = time.monotonic() + timeout
        while time.monotonic() < deadline:
            for path, offset in offsets.items():
                with path.open("rb") as log:
                    log.seek(offset)
                    if text.encode() in log.read():
                        return
            time.sleep(0.002)
        raise LabError(f"No node has logged {text!r}.")

    return wait


def _control(recovery, addresses, kill, pipe):
    """Run the recovery in the forked process, which ends with it, so nothing has to be undone."""
    contexts, request, read, answer = [], VaultClient.request, VerifiedUpload.read, recovery.answer

    def reach(moment):
        if kill and moment == kill.moment:
            pipe.send(moment)
            if pipe.recv() and kill.victim != CONTROLLER:
                # A run that has lost a node need not wait long for it.
                object.__setattr__(contexts[-1].settings, "wait_timeout", 4)

    perform = BaseStep.perform

    def watch_step(step, context):
        contexts.append(context)
        reach(step.code)
        perform(step, context)

    def watch_answer(operation, *arguments):
        result = answer(operation, *arguments)
        reach(f"{operation['name']} {operation['host']}")
        return result

    def watch_request(client, method, path, **options):
        if (method, path) == ("PUT", "sys/init"):
            reach("init sent")
        is_upload = path.startswith("sys/storage/raft/snapshot") and method == "POST"
        if is_upload:
            reach("upload sent")
        result = request(client, method, path, **options)
        if (method, path) == ("PUT", "sys/init"):
            reach("init answered")
        if is_upload:
            reach("upload answered")
        if path == "sys/unseal":
            reach(f"unseal {addresses.index(client.connection.url) + 1}")
        return result

    def watch_read(file, size=-1):
        half = len(file) // 2
        if file.tell() == half:
            reach("upload half sent")
        return read(file, min(size, half - file.tell()) if file.tell() < half and size > 0 else size)

    BaseStep.perform = watch_step
    recovery.answer, VaultClient.request, VerifiedUpload.read = watch_answer, watch_request, watch_read
    if kill and kill.victim != CONTROLLER and kill.moment.startswith("upload"):
        # The step reads these limits before the moment of the kill.
        restore._RELOAD_SECONDS, recovery.settings = 12.0, replace(recovery.settings, wait_timeout=15)
    # The value of a step equals no copy of itself.
    BaseStep.__reduce_ex__ = enum.pickle_by_enum_name
    pipe.send(recovery.run())
