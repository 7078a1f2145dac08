"""A REST client that keeps trying while nodes fail."""

from __future__ import annotations

import random
import secrets
import time
from typing import Any

import httpx

from tests.torture.nodes import Group, Refused
from tests.torture.workload import TRIES_S


def request(group: Group, method: str, path: str, **options: Any) -> Any:
    """Send a request to random nodes, with one idempotency key, and return the response's `data`.

    Raises:
        httpx.HTTPStatusError: the request was rejected with a 4xx status.
        TimeoutError: no node processed it in time.
    """
    headers = {"Idempotency-Key": secrets.token_hex(8)}
    deadline = time.monotonic() + TRIES_S
    while time.monotonic() < deadline:
        node = random.choice(group.nodes)
        try:
            return node.ask(method, f"/api/v1/{path}", headers=headers, **options)
        except httpx.HTTPStatusError as error:
            if error.response.is_client_error:
                raise
        except Refused:
            pass
        time.sleep(0.3)
    raise TimeoutError(f"no node responded to {method} {path}")
