"""Tests of how channels treat rate limits, permanent errors and redirects."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
from msgspec import structs

from app.features.notifications.delivery_alarms import ALARM_WINDOW_US, delivery_alarms
from app.features.notifications.http_delivery import REDIRECTS_MAX, post
from app.features.notifications.notifier import attempt_delivery
from app.features.notifications.sending import Undelivered, backend_for
from engine.guard.namespace_set import NamespaceSet
from engine.model.incident import NotificationReason
from engine.state.messages.incidents import RecordIncidents
from tests.kit.api_node import open_api_node
from tests.kit.features.channels import NOTE
from tests.kit.features.notifier import NotifierScenario
from tests.kit.incidents import incident
from tests.kit.jobs import SECOND
from tests.kit.receiver import receiver

TEAMS_ERROR = b"Microsoft Teams endpoint returned HTTP error %d with ContextId 1"
EVERYWHERE = NamespaceSet(others=True)


def redirect(status, location):
    return status, {"Location": location}, b""


@pytest.mark.parametrize(
    ("response", "is_final", "wait_s"),
    [
        *((status, True, 0) for status in (400, 401, 403, 404, 410, 413)),
        *((status, False, 0) for status in (408, 429, 500, 503)),
        ((429, {"retry-after": "60"}, b""), False, 60),
        ((403, {"Retry-After": "1.5"}, b""), False, 1.5),
        ((503, {"Retry-After": "Fri, 01 Jan 2100 00:00:00 GMT"}, b""), False, 3_600),
        ((200, {}, TEAMS_ERROR % 429), False, 0),
        ((200, {}, b"Webhook message delivery failed with error: " + TEAMS_ERROR % 413), True, 0),
        (redirect(302, "/login"), True, 0),
        (redirect(303, "/done"), True, 0),
        (redirect(307, "ftp://127.0.0.1/"), True, 0),
    ],
)
def test_a_response_decides_whether_and_when_to_retry(response, is_final, wait_s):
    with receiver(response) as (host, received), pytest.raises(Undelivered) as caught:
        post(f"http://{host}/", {})
    assert (caught.value.is_final, caught.value.retry_after_us) == (is_final, wait_s * SECOND)
    assert len(received) == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("response", "is_final", "wait_s"),
    [(404, True, 0), ((429, {"Retry-After": "60"}, b""), False, 60)],
)
def test_a_response_to_apprise_decides_whether_and_when_to_retry(response, is_final, wait_s):
    with receiver(response) as (host, _), pytest.raises(Undelivered) as caught:
        backend_for(f"json://{host}/")(f"json://{host}/", NOTE)
    assert (caught.value.is_final, caught.value.retry_after_us) == (is_final, wait_s * SECOND)


@pytest.mark.parametrize("status", [301, 307, 308])
def test_a_redirect_repeats_the_message_and_keeps_credentials_on_their_server(status):
    with receiver() as (other, elsewhere):
        moves = redirect(status, "/moved"), redirect(status, f"http://{other}/far")
        for login, headers in (("ann:secret@", {}), ("", {"Authorization": "vapid t=1"})):
            with receiver(*moves) as (host, received):
                post(f"http://{login}{host}/hook", {"a": 1}, headers)
            assert [(path, "Authorization" in sent) for path, sent, _ in received] == [
                ("/hook", True),
                ("/moved", True),
            ]
            path, sent, body = elsewhere.pop()
            assert (path, "Authorization" in sent, body) == ("/far", False, b'{"a":1}')


def test_a_redirect_loop_is_a_permanent_error():
    with receiver(redirect(307, "/")) as (host, received), pytest.raises(Undelivered) as caught:
        post(f"http://{host}/", {})
    assert caught.value.is_final
    assert len(received) == REDIRECTS_MAX + 1


async def test_a_redirect_cannot_leave_the_allowed_hosts(api_node, client):
    with receiver() as (other, elsewhere), receiver(redirect(307, f"http://{other}/")) as (host, _):
        await client.post("/api/v1/namespaces", json={"name": "alpha", "allowed_hosts": [host]})
        channel = {"namespace": "alpha", "name": "ops", "address": f"http://{host}/"}
        await client.post("/api/v1/channels", json=channel)
        with pytest.raises(Undelivered, match=other) as caught:
            api_node.sender.test("channel/alpha/ops", "ann", 1)
    assert caught.value.is_final
    assert elsewhere == []


async def test_retry_after_delays_all_messages_of_the_channel(tmp_path):
    now = 0
    clock = SimpleNamespace(now_us=lambda: now, monotonic_us=lambda: now)

    def deliver(identity):
        record = incident(id=identity)
        message = record.message("channel/default/ops", NotificationReason.OPENED, 0)
        return attempt_delivery(sender.send, clock, record, message)

    async with open_api_node(tmp_path) as (api_node, client):
        sender = api_node.sender
        sender._clock = clock
        with receiver((429, {"Retry-After": "60"}, b""), 410) as (host, received):
            channel = {"name": "ops", "address": f"slack+http://{host}/hook"}
            await client.post("/api/v1/channels", json=channel)
            assert deliver("inc_1").due_us == 60 * SECOND
            now = 10 * SECOND
            assert (deliver("inc_2").due_us, len(received)) == (60 * SECOND, 1)
            now = 60 * SECOND
            gone = deliver("inc_2")
    assert (gone.due_us, gone.delivered_us, gone.error) == (None, 0, "HTTP 410: ")


def test_a_permanent_failure_raises_an_alarm_until_the_channel_works():
    story = NotifierScenario("a", "b")

    def finish_deliveries(error):
        outcome = {"due_us": None, "error": error, "delivered_us": 0 if error else story.log.now}
        incidents = tuple(
            structs.replace(
                record,
                messages=tuple(
                    structs.replace(message, **outcome) if message.due_us else message
                    for message in record.messages
                ),
            )
            for record in story.view.incidents()
        )
        story.log.ok(RecordIncidents(epoch=story.log.state.epoch, incidents=incidents))

    def alarms(later_us=0):
        return list(delivery_alarms(story.view, story.log.now + later_us))

    story.run("a", 500)
    story.round()
    story.round(3 * SECOND)
    assert alarms() == []
    finish_deliveries("HTTP 410")
    (alarm,) = story.alarms = alarms()
    assert "could not be delivered to the channel default/ops" in alarm.message
    assert alarm.namespace == "default"

    story.round()
    assert story.round(60 * SECOND) == [("ops", "opened")]
    finish_deliveries("HTTP 410")
    assert alarms(later_us=ALARM_WINDOW_US - 30 * SECOND) == [], "it does not prolong itself"

    story.run("a")
    assert story.round(SECOND) == [("ops", "resolved")]
    finish_deliveries("")
    assert alarms() == []
