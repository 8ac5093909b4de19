# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Make Ansible reuse what it otherwise computes again for every run or task: YAML, templates, plugins and bytecode.

`install` replaces private functions of the ansible-core version in the lock file. tests/integration/test_lab_forks.py
compares the result with an unmodified Ansible.
"""

from __future__ import annotations

import ast
import copy
import hashlib
import marshal
import os
import pickle
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import CodeType, FunctionType, SimpleNamespace
from typing import Any

from ansible._internal._datatag._tags import SourceWasEncrypted, TrustedAsTemplate
from ansible._internal._templating._engine import TemplateEngine
from ansible._internal._templating._jinja_bits import AnsibleEnvironment, _TemplateCompileContext
from ansible.executor import module_common
from ansible.module_utils._internal._datatag import _AnsibleTaggedStr
from ansible.module_utils.common.text.converters import to_bytes
from ansible.parsing import dataloader
from ansible.plugins.loader import Jinja2Loader, PluginLoader
from ansible.utils.collection_loader._collection_finder import _AnsibleCollectionPkgLoaderBase

_DIRECTORY = Path(sys.prefix, "zip-bytecode")
_SOURCE_DIRECTORIES = [Path(__file__).resolve().parents[2] / name for name in ("molecule", "playbooks", "roles")]
_SYNTAX_OPTIONS = (
    *(f"{kind}_{end}_string" for kind in ("block", "variable", "comment") for end in ("start", "end")),
    *("line_statement_prefix", "line_comment_prefix", "trim_blocks", "lstrip_blocks"),
    *("newline_sequence", "keep_trailing_newline"),
)
_compile_module = _AnsibleCollectionPkgLoaderBase.get_code
_parse_module = module_common._compile_module_ast
_parse_yaml = dataloader.from_yaml
_compile_jinja = AnsibleEnvironment.compile
_find_plugin = PluginLoader.find_plugin_with_context
_load_jinja_plugin = Jinja2Loader.get_with_context
_found_plugins: dict[object, Any] = {}


@cache
def install() -> None:
    """Install the caches in this process, once."""
    _AnsibleCollectionPkgLoaderBase.get_code = _load_bytecode
    module_common._compile_module_ast = parse_imports
    AnsibleEnvironment.compile = _compile_template
    TemplateEngine._compile_template = _share_between_engines(TemplateEngine._compile_template)
    TemplateEngine._compile_expression = _share_between_engines(TemplateEngine._compile_expression)
    PluginLoader.find_plugin_with_context = _find_plugin_once
    Jinja2Loader.get_with_context = _load_jinja_plugin_once
    dataloader.from_yaml = parse_yaml
    share_strings()


def share_strings() -> None:
    """Make copies of loaded YAML share their immutable strings. Copying them takes half of a role's load time."""
    _AnsibleTaggedStr.__deepcopy__ = lambda text, _memo: text
    dataloader.copy = SimpleNamespace(deepcopy=_copy_containers)


def _copy_containers(value: Any) -> Any:
    if not isinstance(value, (dict, list)):
        return value
    result = copy.copy(value)
    for key, item in value.items() if isinstance(value, dict) else enumerate(value):
        result[key] = _copy_containers(item)
    return result


def _load_bytecode(loader: Any, name: str) -> CodeType | None:
    """Return the code of a collection's Python module from __pycache__, which Ansible's own loader ignores."""
    path = loader._source_code_path
    code: CodeType | None = SourceFileLoader(name, path).get_code(name) if path else _compile_module(loader, name)
    return code


def _is_in_collection(name: str) -> bool:
    """Return whether the name is in ansible.builtin or this collection. A short name depends on the loaded roles."""
    return name.startswith(("ansible.builtin.", "custodes.security_dr."))


def _find_plugin_once(loader: Any, name: str, *arguments: Any, **options: Any) -> Any:
    if not _is_in_collection(name):
        return _find_plugin(loader, name, *arguments, **options)
    key = (loader.subdir, name, repr((arguments, options)))
    if key not in _found_plugins:
        _found_plugins[key] = _find_plugin(loader, name, *arguments, **options)
    return copy.copy(_found_plugins[key])


def _load_jinja_plugin_once(loader: Any, name: str, *arguments: Any, **options: Any) -> Any:
    if arguments or options or not _is_in_collection(name):
        return _load_jinja_plugin(loader, name, *arguments, **options)
    key = (loader.subdir, name)
    if key not in _found_plugins:
        _found_plugins[key] = _load_jinja_plugin(loader, name)
    return _found_plugins[key]


def _share_between_engines(compile_source: Callable[..., Any]) -> Callable[..., Any]:
    """Return a method that compiles each template once per process. Ansible creates several engines for each task."""
    compiled: dict[object, Any] = {}

    def compile_once(engine: Any, source: str, options: Any) -> Any:
        # An engine with its own environment may have its own search path.
        if engine._environment:
            return compile_source(engine, source, options)
        key = (source, options.escape_backslashes, options.overrides, engine.basedir)
        if key in compiled:
            return compiled[key]
        engine._environment = _create_environment(engine.basedir)
        try:
            result = compile_source(engine, source, options)
        finally:
            engine._environment = None
        # After a syntax error, the result is a function that reports the error to this engine.
        if not isinstance(result, FunctionType):
            compiled[key] = result
        return result

    return compile_once


@cache
def _create_environment(basedir: str) -> Any:
    return AnsibleEnvironment(ansible_basedir=basedir)


def _cached(key: object, compute: Callable[[], Any]) -> Any:
    """Return the result of `compute`, from a file if any process has computed it for this key before."""
    file = _DIRECTORY / hashlib.sha256(ascii(key).encode()).hexdigest()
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


def parse_yaml(data: str, file_name: str | None = None, **options: Any) -> Any:
    """Parse YAML like Ansible. Cache only the collection's unencrypted files, as others may contain secrets."""
    is_ours = file_name and any(map(Path(file_name).resolve().is_relative_to, _SOURCE_DIRECTORIES))
    if not is_ours or SourceWasEncrypted.is_tagged_on(data):
        return _parse_yaml(data, file_name, **options)
    key = (data, file_name, options, TrustedAsTemplate.is_tagged_on(data))
    pickled = _cached(key, lambda: pickle.dumps(_parse_yaml(data, file_name, **options)))
    return pickle.loads(pickled)  # noqa: S301 - the owner of the cache can change Ansible too


def parse_imports(name: str, source: bytes) -> ast.Module:
    """Return a syntax tree with only the imports of a file. Ansible treats a nested import as optional."""

    def list_imports() -> str:
        tree = _parse_module(name, source)
        imports = [node for node in ast.walk(tree) if isinstance(node, (ast.Import, ast.ImportFrom))]
        return "\n".join(("" if node in tree.body else "if True: ") + ast.unparse(node) for node in imports)

    return ast.parse(str(_cached(hashlib.sha256(to_bytes(source)).hexdigest(), list_imports)))
