# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the HTML site in build/docs, with the tools that also check the artefact."""

from __future__ import annotations

import hashlib
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from lab.cache import cache_directory, locked
from tools.checkout import (
    ROOT,
    collect_garbage_rarely,
    copy_checkout,
    create_venv,
    files,
    find_runbook_pointers,
    list_private_plugins,
    read_galaxy,
)

COLLECTION = "custodes.security_dr"
OUTPUT = ROOT / "build" / "docs"
LOCK = ROOT / "tests" / "docs.requirements.lock"
VENV = ROOT / ".venv" / "docs"

TOP_LEVEL_PAGES = ("README.md", "CHANGELOG.md", "SECURITY.md", "CONTRIBUTING.md", "CODE_OF_CONDUCT.md", "LICENSE")
TEST_PAGES = ("tests/README.md", "tests/benchmarks/README.md")
MENU = {
    "Guides": ("Quick start </README>", "guides/*", "examples/rollout/README"),
    "Runbooks": ("By symptom and by alert <runbooks/README>", "runbooks/disasters/*"),
    "Reference": ("/playbooks/README", "Options of modules and roles </collection/index>", "reference/*"),
    "Project": ("Release notes </CHANGELOG>", "/SECURITY", "/CONTRIBUTING", "development/*", "/CODE_OF_CONDUCT"),
}
SETTINGS = {
    "project": COLLECTION,
    "root_doc": "docs/README",
    "extensions": ["myst_parser", "sphinx_antsibull_ext"],
    "myst_heading_anchors": 4,
    "highlight_language": "text",
    "smartquotes": False,
    "html_theme": "furo",
    "html_static_path": ["docs/docsite/site.css"],
    "html_css_files": ["site.css"],
    "html_copy_source": False,
    "html_show_copyright": False,
    # Summaries need requests, which a browser refuses for a site on the local disk.
    "html_show_search_summary": False,
}
EXTERNAL_LABELS = {
    "action_plugins": "plugins/action.html",
    "ansible_configuration_settings": "reference_appendices/config.html",
    "callback_plugins": "plugins/callback.html",
    "common_return_values": "reference_appendices/common_return_values.html",
}
"""Labels in the documentation of Ansible that the generated pages refer to."""


def install() -> None:
    """Install the tools into a separate environment, unless it is up to date with the lock file."""
    stamp = VENV / "installed.lock"
    with locked("docs-tools"):
        if stamp.is_file() and stamp.read_bytes() == LOCK.read_bytes():
            return
        print("docs: installing the packages of tests/docs.requirements.lock", flush=True)
        shutil.rmtree(VENV, ignore_errors=True)
        create_venv(VENV, LOCK)
        collect_garbage_rarely(next(VENV.glob("lib/*/site-packages")))
        shutil.copyfile(LOCK, stamp)


def environment(collections: Path) -> dict[str, str]:
    """Return environment variables that make the tools load collections from only one directory."""
    return {
        **{name: value for name, value in os.environ.items() if name != "PYTHONPATH"},
        "PATH": f"{VENV / 'bin'}{os.pathsep}{os.environ.get('PATH', os.defpath)}",
        "ANSIBLE_COLLECTIONS_PATH": str(collections),
        "ANSIBLE_HOME": str(ROOT / ".venv" / "ansible-home"),
        "LC_ALL": "C.UTF-8",
    }


def _build_site(command: list[str], pages: Path, env: dict[str, str]) -> None:
    """Put the site into OUTPUT. Sphinx takes a minute, so the cache keeps the site of the last pages."""
    sources = [(str(file.relative_to(pages)), file.read_bytes()) for file in sorted(pages.rglob("*")) if file.is_file()]
    digest = hashlib.sha256(repr((command, sources, LOCK.read_bytes())).encode()).hexdigest()[:16]
    site = cache_directory() / "docs" / digest
    with locked("docs"):
        if not site.exists():
            unfinished = site.with_name("unfinished")
            shutil.rmtree(site.parent, ignore_errors=True)
            subprocess.run([*command, str(pages), str(unfinished)], cwd=pages.parent, env=env, check=True)
            unfinished.rename(site)
        shutil.rmtree(OUTPUT, ignore_errors=True)
        shutil.copytree(site, OUTPUT)


def _copy_pages(pages: Path) -> None:
    """Copy the Markdown pages in the layout of the repository, so that the same links work in both places."""
    for name in files():
        if (
            name.parts[0] in ("docs", "manifests", "playbooks")
            or name.match("roles/*/README.md")
            or str(name) in TEST_PAGES
            or name.match("roles/*/meta/argument_specs.yml")
            or str(name) in TOP_LEVEL_PAGES
        ):
            (pages / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(ROOT / name, pages / name)
    for page in pages.rglob("*.md"):
        # Pygments takes HCL for Terraform, and cannot read Vault's policies.
        page.write_text(page.read_text().replace("```hcl", "```text"))
    test_pages = [pages / name for name in TEST_PAGES]
    for page in [*pages.glob("docs/runbooks/alerts/*.md"), *pages.glob("roles/*/README.md"), *test_pages]:
        # An index links to these pages. They would make the menu too long.
        page.write_text(f"---\norphan: true\n---\n{page.read_text()}")
    for pointer, runbook in find_runbook_pointers().items():
        redirect = f"myst: {{html_meta: {{http-equiv=refresh: 0; url={runbook.stem}.html}}}}"
        front_matter = f"---\norphan: true\nnosearch: true\n{redirect}\n---\n"
        (pages / pointer.relative_to(ROOT)).write_text(front_matter + pointer.read_text())
    with (pages / "docs" / "README.md").open("a") as start_page:
        for caption, entries in MENU.items():
            lines = ["", "```{toctree}", ":hidden:", ":glob:", f":caption: {caption}", "", *entries, "```", ""]
            start_page.write("\n".join(lines))


def copy_public_collection(collections: Path) -> Path:
    """Copy the checkout without its private plugins, because antsibull-docs writes a page for every plugin."""
    collection = collections / "ansible_collections" / COLLECTION.replace(".", "/")
    copy_checkout(collection)
    for file in list_private_plugins(collection):
        file.unlink()
    return collection


def _generate_reference(directory: Path, env: dict[str, str]) -> None:
    """Write the pages of the modules, filters and roles."""
    directory.mkdir(mode=0o755)
    config = f"--config-file={ROOT}/docs/docsite/antsibull-docs.cfg"
    generate = ["antsibull-docs", config, "collection", "--use-current", "--squash-hierarchy", "--fail-on-error"]
    subprocess.run([*generate, "--no-breadcrumbs", "--dest-dir", ".", COLLECTION], cwd=directory, env=env, check=True)
    links = [
        f".. _{label}:\n\n{label.replace('_', ' ').capitalize()}\n{'-' * len(label)}\n\n"
        f"See https://docs.ansible.com/ansible/latest/{page}\n"
        for label, page in EXTERNAL_LABELS.items()
    ]
    title = "Ansible's own documentation"
    (directory / "ansible.rst").write_text("\n".join([":orphan:", "", title, "=" * len(title), "", *links]))


def main() -> None:
    """Build the site. Raises subprocess.CalledProcessError for any warning, such as a broken link."""
    install()
    with tempfile.TemporaryDirectory(prefix="custodes-docs-") as directory:
        pages, collections = Path(directory, "pages"), Path(directory, "collections")
        env = environment(collections)
        copy_public_collection(collections)
        _copy_pages(pages)
        _generate_reference(pages / "collection", env)
        # Do not use the conf.py from antsibull-docs, because it downloads link inventories from other sites.
        settings = {**SETTINGS, "html_title": f"{COLLECTION} {read_galaxy()['version']}"}
        (pages / "conf.py").write_text("".join(f"{name} = {value!r}\n" for name, value in settings.items()))
        _build_site(["sphinx-build", "-q", "-W", "--keep-going", "--doctree-dir=doctrees"], pages, env)
    (OUTPUT / "index.html").write_text('<meta http-equiv="refresh" content="0; url=docs/README.html">\n')
    print(f"docs: open {(OUTPUT / 'index.html').relative_to(ROOT)} in a browser")


if __name__ == "__main__":
    try:
        main()
    except subprocess.CalledProcessError as error:
        sys.exit(f"docs: {Path(error.cmd[0]).name} failed. See its output above.")
