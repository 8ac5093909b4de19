# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The operator's AWS profiles, with real botocore. S3, STS and the sign-in service are simulated on loopback."""

import hashlib
import http.server
import json
import os
import threading

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.aws_profile import resolve_profile
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3_client import Bucket
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.auth import _find_aws_credentials
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec

SESSION = "arn:aws:iam::111111111111:user/operator"
CONFIG = f"""
[profile login]
region = eu-west-1
login_session = {SESSION}
[profile keys]
aws_access_key_id = DUMMY
aws_secret_access_key = dummy
[profile role]
role_arn = arn:aws:iam::111111111111:role/reader
source_profile = keys
[profile mfa]
role_arn = arn:aws:iam::111111111111:role/admin
source_profile = keys
mfa_serial = arn:aws:iam::111111111111:mfa/operator
[profile after-mfa]
role_arn = arn:aws:iam::111111111111:role/reader
source_profile = mfa
[profile process]
credential_process = sh -xc 'TOKEN=sesame; false'
"""
ASSUMED = """<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>{region}</AccessKeyId>
<SecretAccessKey>dummy</SecretAccessKey><SessionToken>dummy</SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration>
</Credentials></AssumeRoleResult></AssumeRoleResponse>"""


class Aws(http.server.BaseHTTPRequestHandler):
    def do_HEAD(self):
        self.answer(200, "", {"x-key": self.headers["Authorization"].split("=")[1].split("/")[0]})

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if b"AssumeRole" in body:
            self.answer(200, ASSUMED.format(region=self.headers["Authorization"].split("/")[2]), {})
        elif (token := json.loads(body)["refreshToken"]) == "valid":
            keys = {"accessKeyId": "RENEWED", "secretAccessKey": "dummy", "sessionToken": "dummy"}
            self.answer(200, json.dumps({"accessToken": keys, "expiresIn": 3600, "refreshToken": "next"}), {})
        else:
            kind = "AccessDeniedException" if token == "expired" else "ValidationException"
            self.answer(400, '{"error": "TOKEN_EXPIRED", "message": "no"}', {"x-amzn-errortype": kind})

    def answer(self, status, body, headers):
        self.send_response(status)
        for name, value in {**headers, "Content-Length": len(body)}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body.encode())


@pytest.fixture(autouse=True)
def aws(clean, monkeypatch):
    (clean / ".aws/login/cache").mkdir(parents=True)
    (clean / ".aws/config").write_text(CONFIG)
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    monkeypatch.setattr(os, "isatty", lambda _handle: False)
    with http.server.HTTPServer(("127.0.0.1", 0), Aws) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        monkeypatch.setenv("AWS_ENDPOINT_URL", f"http://127.0.0.1:{server.server_port}")
        yield
        server.shutdown()


def use_store(**options):
    bucket = Bucket({"bucket": "b", "endpoint_url": os.environ["AWS_ENDPOINT_URL"], "retries": 0, **options})
    return bucket.send("head_bucket", "read the region")["ResponseMetadata"]["HTTPHeaders"]["x-key"]


def use_auth():
    return _find_aws_credentials(None)[0]


def use_seal():
    return resolve_profile("awskms", {}, os.environ)["AWS_ACCESS_KEY_ID"]


everywhere = pytest.mark.parametrize("find_key", [use_store, use_auth, use_seal])


def log_in(home, monkeypatch, refresh_token):
    """Leave the file of `aws login`, with credentials that need a renewal."""
    key = ec.generate_private_key(ec.SECP256R1()).private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.TraditionalOpenSSL, serialization.NoEncryption()
    )
    keys = dict.fromkeys(("accessKeyId", "secretAccessKey", "sessionToken", "accountId"), "old")
    token = {"accessToken": {**keys, "expiresAt": "2020-01-01T00:00:00Z"}, "dpopKey": key.decode()}
    token.update(refreshToken=refresh_token, clientId="arn:aws:signin:::devtools/same-device")
    (home / f".aws/login/cache/{hashlib.sha256(SESSION.encode()).hexdigest()}.json").write_text(json.dumps(token))
    monkeypatch.setenv("AWS_PROFILE", "login")


@everywhere
def test_a_profile_of_aws_login_works(find_key, clean, monkeypatch):
    log_in(clean, monkeypatch, "valid")
    assert find_key() == "RENEWED"


@everywhere
def test_an_expired_login_names_its_command(find_key, clean, monkeypatch):
    log_in(clean, monkeypatch, "expired")
    with pytest.raises(CustodesError, match=r"credentials.*aws login"):
        find_key()


@pytest.mark.parametrize("refresh_token", ["expired", "malformed"])
def test_a_failed_login_is_not_blamed_on_the_store(refresh_token, clean, monkeypatch):
    log_in(clean, monkeypatch, refresh_token)
    with pytest.raises(CustodesError, match="got no credentials"):
        use_store()


@everywhere
@pytest.mark.parametrize("profile", ["mfa", "after-mfa"])
def test_a_profile_with_mfa_names_the_export_that_helps(find_key, profile, monkeypatch):
    monkeypatch.setenv("AWS_PROFILE", profile)
    with pytest.raises(CustodesError) as caught:
        find_key()
    assert f'eval "$(aws configure export-credentials --profile {profile} --format env)"' in str(caught.value)
    assert "response" not in str(caught.value)
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "EXPORTED")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "dummy")
    assert find_key() == "EXPORTED"


def test_a_role_is_assumed_in_the_region_of_the_store():
    assert use_store(profile="role", region="cn-north-1") == "cn-north-1"


@everywhere
def test_the_output_of_a_credential_process_is_hidden(find_key, monkeypatch):
    monkeypatch.setenv("AWS_PROFILE", "process")
    with pytest.raises(CustodesError, match="custom-process") as caught:
        find_key()
    assert "sesame" not in str(caught.value)
