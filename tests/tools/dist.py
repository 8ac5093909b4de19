# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""`make dist`: write the release artifact, its SBOM and their checksums to build/dist.

The same commit gives the same bytes, regardless of the time, the user, the umask and the directory.
"""

from __future__ import annotations

import gzip
import hashlib
import io
import json
import os
import shutil
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Callable
from datetime import datetime, timezone
from pathlib import Path

import yaml
from tools import sbom
from tools.checkout import ROOT, copy_checkout, read_galaxy

OUTPUT = ROOT / "build" / "dist"


def read_release_time() -> datetime:
    """Return the date of this version in the changelog, at midnight UTC."""
    releases = yaml.safe_load((ROOT / "changelogs" / "changelog.yaml").read_text())["releases"]
    if (version := read_galaxy()["version"]) not in releases:
        sys.exit(f"Cannot build {version}: the changelog has no such release. Run `make release`.")
    return datetime.fromisoformat(releases[version]["release_date"]).replace(tzinfo=timezone.utc)


def normalize(source: Path, target: Path) -> None:
    """Copy an artifact without the build time, and without the order in which the file system listed the files."""
    with tarfile.open(source) as archive:
        members = archive.getmembers()
        content = {member.name: file.read() for member in members if (file := archive.extractfile(member))}
    listing, manifest = json.loads(content["FILES.json"]), json.loads(content["MANIFEST.json"])
    listing["files"].sort(key=lambda entry: entry["name"])
    content["FILES.json"] = json.dumps(listing, indent=1, sort_keys=True).encode()
    manifest["file_manifest_file"]["chksum_sha256"] = hashlib.sha256(content["FILES.json"]).hexdigest()
    content["MANIFEST.json"] = json.dumps(manifest, indent=1, sort_keys=True).encode()
    released = int(read_release_time().timestamp())
    with gzip.GzipFile(target, "wb", mtime=0) as compressed, tarfile.open(fileobj=compressed, mode="w") as archive:
        for member in sorted(members, key=lambda member: member.name):
            entry, data = tarfile.TarInfo(member.name), content.get(member.name, b"")
            entry.type = tarfile.DIRTYPE if member.isdir() else tarfile.REGTYPE
            entry.mode, entry.mtime, entry.size = member.mode, released, len(data)
            archive.addfile(entry, io.BytesIO(data))


def export_commit(target: Path, commit: str = "HEAD") -> None:
    """Write a commit to a new directory, without local changes that `git status` was configured to hide."""
    target.mkdir()
    archive = subprocess.check_output(["git", "-c", "core.autocrlf=false", "archive", commit], cwd=ROOT)
    subprocess.run(["tar", "-x"], input=archive, cwd=target, check=True)


def build(directory: Path, export: Callable[[Path], None] = copy_checkout) -> Path:
    """Write the files of a release into a new directory, and return the artifact. Raises CalledProcessError."""
    directory.mkdir(parents=True)
    with tempfile.TemporaryDirectory(prefix="custodes-dist-") as name:
        export(Path(name, "source"))
        subprocess.run(
            [sys.executable, "-m", "ansible.cli.galaxy", "collection", "build", "source"],
            cwd=name,
            env={**os.environ, "LC_ALL": "C.UTF-8", "ANSIBLE_HOME": name},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            check=True,
        )
        (built,) = Path(name).glob("*.tar.gz")
        normalize(built, artifact := directory / built.name)
    document = sbom.build(read_galaxy(), _hash(artifact), read_release_time())
    (directory / artifact.name.replace(".tar.gz", ".cdx.json")).write_text(json.dumps(document, indent=2) + "\n")
    sums = "".join(f"{_hash(file)}  {file.name}\n" for file in sorted(directory.iterdir()))
    (directory / "SHA256SUMS").write_text(sums)
    return artifact


def _hash(file: Path) -> str:
    return hashlib.sha256(file.read_bytes()).hexdigest()


def main() -> None:
    """Build the files of the current commit."""
    # The artifact comes from the commit, but the SBOM comes from the working tree.
    status = ["git", "status", "--porcelain", "--untracked-files=normal"]
    if changes := subprocess.check_output(status, cwd=ROOT, text=True):
        sys.exit(f"Cannot build a release: these files are not committed. Commit them, or use a new clone.\n{changes}")
    shutil.rmtree(OUTPUT, ignore_errors=True)
    build(OUTPUT, export_commit)
    print(f"dist: wrote {OUTPUT.relative_to(ROOT)}\n{(OUTPUT / 'SHA256SUMS').read_text()}", end="")


if __name__ == "__main__":
    main()
