# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A connection to a simulated host that has the current scanner. It runs nothing, and resolves no name."""

from __future__ import annotations

import json

from ansible.plugins.connection import ConnectionBase

DOCUMENTATION = """
name: simulated
short_description: Answer as a host with the current scanner
description: The controller builds each module as for a real host.
extends_documentation_fragment: [connection_pipelining]
"""

REPORT = {"version": "2.0.0", "baseline": {"state": "kept"}, "counts": {}, "findings": [], "blind_spots": []}
CURRENT = {"is_current": True, "has_exporter": False, "problems": [], "was_failing": False, "report": REPORT}


class Connection(ConnectionBase):
    transport = "simulated"
    has_pipelining = True
    always_pipeline_modules = True

    def _connect(self):
        return self

    def exec_command(self, cmd, in_data=None, sudoable=True):
        if not in_data:
            return 0, b"", b""
        return 0, json.dumps({"changed": False, "answer": json.dumps(CURRENT)}).encode(), b""

    def put_file(self, in_path, out_path):
        raise NotImplementedError

    def fetch_file(self, in_path, out_path):
        raise NotImplementedError

    def close(self):
        pass
