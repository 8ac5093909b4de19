# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Only base/host talks to systemd and says how a command runs, and systemd gets no file in a temporary directory.

With SELinux, systemd may not read such a file. `FakeSystemd` checks the paths that exist only at run time.
"""

import re

import pytest
import yaml
from tools.checkout import ROOT

HOST = "plugins/module_utils/base/host"
TEMPORARY = r"/tmp\b|\.ansible/|remote_tmp|tmpdir"
# The settings whose files systemd itself opens, or runs.
UNIT_SETTING = r"\b(?:EnvironmentFile|LoadCredential\w*|Exec[A-Z]\w+|WorkingDirectory|PIDFile|Standard(?:In|Out)put)="


@pytest.fixture(scope="module")
def sources():
    paths = [path for name in ("plugins", "roles", "playbooks") for path in (ROOT / name).rglob("*") if path.is_file()]
    return {str(path.relative_to(ROOT)): path.read_text() for path in paths if path.suffix != ".pyc"}


def find(sources, pattern):
    return {name for name, text in sources.items() if re.search(pattern, text)}


@pytest.mark.parametrize(
    ("pattern", "files"),
    [
        (r"""systemctl["', ]+show\b|(?:attempt|require)\(f?"show""", {f"{HOST}/systemd.py"}),
        (r'run\w*\(\s*[\[(]"system(?:ctl|d-analyze)"|\["systemd-analyze"', {f"{HOST}/systemd.py"}),
        (r"Callable\[\[(?:Sequence|list)\[str\](?:, Mapping.*)?\], \W?(?:tuple\[int, str|Completed)", set()),
        (r"class \w*Runner\(Protocol|(?m:^\w*Runner = )", {f"{HOST}/commands.py"}),
    ],
    ids=["systemctl show", "other commands", "shapes of a runner", "runner types"],
)
def test_one_file_does_it(sources, pattern, files):
    assert find(sources, pattern) == files


def test_no_unit_names_a_temporary_file(sources):
    assert find(sources, UNIT_SETTING)
    assert not find(sources, rf"{UNIT_SETTING}.*(?:{TEMPORARY})")


def test_code_that_gives_files_to_systemd_stages_them_in_run(sources):
    callers = find(sources, r'(?i)systemd(?:\(.*\))?\.(?:verify|run_transient)\(|"systemd-run"')
    assert len(callers) >= 4
    # Without a unit, only Fluent Bit reads the copies.
    texts = {name: re.sub(r"if units else validation_directory", "", sources[name]) for name in callers}
    assert not find(texts, rf"validation_directory\(|tempfile|{TEMPORARY}")


def iter_mappings(value):
    if isinstance(value, dict):
        yield value
    for child in value.values() if isinstance(value, dict) else value if isinstance(value, list) else ():
        yield from iter_mappings(child)


def test_no_task_gives_systemd_a_temporary_file(sources):
    names = [name for name in find(sources, r"systemd-(?:run|analyze)") if name.endswith(".yml")]
    assert names
    for name in names:
        mappings = list(iter_mappings(yaml.safe_load(sources[name])))
        created = [task["register"] for task in mappings if "ansible.builtin.tempfile" in task]
        for key, value in (item for mapping in mappings for item in mapping.items()):
            if key.rpartition(".")[2] in ("validate", "command", "shell") and "systemd-" in str(value):
                # Ansible validates a copy in its own temporary directory.
                assert key != "validate", name
                assert not re.search("|".join([TEMPORARY, *created]), str(value)), name
