"""Tests of signed webhook requests, verified with the Standard Webhooks library."""

from __future__ import annotations

from base64 import b64decode, b64encode

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from standardwebhooks.webhooks import Webhook, WebhookVerificationError

from engine.dispatch.secrets.substitution import Secret
from engine.model.connection import Connection
from engine.model.runs.execution import AttemptOutcome
from tests.kit.engine.http_bench import scripted_target, working
from tests.kit.engine.http_targets import GOOD, request_headers_of

OLD, NEW = (f"whsec_{b64encode(text * 6).decode()}" for text in (b"old!", b"new!"))
KEYS = ["${secret:new}", "${secret:old}"]
BODY = '{"größe": 1}'


@pytest.mark.parametrize("keys", [KEYS, KEYS[:1]])
def test_either_secret_verifies_during_key_rotation(keys: list[str]) -> None:
    secrets = {"default/new": Secret(NEW), "default/old": Secret(OLD)}
    with scripted_target(GOOD) as (url, received), working(Connection(url), secrets) as bench:
        result = bench.run(signing_keys=keys, body=BODY)
    assert result.outcome is AttemptOutcome.SUCCESS, result.error
    headers, body = request_headers_of(received[0]), received[0].partition(b"\r\n\r\n")[2]
    assert headers["webhook-id"] == headers["Idempotency-Key"]
    assert Webhook(NEW).verify(body, headers) == {"größe": 1}
    if len(keys) == 2:
        Webhook(OLD).verify(body, headers)
    else:
        with pytest.raises(WebhookVerificationError):
            Webhook(OLD).verify(body, headers)
    with pytest.raises(WebhookVerificationError):
        Webhook(NEW).verify(body + b" ", headers)


def test_an_ed25519_signature_verifies_with_the_public_key() -> None:
    key = Ed25519PrivateKey.generate()
    secrets = {"default/new": Secret(f"whsk_{b64encode(key.private_bytes_raw()).decode()}")}
    with scripted_target(GOOD) as (url, received), working(Connection(url), secrets) as bench:
        bench.run(signing_keys=KEYS[:1], body=BODY)
    headers, body = request_headers_of(received[0]), received[0].partition(b"\r\n\r\n")[2]
    version, _, signature = headers["webhook-signature"].partition(",")
    signed_content = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body
    assert version == "v1a"
    key.public_key().verify(b64decode(signature), signed_content)


@pytest.mark.parametrize("text", ["whsec_", "plain text!", "whsk_c2hvcnQ="])
def test_an_invalid_signing_key_fails_the_attempt(text: str) -> None:
    with working(Connection("http://127.0.0.1:9"), {"default/new": Secret(text)}) as bench:
        result = bench.run(signing_keys=KEYS[:1])
    assert "signing failed: a signing key must be" in result.error
    assert (result.reached, result.retry_after_us) == (False, None)
    assert text not in result.error


def test_aws_requests_are_signed() -> None:
    with scripted_target(GOOD) as (url, received):
        server = Connection(url, "AKID", "secret", auth="aws", scope="eu-west-1/sqs")
        with working(server) as bench:
            result = bench.run(headers={"X-Amz-Target": "A.B", "Authorization": "mine"})
    headers = request_headers_of(received[0])
    names = "content-type;host;x-amz-content-sha256;x-amz-date;x-amz-target"
    assert f"SignedHeaders={names}, " in headers["Authorization"]
    assert received[0].count(b"Authorization") == 1
    assert '"type":"signature"' in result.trace
