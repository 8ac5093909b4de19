# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The judge: a client with a ledger behind the load balancer, the pager's own list, and a reader of the bucket.

It imports no product code. Its knowledge of the store is that of the runbook "Restore without this collection",
and that of the manual on the kit's content.
"""

import hashlib
import io
import json
import re
import tarfile
import time
import zipfile
from contextlib import contextmanager
from datetime import datetime, timedelta

from ansible.parsing.vault import VaultLib, VaultSecret
from cryptography.fernet import Fernet
from lab.sites import BUCKET, KIT_PASSWORD
from lab.writer import MOUNT, Writer
from story.estate import PAGER

RPO = timedelta(minutes=30)
"""The README's promise."""
_WALL_CLOCK = time.time() - time.monotonic()


class Judge:
    """`client` writes from the first day to the last."""

    def __init__(self, estate, operator):
        self._estate, self._operator = estate, operator
        self._outages, self._written_off, self._backed_up = [], set(), set()
        estate.write(f"sys/mounts/{MOUNT}", type="kv")
        self.client = Writer({"balancer": estate.balancer}, str(estate.ca_file), estate.token, interval=1)

    @contextmanager
    def outage(self):
        """Mark a time in which a node is down. It lasts until the operator has seen the end of each alert."""
        began = time.time()
        yield
        self._operator.handle_alerts()
        self._outages.append((began, time.time()))

    def list_pages(self):
        """Return the alerts that have reached the pager, each with the time at which it began to fire."""
        alerts = (alert for arrival in self._estate.lab.receiver.arrived(PAGER) for alert in arrival.body["alerts"])
        return {
            (alert["labels"]["alertname"], datetime.fromisoformat(alert["startsAt"]).timestamp()) for alert in alerts
        }

    def list_needless_pages(self):
        return [(name, at) for name, at in self.list_pages() if not any(a <= at <= b for a, b in self._outages)]

    def list_writes_before(self, moment):
        """Return the keys of the writes that Vault has acknowledged before a real time."""
        return {write.key for write in self.client.writes if _WALL_CLOCK + write.acknowledged < moment}

    def find_first_success(self, moment):
        """Return the real time of the first write that Vault has acknowledged after another one."""
        return min(at for write in self.client.writes if (at := _WALL_CLOCK + write.acknowledged) > moment)

    def write_off(self):
        """Stop expecting in later backups the writes that the disaster may have taken."""
        self._written_off = self.list_writes_before(time.time()) - self._backed_up

    def read_writes(self):
        """Return the keys that the cluster has."""
        return set(self._estate.ask(self._estate.find_leader(), f"{self.client.prefix}?list=true")["keys"])

    def assert_recoverable(self):
        """Read, with nothing but the key in the safe, what a recovery onto blank hosts would read now."""
        bucket = self._estate.s3.connect(self._find_key_in_safe())
        pages = bucket.get_paginator("list_objects_v2").paginate(Bucket=BUCKET, Prefix="prod/")
        keys = sorted(one["Key"] for page in pages for one in page["Contents"] if one["Key"].endswith(".snap"))

        def read(key):
            return bucket.get_object(Bucket=BUCKET, Key=key)["Body"].read()

        newest = [key for key in keys if key.count("/") == 1 and key.startswith("prod/prod-")][-1]
        taken_at = datetime.fromisoformat(json.loads(read(f"{newest}.json"))["taken_at"])
        assert self._estate.clock.now() - taken_at < RPO, newest
        state = _read_state(read(newest))
        writes = self.list_writes_before((taken_at - self._estate.clock.offset).timestamp())
        assert [key for key in writes - self._written_off if f"/{key}".encode() not in state] == []
        self._backed_up = writes

        assert _read_state(read([key for key in keys if key.startswith("prod/escrow/")][-1]))
        checksum = hashlib.sha256(self._estate.program.read_bytes()).hexdigest()
        kit_key = re.search(rb'__key: "\d+\.(\S+)"', self._read_secrets_in_safe())[1]
        content = Fernet(kit_key).decrypt(read([key for key in keys if key.startswith("prod/kit/")][-1]))
        with zipfile.ZipFile(io.BytesIO(content)) as archive:
            assert checksum.encode() in archive.read("servers.json"), "the kit names another program"
        (program,) = (key for key in keys if checksum in key)
        assert bucket.get_object(Bucket=BUCKET, Key=program, Range="bytes=0-9")["Body"].read()

    def _read_secrets_in_safe(self):
        vault = VaultLib([("default", VaultSecret(KIT_PASSWORD.encode()))])
        contents = [file.read_bytes() for file in self._operator.safe.glob("group_vars/all/*")]
        return b"".join(vault.decrypt(content) for content in contents if vault.is_encrypted(content))

    def _find_key_in_safe(self):
        key = self._operator.keys["kit"]
        assert key["secret_key"].encode() in self._read_secrets_in_safe(), "the safe lacks the key that works today"
        return key


def _read_state(snapshot):
    """Return the entries of a snapshot, whose names are in clear text, after a check of its checksum."""
    with tarfile.open(fileobj=io.BytesIO(snapshot)) as archive:
        files = {member.name: archive.extractfile(member).read() for member in archive}
    assert hashlib.sha256(files["state.bin"]).hexdigest().encode() in files["SHA256SUMS"]
    return files["state.bin"]
