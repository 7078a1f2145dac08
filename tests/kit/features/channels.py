"""Notifications, and a record of what a channel sends."""

from __future__ import annotations

import io

import pytest
import requests

from app.features.notifications.channels import apprise
from app.features.notifications.sending import NotificationContent
from engine.model.incident import NotificationReason

DOCUMENT = {
    "id": "inc_1",
    "kind": "failed",
    "cause": "HTTP 500",
    "jobs": ["default/a"],
    "jobs_total": 1,
    "opened_at": "2026-12-21T08:00:00Z",
    "resolved_at": None,
}
NOTE = NotificationContent(
    "msg_1",
    "inc_1",
    NotificationReason.OPENED,
    "größe <a> failed",
    "HTTP 500\nJobs: a",
    "",
    DOCUMENT,
)
RESOLVED_NOTE = NOTE._replace(
    news=NotificationReason.RESOLVED, document=DOCUMENT | {"resolved_at": "2026-12-21T08:10:00Z"}
)
JOB_NOTE = NOTE._replace(document={"event": "notification", "job": "default/a"})
KEY = "a1" * 16


@pytest.fixture
def sent(monkeypatch):
    """Run Apprise in this process, and record its requests instead of sending them."""
    recorded = []

    def record(_adapter, request, **_):
        recorded.append(request)
        response = requests.Response()
        response.status_code, response.raw = 200, io.BytesIO(b'{"requestId": "1"}')
        return response

    def run(order):
        assert not apprise._notify(order)

    monkeypatch.setattr(requests.adapters.HTTPAdapter, "send", record)
    monkeypatch.setattr(apprise, "_run", run)
    return recorded
