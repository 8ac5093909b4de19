# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real OpenSearch from conda-forge, or Elasticsearch from the archive that its maker publishes for plugin tests.

These distributions have no retention (ISM, ILM). OpenSearch has no authentication, and Elasticsearch no data streams.
"""

from __future__ import annotations

import hashlib
import json
import subprocess
import tempfile
import zipfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import requests

from .binaries import conda_package
from .cache import cache_directory, locked
from .debian import install_programs
from .processes import LabError, Server, free_port

RELEASES = {
    "opensearch": ("2.19.1", "821480d0019320d94b47e7783395935925ec8216805b8124359f75bac7d407a8"),
    "elasticsearch": ("7.17.28", "37004c9bd95165eb41b229204bbb9f311d8099d6db22ec22b2f019664f0a75ab"),
}
"""Version and SHA-256 by product: of the server's jar for OpenSearch, and of the archive for Elasticsearch."""

_MAIN = Path(__file__).parent / "servers" / "search" / "Main.java"
_COPY = "org.apache.maven.plugins:maven-dependency-plugin:2.8:copy"
_JVM = ("-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData")


class SearchServer(Server):
    """One node on loopback, with plain HTTP. Its port and its data survive a restart.

    Args:
        directory: directory for its data and log.
        product: opensearch or elasticsearch.
        heap: maximum size of the Java heap.
        settings: more node settings, each as NAME=VALUE.
    """

    def __init__(
        self, directory: Path, product: str = "opensearch", heap: str = "768m", settings: tuple[str, ...] = ()
    ) -> None:
        self.product = product
        self.port = free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        home = distribution(product)
        command = [
            "java", *_JVM, "-Xms256m", f"-Xmx{heap}", f"-Djava.io.tmpdir={directory}", "-Dlog4j2.disable.jmx=true",
            "-Djava.locale.providers=SPI,COMPAT", "-cp", f"{home}/lib/*:{home}/main", "Main",
            f"path.home={home}", f"path.data={directory}/data", f"path.logs={directory}", "network.host=127.0.0.1",
            f"http.port={self.port}", f"transport.port={free_port()}", "discovery.type=single-node",
            # On a disk that is 90 % full, the node would refuse to create indices.
            "cluster.routing.allocation.disk.threshold_enabled=false",
            # The serial collector leaves garbage on the heap for a long time, and this breaker counts it.
            "indices.breaker.total.use_real_memory=false", "logger.level=warn", *settings,
        ]  # fmt: skip
        super().__init__(product, command, directory, ready=self.ready)

    def start(self, timeout: float = 180.0) -> None:
        """Start the server and wait until it is ready. A JVM takes longer than the other servers."""
        super().start(timeout)

    def ready(self) -> bool:
        """Return whether all primary shards are available."""
        try:
            return bool(self.request("GET", "/_cluster/health?wait_for_status=yellow&timeout=1s")["status"] != "red")
        except LabError:
            return False

    def request(self, method: str, path: str, body: Any = None) -> Any:
        """Return the JSON response. A string is sent as it is, any other body as JSON. Raises LabError."""
        data = body if body is None or isinstance(body, str) else json.dumps(body)
        headers = {"Content-Type": "application/json"}
        with requests.Session() as session:
            session.trust_env = False
            try:
                response = session.request(
                    method, self.url + path, data=data and data.encode(), headers=headers, timeout=120
                )
            except requests.RequestException as error:
                raise LabError(f"{self.name} did not answer {method} {path}: {error}") from error
        if not response.ok:
            raise LabError(f"{self.name} answered {method} {path} with {response.status_code}: {response.text:.2000}")
        return response.json()

    def count(self, index: str = "logs") -> int:
        """Return the number of documents, including the newest ones. An index that does not exist has none."""
        self.request("POST", f"/{index}/_refresh?ignore_unavailable=true")
        path = f"/{index}/_count?ignore_unavailable=true"
        try:
            return int(self.request("GET", path)["count"])
        except LabError:
            # An index that a client has just created cannot be searched yet.
            self.request("GET", f"/_cluster/health/{index}?wait_for_status=yellow&wait_for_no_initializing_shards=true")
            return int(self.request("GET", path)["count"])

    def documents(self, index: str = "logs") -> Iterator[dict[str, Any]]:
        """Yield the source of each document, in any order."""
        if not self.count(index):
            return
        page = self.request("POST", f"/{index}/_search?scroll=2m", {"size": 10_000, "sort": ["_doc"]})
        while page["hits"]["hits"]:
            yield from (hit["_source"] for hit in page["hits"]["hits"])
            page = self.request("POST", "/_search/scroll", {"scroll": "2m", "scroll_id": page["_scroll_id"]})
        self.request("DELETE", "/_search/scroll", {"scroll_id": page["_scroll_id"]})


def distribution(product: str) -> Path:
    """Return the directory of the product in the cache. If there is none, install it. Raises LabError."""
    install_programs({"javac": "default-jdk-headless"}, "The search servers")
    version, sha256 = RELEASES[product]
    source = _MAIN.read_text().replace("PRODUCT", product)
    home = cache_directory() / f"{product}-{hashlib.sha256((sha256 + source).encode()).hexdigest()[:16]}"
    with locked(product):
        if home.exists():
            return home
        with tempfile.TemporaryDirectory(prefix=f"{product}-", dir=cache_directory()) as name:
            unpacked, pinned = (_opensearch if product == "opensearch" else _elasticsearch)(version, name)
            if hashlib.sha256(pinned.read_bytes()).hexdigest() != sha256:
                raise LabError(f"Cannot install {product}: the SHA-256 of {pinned.name} is not {sha256}.")
            Path(name, "Main.java").write_text(source)
            _run(name, "javac", "-proc:none", "-cp", f"{unpacked}/lib/*", "-d", f"{unpacked}/main", "Main.java")
            unpacked.rename(home)
    return home


def _opensearch(version: str, directory: str) -> tuple[Path, Path]:
    """Download OpenSearch. Return its home directory and the file whose checksum is pinned."""
    home = conda_package(f"opensearch={version}=hd8ed1ab_0", directory) / "libexec" / "opensearch"
    return home, home / "lib" / f"opensearch-{version}-SNAPSHOT.jar"


def _elasticsearch(version: str, directory: str) -> tuple[Path, Path]:
    """Download Elasticsearch. Return its home directory and the file whose checksum is pinned."""
    install_programs({"mvn": "maven"}, "The Elasticsearch tests")
    artifact = f"-Dartifact=org.elasticsearch.distribution.integ-test-zip:elasticsearch:{version}:zip"
    _run(directory, "mvn", "--quiet", "--batch-mode", _COPY, artifact, f"-DoutputDirectory={directory}")
    archive = Path(directory, f"elasticsearch-{version}.zip")
    with zipfile.ZipFile(archive) as files:
        files.extractall(directory)
    return archive.with_suffix(""), archive


def _run(directory: str, *command: str) -> None:
    result = subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)
    if result.returncode:
        raise LabError(f"{' '.join(command)} exited with {result.returncode}:\n{result.stdout}{result.stderr}")
