# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The three forms of a recovery's report."""

from ansible_collections.custodes.security_dr.plugins.module_utils.report.markdown import render_markdown
from ansible_collections.custodes.security_dr.plugins.module_utils.report.page import render_page
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.result import build_report
from lab.reports import as_words


def html(record):
    return render_page(build_report(record))


def markdown(record):
    return render_markdown(build_report(record))


def screen(record):
    """Return the verbose screen as one line."""
    return as_words(build_report(record))
