"""A document with any wrong value is refused with a message, or accepted and can be read back."""

import copy
import random

import pytest

from engine.core.errors import InvalidDocument
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import unsaved_job
from engine.model.jobs.job_document import job_document

REQUEST = {
    "url": "https://example.org/run",
    "method": "post",
    "headers": {"X-Team": "data"},
    "auth": {"type": "api key", "api_key": "k", "header": "X-Key"},
    "success_codes": [200, "202-204"],
    "status_url": "/runs/{execution_id}",
    "cloudevent": {"type": "org.example.run"},
    "signing_keys": ["${secret:hook}"],
    "accepted": {"timeout": "2h", "silence": "5m"},
}
REPORT = {"kind": "weekly", "span": "30d", "tags": {"a": "b"}, "channel": "ops", "format": "CSV"}
TARGETS = [
    {"webhook": REQUEST},
    {"dispatch": {"type": "HTTP", "http": REQUEST}},
    {"command": {"run": "make", "env": {"A": "b"}}, "host": "db1", "code": {"digest": "a" * 64}},
    {"dispatch": {"type": "report", "report": REPORT}},
]
OPTIONS = {
    "namespace": "etl",
    "timezone": "Europe/Berlin",
    "starts_at": "2027-01-01T00:00:00Z",
    "calendar": "de",
    "covers": "previous day",
    "retry_policy": {"max_attempts": 2, "initial_interval": "2m", "max_interval": "1h"},
    "timeout": "10m",
    "catch_up_window": "1h",
    "tags": {"team": "data"},
    "semaphores": "db, ops/api",
    "inputs": [{"name": "n", "type": "integer", "default": 1, "choices": [1, 2]}],
    "schedule_inputs": {"0 6 * * *": {}},
    "metrics": {"rows": "response.json.n", "copied": {"pattern": r"(\d+)", "at_least": 1}},
    "mail_output": "ann@example.org",
    "dependencies": {"depends_on": ["load"], "timeout": "1h", "wait_for_repair": True},
    "region_config": {"data_residency": "de, FR", "latitude": 1, "longitude": 2.5},
    "window": "5m",
}
VALUES = [
    *(None, True, False, 0, -1, 3.5, 10**30, float("nan")),
    *("", " ", "x", "***", "3", "²", "0s", "1us", "9999d", "a\x00", "x" * 3000),
    *([], ["x"], [1], [None], [[]], {}, {"a": 1}, {"a": "b"}, {1: 2}, {None: None}),
]


def places(value):
    """Yield each object or list in a value, once with each of its keys."""
    for key in value if isinstance(value, dict) else range(len(value)):
        yield value, key
        if isinstance(value[key], dict | list):
            yield from places(value[key])


@pytest.mark.parametrize("seed", range(3))
def test_a_changed_value_is_refused_or_survives_being_read_back(seed):
    chance, accepted = random.Random(seed), 0
    for _ in range(500):
        options = dict(chance.sample(sorted(OPTIONS.items()), 3))
        written = {"name": "nightly", "schedule": "0 6 * * *"} | chance.choice(TARGETS) | options
        document = copy.deepcopy(written)
        holder, key = chance.choice([*places(document)])
        holder[key] = chance.choice(VALUES)
        try:
            spec, _ = parse_job(document)
        except InvalidDocument:
            continue
        accepted += 1
        job = unsaved_job(spec)
        assert parse_job(job_document(job), job)[0] == spec, document
    assert 25 < accepted < 250
