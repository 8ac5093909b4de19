# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check all rule files with promtool, and fail on any lint finding."""

from __future__ import annotations

import subprocess
import sys

from lab.debian import debian_program
from lab.processes import UnavailableError
from lab.situations import RULE_FILES

if __name__ == "__main__":
    try:
        promtool = debian_program("prometheus", "promtool")
    except UnavailableError as error:
        print(f"Skipping check promtool: {error}")
        sys.exit(0)
    sys.exit(subprocess.call([promtool, "check", "rules", "--lint=all", "--lint-fatal", *RULE_FILES]))
