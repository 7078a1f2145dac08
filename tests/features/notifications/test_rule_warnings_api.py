"""Tests for the warning about an alert rule that the built-in default rule makes ineffective."""

import pytest

CHANNEL = {"name": "ops", "address": "http://127.0.0.1:9/"}
RULE = {"name": "flaky", "jobs": ["flaky"], "channels": ["ops"]}
WARNING = "until a rule named default exists"


async def warnings(client, rule):
    response = await client.post("/api/v1/rules", json=rule)
    assert response.status_code == 201, response.text
    return response.headers.get("X-Chronos-Warnings", "")


@pytest.mark.parametrize(
    ("fields", "effect"),
    [
        ({"after": 3}, ""),
        ({"quiet": "22:00-07:00"}, ""),
        ({}, "does not limit"),
        ({"channels": []}, ""),
        ({"enabled": False}, ""),
        ({"done_by": "06:00"}, ""),
        ({"on": ["succeeded"], "quiet": "22:00-07:00"}, ""),
        ({"channels": ["reports"]}, ""),
    ],
)
async def test_a_rule_that_only_selects_alerts_gets_a_warning(client, fields, effect):
    await client.post("/api/v1/channels", json=CHANNEL)
    await client.post("/api/v1/channels", json=CHANNEL | {"name": "reports", "reports_only": True})
    text = await warnings(client, RULE | fields)
    assert (effect in text and WARNING in text) if effect else not text


async def test_there_is_no_warning_with_a_rule_named_default(client):
    await client.post("/api/v1/channels", json=CHANNEL)
    assert not await warnings(client, {"name": "default", "after": 2})
    assert not await warnings(client, RULE)
