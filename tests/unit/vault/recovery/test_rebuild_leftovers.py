# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""rebuild_vault removes the decrypted files of a killed run."""

import os

from ansible_collections.custodes.security_dr.plugins.plugin_utils.server import configuration


def test_only_the_files_of_an_ended_run_are_removed(tmp_path, monkeypatch):
    # No process has an ID above 2**22.
    own, left = (tmp_path / f"ansible-local-{pid}12ab_d78/custodes-rebuild" for pid in (os.getpid(), 2**22 + 1))
    for directory in (own, left):
        (directory / "files").mkdir(parents=True)
    monkeypatch.setattr(configuration, "_WORK_DIRECTORY", own)
    configuration._remove_leftovers()
    assert (own.exists(), left.exists()) == (True, False)
