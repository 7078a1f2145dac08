"""Tests for webhook signature diagnosis: published examples and common mistakes."""

from __future__ import annotations

import hmac
import json
from base64 import b64decode, b64encode

import pytest

from analytics.advice.signatures import diagnose, senders_of
from engine.model.events.hooks import SENDERS, SenderName, challenge_of, hook_readings
from engine.model.events.signatures import SCHEMES, Hook
from tests.kit.features.advice import PUBLISHED

SECOND = 1_000_000


@pytest.mark.parametrize("sender", PUBLISHED)
def test_published_examples_verify_and_mismatches_are_diagnosed(sender: SenderName) -> None:
    secret, timestamp, headers, body = PUBLISHED[sender]
    hook, now = Hook(headers, body), timestamp * SECOND
    assert senders_of(hook) == [sender]
    assert SENDERS[sender].is_signed(secret, hook, now)
    diagnosis = diagnose(sender, secret, hook, now)
    assert (diagnosis.is_signed, diagnosis.reasons) == (True, ())

    def causes(request: Hook, key: str = secret, when: int = now) -> list[str]:
        result = diagnose(sender, key, request, when)
        assert not result.is_signed
        assert all(reason.what and reason.remedy for reason in result.reasons)
        return [reason.cause for reason in result.reasons]

    wrong = "whsec_AAAA" if sender == "standard" else "another"
    assert causes(hook, wrong) == ["secret"]
    assert causes(Hook({}, body))[0] == "header"
    assert causes(Hook(headers, body + b"\n")) == ["body"]
    if timestamp:
        assert causes(hook, when=now + 301 * SECOND) == ["clock"]
        assert causes(hook, when=now - 301 * SECOND) == ["clock"]


@pytest.mark.parametrize("sender", SCHEMES)
def test_generated_signature_passes_the_senders_check(sender: SenderName) -> None:
    secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"
    now = 1_700_000_000 * SECOND
    headers = SCHEMES[sender].sign(secret, b"\x00\xff", now, "msg_1")
    hook = Hook({name.lower(): text for name, text in headers.items()}, b"\x00\xff")
    assert SENDERS[sender].is_signed(secret, hook, now)
    assert diagnose(sender, secret, hook, now).is_signed


def signed(body: bytes, key: bytes = b"s") -> dict[str, str]:
    return {"x-hub-signature-256": f"sha256={hmac.digest(key, body, 'sha256').hex()}"}


SENT = '{"b": 1.0, "a": "grün"}'.encode()


@pytest.mark.parametrize(
    ("as_signed", "arrived", "said"),
    [
        (b'{"b":1.0,"a":"gr\xc3\xbcn"}', SENT, "without spaces"),
        (json.dumps({"b": 1.0, "a": "grün"}).encode(), SENT, "escapes"),
        (json.dumps({"b": 1.0, "a": "grün"}, indent=2, ensure_ascii=False).encode(), SENT, "lines"),
        (b"", SENT, "empty body"),
        (b64encode(b"\x00\xff"), b"\x00\xff", "in base64"),
        (b"a\nb", b"a\r\nb", "Unix"),
    ],
)
def test_reserialized_body_is_distinguished_from_a_wrong_secret(
    as_signed: bytes, arrived: bytes, said: str
) -> None:
    (reason,) = diagnose("github", "s", Hook(signed(as_signed), arrived), 0).reasons
    assert reason.cause == "body"
    assert said in reason.what


def test_wrongly_encoded_secret_is_diagnosed() -> None:
    secret, timestamp, headers, body = PUBLISHED["standard"]
    message = f"{headers['webhook-id']}.{timestamp}.".encode() + body
    for key, expected in ((secret, "text of the secret"), (secret[6:], "without whsec_")):
        signature = b64encode(hmac.digest(key.encode(), message, "sha256")).decode()
        hook = Hook(headers | {"webhook-signature": f"v1,{signature}"}, body)
        (reason,) = diagnose("standard", secret, hook, timestamp * SECOND).reasons
        assert reason.cause == "secret"
        assert expected in reason.what
    hook = Hook(signed(b"x", b64decode("c2VjcmV0")), b"x")
    (reason,) = diagnose("github", "c2VjcmV0", hook, 0).reasons
    assert "base64" in reason.what
    (reason,) = diagnose("github", "s\n", Hook(signed(b"x"), b"x"), 0).reasons
    assert "line break" in reason.what
    (reason,) = diagnose("standard", "whsec_!", Hook(headers, body), timestamp * SECOND).reasons[:1]
    assert "base64" in reason.what


def test_wrong_headers_are_diagnosed() -> None:
    secret, timestamp, headers, body = PUBLISHED["slack"]
    (reason,) = diagnose("github", secret, Hook(headers, body), 0).reasons
    assert "has a Slack signature" in reason.what
    (reason,) = diagnose("github", "s", Hook({"x-hub-signature": "sha1=00"}, b""), 0).reasons
    assert "SHA-1" in reason.what
    _, timestamp, headers, body = PUBLISHED["standard"]
    late = headers | {"webhook-timestamp": f"{timestamp}000"}
    assert any(
        "milliseconds" in reason.what
        for reason in diagnose("standard", "whsec_AAAA", Hook(late, body), timestamp).reasons
    )
    key = diagnose(
        "standard",
        "whsec_AAAA",
        Hook(headers | {"webhook-signature": "v1a,AAAA"}, body),
        timestamp * SECOND,
    )
    assert "private key" in key.reasons[0].what
    written = b64encode(hmac.digest(b"s", b"x", "sha256")).decode()
    (reason,) = diagnose(
        "github", "s", Hook({"x-hub-signature-256": f"sha256={written}"}, b"x"), 0
    ).reasons
    assert "written in base64" in reason.what


def test_user_computed_signature_is_explained() -> None:
    secret, timestamp, headers, body = PUBLISHED["stripe"]

    def said(digest: str) -> str:
        diagnosis = diagnose("stripe", secret, Hook(headers, body), timestamp * SECOND, digest)
        assert diagnosis.is_signed
        return " ".join(reason.what for reason in diagnosis.reasons)

    right = headers["stripe-signature"].rpartition("=")[2]
    assert said(f"v1={right}") == ""
    assert "writes it as v1=" in said(right)
    compact = json.dumps(json.loads(body), separators=(",", ":")).encode()
    anew = hmac.digest(secret.encode(), f"{timestamp}.".encode() + compact, "sha256").hex()
    assert "reserialized, without spaces" in said(anew)
    assert "only the body is signed" in said(hmac.digest(secret.encode(), body, "sha256").hex())
    bare = hmac.digest(secret[6:].encode(), f"{timestamp}.".encode() + body, "sha256").hex()
    assert "without whsec_" in said(bare)
    assert "matches neither" in said("00")


def test_slack_challenge_and_events_are_parsed() -> None:
    verification = Hook({}, b'{"type": "url_verification", "challenge": "abc"}')
    assert challenge_of(verification) == "abc"
    hook = Hook({}, b'{"type": "event_callback", "event_id": "Ev1", "event": {"type": "message"}}')
    assert challenge_of(hook) == ""
    (event,) = hook_readings("slack", hook)
    assert event is not None
    assert (event["id"], event["type"]) == ("Ev1", "message")
