# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a Python server whose clock follows the file `offset` after each SIGUSR1.

python -I follow.py SCRIPT [ARGUMENT ...]
"""

import runpy
import signal
import sys
from pathlib import Path

shift = runpy.run_path(str(Path(__file__).with_name("sitecustomize.py")))["shift"]
signal.signal(signal.SIGUSR1, lambda *_arguments: shift())
del sys.argv[0]
runpy.run_path(sys.argv[0], run_name="__main__")
