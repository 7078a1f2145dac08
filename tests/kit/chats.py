"""Helpers that send requests signed as Slack and Teams document it."""

from __future__ import annotations

import hashlib
import hmac
import json
import time
from base64 import b64decode, b64encode
from typing import Any
from urllib.parse import urlencode

import httpx

from engine.core.clock import rfc3339

SECRET = "8f742231b10e8888abcd99yyyzzz85a5"
TOKEN = "vqF0En+Z0ucuRTM/01o2GuhMH3hKKk/N2bOmlM31zaA="


async def from_slack(
    client: httpx.AsyncClient, body: bytes, at: int = 0, secret: str = SECRET
) -> httpx.Response:
    """Send a signed Slack request. `at` is a Unix time in seconds, and defaults to now."""
    at = at or int(time.time())
    digest = hmac.new(secret.encode(), b"v0:%d:%s" % (at, body), hashlib.sha256).hexdigest()
    headers = {
        "Content-Type": "application/x-www-form-urlencoded",
        "X-Slack-Request-Timestamp": str(at),
        "X-Slack-Signature": f"v0={digest}",
    }
    return await client.post("/chat/slack", content=body, headers=headers)


def slash_command_body(text: str, user: str = "U1", hook: str = "") -> bytes:
    """Return the body of a slash command, with a unique trigger ID."""
    fields = {"team_id": "T1", "channel_id": "C1", "user_id": user, "command": "/chronos"}
    details = {"text": text, "response_url": hook, "trigger_id": str(time.monotonic_ns())}
    return urlencode(fields | details).encode()


def button_click_body(value: str, hook: str = "") -> bytes:
    """Return the body of a button click."""
    payload = {
        "type": "block_actions",
        "user": {"id": "U1", "team_id": "T1"},
        "team": {"id": "T1"},
        "channel": {"id": "C1"},
        "response_url": hook,
        "actions": [{"type": "button", "value": value, "action_ts": str(time.monotonic_ns())}],
    }
    return urlencode({"payload": json.dumps(payload)}).encode()


async def from_teams(client: httpx.AsyncClient, text: str, **said: Any) -> httpx.Response:
    """Send a signed Teams message that mentions the webhook, followed by `text`."""
    body = {
        "type": "message",
        "id": str(time.monotonic_ns()),
        "timestamp": rfc3339(time.time_ns() // 1000),
        "localTimezone": "Asia/Kolkata",
        "from": {"id": "29:x", "name": "Ann", "aadObjectId": "o-1"},
        "conversation": {"id": "19:c@thread.tacv2"},
        "channelData": {"tenant": {"id": "t-1"}},
        "text": f"<at>Chronos</at>&nbsp;{text}\n",
    }
    content = json.dumps(body | said).encode()
    digest = hmac.new(b64decode(TOKEN), content, hashlib.sha256).digest()
    headers = {"Authorization": f"HMAC {b64encode(digest).decode()}"}
    return await client.post("/chat/teams", content=content, headers=headers)


def reply_text(reply: httpx.Response | dict[str, Any]) -> str:
    """Return the visible text of a Slack or Teams reply."""
    payload = reply.json() if isinstance(reply, httpx.Response) else reply
    if "attachments" in payload:
        lines = payload["attachments"][0]["content"]["body"]
        return "\n".join("".join(run["text"] for run in line["inlines"]) for line in lines)
    parts = payload["blocks"][0]["elements"][0]["elements"]
    return "".join(part.get("text", part.get("fallback")) for part in parts)
