"""Tests for validating and evaluating success conditions."""

import pytest

from engine.core.errors import InvalidDocument
from engine.model.jobs.document import parse_job
from engine.model.jobs.success_condition import condition_error
from engine.model.runs.execution import WholeResponse
from engine.model.runs.report import AttemptReport
from engine.model.workflows.step_output import TOO_LARGE

HTTP = {"url": "http://127.0.0.1:9/"}


def spec(condition, protocol="http", options=HTTP):
    job = {"name": "a", "schedule": "@daily", "success_condition": condition}
    return parse_job(job | {"dispatch": {"type": protocol, protocol: options}})[0]


@pytest.mark.parametrize(
    ("arguments", "reason"),
    [
        (["response.json.ok &&"], "syntax error"),
        (["inputs.ok"], "undeclared reference"),
        (["response.code == 200"], "a response has no code"),
        (["true", "heartbeat", {}], "has no response"),
        (["true", "nats", {"url": "nats://127.0.0.1:9", "subject": "a"}], "has no response"),
    ],
)
def test_an_unusable_condition_is_refused(arguments, reason):
    with pytest.raises(InvalidDocument, match=reason):
        spec(*arguments)


@pytest.mark.parametrize(
    ("condition", "response", "reason"),
    [
        ("response.json.ok", {"body": '\ufeff{"ok": true}'}, ""),
        ("response.json.ok", {"body": '{"ok": "false"}'}, 'but is "false"'),
        ("response.json.ok", {"body": "{}"}, "response.json has no ok"),
        ("!has(response.json.errors)", {"body": "<html>"}, "is not JSON"),
        ("!has(response.json.errors)", {"body": "{}"}, ""),
        ("response['json'].n > 1", {"body": '{"n": 1.5}'}, ""),
        ("response.json.all(row, row.ok)", {"body": '[{"ok": false}]'}, "is false"),
        ("response.body == 'response.txt'", {"body": "response.txt"}, ""),
        ("response.body == ''", {"body": "a warning", "output": "null"}, ""),
        ("!response.body.contains('error')", {"output": TOO_LARGE}, "exceeds the limit"),
        ("response.status == 200", {"output": TOO_LARGE}, ""),
    ],
)
def test_evaluation(condition, response, reason):
    error = condition_error(spec(condition), 200, WholeResponse(**response))
    assert reason in error if reason else not error


@pytest.mark.parametrize(
    ("condition", "values"),
    [
        ("metrics.rows > 0 || metrics.rows < 0", " (metrics.rows is 0)"),
        (
            "response.status == 201 && response.json.items[0].state == 'done'",
            ' (response.status is 200, response.json.items[0].state is "queued")',
        ),
        ("has(response.json.absent) && size(response.json.items) > 1", ""),
        ("response.json.password == 'a' && outputs.code == 'b' && response.body == ''", ""),
    ],
)
def test_a_false_condition_shows_the_simple_values_that_it_read(condition, values):
    response = WholeResponse(body='{"items": [{"state": "queued"}], "password": "canary"}')
    report = AttemptReport(outputs={"rows": "0", "code": "canary"}, metrics={"rows": 0.0})
    error = condition_error(spec(condition), 200, response, report)
    assert error == f"the success condition is false: {condition}{values}"


def test_a_false_condition_shows_no_output_that_the_job_does_not_store():
    job = spec("response.json.name == ''", "command", {"run": "load", "output": 0})
    assert "Ann" not in condition_error(job, 0, WholeResponse(body='{"name": "Ann"}'))
