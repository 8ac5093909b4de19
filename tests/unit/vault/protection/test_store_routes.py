# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The controller and the nodes reach a store in different ways. AWS and the hosts are simulated."""

import io
import json
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import StoreError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import Redactor
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.notify import heartbeat
from ansible_collections.custodes.security_dr.plugins.module_utils.services.config import read_config
from ansible_collections.custodes.security_dr.plugins.module_utils.services.desired_state import format_for_diff
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.escrows import Fit
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.history import EMPTY
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection import host, observation
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations import (
    bucket_setup,
    buckets,
    storage,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.questions import Interview
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.options import parse_store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.regions import is_aws
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3_transport import Transport
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import StoreSpec
from botocore.awsrequest import AWSResponse
from botocore.exceptions import EndpointConnectionError
from lab.stores import locate_escrow, open_store, spec
from unit.vault.protection.test_protect_agents import BUCKET
from urllib3 import HTTPResponse

OFFICE, SITE, PING = "http://office:1", "http://site:2", "https://ping.example.com/1"


@pytest.mark.parametrize(
    ("query", "of_controller", "of_agent"),
    [
        (f"proxy={OFFICE}", OFFICE, OFFICE),
        (f"agent_proxy={SITE}", None, SITE),
        (f"proxy={OFFICE}&agent_proxy=none", OFFICE, None),
    ],
)
def test_each_side_has_its_proxy_for_the_store_and_the_heartbeat(tmp_path, monkeypatch, query, of_controller, of_agent):
    stores, pings = [StoreSpec(parse_store(f"s3://b/prod?{query}"))], []
    monkeypatch.setattr(heartbeat, "ping", lambda options, **_result: pings.append(options.get("proxy")))
    url, _certificates = Interview(SimpleNamespace(ask=lambda *_question: PING)).ask_heartbeat(stores)
    attachments = storage.Attachments()
    assert (pings, attachments.add_heartbeat(url, stores).get("proxy")) == ([of_controller], of_agent)
    installed = [dict(attachments.add_store(stores[0]))]
    (tmp_path / "config").write_text(json.dumps({"destinations": installed, "stores": installed}))
    config = read_config(str(tmp_path / "config"), {})
    assert [one[0]["proxies"].get("https") for one in config.values()] == [of_agent] * 2
    assert storage.for_recovery(storage.for_controller(StoreSpec(installed[0]))) == stores[0]


def test_the_password_of_a_proxy_stays_hidden():
    store = {"agent_proxies": {"https": "http://user:pr0xy-password@site:2"}}
    with pytest.raises(StoreError, match="has a user name") as caught:
        parse_store(f"s3://b?agent_proxy={store['agent_proxies']['https']}")
    assert "pr0xy" not in f"{caught.value}{format_for_diff(store)}{Redactor(store).text('pr0xy-password')}"


@pytest.fixture
def answers(monkeypatch):
    """The responses of AWS, in order. After the last one, it is unreachable."""
    remaining = []

    def send(_transport, request, **_event):
        if not remaining:
            raise EndpointConnectionError(endpoint_url=request.url)
        status, headers, body = remaining.pop(0)
        return AWSResponse(request.url, status, headers, HTTPResponse(io.BytesIO(body), preload_content=False))

    monkeypatch.setattr(Transport, "send", send)
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "dummy")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "dummy")
    return remaining


@pytest.mark.usefixtures("answers")
def test_an_unreachable_store_names_the_way_to_a_proxy():
    with pytest.raises(StoreError, match=r"ignores HTTPS_PROXY.*\?proxy="):
        open_store({**BUCKET, "retries": 0}).list_snapshots()


def test_a_bucket_that_refuses_the_controller_has_its_region(answers):
    answers += [(403, {"x-amz-bucket-region": "eu-west-1"}, b"")] * 2
    assert buckets.prepare_bucket(spec({"type": "s3", "bucket": "new"}), "", [], print)["region"] == "eu-west-1"


def test_a_conflict_ends_a_multipart_upload(answers):
    answers += [(200, {}, b"<R><IsTruncated>false</IsTruncated></R>")]
    # The bucket has no Object Lock.
    answers += [(404, {}, b""), (200, {}, b"<R><UploadId>1</UploadId></R>")]
    answers += [(200, {"ETag": "e"}, b"")] * 2
    answers += [(409, {}, b"<Error><Code>ConditionalRequestConflict</Code></Error>"), (404, {}, b""), (204, {}, b"")]
    store = open_store({**BUCKET, "part_size_mib": 5})
    with pytest.raises(StoreError, match=r"409.*new upload"), store.writer("vault-20261124T053000Z.snap") as writer:
        writer.write(bytes(6 * 2**20))
    assert answers == []


def test_the_european_sovereign_cloud_is_aws():
    endpoint = "https://s3.eusc-de-east-1.amazonaws.eu"
    store = parse_store(f"{endpoint}/b/prod")
    assert "arn:aws-eusc:s3:::b/prod/*" in bucket_setup.format_iam_policy(store)
    assert is_aws({**store, "endpoint_url": endpoint})


MARKS = {"root_key_mark": "root", "recovery_key_mark": "shares"}


@pytest.mark.parametrize(
    ("answer", "prefix", "fit"),
    [
        ([{"cluster_id": "id", "escrow_of": MARKS}], "prod", Fit.CURRENT),
        ([{"cluster_id": "id", "escrow_of": {**MARKS, "root_key_mark": "old"}}], "prod", Fit.OTHER_ROOT_KEY),
        ([{"cluster_id": "id", "escrow_of": MARKS}], "previous", None),
        ([{"cluster_id": "other", "escrow_of": MARKS}], "prod", None),
        ("usage: custodes", "prod", None),
    ],
)
@pytest.mark.usefixtures("answers")
def test_a_node_reports_the_escrow_that_the_controller_cannot_read(answer, prefix, fit):
    config = {"stores": [f"s3://b/{prefix}"]}
    reported = host._ask_for_escrows(config, lambda _command: Completed(0, json.dumps(answer)))
    node = SimpleNamespace(facts={"configs": {"restore-test": config}, "escrows": reported})
    site, reader = SimpleNamespace(agents=[node], testers=[]), SimpleNamespace(read=lambda _keys: MARKS)
    cluster = SimpleNamespace(health=SimpleNamespace(cluster_id="id"))
    stores = [StoreSpec(locate_escrow(parse_store("s3://b/prod?retries=0")))]
    assert observation._find_escrow(site, reader, cluster, stores, EMPTY) is fit
