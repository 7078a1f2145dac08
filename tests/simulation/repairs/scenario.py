"""Generates a few jobs and workflows whose requests show which work they do."""

from __future__ import annotations

import random
from typing import Any

from engine.core.clock import SECOND_US, rfc3339
from tests.simulation.mixes.scenario import HOST, Document
from tests.simulation.node import START

SCHEDULED_S = 13
"""No job has a fire time after this, so that all work can end."""
DEFAULT_SHOP = "default"
"""Every default of the input `shop` starts with this text."""
WORKER = "w3"
_SHOP = "${{ inputs.shop }}"
_QUERY = "?time=${{ run.scheduled_time }}&shop=" + _SHOP


def generate(rng: random.Random, *, has_worker: bool) -> list[Document]:
    """Return the documents of the jobs and workflows. Later ones may refer to earlier ones."""
    documents: list[Document] = []
    for number in range(rng.choice((1, 1, 2))):
        fields = _common_fields(rng, f"job{number}", documents)
        documents.append(fields | _request(rng, is_command=has_worker and not number))
    for number in range(rng.choice((0, 1, 1, 1, 2))):
        fields = _common_fields(rng, f"flow{number}", documents)
        documents.append(fields | _workflow(rng, documents))
    if rng.random() < 0.4:
        fields = _common_fields(rng, "once", documents) | {"after_last_run": "delete"}
        fields["schedule"] = f"@at {_time(rng.randint(2, 8))}"
        documents.append(fields | _request(rng, is_command=False))
    return documents


def declared_inputs(default: str) -> list[Document]:
    return [{"name": "shop", "type": "string", "default": default}]


def _time(seconds: int) -> str:
    return rfc3339(START + seconds * SECOND_US)


def _common_fields(rng: random.Random, name: str, earlier: list[Document]) -> Document:
    fields: Document = {
        "name": name,
        "enabled": True,
        "schedule": f"{rng.randint(1, 3)}-59/{rng.choice((4, 6, 15))} * * * * *",
        "ends_at": _time(SCHEDULED_S),
        "concurrency": rng.choice(("allow", "forbid", "replace", "queue")),
        "retry_policy": {"max_attempts": rng.choice((1, 1, 2)), "initial_interval": "1s"},
    }
    if rng.random() < 0.3:
        fields["window"] = "3s"
    if rng.random() < 0.15:
        fields["catch_up_window"] = "2s"
    if earlier and rng.random() < 0.25:
        fields["dependencies"] = {
            "depends_on": [rng.choice(earlier)["name"]],
            "condition": rng.choice(("all_success", "all_complete")),
            "timeout": rng.choice(("2s", "10s")),
        }
    return fields


def _request(rng: random.Random, *, is_command: bool) -> Document:
    fields: Document = {"guarantee": rng.choice(("at_least_once", "at_most_once")), "timeout": "5s"}
    url = f"{HOST}/job"
    if rng.random() < 0.75:
        fields["inputs"], url = declared_inputs(DEFAULT_SHOP), url + _QUERY
    if not is_command:
        return fields | {"webhook": {"url": url}}
    command = {"run": 'curl "$URL"', "env": {"URL": url}, "labels": {"host": "web"}}
    return fields | {"dispatch": {"type": "command", "command": command}}


def _workflow(rng: random.Random, earlier: list[Document]) -> Document:
    return {
        "kind": "workflow",
        "inputs": declared_inputs(DEFAULT_SHOP),
        "nodes": {name: _step(rng, earlier) for name in ("a", "b")},
        "edges": ["a -> b"] if rng.random() < 0.8 else [],
    }


def _step(rng: random.Random, earlier: list[Document]) -> Document:
    step: dict[str, Any] = {"each": "[0, 1]"} if rng.random() < 0.15 else {}
    if rng.random() < 0.5:
        config = {"url": f"{HOST}/step{_QUERY}"}
        return step | {"type": "http", "config": config, "retry_policy": {"max_attempts": 1}}
    job = rng.choice(earlier)
    inputs = {"inputs": {"shop": _SHOP}} if "inputs" in job else {}
    return step | {"type": "job", "config": {"job": job["name"]} | inputs}
