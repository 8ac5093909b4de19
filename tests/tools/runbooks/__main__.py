# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write all runbooks as one PDF, with the addresses from an inventory. Other options go to ansible-playbook."""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import tempfile
from datetime import datetime, timezone
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import new_file
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError
from lab.debian import install_programs
from lab.playbook import ansible_playbook
from lab.processes import LabError
from tools import docs
from tools.checkout import ROOT
from tools.runbooks import book
from tools.runbooks.addresses import NOT_PRINTED, Addresses, collect


def read_addresses(arguments: list[str]) -> Addresses:
    """Let Ansible resolve the variables, which may be templates or encrypted. Raises LabError."""
    # By default, Ansible only warns about a misspelled inventory, and the PDF would have no addresses.
    env = {**os.environ, "LC_ALL": "C.UTF-8", "ANSIBLE_INVENTORY_ANY_UNPARSED_IS_FAILED": "true"}
    with tempfile.TemporaryDirectory(prefix="custodes-runbooks-") as directory:
        file = Path(directory, "addresses.json")
        playbook = [
            str(Path(__file__).with_name("addresses.yml")),
            "-e",
            json.dumps({"runbook_addresses_file": str(file)}),
        ]
        if subprocess.call([*ansible_playbook(), *playbook, *arguments], env=env) or not file.exists():
            raise LabError(
                "Cannot read the addresses: see Ansible's output above. Do not use --limit, --tags or --check."
            )
        return collect(json.loads(file.read_text()))


def render_pdf(html: str) -> bytes:
    """Return the PDF. Raises LabError, also for a broken link."""
    # Unlike a browser, WeasyPrint can print the page number of a link's target.
    docs.install()
    install_programs(
        {"pango-view": "pango1.0-tools fonts-dejavu-core fonts-liberation libharfbuzz-subset0"}, "The printed runbooks"
    )
    command = [str(docs.VENV / "bin" / "weasyprint"), "--encoding=utf-8", "-", "-"]
    result = subprocess.run(command, input=html.encode(), capture_output=True, check=False)
    if result.returncode or b"ERROR" in result.stderr:
        raise LabError(f"Cannot render the PDF. WeasyPrint reports:\n{result.stderr.decode()}")
    return result.stdout


def main(arguments: list[str]) -> int:
    """Write the PDF with mode 0600. Return the exit code."""
    parser = argparse.ArgumentParser(prog="make runbooks", description=__doc__, allow_abbrev=False)
    parser.add_argument("--inventory", "-i", action="append", default=[])
    parser.add_argument("--paper", choices=["A4", "letter"], default="A4")
    parser.add_argument("--output", type=Path, default=ROOT / "build" / "runbooks.pdf")
    options, others = parser.parse_known_args(arguments)
    try:
        addresses = read_addresses([*(f"--inventory={path}" for path in options.inventory or ["localhost,"]), *others])
        print(f"runbooks: rendering {len(book.PAGES)} runbooks and guides (about a minute)", flush=True)
        pdf = render_pdf(book.render(addresses, f"{datetime.now(timezone.utc):%Y-%m-%d}", options.paper))
        options.output.parent.mkdir(exist_ok=True)
        with new_file(options.output.absolute()) as file:
            file.write(pdf)
    except (LabError, FileError, OSError) as error:
        print(f"runbooks: {error}\n{options.output} was not changed.", file=sys.stderr)
        return 1
    if incomplete := [label for label, lines in addresses.sheet.items() if not lines or NOT_PRINTED in str(lines)]:
        print(f"runbooks: missing or incomplete: {'; '.join(incomplete)}. See docs/guides/printed-runbooks.md.")
    print(f"runbooks: wrote {options.output} ({len(pdf) // 1024} KiB)")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
