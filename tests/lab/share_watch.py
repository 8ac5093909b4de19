# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Search the temporary directories of a run of Ansible for key shares, also inside base64 and zip payloads.

Ansible runs without pipelining and keeps its module files, as after a kill. So no module file escapes the search,
although the search can miss another file that exists for only a moment.
"""

import base64
import io
import os
import re
import tarfile
import tempfile
import threading
import zipfile
from contextlib import contextmanager, suppress
from pathlib import Path

CONTROLLER = "controller"
_BASE64 = re.compile(rb"[A-Za-z0-9+/]{44,}")
_LARGE_MIB = 16
"""Only programs and databases are larger."""
_PACK = f"find /tmp /var/tmp /dev/shm -type f -size -{_LARGE_MIB}M | tar -c --ignore-failed-read -T - | base64 -w0"


def unpack(content):
    """Yield the content, and everything that it holds in base64 or in a zip archive."""
    yield content
    if content.startswith(b"PK\x03\x04"):
        # A file may be incomplete. The next search reads it again.
        with suppress(zipfile.BadZipFile), zipfile.ZipFile(io.BytesIO(content)) as archive:
            for name in archive.namelist():
                yield from unpack(archive.read(name))
        return
    for text in _BASE64.findall(content):
        with suppress(ValueError):
            yield from unpack(base64.b64decode(text + b"=="))


def _decode(share):
    try:
        return bytes.fromhex(share)
    except ValueError:
        return base64.b64decode(share)


class Watch:
    """The findings of one run.

    Attributes:
        environment: the variables that the run needs.
        leaks: the files with a key share, as PLACE:PATH.
        places: the places in which the search has read a module's file. That shows that it looks where Ansible writes.
    """

    def __init__(self, shares, directory):
        assert shares
        keys = [_decode(share) for share in shares]
        self._forms = [form for key in keys for form in (key, key.hex().encode(), base64.b64encode(key))]
        self._directory, self._versions = directory, set()
        self.leaks, self.places = set(), set()
        self.environment = {
            "ANSIBLE_PIPELINING": "false",
            "ANSIBLE_KEEP_REMOTE_FILES": "true",
            "ANSIBLE_LOCAL_TEMP": f"{directory}/local",
            "ANSIBLE_REMOTE_TEMP": f"{directory}/remote",
            "TMPDIR": str(directory),
        }

    def search_host(self, name, run):
        """Search a container after the run. `run` takes a shell script, and returns its output."""
        with tarfile.open(fileobj=io.BytesIO(base64.b64decode(run(_PACK)))) as archive:
            for member in archive:
                self._search(name, member.name, archive.extractfile(member).read())

    def search_controller(self):
        """Search the files that are new or changed. A host with a local connection has its files here too."""
        for parent, _directories, names in os.walk(self._directory):
            for name in names:
                with suppress(OSError):
                    self._search_file(Path(parent, name))

    def _search_file(self, file):
        status = file.stat()
        version = (file, status.st_size, status.st_mtime_ns)
        if file.is_file() and status.st_size < _LARGE_MIB << 20 and version not in self._versions:
            self._versions.add(version)
            self._search(CONTROLLER, str(file), file.read_bytes())

    def _search(self, place, path, content):
        if b"_ansiballz_main" in content:
            self.places.add(place)
        if any(form in part for part in unpack(content) for form in self._forms):
            self.leaks.add(f"{place}:{path}")


@contextmanager
def watching(shares):
    """Yield a Watch, and search the controller's directories until the block ends."""
    has_ended = threading.Event()
    # The containers have /tmp too.
    with tempfile.TemporaryDirectory(prefix="watch-", dir="/tmp") as directory:
        watch = Watch(shares, directory)

        def search():
            while not has_ended.wait(0.05):
                watch.search_controller()

        thread = threading.Thread(target=search)
        thread.start()
        try:
            yield watch
        finally:
            has_ended.set()
            thread.join()
        watch.search_controller()
