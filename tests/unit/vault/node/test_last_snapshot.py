# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""No client on the leader's host gets a write past the last snapshot. The firewall is real, and Vault is simulated."""

from __future__ import annotations

import ctypes
import fcntl
import os
import socket
import struct
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed, run_program
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import export, firewall
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.site_tasks import SiteNode, Work

CLONE_NEWNET, SIOCSIFFLAGS, IFF_UP = 0x40000000, 0x8914, 1


def run(command: Sequence[str], **_options: object) -> Completed:
    return run_program([str(firewall.find_nft()), *command[1:]]) if command[0] == "nft" else Completed(1)


def enter_own_network() -> None:
    """Give this thread, and the threads and programs that it starts, a network that has only loopback."""
    if ctypes.CDLL(None).unshare(CLONE_NEWNET):
        pytest.skip("needs the permission to create a network namespace")
    with socket.socket() as one:
        fcntl.ioctl(one, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))


def serve_snapshot(listener: socket.socket) -> None:
    with listener.accept()[0] as connection:
        connection.recv(4096)
        connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nlast")


def hand_over(directory: Path) -> None:
    enter_own_network()
    with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor(1) as pool:
        listener.settimeout(20)
        address = listener.getsockname()
        with socket.create_connection(address, 1) as writer, listener.accept()[0] as pending_write:
            pool.submit(serve_snapshot, listener)
            url = f"http://127.0.0.1:{address[1]}"
            work = Work(actions=["export_last"], url=url, token="token", data_path=str(directory), uid=os.geteuid())
            result = SiteNode(work, run, True, print).perform()
            assert Path(result["files"][0]).read_bytes() == b"last"

            with pytest.raises(ConnectionRefusedError):
                socket.create_connection(address, 1).close()
            pending_write.sendall(b"acknowledged")
            with pytest.raises(TimeoutError):
                writer.recv(100)

        firewall.unblock_clients(run)
        socket.create_connection(address, 1).close()


@pytest.mark.skipif(not firewall.find_nft(), reason="needs nft")
def test_root_cannot_write_after_the_last_snapshot(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(export, "_PARENT", str(tmp_path))
    with ThreadPoolExecutor(1) as pool:
        pool.submit(hand_over, tmp_path).result()
