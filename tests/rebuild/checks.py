# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a recovery onto blank hosts must achieve, and what it must leave alone. No check uses the collection's code."""

import base64
import gzip
import re
import time
from contextlib import contextmanager, suppress
from types import SimpleNamespace

import yaml
from ansible.parsing.vault import VaultLib, VaultSecret
from lab import handmade
from lab.processes import wait_for
from lab.sites import KIT_PASSWORD
from lab.total_loss import BESIDE_KIT
from lab.writer import MOUNT, Writer

RPO = 10
_LARGE_MOUNT_KEYS = 400

_LIST_FILES = """
find /etc /opt /srv /usr/local /usr/lib/systemd/system -printf '%p %u %m %T@\\n'
find /var/lib /var/log -maxdepth 1 -type d
"""
_DESCRIBE_SERVER = f"""
cksum {handmade.PROGRAM} {handmade.PLUGIN} {handmade.COMPILED_PLUGIN}
stat -c '%n %U %G %a' {handmade.PROGRAM} {handmade.PLUGIN} {handmade.ENVIRONMENT} /srv/secrets/raft /var/log/secrets
systemctl show --property=User,ProtectSystem,NoNewPrivileges,ReadWritePaths,UnitFileState,ActiveState {handmade.SERVICE}
find {handmade.KEY} -perm /o=r
"""
_PRIVATE_KEY = re.compile(rb"PRIVATE KEY-----(\s|\\n)+[\w+/]{40}")


def list_files(world):
    """Return lines that differ after an installation has begun on a host."""
    return [sorted(world.run(host, _LIST_FILES).splitlines()) for host in world.hosts]


def describe_servers(world):
    """Return the distinct descriptions of the servers, without anything that depends on a host's name."""
    return {world.run(host, _DESCRIBE_SERVER) for host in world.hosts}


def read_kit(world, without=BESIDE_KIT):
    names = [path.relative_to(world.kit) for path in world.kit.rglob("*") if path.is_file()]
    return {str(name): (world.kit / name).read_bytes() for name in names if set(name.parts).isdisjoint(without)}


def list_timers(world):
    script = "systemctl is-active custodes-snapshot.timer || true"
    return [world.run(host, script).strip() for host in world.hosts]


def back_up(world):
    """Start the backup of each host, as its timer does, and expect a new snapshot."""
    before = world.list_snapshots()
    for host in world.hosts:
        world.run(host, "systemctl start custodes-snapshot || ! journalctl -n 20 -u custodes-snapshot >&2")
    assert world.list_snapshots() - before


def write_after_last_snapshot(world, secret):
    """Write a secret that only the archived log has. The objective promises a time, so this waits for no event."""
    for host in world.hosts:
        world.run(host, "systemctl stop custodes-snapshot.timer && systemctl is-active custodes-raft-log")
    snapshots = world.list_snapshots()
    world.write(f"apps/{secret}", value=secret)
    time.sleep(RPO)
    assert world.list_snapshots() == snapshots


def remove_mount_under_writer(world):
    """Remove most keys of a single node. Return the writer, and the times between which the mount was full."""
    (host,) = world.hosts
    world.write("sys/mounts/unused", type="kv")
    for number in range(_LARGE_MOUNT_KEYS):
        world.write(f"unused/{number}", value="unused")
    filled_at = time.time()
    back_up(world)
    with _create_writer(world) as writer:
        writer.wait_accepted([host.name])
        assert world.ask(host, "sys/mounts/unused", method="DELETE")["status"] == 204
        removed_at = time.time()
        writer.wait_accepted([host.name])
        # The backup stores a flagged snapshot, and fails.
        world.run(host, "! systemctl start custodes-snapshot")
        writer.wait_accepted([host.name])
        last = writer.writes[-1].key
        wait_for("the log has a write after that snapshot", lambda: last in list_stored_writes(world, writer))
    return SimpleNamespace(writer=writer, filled_at=filled_at, removed_at=removed_at)


def _create_writer(world):
    if f"{MOUNT}/" not in world.ask(world.hosts[0], "sys/mounts"):
        world.write(f"sys/mounts/{MOUNT}", type="kv")
    return Writer({host.name: host.address for host in world.hosts}, str(world.ca_file), world.token)


def list_stored_writes(world, writer, suffix=""):
    """Return the writer's keys in the objects with this suffix. The server encrypts only the values."""
    pattern = re.compile(writer.prefix.removeprefix(MOUNT).encode() + rb"/([\w.-]+)")
    contents = [content for key, content in world.read_objects().items() if key.endswith(suffix)]
    return {key.decode() for content in contents for key in pattern.findall(next(_decode(content)))}


def read_log_keys(world):
    return {world.run(host, "cat /etc/custodes/credentials/store-*-log-key").strip() for host in world.hosts}


def assert_serves(world, secret, *, verify):
    assert len(set(world.list_voters())) == len(world.hosts)
    for host in world.hosts:
        assert world.ask(host, "custodes/data/canary", verify=verify)["status"] == 200
        assert world.ask(host, f"apps/{secret}", verify=verify)["value"] == secret
    assert any(world.run(host, f"grep -ls apps/{secret} {world.layout.AUDIT_LOG} || true") for host in world.hosts)


def assert_taken_over(world, earlier_snapshots):
    assert world.list_snapshots() > earlier_snapshots
    assert set(list_timers(world)) == {"active"}
    assert not any(world.run(host, "find /tmp -maxdepth 1 -name 'custodes-code-*'") for host in world.hosts)
    inventory = yaml.safe_load((world.kit / "inventory.yml").read_text())
    assert set(inventory["vault"]["hosts"]) == {host.name for host in world.hosts}


def assert_replicates(world, host):
    """A standby without data would still forward a read, so this compares the indexes."""
    world.write("apps/replicated", value=host.name)
    committed = world.ask(world.find_leader(), "sys/leader")["raft_committed_index"]
    wait_for(f"{host.name} has the write", lambda: world.ask(host, "sys/leader")["raft_applied_index"] >= committed)


def assert_one_standby_restarts(world):
    standby = next(host for host in world.hosts if host != world.find_leader())
    world.restart(standby)
    assert_replicates(world, standby)


@contextmanager
def losing_no_write(world, lost):
    """Write to all nodes while one of them is replaced. The other servers must keep their processes."""
    living = [host for host in world.hosts if host != lost]
    script = f"systemctl show --property=InvocationID {world.layout.SERVICE}; cksum {world.layout.CONFIG}"
    before = [world.run(host, script) for host in living]
    with _create_writer(world) as writer:
        writer.wait_accepted([lost.name])
        yield
        writer.wait_accepted(host.name for host in living)
    assert [world.run(host, script) for host in living] == before
    # Only as the leader does the new node answer from its own data, and take the snapshots.
    new = world.hosts[-1]
    _hand_over(world, new)
    assert writer.list_lost(world.ask(new, f"{writer.prefix}?list=true")["keys"]) == []


def _hand_over(world, host):
    """A leader that steps down chooses the node with the most entries, so the third node must miss a write."""
    wait_for("a leader", world.find_leader)
    leader = world.find_leader()
    if leader == host:
        return
    (rival,) = set(world.hosts) - {leader, host}
    world.run(rival, f"systemctl stop {world.layout.SERVICE}")
    assert world.ask(leader, "apps/election", {"value": host.name})["status"] == 204
    assert world.ask(leader, "sys/step-down", {"to": host.name})["status"] == 204
    wait_for(f"{host.name} leads", lambda: world.find_leader() == host, 120)
    world.restart(rival)


def assert_forgotten(world, lost_hosts):
    texts = [world.run(host, f"cat {world.layout.CONFIG}") for host in world.hosts]
    texts += [(world.kit / "inventory.yml").read_text(), *world.list_voters()]
    for lost in lost_hosts:
        assert [text for text in texts if lost.name in text or lost.address in text] == []


def find_leaks(world, output):
    """Return the places with a private key or a secret: the decrypted kit, its records, the store and the output."""
    secrets = [*world.withheld.values(), *world.shares, world.token, world.pki_token]
    places = {**read_kit(world, without=["collections"]), **world.read_objects(), "output": output.encode()}
    return [
        name
        for name, content in places.items()
        for text in _decode(content)
        if _PRIVATE_KEY.search(text) or any(secret.encode() in text for secret in secrets if secret)
    ]


def _decode(content):
    if content.startswith(b"$ANSIBLE_VAULT"):
        content = VaultLib([("default", VaultSecret(KIT_PASSWORD.encode()))]).decrypt(content)
    if content.startswith(b"\x1f\x8b"):
        content = gzip.decompress(content)
    yield content
    for word in re.findall(rb"[A-Za-z0-9+/]{40,}=*", content):
        with suppress(ValueError):
            yield base64.b64decode(word)
