"""Signature verification of incoming webhooks, and their conversion into events."""

from __future__ import annotations

import hmac

import pytest

from engine.core.errors import InvalidDocument
from engine.model.events.hooks import SENDERS, Hook, SenderName, challenge_of, hook_readings

SECOND = 1_000_000
NOW = 1_614_265_330 * SECOND
GITHUB = "757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"
STANDARD = {
    "webhook-id": "msg_p5jXN8AQM9LWM0D4loKWxJek",
    "webhook-timestamp": "1614265330",
    "webhook-signature": "v1,other v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=",
}
KEY = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"
TEST = b'{"test": 2432232314}'


def stripe(secret: str, timestamp: int, body: bytes) -> dict[str, str]:
    signature = hmac.digest(secret.encode(), f"{timestamp}.".encode() + body, "sha256").hex()
    return {"stripe-signature": f"t={timestamp},v1=00,v1={signature},v0=1"}


SIGNED: list[tuple[SenderName, str, dict[str, str], bytes]] = [
    (
        "github",
        "It's a Secret to Everybody",
        {"x-hub-signature-256": f"sha256={GITHUB}"},
        b"Hello, World!",
    ),
    ("standard", KEY, STANDARD, TEST),
    ("gitlab", KEY, STANDARD, TEST),
    ("gitlab", "token", {"x-gitlab-token": "token"}, b"{}"),
    ("stripe", "whsec_a", stripe("whsec_a", 1_614_265_330, b"{}"), b"{}"),
    ("token", "s", {"authorization": "Bearer s"}, b"{}"),
]


@pytest.mark.parametrize(("sender", "secret", "headers", "body"), SIGNED)
def test_only_correctly_signed_requests_are_accepted(
    sender: SenderName, secret: str, headers: dict[str, str], body: bytes
) -> None:
    is_signed = SENDERS[sender].is_signed
    assert is_signed(secret, Hook(headers, body), NOW)
    assert not is_signed(secret + "x", Hook(headers, body), NOW)
    assert not is_signed(secret, Hook({}, body), NOW)
    if sender != "token" and "x-gitlab-token" not in headers:
        assert not is_signed(secret, Hook(headers, body + b" "), NOW)


@pytest.mark.parametrize(("sender", "secret", "headers", "body"), [SIGNED[1], SIGNED[4]])
def test_a_timestamped_signature_expires(
    sender: SenderName, secret: str, headers: dict[str, str], body: bytes
) -> None:
    hook = Hook(headers, body)
    assert SENDERS[sender].is_signed(secret, hook, NOW + 299 * SECOND)
    assert not SENDERS[sender].is_signed(secret, hook, NOW + 301 * SECOND)
    assert not SENDERS[sender].is_signed(secret, hook, NOW - 301 * SECOND)


def test_event_type_and_id_are_taken_from_the_request() -> None:
    github = {"x-github-delivery": "72d3162e", "x-github-event": "issues"}
    (event,) = hook_readings("github", Hook(github, b'{"action": "opened"}'))
    assert event == {
        "source": "github",
        "type": "issues.opened",
        "data": {"action": "opened"},
        "id": "72d3162e",
    }
    form = github | {"content-type": "application/x-www-form-urlencoded"}
    (event,) = hook_readings("github", Hook(form, b"payload=%7B%22ref%22%3A%22main%22%7D"))
    assert event is not None
    assert (event["type"], event["data"]) == ("issues", {"ref": "main"})
    body = b'{"object_kind": "merge_request", "object_attributes": {"action": "merge"}}'
    (event,) = hook_readings("gitlab", Hook({"idempotency-key": "1"}, body))
    assert event is not None
    assert (event["type"], event["id"]) == ("merge_request.merge", "1")
    (event,) = hook_readings("stripe", Hook({}, b'{"id": "evt_1", "type": "charge.succeeded"}'))
    assert event is not None
    assert (event["type"], event["id"]) == ("charge.succeeded", "evt_1")


def test_a_ping_is_ignored_and_a_non_json_body_is_rejected() -> None:
    assert hook_readings("github", Hook({"x-github-event": "ping"}, b"{}")) == []
    with pytest.raises(InvalidDocument, match="is not JSON"):
        hook_readings("stripe", Hook({}, b"hello"))


def test_a_deeply_nested_body_is_neither_an_event_nor_a_challenge() -> None:
    deep = b'{"type": "url_verification", "a": ' + b"[" * 100_000 + b"]" * 100_000 + b"}"
    assert challenge_of(Hook({}, deep)) == ""
    with pytest.raises(InvalidDocument, match="nested too deeply"):
        hook_readings("slack", Hook({}, deep))
