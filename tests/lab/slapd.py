# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real LDAP server on loopback: Debian's slapd, with the clients of ldap-utils."""

from __future__ import annotations

import base64
import os
import re
import secrets
import subprocess
from functools import cache
from pathlib import Path

from .debian import debian_program
from .pki import write_private
from .processes import LabError, Server, free_port

SUFFIX = "dc=example,dc=com"
SERVICES = f"ou=services,{SUFFIX}"
"""The accounts below this entry may read and change the whole directory. Other accounts can only bind."""

_ADMIN = f"cn=admin,{SUFFIX}"
_REFUSED = (48, 49)  # The entry has no password, or another one.
_LIBRARIES = {"libltdl7": "libltdl.so.7", "libwrap0": "libwrap.so.0"}
_CONFIG = """\
include "{schema}"
database ldif
directory "{data}"
suffix "{suffix}"
rootdn "{admin}"
rootpw "{password}"
access to * by dn.children="{services}" write by anonymous auth
"""


@cache
def _unpack_libldap() -> str:
    """Return the directory of the newest libldap. The system's can lack symbols that an updated slapd needs."""
    # The name of the package depends on the release of Debian.
    query = ["dpkg-query", "--show", "--showformat=${db:Status-Status} ${Package}\n", "libldap*"]
    listed = subprocess.run(query, capture_output=True, text=True, check=False).stdout
    packages = re.findall(r"(?m)^installed (libldap-?2[-.0-9]*)$", listed)
    if not packages:
        raise LabError("slapd needs libldap. Install Debian's package ldap-utils.")
    return str(debian_program(max(packages), f"{os.uname().machine}-linux-gnu", "usr/lib"))


class Slapd(Server):
    """One directory with the core schema, without TLS. It stores passwords as it gets them.

    libsasl2 comes from the system, where git needs it too.
    """

    def __init__(self, directory: Path) -> None:
        self.url = f"ldap://127.0.0.1:{free_port()}"
        self._password = secrets.token_hex(16)
        program = debian_program("slapd", "slapd", "usr/sbin")
        location = f"usr/lib/{os.uname().machine}-linux-gnu"
        libraries = os.pathsep.join(str(debian_program(*one, location).parent) for one in _LIBRARIES.items())
        root, data, config = program.parents[2], directory / "data", directory / "slapd.conf"
        data.mkdir(mode=0o700, parents=True)
        schema = root / "etc/ldap/schema/core.schema"
        names = {"suffix": SUFFIX, "admin": _ADMIN, "services": SERVICES}
        write_private(config, _CONFIG.format(schema=schema, data=data, password=self._password, **names).encode())
        # With -d, slapd stays in the foreground.
        command = [str(program), "-d", "none", "-f", str(config), "-h", self.url]
        env = {"LD_LIBRARY_PATH": os.pathsep.join([str(root / location), libraries, _unpack_libldap()])}
        super().__init__("slapd", command, directory, ready=self._answers, env=env)

    def start(self, timeout: float = 60.0) -> None:
        """Start the server, and create SUFFIX and SERVICES."""
        super().start(timeout)
        self._modify(SUFFIX, "add", "objectClass: dcObject", "objectClass: organization", "o: Example")
        self.add_unit(SERVICES)

    def add_unit(self, dn: str) -> None:
        """Create an entry that contains others."""
        self._modify(dn, "add", "objectClass: organizationalUnit")

    def add_account(self, dn: str, password: str) -> None:
        """Create an entry that can bind."""
        self._modify(dn, "add", "objectClass: person", "sn: Account", f"userPassword: {password}")

    def add_group(self, dn: str, member: str) -> None:
        """Create a group with one member."""
        self._modify(dn, "add", "objectClass: groupOfNames", f"member: {member}")

    def set_password(self, dn: str, password: str) -> None:
        """Replace the password of an account."""
        self._modify(dn, "modify", "replace: userPassword", f"userPassword: {password}")

    def list_passwords(self) -> list[str]:
        """Return the passwords of all accounts, also those that Vault has chosen."""
        output = self._run_as_admin("ldapsearch", "-LLL", "-o", "ldif-wrap=no", "-b", SUFFIX, "userPassword")
        values = [line.split()[1] for line in output.splitlines() if line.startswith("userPassword:: ")]
        return [base64.b64decode(value).decode() for value in values]

    def accepts(self, dn: str, password: str) -> bool:
        """Return whether the account can bind. Raises LabError for other failures than a refused password."""
        result = self._run("ldapwhoami", dn, password)
        if result.returncode not in (0, *_REFUSED):
            raise LabError(f"Cannot bind to {self.url} as {dn}: {result.stderr.strip()}")
        return result.returncode == 0

    def _answers(self) -> bool:
        return self._run("ldapwhoami", _ADMIN, self._password).returncode == 0

    def _modify(self, dn: str, change: str, *lines: str) -> None:
        self._run_as_admin("ldapmodify", ldif="\n".join([f"dn: {dn}", f"changetype: {change}", *lines, ""]))

    def _run_as_admin(self, program: str, *arguments: str, ldif: str = "") -> str:
        result = self._run(program, _ADMIN, self._password, *arguments, ldif=ldif)
        if result.returncode != 0:
            raise LabError(f"{program} failed at {self.url}: {result.stderr.strip()}")
        return result.stdout

    def _run(
        self, program: str, dn: str, password: str, *arguments: str, ldif: str = ""
    ) -> subprocess.CompletedProcess[str]:
        # The password is in a file, because every account can read arguments.
        file = self.directory / "password"
        write_private(file, password.encode())
        command = [str(debian_program("ldap-utils", program)), "-x", "-H", self.url, "-D", dn, "-y", str(file)]
        env = {"LDAPNOINIT": "1", "LD_LIBRARY_PATH": _unpack_libldap()}
        return subprocess.run([*command, *arguments], input=ldif, env=env, capture_output=True, text=True, check=False)
