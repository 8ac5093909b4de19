# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List, send and apply objects with kubectl. The functions raise KubectlError."""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Mapping, Sequence
from typing import Any

from ..base.untrusted import DataError, load_json
from .kubectl import Kubectl
from .kubernetes_objects import Object


def apply_objects(kubectl: Kubectl, objects: Sequence[Mapping[str, Any]], *, check_mode: bool = False) -> bool:
    """Return whether an object has changed."""
    secrets = [_encode(one) for one in objects if one["kind"] == "Secret"]
    others = [one for one in objects if one["kind"] != "Secret"]
    before = send_objects(kubectl, [*secrets, *others], "get", "--ignore-not-found")
    command = ["apply", "--server-side", "--force-conflicts", f"--dry-run={'server' if check_mode else 'none'}"]
    # The default manager takes over from an earlier `kubectl apply`, and would remove the user's keys from a Secret.
    after = send_objects(kubectl, secrets, *command, "--field-manager=custodes")
    after += send_objects(kubectl, others, *command)
    return list(map(_get_content, before)) != list(map(_get_content, after))


def list_objects(kubectl: Kubectl, *arguments: str) -> list[Object]:
    """Return the objects that ``kubectl get`` finds."""
    return _request(kubectl, "get", *arguments, "--ignore-not-found")


def send_objects(kubectl: Kubectl, objects: Sequence[Mapping[str, Any]], *command: str) -> list[Object]:
    """Give the objects to a command on its standard input, and return those of the response."""
    if not objects:
        return []
    request = json.dumps({"apiVersion": "v1", "kind": "List", "items": objects})
    return _request(kubectl, *command, "--filename=-", stdin=request)


def _request(kubectl: Kubectl, *command: str, stdin: str = "") -> list[Object]:
    """Return the objects of the response."""
    text = kubectl.run(*command, "--output=json", stdin=stdin, timeout=120, is_secret=True)
    # Unlike get and apply, create prints several objects as one indented document each.
    documents = filter(str.strip, re.split(r"(?<=\n})\n(?={)", text))
    try:
        responses = [load_json(document, dict, max_bytes=2**24) for document in documents]
    except DataError as error:
        raise kubectl.make_error(command, f"the response is not valid, because {error}") from None
    return [one for response in responses for one in response.get("items", [response])]


def _encode(secret: Mapping[str, Any]) -> Object:
    """With stringData, server-side apply would never remove a key that is no longer used."""
    encoded = dict(secret)
    data = {key: base64.b64encode(text.encode()).decode() for key, text in encoded.pop("stringData", {}).items()}
    return {"data": data, **encoded}


def _get_content(resource: Mapping[str, Any]) -> Object:
    return {key: value for key, value in resource.items() if key not in ("metadata", "status")}
