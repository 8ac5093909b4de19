# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A directory that simulates the "/" of a host."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Union

from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes.inventory import (
    Inventory,
    Reader,
    merge,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.changes.items import Item
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import (
    persistence,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import (
    schedules as scheduled,
)

PASSWD = "root:x:0:0:root:/root:/bin/bash\nada:x:1000:1000:Ada:/home/ada:/bin/bash\n"


class Tree:
    """Files of a host: root and one user, each with a home, and nothing else."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.file("/etc/passwd", PASSWD)
        for home in ("/root", "/home/ada"):
            self.directory(home)

    def real_path(self, path: str) -> Path:
        """Return the real location of a path on the simulated host."""
        return Path(f"{self.root}{path}")

    def directory(self, path: str) -> Path:
        self.real_path(path).mkdir(parents=True, exist_ok=True)
        return self.real_path(path)

    def file(self, path: str, content: Union[str, bytes] = "", mode: int = 0o644) -> Path:
        self.real_path(path).parent.mkdir(parents=True, exist_ok=True)
        self.real_path(path).write_bytes(content.encode() if isinstance(content, str) else content)
        self.real_path(path).chmod(mode)
        return self.real_path(path)

    def link(self, path: str, target: str) -> Path:
        self.real_path(path).parent.mkdir(parents=True, exist_ok=True)
        self.real_path(path).symlink_to(target)
        return self.real_path(path)

    def reader(self, *skip: str) -> Reader:
        return Reader(str(self.root), skip)

    def scan_schedules(self) -> Inventory:
        return scheduled.scan(self.reader())

    def persistence(self, *setuid_directories: str, skip: tuple[str, ...] = ()) -> Inventory:
        options = persistence.Options(setuid_directories=setuid_directories)
        return persistence.scan(self.reader(*skip), options)

    def scan_all(self) -> Inventory:
        """Return the items of both scanners in one run."""
        reader = self.reader()
        return merge(scheduled.scan(reader), persistence.scan(reader, persistence.Options()))

    def items(self, rule: str) -> dict[str, Item]:
        return {path: item for path, item in self.scan_all().items.items() if item.rule == rule}

    def paths(self, rule: str) -> set[str]:
        """Return the paths under a rule, without the directories themselves."""
        return {path for path, item in self.items(rule).items() if item.kind != "folder"}


def get_test_user_name() -> str:
    """Return the name of the user who owns the tests' files, as findings show it."""
    return {0: "root", 1000: "ada"}.get(os.getuid(), str(os.getuid()))
