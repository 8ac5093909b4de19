# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read a report as the terminal shows it."""

from ansible_collections.custodes.security_dr.plugins.module_utils.report.terminal import render_lines


def as_text(report):
    return "\n".join(line.text for line in render_lines(report))


def as_words(report):
    """Return the text without its line breaks, so that a test can count a sentence."""
    return " ".join(as_text(report).split())
