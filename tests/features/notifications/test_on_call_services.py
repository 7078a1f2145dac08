"""Tests the life cycle of alerts in on-call services, from the requests that Apprise makes."""

# ruff: noqa: F811  # a fixture is imported

import json

import pytest

from app.features.notifications.channels import apprise
from app.features.notifications.on_call_services import SERVICES
from app.features.notifications.sending import Undelivered
from engine.model.incident import NotificationReason
from tests.kit.features.channels import (
    KEY,
    NOTE,
    RESOLVED_NOTE,
    sent,  # noqa: F401
)

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::DeprecationWarning")]

UUID = "11111111-2222-4333-8444-555555555555"
TEST, NOTICE = RESOLVED_NOTE._replace(is_test=True), RESOLVED_NOTE._replace(document={})
KEYED = {
    f"firehydrant://{KEY}": ("idempotency_key", "status", "CLOSED"),
    f"goalert://localhost/{UUID}": ("dedup", "action", "close"),
    f"goalerts://localhost/{UUID}": ("dedup", "action", "close"),
    f"ilert://{KEY}?dedup=fixed&action=trigger": ("alertKey", "eventType", "RESOLVE"),
    f"incidentio://{'A1' * 13}/{KEY}": ("deduplication_key", "status", "resolved"),
    f"opsimate://{KEY}@localhost": ("id", "status", "resolved"),
    f"opsimates://{KEY}@localhost": ("id", "status", "resolved"),
    "pagertree://int_0123456789": ("id", "event_type", "resolve"),
    f"signl4://{KEY}": ("X-S4-ExternalID", "X-S4-Status", "resolved"),
    f"splunk://ops@{KEY}": ("entity_id", "message_type", "RECOVERY"),
    f"squadcast://{KEY}": ("event_id", "status", "resolve"),
    f"victorops://ops@{KEY}/fixed": ("entity_id", "message_type", "RECOVERY"),
}
ALIASED = {
    f"opsgenie://{KEY}": "api.opsgenie.com",
    f"opsgenie://{KEY}?region=eu": "api.eu.opsgenie.com",
    f"jira://{KEY}": "api.atlassian.com",
}
UNKEYED = [f"betterstack://{KEY}", f"spike://{KEY}", f"xmatters://{KEY}@acme/{UUID}"]


def test_every_service_has_a_case():
    assert {url.partition(":")[0] for url in (*KEYED, *ALIASED, *UNKEYED)} == {*SERVICES}


@pytest.mark.parametrize("address", KEYED)
def test_each_incident_has_its_own_alert(sent, address):
    key, state, closed = KEYED[address]
    update = NOTE._replace(news=NotificationReason.UPDATED, title="More jobs affected")
    other, test = NOTE._replace(thread="inc_2"), TEST._replace(thread="inc_3")
    for note in (NOTE, other, update, RESOLVED_NOTE, test):
        apprise.send(address, note)
    bodies = [json.loads(request.body) for request in sent]
    assert [body[key] for body in bodies] == [f"inc_{number}" for number in "121133"]
    assert [index for index, body in enumerate(bodies) if body.get(state) == closed] == [3, 5]


@pytest.mark.parametrize("address", ALIASED)
@pytest.mark.parametrize("notes", [(NOTE, RESOLVED_NOTE), (TEST,)])
def test_an_alert_is_closed_by_its_alias(sent, address, notes):
    for note in notes:
        apprise.send(address, note)
    opened, closed = sent
    assert json.loads(opened.body)["alias"] == "inc_1"
    assert ALIASED[address] in opened.url
    assert closed.url == f"{opened.url}/inc_1/close?identifierType=alias"
    assert closed.headers["Authorization"] == opened.headers["Authorization"]


@pytest.mark.parametrize("address", UNKEYED)
async def test_a_service_without_keys_gets_a_warning_and_no_recovery(sent, address, client):
    saved = await client.post("/api/v1/channels", json={"name": "pager", "address": address})
    assert "cannot follow an incident" in saved.text + str(saved.headers)
    for note in (NOTE, RESOLVED_NOTE, TEST):
        apprise.send(address, note)
    assert len(sent) == 2


def test_a_log_receives_recoveries(sent):
    apprise.send(f"betterstack://{KEY}@logs.example.com", RESOLVED_NOTE)
    assert len(sent) == 1


def test_a_notice_is_never_sent_as_a_resolution(sent):
    with pytest.raises(Undelivered, match="only incidents"):
        apprise.send(f"ilert://{KEY}", NOTICE)
    apprise.send(f"splunk://ops@{KEY}", NOTICE)
    assert [json.loads(request.body)["message_type"] for request in sent] == ["INFO"]
