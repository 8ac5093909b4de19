# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the recipes for a new store and a new detection rule. See docs/development/extend.md."""

from __future__ import annotations

import importlib
import shutil
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import Redactor
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners.places import PLACES
from ansible_collections.custodes.security_dr.plugins.module_utils.services.config import SECRET_OPTIONS
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.base import TYPES
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.credentials import CREDENTIALS
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import STORES_SPEC

SECRETS = sorted(name for name, option in STORES_SPEC["stores"]["options"].items() if option.get("no_log"))

MODULE_UTILS = Path(__file__).resolve().parents[2] / "plugins/module_utils"
BOX_SOURCE = """
from .options import BUCKET, PREFIX, SDK_OPTIONS, SECRET, TEXT
from .sdk import SdkStore


class BoxStore(SdkStore):
    kind = "box"
    scheme = "bx"
    url_forms = (rf"bx://{BUCKET}{PREFIX}",)
    default_server = "https://box.invalid"
    option_specs = {"bucket": TEXT, "shelf": TEXT, **SDK_OPTIONS, "box_password": SECRET, "box_token": SECRET}
    required_options = ("bucket",)
    backup_only_options = ("shelf",)
    questions = ("box_password",)
    temporary_credentials = ("box_token",)
    key_variables = {"BOX_PASSWORD": "box_password"}
    lock_feature = "a padlock"

    def __init__(self, options):
        super().__init__(options, f"bx://{options['bucket']}")


# The tests send no request.
BoxStore.__abstractmethods__ = frozenset()
"""
BOX = {"type": "box", "bucket": "b", "prefix": "prod"}
Load = Callable[[str], Any]


def replace_in_file(path: Path, old: str, new: str) -> None:
    text = path.read_text()
    assert text.count(old) == 1
    path.write_text(text.replace(old, new))


@pytest.fixture(scope="module")
def load(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Load]:
    """Follow the recipe in a copy of the code, and return a function that imports a module of that copy."""
    root = tmp_path_factory.mktemp("recipe") / "with_box"
    shutil.copytree(MODULE_UTILS, root, ignore=shutil.ignore_patterns("__pycache__"))
    (root / "vault/stores/box.py").write_text(BOX_SOURCE)
    replace_in_file(root / "vault/stores/__init__.py", "from .encrypted", "from .box import BoxStore\nfrom .encrypted")
    replace_in_file(root / "vault/stores/__init__.py", "GcsStore, ", "GcsStore, BoxStore, ")
    replace_in_file(root / "base/hiding/secret_patterns.py", '"sas_token"', '"sas_token", "box_password", "box_token"')
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(root.parent)
        yield lambda name: importlib.import_module(f"{root.name}.{name}")
    for name in [name for name in sys.modules if name.partition(".")[0] == root.name]:
        del sys.modules[name]


@pytest.mark.slow
def read(load, value):
    return load("vault.stores.spec").read_stores(value)[0]


class TestNewStore:
    def test_opens_from_its_url(self, load: Load) -> None:
        store = load("vault.stores").open_store(read(load, "bx://b/prod?shelf=top&max_mib_per_second=1"))
        assert store.options == {"bucket": "b", "prefix": "prod", "shelf": "top", "max_mib_per_second": 1}

    @pytest.mark.parametrize(
        ("store", "advice"),
        [({"type": "box"}, "missing bucket"), ({"bucket": "b"}, "bx://BUCKET"), ("ftp://b", "bx://BUCKET/PREFIX")],
    )
    def test_is_part_of_the_advice(self, load: Load, store: object, advice: str) -> None:
        with pytest.raises(load("base.errors").StoreError, match=advice):
            load("vault.stores").open_store(read(load, store))

    def test_is_an_option_of_the_modules(self, load: Load) -> None:
        options = load("vault.stores.spec").STORES_SPEC["stores"]["options"]
        assert "box" in options["type"]["choices"]
        assert options["box_password"]["no_log"]

    def test_has_an_identity_and_needs_its_sdk(self, load: Load) -> None:
        store = load("vault.stores.spec").StoreSpec({**BOX, "endpoint_url": "https://box.invalid"})
        assert (store.label, store.identity.server) == ("bx://b/prod", "")
        assert store.needs_optional_packages

    def test_is_known_to_the_assessment(self, load: Load) -> None:
        backups = SimpleNamespace(options=BOX, label="bx://b/prod", region="attic")
        lock = SimpleNamespace(is_available=False)
        assert load("vault.assessment.fixes").format_store(BOX) == "bx://b/prod"
        assert load("vault.assessment.places").Places(None, [], None, "").locate(backups) == "attic"
        assert "a padlock" in load("vault.assessment.disasters")._describe_weak_lock(backups, lock, "")

    def test_gets_its_key_from_a_question_or_the_environment(self, load: Load) -> None:
        module = load("vault.kit.store_access")
        access = module.StoreAccess("ask", False, {}, lambda _question: " typed\n", pytest.fail)
        assert access.choose([read(load, {**BOX, "box_token": "old"})], []) == [{**BOX, "box_password": "typed"}]
        assert module.find_exported_key(BOX, {"BOX_PASSWORD": "exported"}) == {"box_password": "exported"}

    def test_goes_into_a_kit(self, load: Load) -> None:
        kit = load("vault.kit.stores")
        assert kit.drop_backup_options(read(load, {**BOX, "shelf": "top"})) == BOX
        assert list(kit.describe_access(read(load, {**BOX, "box_password": "p"}))) == []
        assert "expire" in next(kit.describe_access(read(load, {**BOX, "box_token": "t"})))

    def test_keeps_its_secrets(self, load: Load) -> None:
        assert "open-sesame" not in load("services.desired_state").format_for_diff({"box_token": "open-sesame"})
        assert load("base.hiding.secret_values").clean_secrets({"box_token": "t\n"}) == {"box_token": "t"}
        assert "box_token" in load("vault.recovery.engine.context")._SECRET_OPTIONS


@pytest.mark.parametrize("kind", TYPES)
def test_store_declares_each_of_its_secrets_as_a_credential(kind: str) -> None:
    assert set(TYPES[kind].option_specs) & set(SECRETS) <= set(CREDENTIALS)


@pytest.mark.parametrize("name", SECRETS)
def test_agent_protects_each_secret_of_a_store(name: str) -> None:
    assert name in SECRET_OPTIONS
    assert "open-sesame" not in Redactor({name: "open-sesame"}).text("refused open-sesame")


def test_a_scanner_reads_each_location() -> None:
    assert {rule.partition(".")[0] for rule in PLACES} == {"persistence", "schedule"}
