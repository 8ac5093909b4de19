# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the release artefact of the collection, and check it with the tools of Galaxy.

The artefact has to contain all code and no file that git ignores. galaxy-importer has to accept it without a warning,
and antsibull-docs has to find no error in its documentation. Three parts of the importer are disabled: ansible-lint,
which `make ci` runs with a stricter profile; ansible-doc, whose output antsibull-docs reads; and ansible-test, which
needs an image from a registry and already runs in the `sanity` test layer. The rest of the importer needs no network.
"""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

from tools import dist, docs
from tools.checkout import ROOT, files

GENERATED_FILES = {"MANIFEST.json", "FILES.json"}
SHIPPED = {"LICENSE", "README.md", "docs", "meta", "playbooks", "plugins", "roles"}
"""Top-level files and directories that the artefact must contain in full."""

DEFINITION = "docs/reference/execution-environment.yml"
VALIDATE_SBOM = """
import sys
from cyclonedx.schema import SchemaVersion
from cyclonedx.validation.json import JsonStrictValidator
sys.exit(JsonStrictValidator(SchemaVersion.V1_6).validate_str(open(sys.argv[1]).read()))
"""
IMPORTER = {"GALAXY_IMPORTER_RUN_ANSIBLE_DOC": "false", "GALAXY_IMPORTER_RUN_ANSIBLE_LINT": "false"}
# `make docs` reads the generated pages, which takes most of the time.
LINT = ["antsibull-docs", "lint-collection-docs", "--plugin-docs", "--validate-collection-refs=self", "--skip-rstcheck"]


def passes_galaxy_checks(tarball: Path, directory: Path) -> bool:
    """Check the artefact with the tools of Galaxy in `directory`. Return whether they accept it without a warning."""
    docs.install()
    collection = directory / "collections" / "ansible_collections" / "custodes" / "security_dr"
    shutil.unpack_archive(tarball, collection)
    env = {**docs.environment(directory / "collections"), **IMPORTER}
    importer = [str(docs.VENV / "bin" / "python"), "-m", "galaxy_importer.main", str(tarball)]
    result = subprocess.run(importer, cwd=directory, env=env, capture_output=True, text=True, check=False)
    clean = result.returncode == 0 and not re.search(r"^(WARNING|ERROR)", result.stdout, re.MULTILINE)
    print("galaxy-importer: no warning" if clean else result.stdout + result.stderr)
    return subprocess.run([*LINT, str(collection)], cwd=directory, env=env, check=False).returncode == 0 and clean


def check_release_files(tarball: Path, directory: Path) -> None:
    """Validate the SBOM, and the definition of the execution environment. Raises subprocess.CalledProcessError."""
    (sbom,) = tarball.parent.glob("*.cdx.json")
    (directory / DEFINITION).parent.mkdir(parents=True)
    shutil.copyfile(ROOT / DEFINITION, directory / DEFINITION)
    for command in (["python", "-c", VALIDATE_SBOM, str(sbom)], ["ansible-builder", "create", "-f", DEFINITION]):
        subprocess.run(command, cwd=directory, env=docs.environment(directory), check=True)


def main() -> int:
    """Report every problem of the artefact. Return the exit code."""
    with tempfile.TemporaryDirectory(prefix="custodes-artefact-") as name:
        directory = Path(name)
        subprocess.run(["ansible-galaxy", "collection", "build", "--output-path", name], cwd=ROOT, check=True)
        # An installation from the directory selects the same files as this build of the working tree.
        with tarfile.open(next(directory.glob("*.tar.gz"))) as archive:
            shipped = {member.name for member in archive.getmembers() if not member.isdir()}
        tarball = dist.build(directory / "build" / "dist")
        is_accepted = passes_galaxy_checks(tarball, directory)
        check_release_files(tarball, directory)
    checkout_files = {str(path) for path in files()}
    ignored = sorted(shipped - checkout_files - GENERATED_FILES)
    missing = sorted(name for name in checkout_files - shipped if name.split("/")[0] in SHIPPED)
    for name in ignored:
        print(f"in the artefact, but git ignores it: {name} (add it to build_ignore in galaxy.yml)")
    for name in missing:
        print(f"not in the artefact: {name} (build_ignore in galaxy.yml excludes it)")
    print(f"artefact: {len(shipped)} files")
    return 1 if ignored or missing or not is_accepted else 0


if __name__ == "__main__":
    sys.exit(main())
