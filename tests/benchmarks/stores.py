# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare an upload to Google Cloud Storage and to Azure with the SDK's own upload. Both services are emulated.

python -m benchmarks.stores [MIB]
"""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Iterator

from benchmarks._measure import Row, main, ratio, run
from lab import Lab
from pyrage import x25519

RUNS = 3
OURS = """
import json, os, shutil
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import open_store
with open(os.environ["FILE"], "rb") as file, open_store(json.loads(os.environ["STORE"])).writer("a.snap") as writer:
    shutil.copyfileobj(file, writer, 2**18)
"""
SDK = {
    "gcs": """
from google.cloud.storage import Client
from google.oauth2.credentials import Credentials
client = Client("", Credentials("unused"), client_options={"api_endpoint": store["endpoint_url"]})
client.bucket(store["bucket"]).blob(store["prefix"]).upload_from_filename(os.environ["FILE"])
""",
    "azure": """
from azure.storage.blob import ContainerClient
key = {"account_name": "lab", "account_key": store["account_key"]}
client = ContainerClient(store["endpoint_url"], store["container"], key)
client.upload_blob(store["prefix"], open(os.environ["FILE"], "rb"))
""",
}


def measure() -> Iterator[Row]:
    mib = int(sys.argv[1]) if len(sys.argv) > 1 else 128
    with Lab() as lab:
        (file := lab.directory / "snapshot").write_bytes(os.urandom(mib * 2**20))
        for kind, emulator in (("gcs", lab.gcs), ("azure", lab.azure)):
            store = emulator.create("bench")
            script = f'import json, os\nstore = json.loads(os.environ["STORE"])\n{SDK[kind]}'
            for title, more in (
                ("", {}),
                (" with age", {"age_recipients": [str(x25519.Identity.generate().to_public())]}),
            ):
                pairs = []
                for _number in range(RUNS):
                    options = json.dumps({**store, **more, "prefix": os.urandom(4).hex()})
                    env = {"FILE": str(file), "STORE": options, "REQUESTS_CA_BUNDLE": store["ca_cert"]}
                    pairs.append((run([sys.executable, "-c", OURS], env), run([sys.executable, "-c", script], env)))
                yield ratio(f"upload of {mib} MiB to {emulator.name}{title} vs the SDK", pairs, None)
            emulator.kill()


if __name__ == "__main__":
    sys.exit(main(measure))
