# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe what the snapshot CronJob runs on, if the user has no image."""

from __future__ import annotations

import base64
import io
import re
import zipfile
from collections.abc import Callable, Iterator
from typing import Any

from ansible.errors import AnsibleFilterError
from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError

DOCUMENTATION = r"""
name: _pod_runtime
short_description: (Internal) Return the default image of the snapshot CronJob, and the agent's libraries
description:
  - This filter is private to the role C(vault_snapshot), and can change in any release.
  - It downloads the locked wheels once, and keeps them in the controller's cache.
author: the custodes.security_dr authors (@custodes)
options:
  _input:
    description: Directory of wheels that replaces the package index, or an empty string.
    type: str
    required: true
"""

EXAMPLES = r"""
- name: Show the image
  ansible.builtin.debug:
    msg: "{{ ('' | custodes.security_dr._pod_runtime).image }}"
"""

RETURN = r"""
_value:
  description: The C(image), and C(libraries) with the Base64 of each file by its name.
  type: dict
"""

_UNUSED = re.compile(r"^tqdm|^boto(3|core)/data/(?!s3/|sts/)[^/]+/|\.dist-info/RECORD$|/$")


def _iter_files(bundle: str) -> Iterator[tuple[str, bytes]]:
    with zipfile.ZipFile(bundle) as wheels:
        for wheel in wheels.namelist():
            with zipfile.ZipFile(io.BytesIO(wheels.read(wheel))) as files:
                yield from ((name, files.read(name)) for name in files.namelist() if not _UNUSED.search(name))


def pod_runtime(wheels: str) -> dict[str, Any]:
    """Return the image and the libraries."""
    from ansible_collections.custodes.security_dr.plugins.module_utils.agent.zipapp import pack_pod_libraries
    from ansible_collections.custodes.security_dr.plugins.module_utils.protection.pod_job import IMAGE, PYTHON
    from ansible_collections.custodes.security_dr.plugins.plugin_utils.wheels import download_pure

    try:
        bundle = download_pure(PYTHON, controller_path(wheels) if wheels else "")
    except FileError as error:
        raise AnsibleFilterError(
            f"{str(error).rstrip('.')}. The CronJob was not written. Give pip an index, or vault_snapshot_wheels a "
            f"directory, with the pure-Python wheels for Python {PYTHON}. Or set vault_snapshot_kubernetes_image."
        ) from None
    parts = pack_pod_libraries(dict(_iter_files(bundle)))
    return {"image": IMAGE, "libraries": {name: base64.b64encode(part).decode() for name, part in parts.items()}}


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., dict[str, Any]]]:
        """Return the filter by its name."""
        return {"_pod_runtime": pod_runtime}
