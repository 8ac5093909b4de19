# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A shell for the commands of the manual."""

import os
import subprocess
import sys
from contextlib import closing
from pathlib import Path

from lab.binaries import Packaged
from lab.terminal import Terminal

AWS_CLI = Packaged("awscli", "the AWS CLI", "awscli", "awscli/__main__.py", "20 MB")


class Shell:
    """An operator's shell on a terminal. It inherits no credentials and no settings."""

    def __init__(self, home):
        self.home = home
        (home / "bin").mkdir()
        self.env = {"HOME": str(home), "LC_ALL": "C.UTF-8", "PYTHONPATH": os.environ["PYTHONPATH"]}
        self.env["PATH"] = f"{home}/bin:{Path(sys.executable).parent}:{os.defpath}"

    def connect(self, cluster):
        (self.home / "bin" / "vault").symlink_to(cluster.server.path)
        self.env |= {"VAULT_ADDR": cluster.leader().address, "VAULT_CACERT": str(cluster.ca_file)}
        self.env["VAULT_TOKEN"] = cluster.root_token

    def run(self, text, placeholders=None, *, typed=""):
        """Run a command line, which must succeed, and return its output."""
        for placeholder, value in (placeholders or {}).items():
            assert placeholder in text
            text = text.replace(placeholder, value)
        with closing(Terminal()) as terminal:
            terminal.type(f"{typed}\n")
            command = terminal.attach(["bash", "-o", "pipefail", "-ec", text])
            options = {"cwd": self.home, "env": self.env, "start_new_session": True, "timeout": 300}
            result = subprocess.run(command, capture_output=True, text=True, check=False, **options)
        assert result.returncode == 0, f"{text}\n{result.stdout}{result.stderr}"
        return result.stdout
