"""Tests that every client call uses a path, method and parameters that the API has."""

from __future__ import annotations

import contextlib
import inspect
from datetime import UTC, datetime
from decimal import Decimal
from typing import Any

import httpx
import pytest
from starlette.routing import Match

from app.api.main import describe_app
from app.api.routing import ApiRoute
from app.client.client import Client
from app.formats.cloud_bills import Charge

BY_NAME: dict[str, Any] = {
    "ref": "a/b",
    "form": "json",
    "timing": {},
    "params": {},
    "plural": "secrets",
    "plan": {"action": "create", "document": {}},
    "charge": Charge(
        Decimal(1), datetime(2026, 11, 1, tzinfo=UTC), datetime(2026, 12, 1, tzinfo=UTC)
    ),
}
BY_TYPE: dict[str, Any] = {
    "bytes": b"x",
    "str": "1",
    "int": 1,
    "float": 1.0,
    "bool": True,
    "list": [{"x": 1}],
}
LEFT_OUT = ("close", "follow_events", "sql_bytes")
"""Skipped calls: the event stream never ends, and `sql_bytes` sends the same request as `sql`."""
CALLS = [
    name
    for name, call in inspect.getmembers(Client, inspect.isfunction)
    if not name.startswith("_") and name not in LEFT_OUT
]


def sample_argument(parameter: inspect.Parameter) -> Any:
    kind = str(parameter.annotation).split("|")[0].strip().split("[")[0]
    return BY_NAME.get(parameter.name, BY_TYPE.get(kind, {"name": "a", "sql": "SELECT 1"}))


def is_var_keyword(parameter: inspect.Parameter) -> bool:
    """Return whether the parameter is `**kwargs`, whose names the caller chooses."""
    return parameter.kind is parameter.VAR_KEYWORD


@pytest.mark.parametrize("name", CALLS)
def test_client_call_matches_an_api_route(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    requests: list[httpx.Request] = []

    def answer(request: httpx.Request) -> httpx.Response:
        requests.append(request)
        return httpx.Response(200, json={"data": {}})

    client = Client("http://127.0.0.1:9")
    mock_http = httpx.Client(base_url=client.url, transport=httpx.MockTransport(answer))
    monkeypatch.setattr(client._api, "http", mock_http)
    call = getattr(client, name)
    parameters = inspect.signature(call).parameters.values()
    # The responses are empty, because only the requests are checked.
    with contextlib.suppress(KeyError, TypeError, ValueError, AttributeError):
        result = call(
            **{
                parameter.name: sample_argument(parameter)
                for parameter in parameters
                if not is_var_keyword(parameter)
            }
        )
        if inspect.isgenerator(result):
            list(result)
    assert requests
    for request in requests:
        scope = {"type": "http", "method": request.method, "path": request.url.path, "headers": []}
        routes = [route for route in describe_app().routes if route.matches(scope)[0] is Match.FULL]
        assert routes, (request.method, request.url.path)
        if isinstance(routes[0], ApiRoute):
            assert set(request.url.params) <= routes[0].parameters | {"consistency"}, request.url
            assert routes[0].takes_body or request.content in (b"", b"{}")
