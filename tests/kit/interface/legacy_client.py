"""What each method of `app.client.client.Client` accepts, sends, returns and raises.

The responses are scripted below httpx, so that the client of any release can be described.
"""

import inspect
from contextlib import closing
from datetime import UTC, datetime
from decimal import Decimal
from itertools import islice
from types import SimpleNamespace
from unittest.mock import patch

import httpx

from app.client.client import Client
from app.client.errors import ApiError
from tests.kit.interface.python import _describe

METHODS = [
    name
    for name, _ in inspect.getmembers(Client, inspect.isfunction)
    if not name.startswith("_") and name != "close"
]
ARGUMENTS_BY_NAME = {
    "ref": "a/b",
    "form": "csv",
    "timing": {"schedule": "@daily", "timezone": None},
    "params": {"zone": "UTC"},
    "plural": "secrets",
    "plan": {"action": "update", "job_id": "a/b", "version": 1, "document": {}},
    "charge": SimpleNamespace(
        billed=Decimal(1),
        since=datetime(2026, 11, 1, tzinfo=UTC),
        until=datetime(2026, 12, 1, tzinfo=UTC),
    ),
}
ARGUMENTS_BY_TYPE = {"bytes": b"x", "int": 3, "float": 1.5, "list": ["x"], "Sequence": ["x"]}
UNWRAPPED_FIELDS = (
    *("backups", "budgets", "clusters", "depots", "documents", "events", "experiments"),
    *("frameworks", "namespaces", "policies", "repositories", "savings", "scalers", "secrets"),
    *("semaphores", "services", "sources", "subscriptions", "targets", "vaults"),
)
DATA = {field: [field] for field in UNWRAPPED_FIELDS}
HEADERS = (
    "accept",
    "authorization",
    "content-type",
    "idempotency-key",
    "if-match",
    "last-event-id",
)


def sample_argument(parameter):
    kind = str(parameter.annotation).split("|")[0].strip().split("[")[0]
    by_type = ARGUMENTS_BY_TYPE | {"str": parameter.name, "bool": parameter.default is not True}
    return ARGUMENTS_BY_NAME.get(
        parameter.name, by_type.get(kind, {"name": "a", "sql": "SELECT 1"})
    )


def required_arguments(method):
    return {
        name: sample_argument(parameter)
        for name, parameter in inspect.signature(method).parameters.items()
        if parameter.default is parameter.empty and parameter.kind is not parameter.VAR_KEYWORD
    }


def signatures():
    return _describe(Client)


def calls():
    with closing(Client("http://127.0.0.1:9", "key", confirmed=True)) as client:
        return {name: _cases(getattr(client, name)) for name in METHODS}


def _cases(method):
    """Call a method with its required arguments, and then with each optional one in turn."""
    required = required_arguments(method)
    cases = {
        "succeeds": _call(method, required, _success),
        "is rejected": _call(method, required, _not_found),
    }
    for name, parameter in inspect.signature(method).parameters.items():
        if parameter.kind is parameter.VAR_KEYWORD:
            cases["with keywords"] = _call(method, required | {"q": "x", "kind": ""}, _success)
        elif name not in required:
            arguments = required | {name: sample_argument(parameter)}
            cases[f"with {name}"] = _call(method, arguments, _success)
    return cases


def _success(request):
    if (request.method, request.url.path) == ("GET", "/api/v1/events"):
        headers = {"Content-Type": "text/event-stream"}
        return httpx.Response(200, headers=headers, text='id: 1-0\ndata: {"kind": "ended"}\n\n')
    return httpx.Response(200, json={"success": True, "data": DATA})


def _not_found(request):
    return httpx.Response(404, json={"error": {"code": "NOT_FOUND", "message": "no"}})


def _call(method, arguments, respond):
    requests = []

    def handle(transport, request):
        headers = [f"{key}: {request.headers[key]}" for key in HEADERS if key in request.headers]
        query = httpx.QueryParams(sorted(request.url.params.multi_items()))
        line = f"{request.method} {request.url.path}?{query}"
        requests.append([line, *headers, request.read().decode()])
        return respond(request)

    with patch.object(httpx.HTTPTransport, "handle_request", handle):
        try:
            result = method(**arguments)
            result = list(islice(result, 1)) if inspect.isgenerator(result) else result
        except ApiError as error:
            return {"sends": requests, "raises": error.code}
    body = httpx.Response(200, json={"success": True, "data": DATA}).text
    shown = repr(result).replace(repr(DATA), "DATA").replace(body, "BODY")
    return {"sends": requests, "returns": shown}
