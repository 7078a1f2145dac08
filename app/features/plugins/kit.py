"""Tools for plugin authors: validate a module, and try out and time its hooks."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from time import perf_counter_ns
from typing import Any, Final, NamedTuple

import wasmtime

from app.features.plugins.engine import compile_and_inspect, new_engine
from app.features.plugins.payloads import encode, read
from app.features.plugins.protocol import (
    AFTER,
    ANSWER,
    BEFORE,
    REQUEST,
    VALIDATE,
    CallLimits,
    ModuleDescription,
    PluginCall,
    PluginCallResult,
)
from app.features.plugins.sandbox import Sandbox
from engine.model.jobs.job import Document

BENCHMARK_CALLS: Final = 1_000
BUDGET_NS: Final = 2 * 10**9

_JOB: Final = {"name": "orders", "namespace": "default", "tags": {"team": "data"}}
_RUN: Final = {
    "id": "exe_0123456789abcdef",
    "attempt": 1,
    "trigger": "schedule",
    "scheduled_at": "2027-01-01T06:00:00Z",
}
_REQUEST: Final = {
    "url": "https://example.com/orders",
    "method": "POST",
    "headers": {"Content-Type": "application/json"},
    "body": '{"day":"2027-01-01"}',
}
_OF_RUN: Final = {"job": _JOB, "run": _RUN, "request": _REQUEST}
EXAMPLES: Final[dict[str, Document]] = {
    VALIDATE: {
        "job": {
            **_JOB,
            "description": "",
            "schedule": "0 6 * * *",
            "timezone": "UTC",
            "webhook": _REQUEST,
            "timeout": "5m",
            "enabled": True,
        }
    },
    BEFORE: _OF_RUN,
    REQUEST: _OF_RUN,
    ANSWER: {
        "job": _JOB,
        "run": _RUN,
        "answer": {
            "status": 200,
            "body": '{"ok":true}',
            "error": "",
            "took_ms": 120,
            "headers": {},
            "truncated": False,
        },
    },
    AFTER: {
        "job": _JOB,
        "run": {**_RUN, "status": "failed", "error": "HTTP 500", "took_ms": 4200},
    },
}
"""Example input for each hook. On a node, the input has the same shape with more fields."""


class HookBenchmark(NamedTuple):
    """The result of calling a plugin hook with an example, with timings in microseconds."""

    hook: str
    given: Document
    answer: Document
    fault: str
    first_us: int
    p50_us: int
    p99_us: int
    instructions: int
    memory: int
    said: str


def check(
    data: bytes,
    terms: CallLimits,
    settings: Mapping[str, Any],
    examples: Mapping[str, Document] = EXAMPLES,
) -> tuple[ModuleDescription, list[HookBenchmark]]:
    """Load a plugin module as a node would, and call each of its hooks with an example."""
    description, module = compile_and_inspect(new_engine(), data)
    if module is None:
        return description, []
    machine_code = bytes(module.serialize())

    def load(engine: wasmtime.Engine, _: str) -> wasmtime.Module:
        return wasmtime.Module.deserialize(engine, machine_code)

    sandbox = Sandbox(load)
    tried = []
    for hook in description.hooks:
        hook_input = {"hook": hook, "settings": dict(settings), **examples.get(hook, {})}
        call = PluginCall(
            digest=description.digest, hook=hook, given=encode(hook_input), terms=terms
        )
        tried.append(_benchmark_hook(sandbox, call, hook_input))
    return description, tried


def _benchmark_hook(sandbox: Sandbox, call: PluginCall, hook_input: Document) -> HookBenchmark:
    first = sandbox.call(call)
    output: Document = {}
    failure = first.fault
    if not failure and first.answer:
        try:
            read(first.answer)
            output = json.loads(first.answer)
        except ValueError as error:
            failure = f"its response cannot be parsed: {error}"
    calls = [first] if failure else [first, *_repeat_call(sandbox, call)]
    failure = failure or next((result.fault for result in calls if result.fault), "")
    times = sorted(result.took_us for result in calls[1:] or calls)
    return HookBenchmark(
        hook=call.hook,
        given=hook_input,
        answer=output,
        fault=failure,
        first_us=first.took_us,
        p50_us=times[len(times) // 2],
        p99_us=times[int(len(times) * 0.99)],
        instructions=calls[-1].fuel,
        memory=calls[-1].memory,
        said=first.said,
    )


def _repeat_call(sandbox: Sandbox, call: PluginCall) -> Iterator[PluginCallResult]:
    """Repeat a plugin call many times, until the time budget is used up."""
    until = perf_counter_ns() + BUDGET_NS
    for _ in range(BENCHMARK_CALLS):
        yield sandbox.call(call)
        if perf_counter_ns() > until:
            return
