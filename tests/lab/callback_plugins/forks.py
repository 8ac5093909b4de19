# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Make ansible-playbook fork less often in tests, and make each fork cheaper.

Ansible forks for every task on every host, even to skip the task. Each fork copies thousands of memory pages, and then
loads its plugins and compiles its imports again. The demo, the benchmarks and `run_by_playbook` do not use this plugin,
so they run an unmodified Ansible.
"""

from __future__ import annotations

import ast
import gc
import hashlib
import marshal
import os
import sys
from collections.abc import Callable
from contextlib import suppress
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import CodeType
from typing import Any

from ansible._internal._task import TaskContext
from ansible._internal._templating._jinja_bits import AnsibleEnvironment, _TemplateCompileContext
from ansible.errors import AnsibleError
from ansible.executor import module_common
from ansible.executor.process.worker import WorkerProcess
from ansible.executor.task_executor import TaskExecutor
from ansible.executor.task_result import _RawTaskResult
from ansible.module_utils._internal._datatag import _AnsibleTaggedStr
from ansible.module_utils.common.text.converters import to_bytes
from ansible.plugins.callback import CallbackBase
from ansible.utils.collection_loader._collection_finder import _AnsibleCollectionPkgLoaderBase

DOCUMENTATION = """
name: forks
type: aggregate
short_description: Reduce the CPU time of forks
description:
  - Runs skipped tasks, and tasks that only evaluate variables, in the ansible-playbook process. It reports nothing.
  - Caches compiled templates, and the imports of each file in a module's payload, in the virtual environment.
  - With C(LAB_LOCAL_MODULES), the payload of a module omits its module_utils. The module then runs from the checkout.
requirements:
  - Enable it in C(ANSIBLE_CALLBACKS_ENABLED).
"""

_VARIABLE_ACTIONS = {
    f"ansible.builtin.{name}"
    for name in ("assert", "debug", "fail", "include_role", "include_tasks", "set_fact", "validate_argument_spec")
}
_fork_worker = WorkerProcess.start
_compile_module = _AnsibleCollectionPkgLoaderBase.get_code
_parse_module = module_common._compile_module_ast
_compile_jinja = AnsibleEnvironment.compile
_CACHE = Path(sys.prefix, "zip-bytecode")
_SYNTAX_OPTIONS = (
    *(f"{kind}_{end}_string" for kind in ("block", "variable", "comment") for end in ("start", "end")),
    *("line_statement_prefix", "line_comment_prefix", "trim_blocks", "lstrip_blocks"),
    *("newline_sequence", "keep_trailing_newline"),
)


def _start_worker(worker: Any) -> None:
    """Run the worker's task in this process if it neither waits nor touches a host. Otherwise, fork."""
    if not _only_evaluates_variables(worker._task, worker._task_vars):
        _fork_worker(worker)
        return
    # The executor modifies its arguments, and Ansible uses the same task for the next host.
    task = worker._task.copy(exclude_parent=True, exclude_tasks=True)
    task._parent = worker._task._parent
    context = (worker._play_context.copy(), worker._loader, worker._shared_loader_obj, worker._final_q)
    with TaskContext(task):
        result = TaskExecutor(worker._host, task, dict(worker._task_vars), *context, worker._variable_manager).run()
    worker._final_q.send_task_result(
        _RawTaskResult(host=worker._host, task=task, return_data=result, task_fields=task.dump_attrs())
    )


def _only_evaluates_variables(task: Any, variables: dict[str, Any]) -> bool:
    if task.action in _VARIABLE_ACTIONS and not (task.until or task.retries):
        return True
    if task.loop or task.loop_with:
        return False
    try:
        with TaskContext(task):
            return not task._resolve_conditional(task.when, dict(variables))
    except AnsibleError:
        return False  # The fork reports the error.


def load_bytecode(loader: Any, name: str) -> CodeType | None:
    """Return the code of a collection's Python module from __pycache__, which Ansible's own loader ignores."""
    path = loader._source_code_path
    code: CodeType | None = SourceFileLoader(name, path).get_code(name) if path else _compile_module(loader, name)
    return code


def share_tagged_strings() -> None:
    """Make deepcopy share Ansible's strings. They are immutable, and copying them takes most of a role's load time."""
    _AnsibleTaggedStr.__deepcopy__ = lambda text, _memo: text


def _cached(key: object, compute: Callable[[], Any]) -> Any:
    """Return the result of `compute`, from a file if any process has computed it for this key before."""
    file = _CACHE / hashlib.sha256(ascii(key).encode()).hexdigest()
    with suppress(OSError, EOFError, ValueError):
        return marshal.loads(file.read_bytes())  # noqa: S302 - the owner of this directory can change Ansible too
    result = compute()
    with suppress(OSError):
        unfinished = file.with_suffix(f".{os.getpid()}")
        unfinished.write_bytes(marshal.dumps(result))
        unfinished.replace(file)
    return result


def _compile_template(environment: Any, source: Any, *arguments: Any, **options: Any) -> Any:
    """Compile the text of a template or the syntax tree of an expression, which Ansible does at every use."""
    context = _TemplateCompileContext.current(optional=True)
    syntax = [getattr(environment, name) for name in _SYNTAX_OPTIONS]
    key = (source, arguments, options, syntax, context and context.escape_backslashes)
    return _cached(key, lambda: _compile_jinja(environment, source, *arguments, **options))


def _parse_imports(name: str, source: bytes) -> ast.Module:
    """Return a syntax tree with only the imports of a file. Ansible treats a nested import as optional."""

    def list_imports() -> str:
        tree = _parse_module(name, source)
        imports = [node for node in ast.walk(tree) if isinstance(node, (ast.Import, ast.ImportFrom))]
        return "\n".join(("" if node in tree.body else "if True: ") + ast.unparse(node) for node in imports)

    return ast.parse(str(_cached(hashlib.sha256(to_bytes(source)).hexdigest(), list_imports)))


def _only_module(name: str, _qualified_name: str, source: bytes, *_archive: Any) -> Any:
    """Add no dependencies to the payload of the module. Return its metadata, like the original function."""
    return module_common._get_module_metadata(module_common._compile_module_ast(name, source))


class CallbackModule(CallbackBase):  # type: ignore[misc]
    """The callback."""

    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "aggregate"
    CALLBACK_NAME = "forks"
    CALLBACK_NEEDS_ENABLED = True

    def v2_playbook_on_start(self, playbook: Any) -> None:
        """Prepare this process for its forks."""
        WorkerProcess.start = _start_worker
        _AnsibleCollectionPkgLoaderBase.get_code = load_bytecode
        if os.environ.get("LAB_LOCAL_MODULES"):
            module_common.recursive_finder = _only_module
        module_common._compile_module_ast = _parse_imports
        AnsibleEnvironment.compile = _compile_template
        share_tagged_strings()
        # A garbage collection in a fork would copy every memory page that contains an object.
        gc.freeze()
