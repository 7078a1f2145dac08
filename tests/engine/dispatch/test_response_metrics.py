"""Tests for the metrics that a job takes from a response, and for conditions that read them."""

import json
from contextlib import closing
from queue import SimpleQueue
from types import SimpleNamespace

import pytest
from msgspec import structs

from app.features.plugins.payloads import ResponseVerdict, with_answer
from engine.core.clock import SystemClock
from engine.core.errors import InvalidDocument
from engine.dispatch.dispatcher import Request, WorkerLimits
from engine.dispatch.hooks import NoHooks
from engine.dispatch.response_check import ResponseChecker, checked_result
from engine.dispatch.secrets.redactor import redact_result
from engine.logs.frames import END, Stream, encode_text
from engine.logs.store import LogId, LogStore
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import unsaved_job
from engine.model.jobs.job_document import job_document
from engine.model.runs.execution import AttemptOutcome, AttemptResult, WholeResponse
from engine.model.runs.redaction_marks import marked_paths
from engine.model.runs.report import NO_REPORT, AttemptReport, LogSummary
from engine.model.workflows.step_output import parse_output

COMMAND = {"type": "command", "command": {"run": "true"}}
FILES = {"n": {"pattern": r"files: (\S+)"}}


def spec(**fields):
    return parse_job({"name": "a", "schedule": "@daily", "dispatch": COMMAND} | fields)[0]


def attempt(body, report=NO_REPORT, outcome="success", **fields):
    result = AttemptResult(
        execution_id="exe_01",
        attempt=1,
        outcome=AttemptOutcome(outcome),
        started_us=0,
        finished_us=0,
        whole=WholeResponse(body=body),
        report=report,
    )
    return Request(execution=None, job=unsaved_job(spec(**fields), enabled=True)), result


def checked(body, report=NO_REPORT, logs=None, secrets=(), **fields):
    request, result = attempt(body, report, **fields)
    return checked_result(request, redact_result(result, secrets), logs, secrets)


@pytest.mark.parametrize(
    ("metrics", "body", "expected"),
    [
        (FILES, "files: 1\rfiles: 2 files: \x1b[1m1,204\x1b[0m\r\ndone", 1204),
        (FILES, "files: 7 " + "x" * 20_000, 7),
        (FILES, "", "no line matches"),
        (FILES, "files: many", "'many' is not a number"),
        (FILES, "files: 1,5", "'1,5' is not a number"),
        ({"n": "size(response.json.items)"}, '{"items": []}', 0),
        ({"n": "response.json.n"}, '{"n": "1.50"}', 1.5),
        ({"n": "response.json.n"}, '{"n": true}', "'true' is not a number"),
        ({"n": "response.json.n"}, "<html>", "is not JSON"),
    ],
    ids=range(9),
)
def test_a_metric_is_a_number_or_a_warning(metrics, body, expected):
    result = checked(body, metrics=metrics)
    assert result.outcome is AttemptOutcome.SUCCESS
    if isinstance(expected, str):
        assert expected in result.report.warnings[0]
    else:
        assert (result.report.metrics, result.report.warnings) == ({"n": expected}, ())


@pytest.mark.parametrize(
    ("pattern", "body", "expected"),
    [
        (r"rows: (\d+)", "rows: 2***9", None),
        (r"(\d+) into \w+", "10 into staging\n999 into ***", None),
        (r"\w+\.orders: (\d+)", "***.orders: 12", None),
        (r"rows: (\d+)", "*** has rows: 7", 7),
        (r"\*\*\* (\d+)", "*** 7", 7),
    ],
)
def test_a_metric_that_depends_on_a_redacted_secret_cannot_be_read(pattern, body, expected):
    report = checked(body, secrets=("5432", "sales"), metrics={"n": {"pattern": pattern}}).report
    assert report.metrics.get("n") == expected
    assert report.redacted_outputs == (() if expected else ("n",))


@pytest.mark.parametrize(
    ("condition", "body", "depends_on_secret"),
    [
        ("!response.body.matches('ERROR in [a-z.]+')", "ERROR in sales.orders", True),
        ("response.json.n == 2", '{"n": 2, "port": 5432}', False),
        ("response.json.ok", '{"port": 5432, "note": "tried db:5432, then b", "ok": true}', False),
        ("!(5432 in response.json.failed)", '{"failed": [5432]}', True),
        ("response.json.n == 5432.75", '{"n": 5432.75, "id": "9f1c5432-0"}', False),
        ("response.json.n == 154321", '{"n": 154321, "mean": 0.5432}', False),
        ("!response.body.matches('db:[0-9]+ failed in [a-z]+')", "db:5432 failed in sales", True),
        ("response.json.n == 2", '{"n": 2, "schema": "sales"}', False),
        ("!response.body.contains('Acme Inc failed')", "Acme Inc failed", True),
        ("!response.body.contains('sales:5432 is down')", "sales:5432 is down", True),
        ("!response.body.contains('sales:5432 is down')", "sales:5432 is up", False),
        ("!response.body.contains('*** sales failed')", "*** sales failed", True),
        ("!response.body.contains('sales failed')", "*** failed", False),
        ("response.body.contains('*** done')", "*** done", False),
        ("response.body.contains('*** done')", "*** done in sales", False),
        (r"response.body.matches('\\*\\*\\* done')", "*** done in sales", False),
    ],
)
def test_a_condition_that_depends_on_a_redacted_secret_fails(condition, body, depends_on_secret):
    error = checked(body, secrets=("5432", "sales", "Acme Inc"), success_condition=condition).error
    assert "depends on a secret" in error if depends_on_secret else not error


@pytest.mark.parametrize(("body", "is_checked"), [("sales done", False), ("done", True)])
def test_a_redacted_response_cannot_be_checked_without_its_secrets(body, is_checked):
    request, result = attempt(body, success_condition="response.body.contains('done')")
    error = checked_result(request, redact_result(result, ("sales",)), secrets=None).error
    assert not error if is_checked else "could not be checked" in error


class Rewriting(NoHooks):
    """Wraps each response in an object, as a plugin may."""

    def judges(self, request):
        return True

    def judge(self, request, result, then):
        body = json.dumps({"rows": 3, "text": result.whole.body})
        then(with_answer(request.job, result, ResponseVerdict(body=body), "wrap"))


@pytest.mark.parametrize(("body", "marked"), [("s3://sales/1", [".text"]), ("***bold***", [])])
def test_a_plugin_does_not_pass_a_redacted_secret_on_as_text(body, marked):
    request, result = attempt(body)
    run = SimpleNamespace(part=None, captures_output=True)
    request = structs.replace(request, execution=run, checks_response=True)
    results = SimpleQueue()
    with closing(ResponseChecker(Rewriting(), WorkerLimits())) as checker:
        checker.check(request, structs.replace(result, output=body), ("sales",), results.put)
        output = parse_output(results.get(timeout=30).output)
    assert ([*marked_paths(output)], output["rows"]) == (marked, 3)


def test_a_failure_gets_no_warning_about_its_metrics():
    assert not checked("", outcome="failed", metrics=FILES).report


@pytest.mark.parametrize(("end", "expected"), [(END, 2), (b"", 1)])
def test_a_complete_log_is_searched(tmp_path, end, expected):
    logs, text = LogStore(tmp_path, SystemClock()), b"files: 1\nfiles: 2\n" + b"more\n" * 300_000
    logs.append(LogId("exe_01", 1), encode_text(text, 1, Stream.STDERR) + end)
    report = AttemptReport(log=LogSummary(size_bytes=len(text)))
    assert checked("files: 1", report, logs, metrics=FILES).report.metrics == {"n": expected}


@pytest.mark.parametrize(
    ("condition", "error"),
    [
        ("metrics.n + 1 == 1 && metrics.ratio < 1 && outputs.table == 'orders'", ""),
        ("metrics.n > 0", "is false"),
        ("metrics.rows > 0", "rows"),
    ],
)
def test_a_condition_reads_metrics_which_are_kept_if_it_fails(condition, error):
    report = NO_REPORT.with_output_file("table=orders\nratio=0.50")
    result = checked("files: 0", report, metrics=FILES, success_condition=condition)
    assert error in result.error if error else not result.error
    assert result.report.metrics == {"n": 0, "ratio": 0.5}


@pytest.mark.parametrize(
    ("metrics", "reason"),
    [
        (["n"], "does not map"),
        ({"cpu_ms": "1"}, "measures cpu_ms itself"),
        ({"n": "metrics.n"}, "undeclared reference"),
        ({"n": {"regex": "(a)"}}, "regex: is not a known field"),
        ({"n": {"pattern": r"\d+"}}, "exactly one group"),
        ({"n": {"pattern": r"(?<=a)(\d+)"}}, "not a supported"),
    ],
)
def test_an_unusable_metric_is_refused(metrics, reason):
    with pytest.raises(InvalidDocument, match=reason):
        spec(metrics=metrics)


def test_metrics_are_returned_as_written():
    metrics = FILES | {"size": "size(response.body)"}
    assert job_document(unsaved_job(spec(metrics=metrics), enabled=True))["metrics"] == metrics


def test_goals_share_the_field_with_sources_and_survive_a_round_trip():
    metrics = {
        "auc": {"at_least": 0.8},
        "duration_ms": {"at_most": 60_000},
        "n": {"pattern": r"(\d+)", "better": "lower"},
        "size": "size(response.body)",
    }
    job = spec(metrics=metrics)
    assert job_document(unsaved_job(job, enabled=True))["metrics"] == metrics
    assert [source.name for source in job.metrics] == ["n", "size"]


@pytest.mark.parametrize(
    ("goal", "reason"),
    [
        ({"at_least": "80%"}, "not a number"),
        ({"at_least": float("nan")}, "not a number"),
        ({"at_least": 2, "at_most": 1}, "greater than"),
        ({"better": "up"}, "one of higher, lower, neither"),
        ({"min": 1}, "min: is not a known field"),
    ],
)
def test_a_wrong_goal_is_refused(goal, reason):
    with pytest.raises(InvalidDocument, match=reason):
        spec(metrics={"auc": goal})
