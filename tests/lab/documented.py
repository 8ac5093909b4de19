# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the commands in the documentation, because a wrong command in a runbook costs time in an incident.

This file finds the commands, and compares their options with the help of the programs. It runs none of them.
"""

from __future__ import annotations

import contextlib
import functools
import io
import itertools
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple
from unittest import mock

import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import cli
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import (
    ENTRY_POINTS,
    SITE_ENTRY_POINTS,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.variables import load_registry

from .binaries import OPENBAO, Program, binary, vault_binary
from .debian import debian_program
from .kubernetes import HELM, KUBECTL

ROOT = Path(__file__).resolve().parents[2]
COLLECTION = "custodes.security_dr."
# In these blocks, every line is a command. In `console` blocks, lines without a prompt are output.
_COMMANDS, _CONSOLE = ("", "bash", "sh"), "console"
_PROMPT = re.compile(r"^\s*[$#] (?=\S)")
_INLINE = re.compile(r"`([^`]+)`")
_SEPARATORS = {"|", "||", "&&", ";", "&"}
_SUBCOMMAND = re.compile(r"[a-z][a-z0-9-]*")
_VARIABLE = re.compile(r"\b[a-z][a-z0-9]*(?:_[a-z0-9]+)+\b")

MODULES_PLAYBOOK = "snapshot.yml"
"""This playbook exists only in the guide to the modules. test_guide_commands.py runs its commands."""

EXTRA_PROGRAMS = {program.name: program for program in (KUBECTL, HELM)}
_RUN_ELSEWHERE = ("ansible-builder", "ansible-vault", "aws")

# Programs that are not compared with their help, and the reason.
UNCHECKED = {
    **dict.fromkeys(("grep", "last", "ls", "mv", "namei", "rm", "tail", "python3"), "standard tool on every host"),
    **dict.fromkeys(("cat", "df", "du", "sha256sum", "ssh-add", "tar", "timedatectl"), "standard tool on every host"),
    **dict.fromkeys(("cd", "export", "source"), "shell builtin"),
    "nft": "needs root, and changes the firewall",
    "age": "test_restore_by_hand.py runs this command",
    **dict.fromkeys(("echo", "mkdir", "printf", "systemd-run", "tee"), "`make test-all` runs these commands"),
    "make": "the Makefile's targets are this project's own tests",
    **dict.fromkeys(("git", "pip", "ansible-galaxy"), "test_guide_commands.py runs the installation"),
    **dict.fromkeys(_RUN_ELSEWHERE, "test_tool_commands.py and test_restore_by_hand.py run these commands"),
}


class MissingProgramError(Exception):
    """A program is not installed on this machine. It is not required."""


class Command(NamedTuple):
    """One command line with its page and line number."""

    page: str
    line: int
    text: str

    def __str__(self) -> str:
        return f"{self.page}:{self.line} {self.text}"


def pages() -> list[Path]:
    """Return all pages that can contain commands for users."""
    manual = [page for page in sorted((ROOT / "docs").rglob("*.md")) if page.parent.name != "development"]
    return [ROOT / "README.md", *manual, *sorted((ROOT / "roles").glob("*/README.md"))]


def commands(text: str, page: str = "") -> list[Command]:
    """Return the commands of a page: those in code blocks, and inline code that begins with a known program."""
    results = []
    prose = []
    lines = iter(enumerate(text.splitlines(), 1))
    block: str | None = None
    for number, line in lines:
        fence = line.strip().removeprefix("```") if line.strip().startswith("```") else None
        prose.append(line if block is None and fence is None else "")
        if fence is not None:
            block = fence if block is None else None
        elif block in _COMMANDS or (block == _CONSOLE and _PROMPT.match(line)):
            command_line = line if block in _COMMANDS else _PROMPT.sub("", line)
            while command_line.endswith("\\"):
                command_line = command_line[:-1] + next(lines, (0, ""))[1].strip()
                prose.append("")
            if _tokenize(command_line):
                results.append(Command(page, number, command_line.strip()))
    text_only = "\n".join(prose)
    for inline in _INLINE.finditer(text_only):
        code = " ".join(inline[1].split())
        if _is_command(code):
            results.append(Command(page, text_only.count("\n", 0, inline.start()) + 1, code))
    return results


def _is_command(code: str) -> bool:
    code = code.removeprefix("sudo ")
    first, _space, rest = code.partition(" ")
    # Inline `custodes detect` only names the command, and `pip …` or `make …` may be ordinary words.
    return bool(rest) and first in (*_CHECKS, *_RUN_ELSEWHERE) and not re.fullmatch(r"custodes \w+", code)


def _tokenize(text: str) -> list[str]:
    # Remove comments first, because their apostrophes are not quotes.
    lexer = shlex.shlex(re.sub(r"(?:^|\s+)#\s.*", "", text), posix=True, punctuation_chars="|&;<>")
    lexer.commenters = ""
    lexer.whitespace_split = True
    return list(lexer)


def _split_pipeline(text: str) -> Iterator[list[str]]:
    """Yield the commands of a pipeline without redirections, sudo and variable assignments."""
    part: list[str] = []
    words = iter([*_tokenize(text), ";"])
    for word in words:
        if word in _SEPARATORS:
            if part:
                yield part
            part = []
        elif word in (">", "<", ">>"):
            next(words, None)
        elif part or (word != "sudo" and not re.fullmatch(r"[A-Z_]+=.*", word)):
            part.append(word)


def programs(text: str) -> list[str]:
    """Return the programs that a command line starts."""
    return [name for name, *_arguments in _split_pipeline(text)]


def problems(text: str) -> list[str]:
    """Return the problems of a command line, empty if all of its programs accept it.

    Raises MissingProgramError if a program is not installed here.
    """
    errors = []
    for name, *arguments in _split_pipeline(text):
        check = _CHECKS.get(name)
        if check:
            errors += [f"{name}: {problem}" for problem in check(arguments)]
        elif name not in UNCHECKED:
            errors.append(f"{name}: no test knows this program: add it to _CHECKS or UNCHECKED in lab/documented.py")
    return errors


@functools.cache
def _run(*command: str) -> tuple[int, str]:
    environment = {**os.environ, "LC_ALL": "C.UTF-8", "NO_COLOR": "1", "ANSIBLE_NOCOLOR": "1", "PAGER": "cat"}
    # A Go program that only prints its help needs no garbage collection.
    environment |= {"GOGC": "off", "GOMAXPROCS": "1"}
    result = subprocess.run(
        command, cwd=ROOT, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
    )
    return result.returncode, result.stdout + result.stderr


def _ansible(name: str) -> str:
    return str(Path(sys.executable).with_name(name))


def _check_playbook(arguments: Sequence[str]) -> Iterator[str]:
    """Check the playbook, options and tags with ansible-playbook. Check that the playbook knows each variable."""
    yield from _check_playbook_options(arguments)
    if MODULES_PLAYBOOK in arguments:
        return
    playbooks = [
        f"playbooks/{argument.removeprefix(COLLECTION)}.yml"
        for argument in arguments
        if argument.startswith(COLLECTION)
    ]
    playbooks += [
        f"playbooks/{entry.playbook}.yml" for entry in (*ENTRY_POINTS, *SITE_ENTRY_POINTS) if entry.file in arguments
    ]
    playbooks += [str(file.relative_to(ROOT)) for file in ROOT.glob("docs/examples/*/*.yml") if file.name in arguments]
    if not playbooks:
        yield "no playbook is named by its qualified name, or by its name in a recovery kit or an example"
    broken = [output for playbook in playbooks for code, output in [_list_tags(playbook)] if code]
    if broken:
        yield from broken
        return
    known = {name for playbook in playbooks for name in _variables(playbook)}
    yield from (
        f"the variable {name} does not exist in {playbooks}"
        for name in _extra_var_names(arguments)
        if name not in known
    )
    tags = {tag for playbook in playbooks for tag in _tags(playbook)}
    yield from (f"the tag {tag} does not exist in {playbooks}" for tag in _named_tags(arguments) if tag not in tags)


def _check_playbook_options(arguments: Sequence[str]) -> Iterator[str]:
    """Check options with the parser of ansible-playbook in this process, which is faster than starting it."""
    # The import requires a UTF-8 locale.
    with mock.patch.dict(os.environ, {"LC_ALL": "C.UTF-8"}):
        from ansible.cli.playbook import PlaybookCLI
    output = io.StringIO()
    program = PlaybookCLI(["ansible-playbook", *arguments])
    program.init_parser()
    with contextlib.redirect_stderr(output), contextlib.redirect_stdout(output):
        try:
            program.parser.parse_args(arguments)
        except SystemExit as end:
            if end.code not in (0, None):
                yield output.getvalue().strip()


@functools.cache
def _list_all_tags() -> dict[str, str]:
    """Return the output of --list-tags for every playbook, empty if one of them is invalid."""
    names = [f"playbooks/{path.name}" for path in sorted((ROOT / "playbooks").glob("*.yml"))]
    code, output = _run(_ansible("ansible-playbook"), "--list-tags", *names)
    parts = re.split(r"^playbook: (.+)$", output, flags=re.MULTILINE)
    return {} if code else dict(zip(parts[1::2], parts[2::2], strict=True))


def _list_tags(playbook: str) -> tuple[int, str]:
    """Return the exit code and output of ansible-playbook --list-tags, which loads the whole playbook."""
    outputs = _list_all_tags()
    return (
        (0, outputs[playbook]) if playbook in outputs else _run(_ansible("ansible-playbook"), "--list-tags", playbook)
    )


@functools.cache
def _variables(playbook: str) -> frozenset[str]:
    """Return the variables of a playbook, its imported playbooks, and all roles that these use."""
    text = (ROOT / playbook).read_text()
    known = set(_VARIABLE.findall(text))
    if (name := Path(playbook).stem) in (registry := load_registry()).playbooks:
        known.update(registry.list_read_by(name))
    for imported in re.findall(r"import_playbook: (?:\S*\.)?([\w-]+\.yml)", text):
        known |= _variables(f"playbooks/{imported}")
    roles = list(re.findall(rf"{re.escape(COLLECTION)}(\w+)", text))
    visited_roles: set[str] = set()
    while roles:
        directory = ROOT / "roles" / roles.pop()
        if directory.name not in visited_roles and (specs := directory / "meta" / "argument_specs.yml").exists():
            visited_roles.add(directory.name)
            for spec in yaml.safe_load(specs.read_text())["argument_specs"].values():
                known |= set(spec.get("options", {}))
            tasks_text = "".join(file.read_text() for file in (directory / "tasks").glob("*.yml"))
            roles += re.findall(rf"name: {re.escape(COLLECTION)}(\w+)", tasks_text)
    return frozenset(known)


@functools.cache
def _tags(playbook: str) -> frozenset[str]:
    _code, output = _list_tags(playbook)
    return frozenset(tag for tags in re.findall(r"TAGS: \[(.*)\]", output) for tag in re.split(r",\s*", tags))


def _values(arguments: Sequence[str], *flags: str) -> Iterator[str]:
    for flag, value in zip(arguments, [*arguments[1:], ""]):
        if flag in flags:
            yield value


def _extra_var_names(arguments: Sequence[str]) -> Iterator[str]:
    for value in _values(arguments, "-e", "--extra-vars"):
        if not value.startswith("@"):
            yield from _names(value)


def _names(value: str) -> list[str]:
    """Return the names in `name=value name=value` or in a JSON object."""
    return (
        list(json.loads(value))
        if value.startswith("{")
        else [argument.partition("=")[0] for argument in shlex.split(value)]
    )


def _named_tags(arguments: Sequence[str]) -> Iterator[str]:
    for value in _values(arguments, "--tags", "-t", "--skip-tags"):
        yield from value.split(",")


@functools.cache
def _modules_in_pages() -> frozenset[str]:
    """Return the modules of all ad hoc commands, so that ansible-doc starts only once for them."""
    pattern = re.compile(r"\bansible .*? -m ([\w.]+)")
    return frozenset(module for page in pages() for module in pattern.findall(page.read_text()))


def _read_module_docs(*modules: str) -> dict[str, Any]:
    """Return the documentation of those modules that exist."""
    code, output = _run(_ansible("ansible-doc"), "--json", *modules)
    start = output.find("{")
    return json.JSONDecoder().raw_decode(output, start)[0] if code == 0 and start >= 0 else {}


def _check_adhoc(arguments: Sequence[str]) -> Iterator[str]:
    """Check `ansible HOSTS -m MODULE -a OPTIONS`: the module and its options, with ansible-doc."""
    for module in _values(arguments, "-m", "--module-name"):
        documented = _read_module_docs(*sorted({module, *_modules_in_pages()}))
        if module not in documented:
            yield f"no module {module}, or ansible-doc cannot read the documentation of a module"
            continue
        options = documented[module]["doc"].get("options", {})
        known = {name for option, spec in options.items() for name in (option, *spec.get("aliases", ()))}
        for value in _values(arguments, "-a", "--args"):
            passed_options = set(_names(value))
            required = {name for name, spec in options.items() if spec.get("required")}
            yield from (f"{module} has no option {name}" for name in passed_options - known)
            yield from (f"{module} needs {name}" for name in required - passed_options)


def _check_doc(arguments: Sequence[str]) -> Iterator[str]:
    code, output = _run(_ansible("ansible-doc"), *arguments)
    # ansible-core 2.22 warns about a collection of its own.
    output = "\n".join(line for line in output.splitlines() if "ansible/_protomatter" not in line)
    # ansible-doc exits with 0 even if it finds nothing.
    if code or "[WARNING]" in output or arguments[-1] not in output:
        yield f"nothing on {arguments[-1]}: {output.strip()}"


def _check_agent(arguments: Sequence[str]) -> Iterator[str]:
    """Check options with the parser of the agent."""
    output = io.StringIO()
    with contextlib.redirect_stderr(output), contextlib.redirect_stdout(output):
        try:
            cli._parse_args(arguments)
        except SystemExit as end:
            if end.code not in (0, None):
                yield output.getvalue().strip()


def _make_subcommand_check(program: Callable[[], str], help_flag: str) -> Callable[[Sequence[str]], Iterator[str]]:
    """Return a check for programs with subcommands whose help begins with "usage: PROGRAM SUBCOMMAND"."""

    def check(arguments: Sequence[str]) -> Iterator[str]:
        path = program()
        words = [argument for argument in arguments if not argument.startswith("-")]
        asks_for_help = help_flag in arguments
        # Each attempt starts the program, so skip paths, values and placeholders, which are never subcommands.
        candidates = list(itertools.takewhile(_SUBCOMMAND.fullmatch, words))
        for length in range(len(candidates), -1, -1):
            _code, output = _run(path, *words[:length], help_flag)
            usage = " ".join([Path(path).name, *words[:length]])
            match = re.search(rf"^usage: {re.escape(usage)}(?: |$)(.*)", output, re.IGNORECASE | re.MULTILINE)
            if match:
                break
        else:
            yield f"it has no help: {output.strip()}"
            return
        if re.search(r"<(?:sub)?command>", match[1]) and not (asks_for_help and length == len(words)):
            yield f"{usage} has no sub-command {words[length] if length < len(words) else 'here, and needs one'}"
        flags = [argument for argument in arguments if argument != help_flag]
        yield from _unknown_flags(flags, output + _run(path, help_flag)[1])

    return check


def _unknown_flags(arguments: Sequence[str], help_text: str, *, clustered: bool = False) -> Iterator[str]:
    """Yield flags that are not in the help. Set `clustered` if the program accepts -ab for -a -b."""
    known = set(re.findall(r"(?<![\w-])--?[A-Za-z0-9](?:[\w.-]*\w)?", help_text.replace("--[no-]", "--")))
    for argument in arguments:
        flag = argument.partition("=")[0]
        if not flag.startswith("-") or flag in known or not flag.strip("-"):
            continue
        letters = {f"-{letter}" for letter in flag[1:]}
        if not clustered or flag.startswith("--") or not letters <= known:
            yield f"no option {flag}"


def _make_help_check(name: str, *help_words: str) -> Callable[[Sequence[str]], Iterator[str]]:
    """Return a check for programs with one help page for all options."""

    def check(arguments: Sequence[str]) -> Iterator[str]:
        _code, help_text = _run(_require_program(name), *help_words)
        yield from _unknown_flags(arguments, help_text, clustered=True)
        verb = next((argument for argument in arguments if not argument.startswith("-")), "")
        if name == "systemctl" and not re.search(rf"^  {re.escape(verb)}\b", help_text, re.MULTILINE):
            yield f"no command {verb}"

    return check


def _make_cobra_check(program: Program) -> Callable[[Sequence[str]], Iterator[str]]:
    """Return a check for programs that parse the subcommand and all options before they print the help."""

    def check(arguments: Sequence[str]) -> Iterator[str]:
        code, output = _run(str(binary(program)), *arguments, "--help")
        if code:
            yield output.strip()

    return check


def _check_openssl(arguments: Sequence[str]) -> Iterator[str]:
    code, help_text = _run(_require_program("openssl"), arguments[0], "-help")
    if code or f"Usage: {arguments[0]}" not in help_text:
        yield f"no command {arguments[0]}"
    else:
        yield from _unknown_flags(arguments[1:], help_text)


def _require_program(name: str) -> str:
    path = shutil.which(name)
    if not path:
        raise MissingProgramError(f"{name} is not installed on this machine, so the command was not checked")
    return path


_CHECKS: dict[str, Callable[[Sequence[str]], Iterator[str]]] = {
    "ansible-playbook": _check_playbook,
    "ansible": _check_adhoc,
    "ansible-doc": _check_doc,
    "custodes": _check_agent,
    "vault": _make_subcommand_check(lambda: str(vault_binary()), "-help"),
    "bao": _make_subcommand_check(lambda: str(binary(OPENBAO)), "-help"),
    **{name: _make_cobra_check(program) for name, program in EXTRA_PROGRAMS.items()},
    "promtool": _make_subcommand_check(lambda: str(debian_program("prometheus", "promtool")), "--help"),
    "amtool": _make_subcommand_check(lambda: str(debian_program("prometheus-alertmanager", "amtool")), "--help"),
    "molecule": _make_subcommand_check(lambda: _ansible("molecule"), "--help"),
    "systemctl": _make_help_check("systemctl", "--help"),
    "journalctl": _make_help_check("journalctl", "--help"),
    "curl": _make_help_check("curl", "--help", "all"),
    "openssl": _check_openssl,
}
