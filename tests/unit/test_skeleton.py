# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the documentation and the imports of the collection."""

from __future__ import annotations

import ast
import re
import subprocess
import sys
from collections.abc import Iterator
from functools import cache
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible.module_utils.basic import AnsibleModule
from ansible.modules import __path__ as builtin_modules
from ansible.playbook.task import Task
from ansible.plugins.action import ActionBase
from ansible.plugins.action import __path__ as builtin_actions
from ansible.plugins.lookup import LookupBase
from lab.binaries import missing_python, python_binary
from tools.checkout import find_plugins

ROOT = Path(__file__).resolve().parents[2]
PLUGINS = ROOT / "plugins"
COLLECTION = "custodes.security_dr"


def python_files(*directories: str) -> list[Path]:
    return sorted(
        path for directory in directories for path in (ROOT / directory).rglob("*.py") if path.name != "__init__.py"
    )


MODULES = python_files("plugins/modules")
MODULE_FILES = find_plugins("modules")
MODULE_UTILS = python_files("plugins/module_utils")
PLAYBOOKS = sorted(path for path in (ROOT / "playbooks").glob("*.yml"))

each_module = pytest.mark.parametrize("module", MODULES, ids=lambda path: path.stem)


@cache
def parse(path: Path) -> ast.Module:
    """Parse a file with the grammar of the oldest supported Python version."""
    return ast.parse(path.read_text(encoding="utf-8"), str(path), feature_version=(3, 9))


@pytest.fixture(scope="module", autouse=True)
def release_syntax_trees() -> Iterator[None]:
    """Free the trees after these tests. They would slow down each later fork and garbage collection."""
    yield
    parse.cache_clear()


@cache
def load_yaml_constant(path: Path, name: str) -> Any:
    """Return the parsed YAML that a file assigns to `name` at module or class level."""
    for node in ast.walk(parse(path)):
        if isinstance(node, ast.Assign) and any(
            isinstance(target, ast.Name) and target.id == name for target in node.targets
        ):
            return yaml.safe_load(ast.literal_eval(node.value))
    pytest.fail(f"{path.relative_to(ROOT)} has no {name}")


@cache
def imports(path: Path) -> set[str]:
    """Return the absolute imports of a file."""
    imported_names: set[str] = set()
    for node in ast.walk(parse(path)):
        if isinstance(node, ast.Import):
            imported_names.update(alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom) and node.level == 0 and node.module:
            imported_names.add(node.module)
    return imported_names


def get_top_level_packages(names: set[str]) -> set[str]:
    return {name.split(".")[0] for name in names}


def fragments(module: Path) -> list[str]:
    """Return the short names of this collection's documentation fragments that a module uses."""
    declared_fragments = load_yaml_constant(module, "DOCUMENTATION").get("extends_documentation_fragment", [])
    names = [declared_fragments] if isinstance(declared_fragments, str) else declared_fragments
    return [name.removeprefix(f"{COLLECTION}.") for name in names if name.startswith(f"{COLLECTION}.")]


def get_documented_options(module: Path) -> dict[str, Any]:
    """Return the documented options of a module, including those from its fragments."""
    documented = dict(load_yaml_constant(module, "DOCUMENTATION").get("options") or {})
    for fragment in fragments(module):
        name, _dot, part = fragment.partition(".")
        text = load_yaml_constant(PLUGINS / "doc_fragments" / f"{name}.py", part.upper() or "DOCUMENTATION")
        documented.update(text.get("options") or {})
    return documented


def tasks(entries: list[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    """Yield all tasks, including those nested in blocks and plays."""
    for entry in entries:
        nested = [
            key for key in ("block", "rescue", "always", "tasks", "pre_tasks", "post_tasks", "handlers") if key in entry
        ]
        for key in nested:
            yield from tasks(entry[key])
        if not nested:
            yield entry


def module_exists(name: str) -> bool:
    if name.startswith(f"{COLLECTION}."):
        return name.removeprefix(f"{COLLECTION}.") in MODULE_FILES
    if name.startswith("ansible.builtin."):
        short_name = name.removeprefix("ansible.builtin.")
        return any(Path(directory, f"{short_name}.py").is_file() for directory in [*builtin_modules, *builtin_actions])
    return False


def test_finds_the_files_to_check() -> None:
    assert MODULES
    assert MODULE_UTILS
    assert PLAYBOOKS


def test_action_group_lists_the_modules_with_connection_options() -> None:
    group = yaml.safe_load((ROOT / "meta" / "runtime.yml").read_text(encoding="utf-8"))["action_groups"]["vault"]
    connection_modules = {path.stem for path in python_files("plugins/modules") if "connection" in fragments(path)}
    assert set(group) == connection_modules
    assert group == sorted(set(group))


def test_a_playbook_can_also_be_run_by_its_qualified_name() -> None:
    """ansible-playbook finds a playbook in a collection only if its name is a Python identifier, without dashes."""
    assert [path.name for path in PLAYBOOKS if not path.stem.isidentifier()] == ["recover-vault.yml"]


@each_module
def test_module_documents_its_name_and_return_values(module: Path) -> None:
    assert load_yaml_constant(module, "DOCUMENTATION")["module"] == module.stem
    return_values = load_yaml_constant(module, "RETURN")
    assert return_values
    # Ansible would take these keys as the state of the task or of the host.
    assert not set(return_values) & {"unreachable", "failed", "skipped", "finished", "results", "attempts", "retries"}
    for name, value in return_values.items():
        assert {"description", "returned", "type"} <= set(value), name
        assert "sample" in value or "contains" in value, f"{name} has no sample"


@each_module
def test_examples_are_valid_tasks(module: Path) -> None:
    examples = list(tasks(load_yaml_constant(module, "EXAMPLES")))
    used_modules = set()
    for task in examples:
        assert task.get("name"), task
        (name,) = set(task) - set(Task.fattributes) - {"vars"}
        assert module_exists(name), f"{name} does not exist, or is not a fully qualified name"
        used_modules.add(name)
        if name.startswith(f"{COLLECTION}."):
            known_options = get_documented_options(MODULE_FILES[name.rpartition(".")[2]])
            task_options = task[name] or {}
            accepted = set(known_options) | {
                alias for option in known_options.values() for alias in option.get("aliases", [])
            }
            assert set(task_options) <= accepted, f"{name} has no such option"
            missing_options = {option for option, spec in known_options.items() if spec.get("required")} - set(
                task_options
            )
            assert not missing_options, f"{name} needs {missing_options}"
    assert f"{COLLECTION}.{module.stem}" in used_modules


@pytest.mark.slow
def test_module_utils_do_not_import_ansible() -> None:
    """They use relative imports, because the agent loads the package under another name and without Ansible."""
    found = {path: get_top_level_packages(imports(path)) & {"ansible", "ansible_collections"} for path in MODULE_UTILS}
    assert {path: names for path, names in found.items() if names} == {PLUGINS / "module_utils/module.py": {"ansible"}}


ALLOWED_UNDERSCORE_MEMBERS = {
    # Ansible's developer guide documents these for the authors of plugins and modules.
    *("_connection", "_diff", "_execute_module", "_task", "_templar"),
    # Nothing else runs a command with the task's become settings on a host that may have no Python.
    "_low_level_execute_command",
    # This belongs to Python's module os.
    "_exit",
    # These belong to Python's named tuples.
    *("_asdict", "_fields", "_replace"),
}


def find_private_api(path: Path) -> set[str]:
    """Return the private names that a file imports from Ansible, overrides, or uses without defining them."""
    imported, used, defined = set(), set(), set()
    for node in ast.walk(parse(path)):
        if isinstance(node, (ast.Import, ast.ImportFrom)):
            names = [f"{getattr(node, 'module', '')}.{alias.name}".lstrip(".").split(".") for alias in node.names]
            imported.update(part for name in names if name[0] == "ansible" for part in name)
        elif isinstance(node, ast.Attribute):
            (defined if isinstance(node.ctx, ast.Store) and ast.unparse(node.value) == "self" else used).add(node.attr)
        elif isinstance(node, ast.ClassDef):
            defined.update(item.name for item in node.body if isinstance(item, ast.FunctionDef))
            defined.update(ast.unparse(item.targets[0]) for item in node.body if isinstance(item, ast.Assign))
    overridden = defined & {*dir(AnsibleModule), *dir(ActionBase), *dir(LookupBase)}
    found = {name for name in imported | overridden | (used - defined) if re.match("_[a-z]", name, re.IGNORECASE)}
    return found - ALLOWED_UNDERSCORE_MEMBERS


@pytest.mark.slow
def test_plugins_use_only_the_public_api_of_ansible() -> None:
    """module.py is the only file of module_utils that gets Ansible's objects."""
    paths = [*sorted(set(python_files("plugins")) - set(MODULE_UTILS)), PLUGINS / "module_utils/module.py"]
    assert {str(path.relative_to(PLUGINS)): names for path in paths if (names := find_private_api(path))} == {}


@pytest.mark.slow
def test_plugins_run_on_python_3_9() -> None:
    def postpones_annotations(plugin: Path) -> bool:
        statements = [node for node in parse(plugin).body if isinstance(node, ast.ImportFrom)]
        return any(node.module == "__future__" and node.names[0].name == "annotations" for node in statements)

    assert [plugin for plugin in python_files("plugins") if not postpones_annotations(plugin)] == []


@pytest.mark.slow
def test_the_oldest_python_of_a_host_compiles_the_code() -> None:
    """The option feature_version of `ast.parse` misses some newer syntax, such as a bare assignment in an index."""
    if reason := missing_python("3.9"):
        pytest.skip(reason)
    script = "import sys\nfor path in sys.argv[1:]: compile(open(path, 'rb').read(), path, 'exec')"
    command = [python_binary("3.9"), "-I", "-c", script, *MODULES, *MODULE_UTILS]
    assert subprocess.run(command, capture_output=True, text=True, check=False).stderr == ""


@pytest.mark.slow
def test_execution_environment_provides_all_plugin_imports() -> None:
    requirements = (ROOT / "meta" / "ee-requirements.txt").read_text(encoding="utf-8").split()
    # boto3 and requests install botocore and urllib3; ansible-core installs jinja2, markupsafe, packaging and yaml.
    import_names = {"pyOpenSSL": "OpenSSL", "google-cloud-storage": "google", "azure-storage-blob": "azure"}
    requirements += [
        *(ROOT / "meta" / "optional-requirements.txt").read_text(encoding="utf-8").split(),
        "google_crc32c",
    ]
    packages = [re.split(r"[<>=~!]", line)[0] for line in requirements]
    provided_packages = {import_names.get(package, package) for package in packages} | {
        "botocore",
        "urllib3",
        "jinja2",
        "markupsafe",
        "msgpack",  # Only the agent on a node imports it.
        "packaging",
        "yaml",
    }
    required_packages = get_top_level_packages({name for path in python_files("plugins") for name in imports(path)})
    assert required_packages - {"ansible", "ansible_collections"} - set(sys.stdlib_module_names) <= provided_packages


def test_ansible_test_ignores_nothing() -> None:
    assert not list((ROOT / "tests" / "sanity").glob("ignore*"))


def test_each_new_process_is_marked_for_the_sanity_tests_of_ansible_core_2_21() -> None:
    """Only `make test-all` runs those sanity tests."""
    unmarked = []
    for path in MODULE_UTILS:
        lines = path.read_text(encoding="utf-8").splitlines()
        for previous, line in pairwise(lines):
            starts_process = re.search(r"\bsubprocess\.(Popen|run|call|check_call|check_output)\(", line)
            if starts_process and "ansible-bad-function" not in previous + line:
                unmarked.append(f"{path.relative_to(ROOT)}: {line.strip()}")
    assert unmarked == []


def test_files_have_a_license_header() -> None:
    line = b"# SPDX-License-Identifier: GPL-3.0-or-later"
    assert [path for path in python_files("plugins", "tests") if line not in path.read_bytes().splitlines()[:5]] == []


@pytest.mark.parametrize("role", sorted(path.name for path in (ROOT / "roles").iterdir()))
def test_boolean_role_options_use_the_bool_filter(role: str) -> None:
    """`-e NAME=false` passes the string "false", which is truthy."""
    directory = ROOT / "roles" / role
    entries = yaml.safe_load((directory / "meta/argument_specs.yml").read_text())["argument_specs"].values()
    options = {name: option for entry in entries for name, option in entry["options"].items()}
    names = "|".join(name for name, option in options.items() if option["type"] == "bool")
    if not names:
        return
    # Modules convert their own options, so a variable passed directly to a module needs no filter.
    unfiltered_pattern = re.compile(rf"(?<![\w'])(?<!set )({names})\b(?! \| bool\b)")
    # The actions convert the options of a procedure, which a role collects in `__ROLE_variables`.
    variables = "".join(file.read_text() for file in directory.glob("vars/*.yml"))
    procedure_options = "".join(re.findall(rf"(?m)^__{role}_variables:\n((?: .*\n)+)", variables)).splitlines()
    violations = [
        f"{file.relative_to(ROOT)}: {line.strip()}"
        for file in sorted(
            [*directory.glob("tasks/*.yml"), *directory.glob("vars/*.yml"), *directory.glob("templates/*")]
        )
        for line in file.read_text().splitlines()
        if unfiltered_pattern.search(line)
        and not (
            (file.parent.name == "tasks" or line in procedure_options)
            and re.fullmatch(rf' *\w+: "{{{{ ({names}) }}}}"', line)
        )
    ]
    assert violations == []


@pytest.mark.parametrize("path", sorted((ROOT / "playbooks").glob("*_*.yml")), ids=lambda path: path.name)
def test_play_sets_the_linear_strategy(path: Path) -> None:
    """With ANSIBLE_STRATEGY=free, rolling restarts would overlap, and `pause` and `add_host` tasks would fail."""
    for play in yaml.safe_load(path.read_text(encoding="utf-8")):
        if "hosts" in play:
            assert play.get("strategy") == "ansible.builtin.linear", play["name"]


@pytest.mark.parametrize("role", sorted(path.name for path in (ROOT / "roles").iterdir()))
def test_a_role_gathers_the_facts_that_it_reads(role: str) -> None:
    """A play may have `gather_facts: false`."""
    tasks = "".join(file.read_text(encoding="utf-8") for file in (ROOT / "roles" / role / "tasks").glob("*.yml"))
    assert "ansible_facts[" not in tasks or "ansible.builtin.setup:" in tasks


def test_private_variables_are_defined() -> None:
    """The `default` filter hides a misspelled variable."""
    text = "".join(
        file.read_text() for directory in ("roles", "playbooks") for file in (ROOT / directory).rglob("*.yml")
    )
    defined = {*re.findall(r"(__\w+)'?:", text), *re.findall(r"(?:register|_var|results): (__\w+)", text)}
    # __param_target is a label of Prometheus, and __value is a variable of Grafana.
    set_elsewhere = {"__param_target", "__value", "__kit_entry_point"}
    assert set(re.findall(r"\b__[a-z]\w+[a-z]\b", text)) - defined - set_elsewhere == set()


@pytest.mark.slow
def test_loading_the_filters_imports_no_client_library() -> None:
    """A task that uses one filter loads all of them, again for each host."""
    names = [f"ansible_collections.{COLLECTION}.plugins.filter.{path.stem}" for path in python_files("plugins/filter")]
    code = f"import sys, {', '.join(names)}; print(*sys.modules)"
    loaded = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout.split()
    assert {"requests", "hvac", "botocore", "cryptography"} & set(loaded) == set()
