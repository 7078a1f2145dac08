"""Clients that use jobs as registers on all nodes, and record every operation.

They write, compare-and-swap, enable, disable, delete and read, always with
`?consistency=linearizable`. A call that failed or got no response may have taken effect. So may a
call that was rejected on a retry with the same key, so its result is unknown too.
"""

from __future__ import annotations

import random
import threading
import time
from collections.abc import Hashable
from dataclasses import asdict, replace
from math import inf
from typing import Any

import httpx

from tests.torture.faults import FaultContext
from tests.torture.linear import UNKNOWN, Operation
from tests.torture.nodes import HEADERS, HTTP

CLIENTS, REGISTERS = 3, 4
FRESH_S = 60.0
"""Time after which clients switch to new registers.

A call without a response may take effect at any later time, and a long history has too many such
calls to check.
"""
TRIES, ANSWER_S = 3, 6.0
_CONFIRMED = {"consistency": "linearizable"}
_REFUSALS = {404: "missing", 409: "conflict"}


def register(state: Hashable, asked: Hashable) -> tuple[Hashable, Hashable]:
    """Apply a request to the sequential model: None, or (version, value, enabled)."""
    assert isinstance(asked, tuple)
    kind, *values = asked
    if kind == "read":
        return state, state
    if kind == "create":
        return (state, "conflict") if state else ((1, values[0], False), "ok")
    if state is None:
        return None, "missing"
    assert isinstance(state, tuple)
    version, value, _ = state
    if kind == "delete":
        return None, "ok"
    if kind == "switch":
        return (version, value, values[0]), "ok"
    if kind == "swap" and values[0] != version:
        return state, "conflict"
    return (version + 1, values[-1], False), "ok"


def without_unseen(history: list[Operation]) -> list[Operation]:
    """Give one common value to all writes that got no response and were never read.

    This makes them interchangeable, so the checker need not try every permutation.
    """
    seen = {
        operation.answer[1]
        for operation in history
        if isinstance(operation.answer, tuple) and operation.asked == ("read",)
    }

    def alike(operation: Operation) -> Operation:
        assert isinstance(operation.asked, tuple)
        kind, *values = operation.asked
        if operation.answer is not UNKNOWN or kind not in ("create", "write", "swap"):
            return operation
        return (
            operation
            if values[-1] in seen
            else replace(operation, asked=(kind, *values[:-1], "unseen"))
        )

    return [alike(operation) for operation in history]


class Client:
    """Sends one request at a time to random nodes, and records them in `history`."""

    def __init__(self, name: str, field: FaultContext, rng: random.Random):
        self._name, self._field, self._random = name, field, rng
        self._over = threading.Event()
        self._thread = threading.Thread(target=self._run, name=name)
        self._count = 0
        self._version = 1
        self.history: list[Operation] = []

    def start(self) -> None:
        self._thread.start()

    def stop(self) -> None:
        self._over.set()
        self._thread.join()

    def _run(self) -> None:
        started = time.monotonic()
        while not self._over.wait(self._random.uniform(0.05, 0.4)):
            self._count += 1
            request = self._drawn(f"{self._name}-{self._count}")
            began = time.monotonic()
            age = int((began - started) / FRESH_S)
            key = f"reg-{age}-{self._random.randrange(REGISTERS)}"
            result = self._answer(key, request)
            ended = inf if result is UNKNOWN else time.monotonic()
            if result is UNKNOWN and request[0] == "read":
                continue
            self.history.append(
                Operation(
                    key=key,
                    asked=request,
                    answer=result,
                    asked_at=began,
                    answered_at=ended,
                    client=self._name,
                )
            )

    def _drawn(self, value: str) -> tuple[Any, ...]:
        kind = self._random.choice(["read"] * 5 + ["write", "swap"] * 2 + ["create"] * 2 + ["rest"])
        if kind == "rest":
            kind = self._random.choice(["delete", "switch", "switch"])
        if kind == "switch":
            return kind, self._random.random() < 0.5
        if kind == "swap":
            return kind, self._version, value
        return (kind, value) if kind in ("write", "create") else (kind,)

    def _answer(self, key: str, request: tuple[Any, ...]) -> Hashable:
        headers = HEADERS | {"Idempotency-Key": f"{self._name}-{self._count}"}
        for number in range(TRIES):
            node = self._random.choice(self._field.group.nodes)
            method, path, extra = _call(key, request)
            options: dict[str, Any] = {
                "params": _CONFIRMED,
                "headers": headers | extra.pop("headers", {}),
            }
            try:
                response = HTTP.request(
                    method, f"http://{node.http}{path}", timeout=ANSWER_S, **options, **extra
                )
            except httpx.HTTPError:
                continue
            status = response.status_code
            if status < 300:
                return self._read(response.json()["data"]) if request[0] == "read" else "ok"
            if status in _REFUSALS:
                if request[0] == "read":
                    return None
                return UNKNOWN if number else _REFUSALS[status]
        return UNKNOWN

    def _read(self, job: dict[str, Any]) -> Hashable:
        self._version = job["version"]
        return job["version"], job["description"], job["enabled"]


def _call(key: str, request: tuple[Any, ...]) -> tuple[str, str, dict[str, Any]]:
    """Return the method, path and options of the HTTP request for an operation."""
    kind, *values = request
    path = f"/api/v1/jobs/default/{key}"
    if kind in ("create", "write", "swap"):
        job = {
            "name": key,
            "schedule": "@yearly",
            "description": values[-1],
            "webhook": {"url": "http://127.0.0.1:9/"},
            "enabled": False,
        }
        if kind == "create":
            return "POST", "/api/v1/jobs", {"json": job}
        headers = {"If-Match": f'"{values[0]}"'} if kind == "swap" else {}
        return "PUT", path, {"json": job, "headers": headers}
    if kind == "switch":
        return "POST", f"{path}/{'enable' if values[0] else 'disable'}", {}
    return {"read": "GET", "delete": "DELETE"}[kind], path, {}


def clients(field: FaultContext, rng: random.Random) -> list[Client]:
    """Return clients that share the same registers."""
    return [Client(f"c{k}", field, random.Random(rng.random())) for k in range(CLIENTS)]


def operation_to_json(operation: Operation) -> dict[str, Any]:
    """Convert an operation to JSON, omitting an unknown response."""
    row = asdict(operation)
    if operation.answer is UNKNOWN:
        del row["answer"], row["answered_at"]
    return row


def operation_from_json(row: dict[str, Any]) -> Operation:
    """Parse an operation that `operation_to_json` produced."""

    def frozen(value: Any) -> Any:
        return tuple(value) if isinstance(value, list) else value

    unknown = {"answer": UNKNOWN, "answered_at": inf}
    return Operation(**{key: frozen(value) for key, value in (unknown | row).items()})
