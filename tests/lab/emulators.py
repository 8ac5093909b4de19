# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Emulators of Google Cloud Storage (fake-gcs-server) and of Azure Blob Storage (Azurite), with TLS."""

from __future__ import annotations

import base64
import hashlib
import os
import shutil
import socket
import subprocess
import tempfile
from pathlib import Path
from typing import Any

import requests

from .binaries import FAKE_GCS, binary
from .cache import cache_directory, locked
from .debian import install_programs
from .pki import Authority
from .processes import LabError, Server, free_port

_AZURITE = Path(__file__).parent / "servers" / "azurite"


def _is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class FakeGcs(Server):
    """fake-gcs-server. It checks no credentials, and keeps its objects in memory."""

    def __init__(self, directory: Path, authority: Authority) -> None:
        port, (certificate, key) = free_port(), authority.issue("gcs")
        url = f"https://127.0.0.1:{port}"
        self.options = {"type": "gcs", "endpoint_url": url, "ca_cert": str(authority.ca_file), "access_token": "unused"}
        command = [
            str(binary(FAKE_GCS)), "-host=127.0.0.1", f"-port={port}", f"-external-url={url}", "-backend=memory",
            f"-cert-location={certificate}", f"-private-key-location={key}", "-log-level=error",
        ]  # fmt: skip
        super().__init__("fake-gcs-server", command, directory, ready=lambda: _is_listening(port))

    def create(self, name: str) -> dict[str, Any]:
        """Create a bucket, and return the options of its store."""
        with requests.Session() as session:
            session.trust_env, session.verify = False, self.options["ca_cert"]
            session.post(f"{self.options['endpoint_url']}/storage/v1/b", json={"name": name}).raise_for_status()
        return {**self.options, "bucket": name}


class Azurite(Server):
    """The blob service of Azurite. It checks the account key."""

    def __init__(self, directory: Path, authority: Authority) -> None:
        port, (certificate, key) = free_port(), authority.issue("azure")
        secret, url = base64.b64encode(os.urandom(32)).decode(), f"https://127.0.0.1:{port}/lab"
        self.options = {"type": "azure", "endpoint_url": url, "ca_cert": str(authority.ca_file), "account_key": secret}
        command = [
            "node", str(_install_azurite() / "node_modules/azurite/dist/src/blob/main.js"), "--blobHost=127.0.0.1",
            f"--blobPort={port}", f"--cert={certificate}", f"--key={key}", f"--location={directory}", "--silent",
            "--skipApiVersionCheck", "--disableTelemetry",
        ]  # fmt: skip
        env = {"AZURITE_ACCOUNTS": f"lab:{secret}"}
        super().__init__("azurite", command, directory, ready=lambda: _is_listening(port), env=env)

    def create(self, name: str) -> dict[str, Any]:
        """Create a container, and return the options of its store."""
        self.connect(name).create_container()
        return {**self.options, "container": name}

    def connect(self, name: str) -> Any:
        """Return the SDK's own client of a container."""
        from azure.storage.blob import ContainerClient

        key = {"account_name": "lab", "account_key": self.options["account_key"]}
        options: dict[str, Any] = {"connection_verify": self.options["ca_cert"], "use_env_settings": False}
        return ContainerClient(self.options["endpoint_url"], name, key, **options)


def _install_azurite() -> Path:
    install_programs({"node": "nodejs", "npm": "npm"}, "Azurite")
    digest = hashlib.sha256((_AZURITE / "package-lock.json").read_bytes()).hexdigest()[:16]
    home = cache_directory() / f"azurite-{digest}"
    with locked("azurite"):
        if not home.exists():
            unfinished = tempfile.mkdtemp(prefix="azurite-", dir=cache_directory())
            shutil.copytree(_AZURITE, unfinished, dirs_exist_ok=True)
            command = ["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"]
            result = subprocess.run(command, cwd=unfinished, capture_output=True, text=True, check=False)
            if result.returncode:
                raise LabError(f"Cannot install Azurite: npm exited with {result.returncode}:\n{result.stderr}")
            Path(unfinished).rename(home)
    return home
