# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The way of a risk, an open point and a note from a module on several hosts to the end of ansible-playbook."""

import os
import shlex
import subprocess

import pytest
import yaml
from lab.operator_shell import create_home, type_command

MODULE = """
from pathlib import Path
from ansible_collections.custodes.security_dr.plugins.module_utils.module import SecurityDrModule
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note, OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Risk

module = SecurityDrModule({"kind": {}, "path": {}}, vault=False)


def work():
    if module.params["kind"] == "risk":
        module.consent.require(Risk("addresses", "The harm."))
    module.report(OpenPoint("The rest.") if module.params["kind"] == "open" else Note("The hint."))
    if not module.check_mode:
        Path(module.params["path"]).touch()
    return {"changed": True, "names": list(map(str, Path(module.params["path"]).parent.iterdir()))}


module.run(work)
"""
ROUTING = {"plugin_routing": {"modules": {"work": {"action_plugin": "custodes.security_dr._call"}}}}
BEGIN = {
    "custodes.security_dr._call": {
        "on_controller": "inputs.selection.check",
        "playbook": "snapshot_vault",
        "any_host_in": ["all"],
    }
}
END = {"custodes.security_dr._call": {"on_controller": "terminal.remarks.end_job"}, "run_once": True}
FAIL = {"ansible.builtin.fail": {}}
COMMAND = "ansible-playbook -i a,b -c local play.yml"


def work(kind):
    return {"test.toy.work": {"kind": kind, "path": f"{{{{ playbook_dir }}}}/done-{kind}-{{{{ inventory_hostname }}}}"}}


class Estate:
    def __init__(self, directory):
        self.directory, self.env = directory, create_home(directory, has_collection=True)
        toy = directory / "collections/ansible_collections/test/toy"
        for name, text in {"plugins/modules/work.py": MODULE, "meta/runtime.yml": yaml.dump(ROUTING)}.items():
            (toy / name).parent.mkdir(parents=True)
            (toy / name).write_text(text)

    def write(self, *tasks):
        python = {"ansible_python_interpreter": "{{ ansible_playbook_python }}"}
        play = {"hosts": "all", "gather_facts": False, "vars": python, "tasks": list(tasks)}
        (self.directory / "play.yml").write_text(yaml.dump([play]))

    def run(self, options=""):
        pipes = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        words = shlex.split(f"{COMMAND} {options}")
        return subprocess.run(words, cwd=self.directory, env=self.env, text=True, check=False, **pipes)

    @property
    def done(self):
        return sorted(path.name.removeprefix("done-") for path in self.directory.glob("done-*"))


@pytest.fixture
def estate(tmp_path):
    return Estate(tmp_path)


def test_a_job_finishes_after_an_open_point_and_then_fails(estate):
    estate.write(BEGIN, work("open"), work("note"), END)
    run = estate.run()
    assert (run.returncode, estate.done) == (2, ["note-a", "note-b", "open-a", "open-b"]), run.stdout
    assert run.stdout.count("a, b: The rest.") == run.stdout.count("The hint.") == 1, run.stdout


def test_an_open_point_fails_a_task_of_a_users_own_playbook(estate):
    estate.write(work("open"), work("note"))
    run = estate.run()
    assert (run.returncode, estate.done) == (2, ["open-a", "open-b"]), run.stdout


def test_a_users_own_playbook_shows_the_notes(estate):
    estate.write(work("note"))
    run = estate.run()
    assert (run.returncode, "a: The hint." in run.stdout) == (0, True), run.stdout


def test_a_run_that_fails_before_its_result_still_shows_its_open_points(estate):
    estate.write(BEGIN, work("open"), FAIL, END)
    assert estate.run().stdout.count("The rest.") == 1


def test_a_risk_stops_an_unattended_run_until_a_variable_accepts_it(estate):
    estate.write(BEGIN, work("risk"), END)
    run = estate.run()
    assert (run.returncode, estate.done) == (2, []), run.stdout
    assert "-e custodes_accept_risks=addresses" in run.stdout
    plan = estate.run("--check")
    assert (plan.returncode, "The hint." in plan.stdout, "The harm." in plan.stdout) == (2, True, True), plan.stdout
    run = estate.run("-e custodes_accept_risks=addresses")
    assert (run.returncode, estate.done) == (0, ["risk-a", "risk-b"]), run.stdout


@pytest.mark.parametrize(("answer", "done"), [("yes", ["risk-a", "risk-b"]), ("no", [])])
def test_a_terminal_asks_once_for_all_hosts(estate, answer, done):
    estate.write(BEGIN, work("risk"), END)
    run = type_command(COMMAND, estate.directory, estate.env, {"Type yes": answer})
    assert (run.rc == 0, estate.done, run.output.count("Type yes")) == (bool(done), done, 1), run.output


def test_a_returned_file_name_in_latin_1_is_a_path_for_the_next_task(estate):
    (directory := estate.directory / os.fsdecode(b"caf\xe9")).mkdir()
    path = "{{ found.names | select('search', '/caf') | first }}/new"
    estate.write({**work("note"), "register": "found"}, {"test.toy.work": {"kind": "note", "path": path}})
    run = estate.run()
    assert (directory / "new").exists(), run.stdout
