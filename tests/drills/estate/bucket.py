# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The snapshot store: a bucket in a **simulated** S3, which the controller and the hosts reach."""

from __future__ import annotations

from contextlib import contextmanager
from dataclasses import dataclass
from functools import cached_property

import boto3
from botocore.config import Config
from lab.cloud import ACCEPTS_FULL_KEY, Moto

_NAME = "snapshots"


@dataclass
class Bucket:
    endpoint: str
    access_key: str
    secret_key: str

    @property
    def variables(self):
        """The variables of protect_vault."""
        return {
            "vault_store": f"s3://{_NAME}/prod?endpoint_url={self.endpoint}",
            "vault_store_credentials": {"access_key": self.access_key, "secret_key": self.secret_key},
            **ACCEPTS_FULL_KEY,
        }

    def create(self):
        self._client.create_bucket(Bucket=_NAME, CreateBucketConfiguration={"LocationConstraint": Moto.region})

    def delete(self):
        for key in self._list_keys():
            self._client.delete_object(Bucket=_NAME, Key=key)
        self._client.delete_bucket(Bucket=_NAME)

    def read_all(self):
        """Return the content of each object, by its key."""
        return {key: self._client.get_object(Bucket=_NAME, Key=key)["Body"].read() for key in self._list_keys()}

    def write(self, objects):
        for key, content in objects.items():
            self._client.put_object(Bucket=_NAME, Key=key, Body=content)

    def _list_keys(self):
        listing = self._client.list_objects_v2(Bucket=_NAME)
        return [entry["Key"] for entry in listing.get("Contents", ())]

    @cached_property
    def _client(self):
        return boto3.client(
            "s3",
            endpoint_url=self.endpoint,
            region_name=Moto.region,
            aws_access_key_id=self.access_key,
            aws_secret_access_key=self.secret_key,
            config=Config(proxies={}),
        )


@contextmanager
def serve_bucket(directory, address):
    """Yield an empty bucket, whose server listens on this address of the controller."""
    server = Moto(directory, address)
    server.start()
    try:
        bucket = Bucket(server.endpoint, server.access_key, server.secret_key)
        bucket.create()
        yield bucket
    finally:
        server.stop()
