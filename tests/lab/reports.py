# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read a report as the terminal shows it, and compare that with its page."""

import html
import re

from ansible_collections.custodes.security_dr.plugins.module_utils.report.terminal import render_lines


def as_text(report):
    return "\n".join(line.text for line in render_lines(report))


def as_words(report):
    """Return the text without its line breaks, so that a test can count a sentence."""
    return " ".join(as_text(report).split())


def check_both(report, page, color, sentences=(), commands=()):
    """Check that the screen and the page have this color, each sentence once, and each command once and whole."""
    style = {"green": "passed", "yellow": "aborted", "red": "failed"}[color]
    assert next(render_lines(report)).color == color
    assert re.findall(r'class="verdict (\w+)"', page) == [style]
    page_words = " ".join(html.unescape(re.sub("<[^>]*>", " ", page)).split())
    for sentence in sentences:
        assert (as_words(report).count(sentence), page_words.count(sentence)) == (1, 1), sentence
    blocks = re.findall('<pre class="command">([^<]*)</pre>', page)
    on_page = [line for block in blocks for line in html.unescape(block).splitlines()]
    on_screen = [line.strip() for line in as_text(report).splitlines() if line.strip() in on_page]
    assert on_screen == on_page == list(commands)
