# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out where the cluster, its stores and the key of its seal are. A place is a name, or "" if it is not known."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from urllib.parse import urlsplit

from ..stores.base import get_type
from ..stores.regions import get_place, is_aws
from .facts import Backups, Cluster, Regions, Unknown

KEY_ARN = re.compile(r"arn:[\w-]+:kms:(?P<region>[a-z0-9-]+):(?P<account>[0-9]{12}):key/(?P<key>[\w-]+)")
PORTABLE_SEALS = ("shamir", "static")
"""People keep the keys of these seals. Every other seal calls a service or a device."""

_GOOGLE_KEY = re.compile(r"projects/[^/]+/locations/(?P<region>[a-z0-9-]+)/.*")
_AWS_HOST = re.compile(
    r".*\.(?P<region>[a-z]{2,4}(?:-[a-z]+)+-\d)\.(?:compute\.|elb\.)?(?:internal|amazonaws\.(?:com|com\.cn|eu))"
)
_US_EAST_1_HOST = re.compile(r".*\.(?:ec2\.internal|compute-1\.(?:internal|amazonaws\.com))")
_LOOPBACK = ("127.0.0.1", "localhost", "::1")


@dataclass(frozen=True)
class Places:
    """The places of one estate. `key_id` is that of the seal key."""

    cluster: Cluster
    stores: Sequence[Backups]
    given: Regions
    key_id: str

    @property
    def site(self) -> str:
        """The user's name for the region of the cluster, or the only region in its AWS host names."""
        if self._named_site:
            return self._named_site
        regions = set(filter(None, map(_find_aws_region, self._hosts)))
        return regions.pop() if len(regions) == 1 else ""

    @property
    def seal(self) -> str:
        """The region of the seal key. A multi-Region key may have replicas, so its own region is not the only one."""
        if self.given.seal:
            return self.given.seal.lower()
        key = KEY_ARN.fullmatch(self.key_id) or _GOOGLE_KEY.fullmatch(self.key_id)
        if not key:
            return ""
        may_have_replica = "/mrk-" in self.key_id and key["region"] == self.site
        return "" if may_have_replica else key["region"]

    def locate(self, store: Backups) -> str:
        """Return the region of a store. Other services than AWS and Google report a default that means nothing."""
        options = store.options
        given = str(options.get("region", "")).lower()
        if is_aws(options):
            return store.region or given
        if get_type(options["type"]).default_server and "endpoint_url" not in options:
            return store.region
        # Every S3 client needs a region. It names a place only if the user has named that of the cluster too.
        return get_place(options, given) if self._named_site else ""

    def is_on_a_node(self, store: Backups) -> bool:
        """Return whether a store may be lost with the nodes."""
        if store.options["type"] == "filesystem":
            return self.cluster.is_local
        host = urlsplit(store.options.get("endpoint_url", "")).hostname
        return host in self._hosts and host not in _LOOPBACK

    @property
    def _named_site(self) -> str:
        names = [self.given.cluster, *(str(store.options.get("vault_region", "")) for store in self.stores)]
        return next(filter(None, names), "").lower()

    @property
    def _hosts(self) -> list[str]:
        voters = self.cluster.voters
        hosts = [urlsplit(self.cluster.url).hostname or "", *(() if isinstance(voters, Unknown) else voters.hosts)]
        return [host.lower().rstrip(".") for host in hosts]


def _find_aws_region(host: str) -> str:
    if _US_EAST_1_HOST.fullmatch(host):
        return "us-east-1"
    match = _AWS_HOST.fullmatch(host)
    return match["region"] if match else ""
