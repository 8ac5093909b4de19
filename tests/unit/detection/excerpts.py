# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The lines that a finding shows of a new file."""

from __future__ import annotations

from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes import line_changes, statements


def extract_lines(rule, text, path="/etc/new"):
    syntax = statements.find_syntax(rule, path)
    found = syntax and statements.split(syntax, text.encode(errors="replace"))
    return list(line_changes.list_whole(syntax, found).lines) if found else []
