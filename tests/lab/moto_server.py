# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Serve moto only to clients with an access key of this lab. See s3_gate.py.

    LAB_ACCESS_KEY=... python -I moto_server.py ADDRESS PORT

Moto accepts every access key and verifies no signature, so any account on this machine could read the snapshots and
decrypt the key of the seal. Therefore the access key is a secret. It is passed in the environment, which only this
account and root can read.
"""

from __future__ import annotations

import functools
import os
import sys
from pathlib import Path
from types import ModuleType

from moto.moto_server.werkzeug_app import DomainDispatcherApplication, MotoRequestHandler, create_backend_app
from werkzeug.serving import run_simple


def main(address: str, port: int, access_key: str) -> None:
    """Serve until the process ends."""
    # The package's own __init__.py would import the whole lab, which takes seconds.
    sys.modules["lab"] = package = ModuleType("lab")
    package.__path__ = [str(Path(__file__).parent)]
    from lab.s3_gate import Gate

    # moto.server sets it, too, because the answers of S3 contain the port.
    os.environ["MOTO_PORT"] = str(port)
    dispatcher = DomainDispatcherApplication(create_backend_app)
    # Otherwise, moto lists the directories of its package for each request, which takes a quarter of its CPU time.
    dispatcher.get_backend_for_host = functools.cache(dispatcher.get_backend_for_host)  # type: ignore[method-assign]
    application = Gate(dispatcher, access_key)
    # protect_vault recognizes AWS by this header, and then grants the KMS actions.
    MotoRequestHandler.version_string = lambda _handler: "AmazonS3"  # type: ignore[method-assign]
    run_simple(address, port, application, threaded=True, request_handler=MotoRequestHandler)


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]), os.environ["LAB_ACCESS_KEY"])
