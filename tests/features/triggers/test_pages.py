"""Tests for the triggers page: creating and testing triggers, and showing source errors."""

from __future__ import annotations

import json
import subprocess

import pytest

from app.features.triggers.metrics import SourceState, source_states
from engine.core.errors import NotReady
from engine.model.events.hooks import SENDERS
from pages.triggers.webhook_examples import WebhookRequest, example_body, new_secret
from tests.kit.fixtures.pages import Pages, pages_of
from tests.kit.page_node import field, press, texts
from tests.kit.programs import require_program
from tests.kit.served import ServedNode
from tests.kit.tables import table_of

PAGE = "triggers.triggers"


@pytest.fixture(scope="module", autouse=True)
def triggers(module_node: ServedNode) -> None:
    """Create a job, a connection and two triggers. The test node reads from no broker."""
    with pages_of(module_node.url) as pages:
        client = pages.client
        webhook = {"url": "http://api.example/run"}
        client.jobs.create({"name": "backup", "schedule": "@daily", "webhook": webhook})
        client.connections.create({"name": "broker", "url": "nats://broker.example"})
        for name in ("orders", "old"):
            client.triggers.create(
                {"name": name, "job": "backup", "connection": "broker", "topic": name}
            )


def test_sources_show_their_errors_silence_and_lag(
    module_pages: Pages, module_node: ServedNode
) -> None:
    states = module_node.api_node.context.get(source_states)
    states.read["default/orders"] = SourceState(lag=7)
    states.fail("default/old", "access denied")
    states.silent["default/old"] = "2h"
    at = module_pages.open(PAGE)
    assert not at.exception
    assert "default/old** cannot read its source: access denied" in at.error[0].value
    assert "**default/old** has received no event for 2h" in at.warning[0].value
    assert "default/orders: 7 messages" in " ".join(caption.value for caption in at.caption)


def test_events_are_shown_even_without_a_leader(
    module_pages: Pages, module_node: ServedNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def ask(*_: str) -> None:
        raise NotReady("there is no leader")

    module_pages.client.triggers.create(
        {"name": "paid", "job": "backup", "event_types": ["order.paid"]}
    )
    module_pages.client.events.send({"type": "order.paid", "data": {}})
    leader = module_node.api_node.context.leader
    monkeypatch.setattr(leader, "is_here", False)
    monkeypatch.setattr(leader, "request", ask, raising=False)
    at = module_pages.open(PAGE, trigger="default/paid")
    assert "there is no leader" in at.error[0].value
    assert table_of(at, "trigger_events_table")["Event"] == ["order.paid"]


def test_the_event_log_lists_the_events_of_the_chosen_namespace(module_pages: Pages) -> None:
    client = module_pages.client
    for namespace, wanted in (("shop", "true"), ("ops", "false")):
        job = {"name": "ship", "schedule": "@daily", "webhook": {"url": "http://api.example"}}
        client.jobs.create(job | {"namespace": namespace})
        trigger = {"name": "sent", "job": "ship", "event_types": ["parcel.sent"], "filter": wanted}
        client.triggers.create(trigger | {"namespace": namespace})
    client.events.send({"type": "parcel.sent", "data": {}})
    everywhere = table_of(module_pages.open(PAGE, view="event_log"), "event_log_table")
    assert {"shop/sent", "ops/sent"} <= {*everywhere["Trigger"]}
    log = table_of(module_pages.open(PAGE, view="event_log", ns="ops"), "event_log_table")
    assert (log["Trigger"], log["Result"]) == (["ops/sent"], ["ignored"])
    assert "No events yet" in texts(module_pages.open(PAGE, view="event_log", ns="unused"))
    assert table_of(module_pages.open(PAGE, ns="shop"), "triggers_table").ids == ["shop/sent"]


@pytest.mark.slow
def test_a_trigger_is_created_from_a_job_connection_and_topic(module_pages: Pages) -> None:
    at = module_pages.open(PAGE, new="trigger", job="backup")
    field(at, "Secret").set_value("only for webhooks").run()
    at.button_group[0].set_value("Message").run()
    field(at, "Topic ∗").set_value("invoices")
    press(at, "Create")
    assert "is required" in texts(at)
    press(at, "New connection")
    field(at, "Name ∗").set_value("second")
    field(at, "URL ∗").set_value("nats://second.example")
    press(at, "Create")
    (connection,) = (box for box in at.selectbox if box.label == "Connection ∗")
    connection.set_value("second")
    press(at, "Create")
    assert not at.exception
    trigger = module_pages.client.triggers.read("default/backup-message")
    assert (trigger["job"], trigger["connection"]) == ("backup", "second")
    assert (trigger["topic"], trigger["webhook"]) == ("invoices", "")


def test_a_new_webhook_trigger_shows_its_secret_once_and_can_be_tested(module_pages: Pages) -> None:
    at = module_pages.open(PAGE, new="trigger", job="backup")
    field(at, "Debounce").set_value("soon")
    press(at, "Create")
    assert (field(at, "Debounce").value, at.expander[0].proto.expanded) == ("soon", True)
    field(at, "Debounce").set_value("")
    press(at, "Create")
    url, secret, _ = (block.value for block in at.code)
    assert url == f"{module_pages.client.url}/hooks/default/backup-webhook"
    assert "accepted the event" in press(at, "Send test").success[0].value

    at = module_pages.open(PAGE, trigger="default/backup-webhook")
    assert url in texts(at)
    assert secret not in texts(at)
    field(at, "Secret").set_value("wrong")
    assert "no valid token signature" in texts(press(at, "Send test"))
    press(at, "Replace secret now")
    assert secret not in texts(at)
    assert "accepted the event" in press(at, "Send test").success[0].value


@pytest.mark.external
@pytest.mark.parametrize("sender", SENDERS)
def test_the_example_requests_start_the_job(module_pages: Pages, sender: str) -> None:
    require_program("curl")
    require_program("openssl")
    client, secret = module_pages.client, new_secret(sender)
    hook = {"webhook": sender, "secret": secret, "event_types": ["order.*"]}
    client.triggers.create({"name": sender, "job": "backup", **hook})
    request = WebhookRequest(sender, secret, "order.it-s", example_body(sender, "order.it's"))
    path = f"/hooks/default/{sender}"
    script = request.curl(client.url + path)
    for response in (
        subprocess.run(["sh", "-c", script], capture_output=True, check=True, timeout=60).stdout,
        client.send("POST", path, content=request.body, headers=request.headers()).content,
    ):
        assert json.loads(response)["data"]["events"][0]["results"][0]["execution_id"]


@pytest.mark.slow
def test_the_form_and_both_pages_say_that_events_wait_for_a_disabled_job(
    module_pages: Pages,
) -> None:
    client, warning = module_pages.client, "is disabled, so events wait"
    job = {"name": "off", "schedule": "@daily", "webhook": {"url": f"{client.url}/echo"}}
    identity = client.jobs.create(job | {"enabled": False})["id"]
    assert not module_pages.open("jobs.job", id=identity).warning
    client.triggers.create({"name": "off", "job": "off", "event_types": ["off"]})

    def warnings() -> list[bool]:
        return [
            any(warning in shown.value for shown in at.info)
            for at in (
                module_pages.open(PAGE, new="trigger", job="off", ns="unused"),
                module_pages.open(PAGE, trigger="default/off"),
                module_pages.open("jobs.job", id=identity),
            )
        ]

    assert all(warnings())
    client.jobs.enable(identity)
    assert not any(warnings())
