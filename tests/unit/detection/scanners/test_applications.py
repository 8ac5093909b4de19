# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Shells of application servers, and of the tools that use the same runtimes."""

from __future__ import annotations

import shlex

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import processes
from unit.detection.proc_tree import ID, Tree


@pytest.fixture
def tree(tmp_path):
    tree = Tree(tmp_path / "proc")
    tree.socket("tcp6", ("::", 8080), 500)
    tree.socket("tcp", ("10.0.0.1", 40000), 501, peer=("10.0.0.2", 443))
    tree.process(70, "sh", "/usr/bin/dash", ["sh", "-c", "wget x"], ppid=61)
    return tree


def add(tree, pid, text, **options):
    """Add a process. The text is its command line, or "PROGRAM as TITLE"."""
    program, _as, title = text.partition(" as ")
    command = shlex.split(program)
    return tree.process(pid, "x", f"/usr/bin/{command[0]}", [title, "", ""] if title else command, **options)


def is_reported(tree):
    findings = processes.scan(tree.proc(), processes.Options.from_config({})).findings
    return any(one.rule == "process.server_shell" for one in findings)


@pytest.mark.parametrize(
    "text",
    [
        "node /srv/gradle/server.js --name npm",
        "node-20 /app/node_modules/.pnpm/a/index.js",
        "node as shop",
        "bun run a.ts",
        "deno run -A a.ts",
        "java -jar shop.jar",
        "java -cp /opt/gradle-api.jar org.apache.catalina.startup.Bootstrap",
        "python3.11 -m flask run",
        "ruby3.1 bin/rails server",
        "dotnet Shop.dll",
    ],
)
@pytest.mark.parametrize(("inode", "listens"), [(500, True), (501, False)])
def test_runtime_is_a_server_if_it_listens(tree, text, inode, listens):
    add(tree, 61, text, sockets=[inode])
    assert is_reported(tree) == listens


@pytest.mark.parametrize(
    "text",
    ["node as next-server (v15)", "python3 /opt/bin/gunicorn a:b", "python3 as gunicorn: worker", "ruby as puma 6.4"],
)
def test_well_known_server_needs_no_tcp_port(tree, text):
    add(tree, 61, text)
    assert is_reported(tree)


@pytest.mark.parametrize(
    "text",
    [
        "node as npm run build",
        "node as PM2 v5.3.0: God Daemon (/root/.pm2)",
        "node .yarn/releases/yarn-4.1.0.cjs",
        "node /app/node_modules/.bin/vite",
        "node /home/a/.vscode-server/bin/1/out/server-main.js",
        "java --add-opens a/b=c -cp a.jar org.gradle.launcher.daemon.bootstrap.GradleDaemon",
        "java -classpath a.jar org.codehaus.plexus.classworlds.launcher.Launcher",
        "java -jar /usr/share/java/jenkins.war",
        "java -jar agent.jar",
        "python3 /usr/bin/supervisord",
        "python3 /root/.ansible/AnsiballZ_command.py",
        "dotnet exec /sdk/MSBuild.dll",
        "sshd -D",
    ],
)
def test_tool_that_listens_is_not_a_server(tree, text):
    add(tree, 61, text, sockets=[500])
    assert not is_reported(tree)


@pytest.mark.parametrize(
    ("parent", "environment", "is_worker"),
    [("node a.js", "", True), ("node as PM2 v5: God", "NODE_UNIQUE_ID=1\0", True), ("node as PM2 v5: God", "", False)],
)
def test_worker_of_a_parent_with_the_port(tree, parent, environment, is_worker):
    add(tree, 60, parent, sockets=[500])
    worker = add(tree, 61, "node as node /srv/a.js", ppid=60)
    (worker / "environ").write_text(environment)
    assert is_reported(tree) == is_worker


def test_server_in_a_container(tree):
    add(tree, 61, "node a.js", sockets=[600], net=2, cgroup=f"/docker/{ID}")
    tree.socket("tcp", ("0.0.0.0", 3000), 600, net="61/net")
    assert is_reported(tree)
