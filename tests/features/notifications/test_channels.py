"""Tests for each channel type against a local receiver."""

from __future__ import annotations

import base64
import hashlib
import hmac
import json
import time
from dataclasses import replace
from datetime import datetime

import orjson
import pytest

from app.features.notifications.channels.chats import PAYLOAD_BUILDERS, payload_builder_for
from app.features.notifications.sending import (
    OUTPUT_HEADING,
    Undelivered,
    backend_for,
)
from engine.model.incident import NotificationReason
from tests.kit.features.channels import DOCUMENT, JOB_NOTE, NOTE, RESOLVED_NOTE
from tests.kit.mailbox import mailbox
from tests.kit.push import Subscription, claims
from tests.kit.receiver import receiver
from tests.kit.services import SERVICES, peer


def test_email_reaches_all_recipients_in_one_thread_per_incident() -> None:
    with mailbox() as box:
        address = f"smtp://127.0.0.1:{box.port}?to=a@example.com,b@example.com"
        backend_for(address)(address, NOTE)
        backend_for(address)(address, RESOLVED_NOTE._replace(id="msg_2"))
        secret = address.replace("//", "//me:secret@")
        with pytest.raises(Undelivered, match="no encryption"):
            backend_for(secret)(secret, NOTE)
    (people, first), (_, second) = box.mails
    assert people == ["a@example.com", "b@example.com"]
    assert first["Message-ID"] == "<msg_1@127.0.0.1>"
    assert first["References"] == second["References"]
    assert first.get_payload(decode=True).decode().splitlines() == ["HTTP 500", "Jobs: a"]


def test_a_webhook_has_a_standard_webhooks_signature() -> None:
    secret = base64.b64encode(b"0123456789abcdef01234567").decode()
    with receiver() as (host, received):
        address = f"http://{host}/hook#whsec_{secret}"
        backend_for(address)(address, NOTE)
    ((path, headers, body),) = received
    assert path == "/hook"
    assert json.loads(body) == DOCUMENT
    signed = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body
    digest = hmac.new(base64.b64decode(secret), signed, hashlib.sha256).digest()
    assert headers["webhook-signature"] == f"v1,{base64.b64encode(digest).decode()}"
    assert headers["webhook-id"] == "msg_1"


TEXT_RUN = {"type": "TextRun", "text": str}
STRUCTURED_TEXT = {
    "slack": {
        "blocks": [
            {"type": "header", "text": {"type": "plain_text", "text": str}},
            {
                "type": "rich_text",
                "elements": [
                    {"type": "rich_text_section", "elements": [{"type": "text", "text": str}]}
                ],
            },
        ]
    },
    "teams": {
        "attachments": [
            {
                "contentType": "application/vnd.microsoft.card.adaptive",
                "content": {
                    "$schema": str,
                    "type": "AdaptiveCard",
                    "version": "1.4",
                    "body": [
                        {"type": "RichTextBlock", "inlines": [run]}
                        for run in (TEXT_RUN | {"size": str, "weight": str}, TEXT_RUN, TEXT_RUN)
                    ],
                },
            }
        ]
    },
    "telegram": {"entities": []},
}
"""Fields in which channels differ from the same services' job templates, which send markup."""


@pytest.mark.parametrize(
    ("service", "path"),
    [
        ("slack", "/services/T0/B0/x"),
        ("discord", "/api/webhooks/1/a"),
        ("teams", "/workflows/a/triggers/manual/paths/invoke?api-version=1&sig=x"),
        ("telegram", "/bot1:a/sendMessage?chat_id=-100123"),
    ],
)
def test_the_payload_matches_the_api_of_the_service(service: str, path: str) -> None:
    """The expected payloads are based on each service's documentation."""
    with peer() as stand_in:
        expected = SERVICES[f"notification/{service}-message"]
        if service == "discord":
            expected = replace(expected, query={"wait": "true"})
        stand_in.expect(replace(expected, body=expected.body | STRUCTURED_TEXT.get(service, {})))
        address = f"{service}+{stand_in.url}{path}"
        backend_for(address)(address, NOTE)
        assert (stand_in.calls, stand_in.faults) == (1, [])
    host = expected.host.replace("\\", "")
    assert payload_builder_for(f"https://{host}/") is PAYLOAD_BUILDERS[service]


def test_pagerduty_and_alertmanager_deduplicate_by_incident_id() -> None:
    with receiver(202) as (host, received):
        for note in (NOTE, RESOLVED_NOTE):
            for address in (f"pagerduty+http://key@{host}", f"alertmanager+http://{host}"):
                backend_for(address)(address, note)
    events = [json.loads(body) for path, _, body in received if path == "/v2/enqueue"]
    assert [event["event_action"] for event in events] == ["trigger", "resolve"]
    assert {event["dedup_key"] for event in events} == {"inc_1"}
    assert {event["routing_key"] for event in events} == {"key"}
    alerts = [json.loads(body)[0] for path, _, body in received if path == "/api/v2/alerts"]
    assert alerts[0]["labels"] == alerts[1]["labels"]
    assert datetime.fromisoformat(alerts[0]["endsAt"]).timestamp() > time.time()
    assert alerts[1]["endsAt"] == "2026-12-21T08:10:00Z"


def test_a_failed_delivery_reports_its_reason() -> None:
    with receiver(403) as (host, _), pytest.raises(Undelivered, match="HTTP 403"):
        backend_for("http://x")(f"http://{host}/", NOTE)
    with pytest.raises(Undelivered) as caught:
        backend_for("smtp://x")("smtp://mail.example.com", NOTE)
    assert caught.value.is_final


def test_web_push_messages_are_encrypted_for_the_subscriber() -> None:
    phone = Subscription()
    with receiver(201) as (host, received):
        address = phone.address(f"http://{host}/push/1")
        many = DOCUMENT | {"cause": "größe " * 1000, "jobs_total": 200}
        backend_for(address)(address, NOTE._replace(answer="/answer/x", document=many))
        backend_for(address)(address, RESOLVED_NOTE)
    (path, headers, body), (_, later, end) = received
    assert path == "/push/1"
    assert len(body) < 4096
    message = phone.read(body)
    assert (message["id"], message["title"], message["answer"]) == (
        "inc_1",
        "größe <a> failed",
        "/answer/x",
    )
    assert phone.read(end)["is_over"]
    assert headers["Topic"] == later["Topic"], "the newer takes the place of the older"
    assert (headers["Urgency"], headers["Content-Encoding"]) == ("high", "aes128gcm")
    assert int(headers["TTL"]) > 0
    sender = claims(headers)
    assert (sender["aud"], sender["sub"]) == (f"http://{host}", "https://chronos.example.org")
    assert 0 < sender["exp"] - time.time() < 86_400


@pytest.mark.parametrize(("status", "is_final"), [(410, True), (404, True), (429, False)])
def test_an_expired_push_subscription_is_not_retried(status: int, is_final: bool) -> None:
    with receiver(status) as (host, _):
        address = Subscription().address(f"http://{host}/push/1")
        with pytest.raises(Undelivered) as caught:
            backend_for(address)(address, NOTE)
    assert caught.value.is_final is is_final


def test_an_invalid_push_address_is_a_permanent_error() -> None:
    for fragment in ("", "#p256dh=AAAA&auth=AAAA&key=AAAA&from=x"):
        address = f"webpush+https://127.0.0.1:9/push{fragment}"
        with pytest.raises(Undelivered, match="/phone") as caught:
            backend_for(address)(address, NOTE)
        assert caught.value.is_final


def test_ntfy_keeps_the_query_string_and_its_priority() -> None:
    with receiver() as (host, received):
        for query in ("auth=a/b", "priority=5"):
            address = f"ntfy+http://{host}/ntfy/alerts?{query}"
            backend_for(address)(address, NOTE)
    assert [path for path, _, _ in received] == ["/ntfy/?auth=a/b", "/ntfy/?priority=5"]
    bodies = [json.loads(body) for _, _, body in received]
    assert [(body["topic"], body.get("priority")) for body in bodies] == [
        ("alerts", 4),
        ("alerts", None),
    ]


def test_discord_is_asked_to_confirm_the_message() -> None:
    url, _ = PAYLOAD_BUILDERS["discord"]("http://127.0.0.1/hook?thread_id=1", NOTE)
    assert url == "http://127.0.0.1/hook?thread_id=1&wait=true"


@pytest.mark.parametrize(
    "text",
    ["x" * 10_000, "😀" * 10_000, "a\n" * 5_000, "\x01" * 10_000],
    ids=lambda text: ascii(text[:2]),
)
def test_a_long_message_fits_each_service_and_keeps_its_output(text: str) -> None:
    note = NOTE._replace(text=f"{text}{OUTPUT_HEADING}last line", output="last line")
    bodies = {
        name: build("http://127.0.0.1/a", note)[1] for name, build in PAYLOAD_BUILDERS.items()
    }
    encoded = {name: orjson.dumps(body) for name, body in bodies.items()}
    assert all(b"last line" in body for body in encoded.values())
    assert 8_000 < len(bodies["telegram"]["text"].encode("utf-16-le")) <= 2 * 4_096
    assert len(bodies["discord"]["content"]) <= 2_000
    assert len(bodies["ntfy"]["message"].encode()) < 4_096
    assert len(encoded["ntfy"]) < 8_192
    assert len(encoded["teams"]) < 28_000


def test_messages_without_an_incident_reach_phones_and_pagerduty() -> None:
    phone = Subscription()
    with receiver(202) as (host, received):
        for address in (phone.address(f"http://{host}/push"), f"pagerduty+http://key@{host}"):
            backend_for(address)(address, JOB_NOTE._replace(news=NotificationReason.RESOLVED))
    (_, _, push), (path, _, event) = received
    assert phone.read(push)["text"] == JOB_NOTE.text
    assert path == "/v2/change/enqueue"
    assert json.loads(event)["payload"]["summary"].startswith(JOB_NOTE.title)


async def test_a_pagerduty_test_opens_an_incident_and_resolves_it(client) -> None:
    with receiver(202) as (host, received):
        channel = {"name": "pager", "address": f"pagerduty+http://key@{host}"}
        (await client.post("/api/v1/channels", json=channel)).raise_for_status()
        (await client.post("/api/v1/channels/pager/-/test")).raise_for_status()
    opening, resolution = (json.loads(body) for _, _, body in received)
    assert (opening["event_action"], resolution["event_action"]) == ("trigger", "resolve")
    assert opening["dedup_key"] == resolution["dedup_key"]


@pytest.mark.parametrize(
    ("mode", "status"), [("verify", 201), ("starttls", 201), ("true", 201), ("requierd", 400)]
)
async def test_only_a_mistyped_tls_mode_is_refused(client, mode, status) -> None:
    channel = {"name": "mail", "address": f"smtp://127.0.0.1:9?to=a@example.com&tls={mode}"}
    assert (await client.post("/api/v1/channels", json=channel)).status_code == status
