"""Tests for the mobile page and its push notifications in a real browser.

No real push service is reachable, so a local one receives the node's messages, and they are passed
to the browser through its developer tools.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

import pytest
from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import BrowserContext, Page, expect, sync_playwright

from tests.kit.cluster import Node, wait_for
from tests.kit.console import launch_chromium
from tests.kit.fixtures.browser import PATIENCE_MS
from tests.kit.push import Subscription
from tests.kit.receiver import receiver

pytestmark = pytest.mark.browser

SUBSCRIBES = """(given => {
  let subscription = null;
  const made = { toJSON: () => given, unsubscribe: async () => { subscription = null; } };
  PushManager.prototype.subscribe = async () => subscription = made;
  PushManager.prototype.getSubscription = async () => subscription;
})(%s)"""
ACKNOWLEDGES = """async () => {
  const [notification] = await registration.getNotifications();
  const click = new NotificationEvent("notificationclick", { notification, action: "acknowledge" });
  let done;
  click.waitUntil = (promise) => { done = promise; };  // a click that a script made has none
  dispatchEvent(click);
  await done;
}"""
NOTIFICATIONS = """async () => (await registration.getNotifications()).map(
  ({ title, body, actions }) => [title, body, actions.map(({ action }) => action)])"""


@pytest.fixture
def phone() -> Iterator[BrowserContext]:
    """A context of the full Chromium, because the headless shell shows no notifications."""
    with sync_playwright() as playwright, launch_chromium(playwright) as browser:
        context = browser.new_context(
            permissions=["notifications"], viewport={"width": 390, "height": 844}
        )
        context.set_default_timeout(PATIENCE_MS)
        yield context


def deliver(page: Page, origin: str, message: Any) -> None:
    """Deliver a message to the service worker, as a push service would."""
    tools = page.context.new_cdp_session(page)
    registration_ids: list[str] = []

    def note(event: dict[str, Any]) -> None:
        registration_ids.extend(
            registration["registrationId"] for registration in event["registrations"]
        )

    tools.on("ServiceWorker.workerRegistrationUpdated", note)
    tools.send("ServiceWorker.enable")
    while not registration_ids:
        page.wait_for_timeout(50)
    params = {"origin": origin, "registrationId": registration_ids[0], "data": json.dumps(message)}
    tools.send("ServiceWorker.deliverPushMessage", params)


def test_phone_is_notified_of_an_incident_and_acknowledges_it(
    node: Node, phone: BrowserContext
) -> None:
    subscription = Subscription()
    with receiver(201) as (host, received):
        page = phone.new_page()
        subscription_json = {"endpoint": f"http://{host}/push/1", "keys": subscription.keys}
        page.add_init_script(SUBSCRIBES % json.dumps(subscription_json))
        page.goto(f"{node.url}/phone")
        expect(page.locator("#state")).to_have_text("all is well")
        page.get_by_label("Name of this device").fill("ann")
        page.get_by_role("button", name="Notify me here").click()
        expect(page.get_by_role("status")).to_have_text("A first notification is on its way.")
        assert subscription.read(received[0][2])["title"] == "Chronos can reach you here"

        document = {
            "name": "failing",
            "schedule": "@yearly",
            "enabled": True,
            "webhook": {"url": f"{node.url}/echo?status=500"},
            "retry_policy": {"max_attempts": 1},
        }
        node.request("POST", "/api/v1/jobs", json=document)
        node.request("POST", "/api/v1/jobs/default/failing/trigger")
        wait_for(lambda: len(received) > 1, what="the node tells the phone")
        message = subscription.read(received[1][2])

    (worker,) = phone.service_workers

    def arrives() -> bool:
        """Resend the message, as Chromium drops a notification queried while it appears."""
        deliver(page, f"{node.url}/", message)
        page.wait_for_timeout(500)
        return bool(worker.evaluate(NOTIFICATIONS))

    wait_for(arrives, what="the notification")
    assert worker.evaluate(NOTIFICATIONS) == [
        ["failing failed", message["text"], ["acknowledge", "open"]]
    ]
    worker.evaluate(ACKNOWLEDGES)
    assert worker.evaluate(NOTIFICATIONS) == []
    incident = node.request("GET", f"/api/v1/incidents/{message['id']}")
    assert (incident["state"], incident["by"]) == ("acknowledged", "default/ann")

    card = page.get_by_role("article")
    expect(card).to_contain_text("default/ann looks after it")
    card.get_by_role("button", name="Pause 8 h").click()
    expect(card).to_contain_text("paused until")
    for theme in ("light", "dark"):
        page.emulate_media(color_scheme=theme)
        assert Axe().run(page).response["violations"] == [], theme
    card.get_by_role("button", name="Resume").click()
    expect(card).not_to_contain_text("paused until")
    card.get_by_role("button", name="Run again").click()
    expect(page.get_by_role("status")).to_have_text("default/failing runs.")
    card.get_by_role("button", name="Resolve").click()
    expect(page.locator("#state")).to_have_text("all is well")
