# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A store as people write it gives the same options as the dictionary."""

import argparse
import io

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import snapshot_tools
from ansible_collections.custodes.security_dr.plugins.module_utils.agent.cli import COMMANDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import StoreError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.settings import Settings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.sources import find_source
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.options import (
    ACCOUNT_VARIABLES,
    parse_store,
    parse_stores,
)
from lab import archives
from lab.recovery_settings import read_recovery
from lab.stores import specs
from unit.modules.runner import Runner

S3 = {"type": "s3", "bucket": "b-1", "prefix": "prod/eu"}
GCS = {**S3, "type": "gcs"}
AZURE = {"type": "azure", "container": "c", "prefix": "prod", "endpoint_url": "https://acc.blob.core.windows.net"}
DIRECTORY = {"type": "filesystem", "path": "/mnt/my backups"}
REGION = {**S3, "region": "eu-north-1"}


@pytest.fixture(autouse=True)
def no_account(monkeypatch):
    for name in ACCOUNT_VARIABLES:
        monkeypatch.delenv(name, raising=False)


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        ("s3://b-1/prod/eu", S3),
        (" S3://b-1/prod/eu/\n", S3),
        ("s3://b-1/", {"type": "s3", "bucket": "b-1"}),
        ("arn:aws:s3:::b-1/prod/eu/*", S3),
        ("https://b-1.s3.eu-north-1.amazonaws.com/prod%2Feu", REGION),
        ("https://s3.eu-north-1.amazonaws.com/b-1/prod/eu", REGION),
        ("https://eu-north-1.console.aws.amazon.com/s3/buckets/b-1?region=eu-north-1&prefix=prod/eu/&tab=x", REGION),
        (
            "s3://b-1/prod/eu?endpoint_url=https://s3.example.com:9000&retries=0&required=false",
            {**S3, "endpoint_url": "https://s3.example.com:9000", "retries": 0, "required": False},
        ),
        ({"type": "s3", "bucket": "s3://b-1/prod/eu"}, S3),
        ({"type": "s3", "bucket": "b-1/prod/eu"}, S3),
        ({"bucket": "s3://b-1", "prefix": "prod/eu"}, S3),
        ({"path": "s3://b-1/prod/eu", "prefix": "/prod/eu/"}, S3),
        ({"url": "s3://b-1/prod/eu", "secret_key": "x"}, {**S3, "secret_key": "x"}),
        ("type=s3 bucket=b-1, prefix='prod/eu'", S3),
        ('{"type": "s3", "bucket": "b-1", "prefix": "prod/eu"}', S3),
        ("gs://b-1/prod/eu", GCS),
        ("https://storage.googleapis.com/b-1/prod/eu", GCS),
        ("https://console.cloud.google.com/storage/browser/b-1/prod/eu;tab=objects?project=p", GCS),
        ("az://c/prod?account_name=acc", AZURE),
        ("abfss://c@acc.dfs.core.windows.net/prod", AZURE),
        ("https://acc.blob.core.windows.net/c/prod", AZURE),
        ({"container": "az://c/prod", "endpoint_url": AZURE["endpoint_url"]}, AZURE),
        ("/mnt/my backups", DIRECTORY),
        ("file:///mnt/my%20backups", DIRECTORY),
        ({"path": "/mnt/my backups"}, DIRECTORY),
    ],
)
def test_forms(value, expected):
    assert parse_store(value) == parse_store(expected) == expected
    assert parse_stores(value, "x") == parse_stores([value], "x") == [expected]


def test_several_stores_in_one_string():
    assert parse_stores("s3://b-1/prod/eu, /mnt/my backups", "x") == [S3, DIRECTORY]


@pytest.mark.parametrize("variable", ACCOUNT_VARIABLES)
def test_azure_account_from_the_environment(monkeypatch, variable):
    monkeypatch.setenv(variable, "acc")
    assert parse_store("az://c/prod") == AZURE


@pytest.mark.parametrize(
    "value",
    [
        {"bucket": "s3://b/prod", "prefix": "other"},
        {"type": "gcs", "url": "s3://b"},
        {"url": "s3://b", "bucket": "other"},
        {"url": "s3://b?region=a", "region": "b"},
        {"bucket": "b"},
        "az://c/prod",
        "bucket/prod",
        "s3://",
        "file://host/path",
        "https://s3.example.com/b",
        "s3://key:hunter2@b/prod",
        "s3://key:hunter2/x@b/prod",
        {"type": "s3", "bucket": "key:hunter2@b"},
        "s3://b?secret_key=hunter2",
        "s3://b?hunter2",
        "s3://b?endpoint_url=https://key:hunter2@s3.example.com",
        "https://acc.blob.core.windows.net/c?sv=1&sig=hunter2",
        '{"secret_key": "hunter2"',
        7,
    ],
)
def test_an_error_names_the_variable_and_no_secret(value):
    with pytest.raises(StoreError, match="my_variable") as error:
        parse_stores(value, "my_variable")
    assert "hunter2" not in str(error.value)


def test_the_agent_takes_a_single_path(tmp_path):
    config = {"vault": {"url": "https://127.0.0.1:1"}, "state_directory": "/x", "destinations": str(tmp_path)}
    assert [one.store.label for one in Settings.from_config(config, {}).destinations] == [str(tmp_path)]


def test_the_recovery_takes_urls_and_relative_paths(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PWD", str(tmp_path))
    settings = read_recovery(snapshot="latest", store="s3://b-1/prod/eu", other_stores="./copies")
    assert settings.stores == [S3, {"type": "filesystem", "path": str(tmp_path / "copies")}]


@pytest.mark.parametrize(
    ("url", "name", "options"),
    [
        ("s3://b-1/prod/eu/a.snap", "a.snap", {"profile": "p"}),
        ("s3://b-1/prod/eu", "latest", {"profile": "p"}),
        ("s3://b-1/prod/eu/a.snap?endpoint_url=https://other", "a.snap", {"endpoint_url": "https://other"}),
    ],
)
def test_a_snapshot_url_gets_the_credentials_of_the_same_server(url, name, options):
    settings = read_recovery(snapshot=url, store={"url": "s3://b-1/old", "profile": "p"})
    assert (settings.from_store, settings.snapshot, settings.stores) == (True, name, [{**S3, **options}])


@pytest.mark.parametrize("arguments", [["--store", "{url}"], ["--store", "~/store"], ["{url}/a.snap"]])
def test_the_agent_fetches_from_a_url(tmp_path, monkeypatch, arguments):
    monkeypatch.setenv("HOME", str(tmp_path))
    (tmp_path / "store").mkdir()
    (tmp_path / "store" / "a.snap").write_bytes(archive := archives.archive())
    command = next(command for command in COMMANDS if command.name == "snapshot")
    command.add_arguments(parser := argparse.ArgumentParser())
    words = [word.format(url=(tmp_path / "store").as_uri()) for word in arguments]
    words = ["a.snap", *words] if "--store" in words else words
    options = parser.parse_args(["fetch", *words, "--dest", f"{tmp_path}/out/", "--config", f"{tmp_path}/none"])
    assert snapshot_tools.run(options, {}, io.StringIO()) == 0
    assert (tmp_path / "out" / "a.snap").read_bytes() == archive


@pytest.mark.parametrize(
    ("text", "place", "snapshot"),
    [
        ("latest", "prod", "latest"),
        ("2026-12-01/node.snap", "prod", "2026-12-01/node.snap"),
        ("s3://b/other", "other", "latest"),
        ("s3://b/prod/2026-12-01/node.snap", "prod/2026-12-01", "node.snap"),
        ("s3://b/prod/node.snap.3.gz", "prod", "node.snap.3.gz"),
        ("./here", "here", "latest"),
        ("./here/backup", "here", "backup"),
        ("file://./here/backup", "here", "backup"),
    ],
)
def test_only_a_url_or_a_path_brings_its_own_store(tmp_path, text, place, snapshot):
    (tmp_path / "here").mkdir()
    (tmp_path / "here/backup").touch()
    known = [{"type": "s3", "bucket": "b", "prefix": "prod", "profile": "p"}]
    store = {"type": "filesystem", "path": str(tmp_path / place)} if place == "here" else {**known[0], "prefix": place}
    assert find_source(text, "variable", specs(known), lambda path: str(tmp_path / path)) == ([store], snapshot)


@pytest.mark.parametrize("program", ["module", "agent"])
def test_diff_keeps_two_urls_with_the_same_name_apart(tmp_path, program, monkeypatch, capsys):
    for day in ("2026-12-01", "2026-12-02"):
        (tmp_path / day).mkdir()
    old, new = (f"file://{tmp_path}/2026-12-0{day}/node.snap" for day in (1, 2))
    found = []

    def compare(sources, _directory):
        found.extend(([store.label[-10:] for store in stores], name) for stores, name in sources)
        return {"snapshots": [], "table": []}

    monkeypatch.setattr(snapshot_tools.diff, "compare", compare)
    if program == "module":
        options = {"stores": [], "old": old, "new": new, "work_directory": str(tmp_path / "work")}
        assert "msg" not in Runner(capsys, "vault.sandbox_operations.diff_snapshots")(**options)
    else:
        options = argparse.Namespace(names=[old, new], store=[], config="", identity=None, dest=str(tmp_path))
        snapshot_tools._diff(snapshot_tools._open_stores(options, {}), options)
    assert [(places, request.text) for places, request in found] == [
        (["2026-12-01"], "node.snap"),
        (["2026-12-02"], "node.snap"),
    ]
