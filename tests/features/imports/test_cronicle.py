"""Tests that imported Cronicle events do what the originals do, or say that they do not."""

from __future__ import annotations

import json
from typing import Any

import pytest

from app.features.imports.importers.report import ImportItem
from tests.features.imports.dry_runs import accepts_body, document_of, plan

UNSET = (
    *("catch_up", "detached", "multiplex", "stagger", "queue", "retries", "retry_delay"),
    *("cpu_limit", "cpu_sustain", "memory_limit", "memory_sustain", "log_max_size"),
)
EVENT = {
    "id": "e1",
    "title": "Health",
    "enabled": 1,
    "category": "general",
    "target": "allgrp",
    "algo": "random",
    "timing": {"minutes": [0]},
    "timezone": "UTC",
    "max_children": 1,
    "queue_max": 1000,
    "timeout": 3600,
    "username": "admin",
    "created": 1,
    "modified": 1,
    **dict.fromkeys(UNSET, 0),
    **dict.fromkeys(("chain", "chain_error", "notify_success", "notify_fail", "web_hook"), ""),
}
"""An event with the defaults of Cronicle's form."""
SCRIPT = {"script": "#!/bin/sh\ndate", "annotate": 0, "json": 0}
REQUEST = {
    "method": "GET",
    "url": "https://example.org/",
    "headers": "User-Agent: Cronicle/1.0",
    "timeout": "30",
    "idle_timeout": "30",
    "connect_timeout": "10",
    "follow": 0,
    "ssl_cert_bypass": 0,
}


def convert(params: Any, category: Any = None, plugin: Any = None, **fields: Any) -> ImportItem:
    plugin_id = "urlplug" if "url" in params else "shellplug"
    lists = {
        "plugins": {"id": plugin_id, "title": "Plugin", "enabled": 1, **(plugin or {})},
        "categories": {"id": "general", "enabled": 1, "max_children": 0, **(category or {})},
        "schedule": EVENT | {"plugin": plugin_id, "params": params, **fields},
    }
    lines = (f"global/{name}/0 - {json.dumps({'items': [row]})}" for name, row in lists.items())
    (item,) = plan("cronicle", "\n".join(lines))
    return item


@pytest.mark.parametrize("params", [SCRIPT, REQUEST])
def test_an_event_with_default_settings_is_equal(params: Any) -> None:
    item = convert(params)
    assert (item.outcome, item.differs) == ("equal", ())


@pytest.mark.parametrize(
    ("params", "fields", "difference"),
    [
        (REQUEST | {"ssl_cert_bypass": 1}, {}, "params.ssl_cert_bypass"),
        (REQUEST | {"method": "POST", "data": "a=1"}, {}, "Content-Type"),
        (SCRIPT | {"json": 1}, {}, "JSON"),
        (SCRIPT, {"max_children": 3}, "allows 3"),
        (SCRIPT, {"queue": 1}, "queues 1000"),
        (SCRIPT, {"category": {"notify_fail": "ops@example.org"}}, "ops@example.org"),
        (SCRIPT, {"category": {"max_children": 1}}, "category.max_children"),
    ],
)
def test_differences_are_reported(params: Any, fields: Any, difference: str) -> None:
    (reported,) = convert(params, **fields).differs
    assert difference in reported


def test_the_patterns_decide_the_result_or_cause_a_refusal() -> None:
    item = convert(REQUEST | {"success_match": "^OK", "error_match": "ERROR"})
    assert item.outcome == "equal"
    assert [accepts_body(item, body) for body in ("OK", "OK ERROR", "no")] == [True, False, False]
    assert "error_match" in convert(REQUEST | {"error_match": "(?<!no )error"}).source_job.reason


def test_the_category_and_the_plugin_apply_to_an_event() -> None:
    job = document_of(convert(SCRIPT, {"enabled": 0}, {"uid": "www", "cwd": "/srv"}))
    assert not job["enabled"]
    assert job["dispatch"]["command"].items() >= {"user": "www", "directory": "/srv"}.items()


@pytest.mark.parametrize(
    ("params", "outcome"),
    [
        ({"script": "#!/bin/sh\nls /tmp/$JOB_ID"}, "refused"),
        ({"script": "#!/bin/sh\ntest $JOB_CATCH_UP = 1"}, "refused"),
        ({"script": '#!/bin/sh\ntest -n "${CRONICLE}"'}, "refused"),
        ({"script": "#!/bin/sh\necho STARTED BY CRONICLE"}, "equal"),
        ({"script": "#!/bin/sh\nJOB_ID=1\nls /tmp/$JOB_ID"}, "equal"),
        ({"script": "#!/usr/bin/perl\nprint 1"}, "equal"),
        (REQUEST | {"headers": "X-Job: [/id]"}, "refused"),
        (
            REQUEST | {"method": "POST", "headers": "content-type: a/b", "data": "user[name]=ann"},
            "equal",
        ),
    ],
)
def test_only_values_that_cronicle_fills_in_cause_a_refusal(params: Any, outcome: str) -> None:
    assert convert(params).outcome == outcome
