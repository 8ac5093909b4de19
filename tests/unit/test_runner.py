# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that `make test-all` forgets no test, and that no test can escape the three commands."""

import sys
from pathlib import Path

import pytest
from matrix.rows import Row
from runner.lanes import Runner
from runner.memory import Memory, hash_tree
from runner.model import Layer, Run, Tests
from runner.ownership import find_orphans
from runner.plugin import Recorder
from runner.results import Outcome

FIRST, SECOND, OTHER = "tests/a/test_a.py::test_1", "tests/a/test_a.py::test_2", "tests/a/test_b.py::test_1"


@pytest.fixture
def memory(tmp_path):
    return Memory(tmp_path / "memory.jsonl")


def test_a_tree_is_its_content_and_its_settings(tmp_path):
    def name(content, **environment):
        (tmp_path / "file").write_text(content)
        return hash_tree(tmp_path, [Path("file")], environment)

    assert name("one") == name("one", TERM="xterm")
    assert len({name("one"), name("two"), name("one", SEED="2")}) == 3


@pytest.mark.parametrize(
    ("results", "of_files", "of_independent_tests"),
    [
        ([(FIRST, "passed"), (OTHER, "passed")], {OTHER}, {FIRST, OTHER}),
        ([(FIRST, "passed"), (SECOND, "skipped"), (OTHER, "skipped")], {FIRST, SECOND}, {FIRST}),
        ([(FIRST, "passed"), (SECOND, "failed"), (FIRST, "failed"), (SECOND, "passed")], set(), {SECOND}),
    ],
    ids=["interrupted", "skipped", "failed later"],
)
def test_only_finished_tests_are_left_out(memory, results, of_files, of_independent_tests):
    for test, result in results:
        memory.record("step", test, result)
    assert memory.find_finished("step", [FIRST, SECOND, OTHER]) == of_files
    assert memory.find_finished("step", [FIRST, SECOND, OTHER], is_independent=True) == of_independent_tests
    assert memory.find_finished("step on the other product", [FIRST, SECOND, OTHER]) == set()


def test_a_line_that_a_kill_has_cut_hides_no_later_failure(memory):
    memory.record("step", FIRST, "passed")
    memory.path.write_text(memory.path.read_text() + '["step", "tests/')
    memory.record("step", FIRST, "failed")
    assert memory.read() == {("step", FIRST): "failed"}


@pytest.mark.parametrize(
    ("outcomes", "result"),
    [
        (["passed", "passed", "passed"], "passed"),
        (["passed", "failed", "passed"], "failed"),
        (["passed", "passed", "failed"], "failed"),
        (["passed", "skipped", "passed"], "skipped"),
        (["passed", "passed"], None),
    ],
)
def test_a_test_has_passed_only_after_its_teardown(memory, outcomes, result):
    recorder = Recorder("step", memory)
    for when, outcome in zip(("setup", "call", "teardown"), outcomes):
        recorder.pytest_runtest_logreport(pytest.TestReport(FIRST, ("", 0, ""), {}, outcome, None, when))
    assert memory.read().get(("step", FIRST)) == result


@pytest.mark.slow
def test_a_second_run_repeats_what_has_failed_or_was_skipped(memory, tmp_path):
    scripts = {"good": "true", "bad": "false", "absent": "echo Skipping scenario absent: no server"}
    steps = [Run(name=name, command=("sh", "-c", f"echo ran {name}; {script}")) for name, script in scripts.items()]
    for expected in (["good", "bad", "absent"], ["bad", "absent"]):
        outcome = Outcome("layer")
        with (tmp_path / "log").open("w") as log:
            Runner(memory=memory).run_layer(Layer("layer", steps), outcome, 0, log)
        assert [line.removeprefix("ran ") for line in outcome.output if line.startswith("ran ")] == expected
        assert outcome.has_failed


def test_a_job_runs_only_its_files():
    step = Tests(name="step", paths=("pki", "k8s", "logs"), ignored=("pki/test_acme.py",))
    command = step.build_command("pki")
    assert {"tests/pki/test_spire.py", "tests/k8s/test_trust_store.py"} <= set(command)
    assert not {"tests/pki/test_acme.py", "tests/k8s/test_vault_pods.py", "tests/logs/test_refill.py"} & set(command)
    assert step.build_command("detection") == []


def test_whatever_no_step_runs_is_an_orphan():
    steps = [
        Tests(name="openbao", paths=("a",), ignored=("a/test_ignored.py",), unmarked=("slow",), server="openbao"),
        Tests(name="one", paths=("b/test_b.py::test_one",)),
        Run(name="row", command=(sys.executable, "-m", "matrix", "run")),
        Run(name="scenario", command=(sys.executable, "-m", "lab.molecule", "test", "run")),
    ]
    rows = {"run": Row("", {"": "pytest tests/m/test_run.py"}), "idle": Row("", {"": "pytest tests/m/test_idle.py"})}
    owned = {FIRST: {"openbao"}, "tests/b/test_b.py::test_one[case]": set(), "tests/m/test_run.py::test": set()}
    orphans = {
        SECOND: {"slow"},
        OTHER: {"vault"},
        "tests/a/test_ignored.py::test": set(),
        "tests/another/test_new.py::test": set(),
        "tests/b/test_b.py::test_one_more": set(),
        "tests/m/test_idle.py::test": set(),
    }
    assert find_orphans(steps, owned | orphans, ["run", "idle"], rows) == [
        *orphans,
        "the Molecule scenario idle",
        "the row idle of the matrix",
    ]
