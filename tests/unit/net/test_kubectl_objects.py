# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The forms in which kubectl prints objects. The program is simulated."""

import json
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.net.kubectl_objects import send_objects

OBJECTS = [{"metadata": {"name": name}, "data": {"text": "\n}\n{"}} for name in ("a", "b")]


@pytest.mark.parametrize(
    ("documents", "expected"),
    [([], []), (OBJECTS[:1], OBJECTS[:1]), ([{"kind": "List", "items": OBJECTS}], OBJECTS), (OBJECTS, OBJECTS)],
    ids=["nothing", "one", "apply", "create"],
)
def test_each_printed_object_is_returned(documents, expected):
    output = "".join(json.dumps(document, indent=4) + "\n" for document in documents)
    kubectl = SimpleNamespace(run=lambda *_arguments, **_options: output)
    assert send_objects(kubectl, OBJECTS, "create") == expected
