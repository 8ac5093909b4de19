# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the script in the command line of a shell or an interpreter.

Only known options may precede the script. Any other option may make the interpreter run other code, and treat the path
as an ordinary argument: "bash -c CODE PATH", "bash -s PATH" and "bash --rcfile PATH" do not run PATH as their script.
Sources: the manual page of each interpreter.
"""

from __future__ import annotations

import os
import re

from .signs import get_name

MAX_COMMAND_BYTES = 8192
"""The script must be in this many bytes at the start of the command line."""

_VALUE = r"\0?[^\0]+"
"""The value of an option, in the same argument or in the next one."""
# Other names make a shell read commands from its input, such as "stdin" in dash.
_SHELL_SETTINGS = "allexport|errexit|errtrace|functrace|monitor|noclobber|noglob|nounset|pipefail|posix|verbose|xtrace"
_SH = rf"[-+][aefhlmpuvxC]+|[-+][aefhlmpuvxC]*o\0(?:{_SHELL_SETTINGS})"
_BASH = (
    rf"[-+][abefhklmpruvxBCEHPT]+|[-+][abefhklmpruvxBCEHPT]*(?:o\0(?:{_SHELL_SETTINGS})|O\0\w+)|"
    r"--(?:login|noediting|noprofile|norc|posix|restricted|verbose)"
)
# Each row has the names of the programs, a pattern for one option, and a pattern for the text before the script.
_SYNTAX = (
    ("bash rbash", _BASH, r"(?:--?\0)?"),
    ("sh ash dash ksh mksh zsh", _SH, r"(?:--?\0)?"),
    ("csh bsd-csh tcsh", r"-[efvxVX]+", r"(?:-[efvx]*b\0)?"),
    ("fish", r"-[lNP]+|--(?:login|no-config|private)", r"(?:--\0)?"),
    ("python platform-python pypy", rf"-[bBdEIOPqRsStuvx]+|-[bBdEIOPqRsStuvx]*[WX]{_VALUE}", r"(?:--\0)?"),
    # The kernel passes all options of a "#!" line as one argument, and Perl splits it.
    ("perl", rf"-[alnpstTwWX]+(?: +-[alnpstTwWX]+)*|-C\w*|-I{_VALUE}|-[mM][\w:]+", r"(?:--\0)?"),
    ("ruby", rf"-[alnpsvw]+|-W[\w:-]*|-[EI]{_VALUE}|--(?:y?jit|(?:dis|en)able[-=][\w,-]+)", r"(?:--\0)?"),
    ("php", rf"-[nqCH]+|-c{_VALUE}|-d\0?(?!auto_)\w[^\0]*", r"(?:-f\0)?"),
    (
        "node nodejs",
        r"--(?:no-[\w-]+|(?:max|stack)[\w-]+=\d+|enable-source-maps|expose[-_]gc|use-\w+-ca|trace-warnings)",
        r"(?:--\0)?",
    ),
    ("lua luajit", r"-[EW]", r"(?:--\0)?"),
    ("tclsh", r"-encoding\0[\w-]+", ""),
    ("expect", r"-[dnN]", r"(?:-[bf-]\0)?"),
    # Without -f, the first argument is code. Further options after the script can add code.
    ("awk gawk mawk", rf"-[Fv]{_VALUE}|--(?:posix|traditional)", r"-[fE]\0(?![^\0]*\0(?:-[Fv]\0?[^\0]+\0)*-[^Fv])"),
)
_PATTERNS = {
    name: rf"(?:(?:{option})\0)*{separator}([^-+\0][^\0]*)\0"
    for names, option, separator in _SYNTAX
    for name in names.split()
}


def find_script_argument(exe: str, command: bytes) -> str:
    """Return the argument that an interpreter runs as its script, or "". Each argument in `command` ends with NUL."""
    pattern = _PATTERNS.get(get_name(exe, command))
    if pattern is None:
        return ""
    title, _separator, arguments = os.fsdecode(command[:MAX_COMMAND_BYTES]).partition("\0")
    if title.endswith("busybox") and "busybox" in exe:
        arguments = arguments.partition("\0")[2]
    match = re.match(pattern, arguments)
    return match[1] if match else ""
