# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Serve moto only to clients with the access key of this lab.

    LAB_ACCESS_KEY=... python -I moto_server.py ADDRESS PORT

Moto accepts every access key and verifies no signature, so any account on this machine could read the snapshots and
decrypt the key of the seal. Therefore the access key is a secret. It is passed in the environment, which only this
account and root can read.
"""

from __future__ import annotations

import functools
import hmac
import os
import re
import sys
from collections.abc import Callable, Iterable
from typing import Any

_CREDENTIAL = re.compile(r"AWS4-HMAC-SHA256 Credential=([^/]+?)(?:-(agent|reader))?/")
_REFUSAL = b"<Error><Code>InvalidAccessKeyId</Code><Message>This is not the access key of this lab.</Message></Error>"
_DENIAL = b"<Error><Code>AccessDenied</Code><Message>Access Denied</Message></Error>"

Application = Callable[[dict[str, Any], Callable[..., Any]], Iterable[bytes]]


def is_allowed(user: str, environ: dict[str, Any]) -> bool:
    """Simulate the policies that protect_vault prints."""
    method, query = environ["REQUEST_METHOD"], environ.get("QUERY_STRING", "")
    if user == "reader":
        return method in ("GET", "HEAD")
    deletes_version = method == "DELETE" and "versionId=" in query
    return not (deletes_version or environ.get("HTTP_X_AMZ_BYPASS_GOVERNANCE_RETENTION"))


def guarded(application: Application, access_key: str) -> Application:
    """Return a WSGI application that answers 403 to every request without the access key in its Authorization.

    The same key with the suffix ``-agent`` or ``-reader`` has fewer permissions.
    """

    def handle_request(environ: dict[str, Any], start_response: Callable[..., Any]) -> Iterable[bytes]:
        match, body = _CREDENTIAL.match(environ.get("HTTP_AUTHORIZATION", "")), _REFUSAL
        if match and hmac.compare_digest(match[1].encode(), access_key.encode()):
            if not match[2] or is_allowed(match[2], environ):
                return application(environ, start_response)
            body = _DENIAL
        start_response("403 Forbidden", [("Content-Type", "application/xml"), ("Content-Length", str(len(body)))])
        return [body]

    return handle_request


def main(address: str, port: int, access_key: str) -> None:
    """Serve until the process ends."""
    # This import takes seconds, and tests of `guarded` do not need it.
    from moto.moto_server.werkzeug_app import (
        DomainDispatcherApplication,
        MotoRequestHandler,
        create_backend_app,
    )
    from werkzeug.serving import run_simple

    # moto.server sets it, too, because the answers of S3 contain the port.
    os.environ["MOTO_PORT"] = str(port)
    dispatcher = DomainDispatcherApplication(create_backend_app)
    # Otherwise, moto lists the directories of its package for each request, which takes a quarter of its CPU time.
    dispatcher.get_backend_for_host = functools.cache(dispatcher.get_backend_for_host)  # type: ignore[method-assign]
    application = guarded(dispatcher, access_key)
    run_simple(address, port, application, threaded=True, request_handler=MotoRequestHandler)


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]), os.environ["LAB_ACCESS_KEY"])
