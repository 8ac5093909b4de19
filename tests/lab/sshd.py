# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An sshd that runs without the installation of its package."""

import getpass
import os
import platform
import shutil
from pathlib import Path

from .debian import debian_program, install_programs


def prepare_sshd(directory):
    """Return the command of sshd, which may use files in the directory. PATH comes first."""
    install_programs({"ssh": "openssh-client"}, "The tests of SSH")
    if os.getuid() == 0:
        Path("/run/sshd").mkdir(exist_ok=True)
    if installed := shutil.which("sshd"):
        return [installed]
    sshd = debian_program("openssh-server", "sshd", "usr/sbin")
    libraries = f"usr/lib/{platform.machine()}-linux-gnu"
    libwrap = debian_program("libwrap0", "libwrap.so.0", libraries)
    # As root, sshd needs the account that its package would create.
    accounts = debian_program("libnss-wrapper", "libnss_wrapper.so", libraries)
    user = f"{getpass.getuser()}:*:{os.getuid()}:{os.getgid()}::{directory}:/bin/sh"
    (directory / "passwd").write_text(f"{user}\nsshd:*:65534:65534::/run/sshd:/bin/false\n")
    command = ["env", f"LD_PRELOAD={libwrap}:{accounts}", f"NSS_WRAPPER_PASSWD={directory}/passwd"]
    command += ["NSS_WRAPPER_GROUP=/etc/group", str(sshd)]
    # Since OpenSSH 9.8, the server has several programs.
    for option, name in (("SshdSessionPath", "sshd-session"), ("SshdAuthPath", "sshd-auth")):
        command += [f"-o{option}={path}" for path in sshd.parents[1].rglob(name)]
    return command
