"""Tests of the logs, causes, warnings and metrics on the pages of runs and jobs."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

import pytest
from streamlit.testing.v1 import AppTest

from app.api.problems import answer
from engine.logs.frames import END, Stream, encode_text
from engine.logs.store import LogId
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.model.runs.report import AttemptReport, LogSummary
from engine.state.messages.executions import RecordExecutions
from pages.executions import log_search, run_output
from tests.kit.page_node import PageNode, buttons, press, texts, unescaped_texts
from tests.kit.panels import panel_texts
from tests.kit.tables import table_of

pytestmark = pytest.mark.slow

RUN, JOB = "executions.execution", "jobs.job"
USUAL = "copied\n" * 2_000
ERROR = "ERROR: <b>disk</b> (full)"


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PageNode]:
    settings = {"dispatcher": {"commands": {"modes": ["host"]}}}
    with PageNode().serve(tmp_path_factory.mktemp("node"), **settings) as node:
        yield node


def command(node: PageNode, name: str, attempts: int = 1) -> Any:
    dispatch = {"type": "command", "command": {"run": "/dump", "mode": "host"}}
    return node.create_job(name, dispatch=dispatch, retry_policy={"max_attempts": attempts})


def write_log(node: PageNode, run: str, attempt: int, text: str, end: bytes = END) -> None:
    frames = encode_text(text.encode(), node.api_node.store.now_us(), Stream.STDOUT)
    node.api_node.services.context.dispatch.logs.append(LogId(run, attempt), frames + end)


def logged_run(node: PageNode, job: Any, log: str, **report: Any) -> str:
    """Finish the first attempt of a new run, which fails if it reports a cause."""
    run, now_us = node.start_run(job), node.api_node.store.now_us()
    write_log(node, run, 1, log)
    has_failed = "cause_line" in report
    result = AttemptResult(
        execution_id=run,
        attempt=1,
        outcome=AttemptOutcome.FAILED if has_failed else AttemptOutcome.SUCCESS,
        started_us=now_us,
        finished_us=now_us,
        error="exit status 3" if has_failed else "",
        report=AttemptReport(log=LogSummary(size_bytes=len(log)), **report),
    )
    node.api_node.store.apply(RecordExecutions(results=(result,)))
    node.wait_for_history()
    return run


def failed_run(node: PageNode, job: Any) -> str:
    log = f"{USUAL}{ERROR}\n{USUAL}"
    return logged_run(node, job, log, cause_line=ERROR, cause_line_number=2_001)


def drawn(app: AppTest, key: str) -> Any:
    """Return the data of the component whose key begins with `key`."""
    assert not app.exception
    protos = (element.proto for element in app.get("bidi_component"))
    (data,) = (proto.json for proto in protos if proto.id.split("-", 2)[2].startswith(key))
    return json.loads(data)


def links(app: AppTest, key: str) -> list[tuple[str, int, int, str]]:
    lines = drawn(app, key)["lines"]
    return [(line["id"], line["attempt"], line["number"], line["text"]) for line in lines]


def window(app: AppTest) -> list[int]:
    return [line["number"] for line in drawn(app, "log_exe")["lines"]]


@pytest.mark.parametrize("page", [RUN, "replay.replay"])
def test_failed_run_leads_with_its_cause_and_its_changes(node: PageNode, page: str) -> None:
    job = command(node, page.partition(".")[0])
    app = node.pages.open(page, id=failed_run(node, job))
    assert "nothing to compare with" in texts(app)
    logged_run(node, job, USUAL)
    run = failed_run(node, job)
    app = node.pages.open(page, id=run)
    assert links(app, "cause") == [(run, 1, 2_001, ERROR)]
    assert "the last success" in texts(app)


@pytest.mark.parametrize(
    ("line", "shown"), [("", 2_001), ("7", 7), ("-1", 2_001), ("x", 2_001), ("99999", 4_001)]
)
def test_viewer_opens_at_the_linked_line_or_the_cause(
    node: PageNode, line: str, shown: int
) -> None:
    run = failed_run(node, command(node, f"linked{shown}{len(line)}"))
    numbers = window(node.pages.open(RUN, id=run, line=line, attempt="9"))
    assert shown in numbers
    assert len(numbers) <= 500


def test_viewer_reaches_a_line_among_very_long_ones(node: PageNode) -> None:
    run = logged_run(node, command(node, "wide"), f"{'x' * 10_001}\n" * 600)
    assert 300 in window(node.pages.open(RUN, id=run, line="300"))
    assert 600 in window(node.pages.open(RUN, id=run))


def test_running_attempt_is_shown_until_another_is_selected(node: PageNode) -> None:
    run = failed_run(node, command(node, "retried", attempts=2))
    node.api_node.begin(run)
    assert "No output yet" in texts(node.pages.open(RUN, id=run))
    write_log(node, run, 2, "42 %", end=b"")
    app = node.pages.open(RUN, id=run, line="1")
    assert drawn(app, "log_exe")["is_running"]
    assert drawn(app, "log_exe")["lines"][0]["text"] == "42 %"
    app.selectbox(key=f"attempt_{run}").select(1).run()
    assert "exit status 3" in texts(app)
    assert drawn(app, "log_exe")["target"] == 2_001


def test_large_log_is_saved_with_a_command(node: PageNode) -> None:
    run = logged_run(node, command(node, "large"), USUAL)
    assert len(node.pages.open(RUN, id=run).get("download_button")) == 1
    log = node.client.executions.read_log_lines(run)
    log |= {"size_bytes": run_output.DOWNLOAD_BYTES_MAX + 1, "notice": "the end is missing"}
    with node.overriding("GET", f"executions/{run}/logs", answer(log)):
        app = node.pages.open(RUN, id=run)
    assert not app.get("download_button")
    assert f"chronosctl run logs {run} --attempt 1" in texts(app)
    assert "The end is missing" in app.warning[0].value


def test_successful_run_shows_its_warnings_and_numbers(node: PageNode) -> None:
    job = command(node, "counted")
    report = {
        "outputs": {"rows": "1234567", "table": "orders"},
        "metrics": {"rows": 1234567.0},
        "warnings": ("12 rows had no customer",),
        "cpu_us": 250_000,
        "peak_memory_bytes": 3 << 20,
    }
    run = logged_run(node, job, "done\n", **report)
    app, details = (node.pages.open(RUN, id=run, run_tab=tab) for tab in ("Log", "Details"))
    assert "1 warning" in texts(app)
    assert app.warning[0].value == "12 rows had no customer"
    assert "1,234,567" in table_of(app, "reported_metrics")["Value"]
    assert "orders" in table_of(app, "reported_outputs")["Value"]
    assert {"250 ms", "3 MiB"} <= {*table_of(details, "run_facts")["Value"]}
    failed_run(node, job)
    runs = table_of(node.pages.open("executions.executions", executions_job=job["id"]), "runs")
    assert runs.texts("Reason") == [
        ["exit status 3", ERROR, "manual"],
        ["12 rows had no customer", "manual"],
    ]
    assert "1 warning" in runs.texts("Status")[1]


def test_job_page_charts_the_metrics_of_its_recent_runs(node: PageNode) -> None:
    job = command(node, "charted")
    assert not panel_texts(node.pages.open("jobs.job", id=job["id"]), "tile")
    logged_run(node, job, "done\n", metrics={"rows": 12.0})
    assert "rows 12" in panel_texts(node.pages.open("jobs.job", id=job["id"]), "tile")


def test_logs_of_a_job_are_searched_in_steps(node: PageNode) -> None:
    job = command(node, "searched")
    oldest = failed_run(node, job)
    for _ in range(20):
        logged_run(node, job, "(full)\n" * (log_search.MATCHES_MAX // 20))
    app = node.pages.open(JOB, id=job["id"], job_tab="Runs", job_log_search="(FULL)")
    assert "200 lines in the logs of 20 newest runs" in unescaped_texts(app)
    press(app, "Search older runs")
    assert links(app, "log_matches")[200:] == [(oldest, 1, 2_001, ERROR)]
    assert "Search older runs" not in buttons(app)


def test_a_failure_links_only_to_a_fix_that_exists(node: PageNode) -> None:
    def links_of(run: str) -> set[str]:
        offered = {*buttons(node.pages.open(RUN, id=run))}
        return offered & {"Show suggested fixes", "Change the timeout"}

    known = logged_run(node, command(node, "full"), "", cause_line="No space left on device")
    unknown = logged_run(node, command(node, "odd"), "", cause_line="KeyError: 'day'")
    slow, now_us = node.start_run(command(node, "slow")), node.api_node.store.now_us()
    result = AttemptResult(
        execution_id=slow,
        attempt=1,
        outcome=AttemptOutcome.TIMEOUT,
        started_us=now_us,
        finished_us=now_us,
        error="did not finish",
    )
    node.api_node.store.apply(RecordExecutions(results=(result,)))
    node.wait_for_history()
    assert links_of(known) == {"Show suggested fixes"}
    assert links_of(unknown) == set()
    assert links_of(slow) == {"Change the timeout"}
