"""The headers that are sent to targets."""

from __future__ import annotations

import pytest

from engine.dispatch.http.headers import identity_header_lines, identity_headers, job_header_lines
from engine.model.jobs.job import Webhook, WebhookAuth
from tests.kit.engine.dispatch_worker import request

URL = "http://127.0.0.1/"


def test_messages_and_http_requests_have_the_same_identity_headers() -> None:
    attempt = request("a", "http")
    lines = [f"{name}: {value}" for name, value in identity_headers(attempt).items()]
    assert lines == identity_header_lines(attempt).split("\r\n")


def test_a_job_cannot_override_identity_headers() -> None:
    headers = {"idempotency-key": "mine", "Traceparent": "x", "X-Chronos-Attempt": "9", "Own": "1"}
    lines = job_header_lines(headers, None, has_body=False)
    assert [line for line in lines if not line.startswith("User-Agent")] == ["Own: 1"]


def test_credentials_replace_a_header_of_the_same_name() -> None:
    webhook = Webhook(
        url=URL,
        headers={"authorization": "old"},
        auth=WebhookAuth(type="bearer", token="new"),
    )
    assert [
        line
        for line in job_header_lines(webhook.headers, webhook.auth, has_body=False)
        if "uthorization" in line
    ] == ["Authorization: Bearer new"]


@pytest.mark.parametrize(
    "webhook",
    [
        Webhook(url=URL, headers={"A": "b\r\nX: y"}),
        Webhook(url=URL, headers={"A\nX": "y"}),
        Webhook(url=URL, auth=WebhookAuth(type="bearer", token="t\nX: y")),
    ],
)
def test_a_line_break_in_a_header_is_rejected(webhook: Webhook) -> None:
    with pytest.raises(ValueError, match="line break"):
        job_header_lines(webhook.headers, webhook.auth, has_body=False)
