from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from msgspec import structs

from engine.core.clock import SystemClock
from engine.core.errors import InvalidDocument, NotReady
from engine.core.ids import execution_id
from engine.history.queries.history import Queries
from engine.history.store import History
from engine.history.write_queue import GROUP_ROWS_MAX
from engine.model.jobs.job import Document
from engine.model.runs.execution import AttemptOutcome, Status, Trigger
from engine.model.runs.reason import Reason
from engine.state.messages import Event
from engine.state.messages.executions import AttemptEnded, ExecutionEnded, FiresSkipped
from engine.state.messages.imports import ExecutionsImported, ImportedRun
from engine.state.messages.jobs import JobDeleted
from tests.engine.history.events import NOON, SECOND, committed, ended, make_job, story
from tests.kit.imported_runs import batch, run
from tests.kit.lazy_history import migrated

HOUR = 3600 * SECOND


@pytest.fixture
def history(tmp_path: Path) -> Iterator[History]:
    history = History(migrated(tmp_path), node="n", clock=SystemClock(), export_every_s=0)
    history.start()
    yield history
    history.stop()


@pytest.fixture
def filled(history: History) -> Queries:
    for entry in story():
        history.project(entry)
    assert history.wait_for(12, 120)
    return Queries(history)


def add(history: History, first: int, *events: tuple[Event, ...]) -> int:
    for index, group in enumerate(events, first):
        history.project(committed(index, "RecordExecutions", *group))
    last = first + len(events) - 1
    assert history.wait_for(last, 120)
    return last


def ids(documents: list[Document]) -> list[str]:
    return [str(document["id"]) for document in documents]


def test_an_empty_history_returns_complete_empty_results(history: History) -> None:
    queries = Queries(history)
    assert queries.executions() == ([], None, 0)
    assert queries.execution("exe_x") is None
    assert queries.attempts("exe_x") == []
    assert queries.versions("job_x") == []
    assert queries.version("job_x", 1) is None
    overview = queries.overview(HOUR, NOON)
    assert overview.pop("series")[0] == {
        "time": "2026-11-25T11:00:00Z",
        "success": 0,
        "failed": 0,
        "other": 0,
        "lateness_p95_ms": None,
    }
    assert overview == {
        "counts": {"success": 0, "failed": 0, "skipped": 0, "cancelled": 0, "unknown": 0},
        "runs": 0,
        "failures": 0,
        "notice": "",
        "runs_per_minute": 0.0,
        "missed": 0,
        "success_rate": None,
        "lateness_ms": {"p50": None, "p95": None, "p99": None},
        "timeline": [],
    }
    assert queries.job_stats("job_x", HOUR, NOON) == {
        "notice": "",
        "runs": 0,
        "success": 0,
        "failed": 0,
        "missed": 0,
        "success_rate": None,
        "duration_ms": {"p50": None, "p95": None, "p99": None},
        "lateness_ms": {"p50": None, "p95": None, "p99": None},
        "series": [],
    }


def test_executions_are_paged_newest_first(filled: Queries, history: History) -> None:
    everything, none, total = filled.executions(limit=100)
    assert ids(everything) == ["exe_12_0", "exe_skip", "exe_6_1", "exe_6_0", "exe_5_0"]
    assert none is None
    assert total == 5
    first, cursor, _ = filled.executions(limit=2)
    add(history, 20, ended(20))  # a new row must not shift the pages
    second, cursor_2, total = filled.executions(limit=2, cursor=cursor)
    third, cursor_3, _ = filled.executions(limit=2, cursor=cursor_2)
    assert ids(first + second + third) == ids(everything)
    assert cursor_3 is None
    assert total == 6


def test_executions_are_filtered_and_counted(filled: Queries) -> None:
    assert ids(filled.executions(status="skipped")[0]) == ["exe_skip"]
    assert filled.executions(status="success,failed", job_id="job_1")[2] == 3
    assert filled.executions(status=["success", "failed"], namespace="shop")[2] == 1
    assert ids(filled.executions(since_us=NOON + 10 * SECOND)[0]) == ["exe_12_0", "exe_skip"]
    assert filled.executions(status="running") == ([], None, 0)


@pytest.mark.parametrize("keys", [1, 4, 5_000])
def test_a_search_is_paged_and_counted_when_runs_end_at_the_same_time(
    history: History, monkeypatch: pytest.MonkeyPatch, keys: int
) -> None:
    monkeypatch.setattr("engine.history.queries.runs.SEARCH_KEYS", keys)
    for index, second in enumerate((5, 9, 5, 1, 5), 1):
        at = NOON + second * SECOND
        failure = ended(index, 1, at=at, outcome=AttemptOutcome.FAILED, status=Status.FAILED)
        add(history, index, (*ended(index, at=at), *failure))
    queries = Queries(history)
    failures = queries.executions(status="failed")[0]
    assert ids(failures) == ["exe_2_1", "exe_5_1", "exe_3_1", "exe_1_1", "exe_4_1"]
    search = partial(queries.executions, words=["antwort", "backup"])
    for limit in range(1, 7):
        first, cursor, total = search(limit=limit)
        assert (first, total, bool(cursor)) == (failures[:limit], 5, limit < 5)
        assert search(offset=limit) == (failures[limit:], None, 5)
        assert search(limit=limit, sort="attempts") == (first, None, 5)
        if cursor:
            assert search(cursor=cursor) == (failures[limit:], None, 5)
    assert ids(queries.executions(words=["e_3_"])[0]) == ["exe_3_1", "exe_3_0"]
    assert queries.executions(words=["ok"]) == ([], None, 0)  # the output of the successful runs


def test_a_search_for_an_id_finds_the_run_and_those_that_mention_it(history: History) -> None:
    wanted = execution_id("job_1", 1, NOON)
    own, mentioning, other = (ended(1, position)[1] for position in range(3))
    own = structs.replace(own, execution=structs.replace(own.execution, id=wanted))
    add(history, 1, (own, structs.replace(mentioning, reason=f"replaced by {wanted}"), other))
    queries = Queries(history)
    for word in (wanted, wanted[:-1], wanted[4:]):
        found, _, total = queries.executions(words=[word, "backup"])
        assert (ids(found), total) == (["exe_1_1", wanted], 2)
    assert queries.executions(words=[wanted], namespace="other") == ([], None, 0)
    assert queries.executions(words=[execution_id("job_2", 1, NOON)]) == ([], None, 0)


@pytest.mark.parametrize("cursor", ["x", "1", "1:2", "1:2:3:4", "1:2:'", f"1:{1 << 70}:0"])
def test_an_invalid_cursor_is_rejected(filled: Queries, cursor: str) -> None:
    with pytest.raises(InvalidDocument, match="cursor"):
        filled.executions(cursor=cursor)


def test_an_execution_has_the_public_shape_with_attempts_and_steps(filled: Queries) -> None:
    assert filled.execution("exe_12_0") == {
        "id": "exe_12_0",
        "job_id": "job_1",
        "job_name": "backup-1",
        "namespace": "ops",
        "job_version": 2,
        "scheduled_time": "2026-11-25T12:00:12Z",
        "scheduled_until": None,
        "started_at": "2026-11-25T12:00:12.020000Z",
        "completed_at": "2026-11-25T12:00:12.120500Z",
        "status": "failed",
        "reason": "attempts used up",
        "reason_code": "",
        "outcome": "failed",
        "attempts": 1,
        "status_code": 500,
        "response": "späte Antwort",
        "error": "500 Internal Server Error",
        "cause": "500 Internal Server Error",
        "cause_line": "500 Internal Server Error",
        "cpu_ms": None,
        "peak_memory_bytes": None,
        "warnings": [],
        "metrics": {},
        "duration": 100_500_000,
        "lateness_ms": 20.0,
        "node_id": "node-1",
        "trigger": "schedule",
        "request": {
            "url": "https://example.org/1",
            "method": "POST",
            "headers": {"X-Kind": "ü"},
            "body": "{}",
        },
        "replay_of": "",
        "change": None,
        "replay_count": 0,
        "fires": 1,
        "timezone": "UTC",
        "injected": None,
        "attempts_detail": [
            {
                "attempt": 1,
                "injected": None,
                "node_id": "node-1",
                "started_at": "2026-11-25T12:00:12.020000Z",
                "completed_at": "2026-11-25T12:00:12.120500Z",
                "outcome": "failed",
                "status_code": 500,
                "error": "500 Internal Server Error",
                "response": "späte Antwort",
                "log_bytes": 0,
                "log_missing_bytes": 0,
                "cause_line_number": None,
                "outputs": {},
                "steps": [
                    {
                        "kind": "prepare",
                        "at": "2026-11-25T12:00:12.020000Z",
                        "offset_ms": 0.0,
                        "detail": {"url": "https://example.org"},
                    },
                    {
                        "kind": "response",
                        "at": "2026-11-25T12:00:12.120000Z",
                        "offset_ms": 100.0,
                        "detail": {"status": 200},
                    },
                ],
            }
        ],
    }


def test_versions_come_newest_first_without_secrets(filled: Queries) -> None:
    versions = filled.versions("job_1")
    assert [version["version"] for version in versions] == [2, 1]
    assert versions[0]["comment"] == "faster"
    assert versions[0]["created_by"] == "alice"
    assert versions[0]["created_at"] == "2026-11-25T12:00:07Z"
    assert versions[0]["config"]["webhook"]["auth"]["token"] == "***"
    assert filled.version("job_1", 1) == versions[1]
    assert filled.version("job_1", 3) is None
    assert [version["version"] for version in filled.versions("job_2")] == [1]


def test_the_overview_counts_every_skipped_fire_time(filled: Queries) -> None:
    overview = filled.overview(HOUR, NOON + 20 * SECOND)
    assert overview["counts"] == {
        "success": 2,
        "failed": 2,
        "skipped": 5,
        "cancelled": 0,
        "unknown": 0,
    }
    assert (overview["missed"], overview["success_rate"]) == (5, 2 / 9)
    assert overview["runs_per_minute"] == 4.0
    assert overview["lateness_ms"]["p95"] == 20.0
    series = overview["series"]
    assert len(series) == 61
    assert [b["time"] for b in series] == sorted(b["time"] for b in series)
    assert sum(bucket["success"] for bucket in series) == 2
    assert sum(bucket["failed"] for bucket in series) == 2
    assert sum(bucket["other"] for bucket in series) == 5
    bars = overview["timeline"]
    assert [bar["execution_id"] for bar in bars] == ["exe_5_0", "exe_6_0", "exe_12_0", "exe_6_1"]
    assert filled.attention(HOUR, NOON + 60 * SECOND, lambda job: job == "job_1") == [
        {
            "job_id": "job_1",
            "job_name": "backup-1",
            "namespace": "ops",
            "status": "failing",
            "reason": "500 Internal Server Error",
            "count": 1,
            "last_at": "2026-11-25T12:00:12.120500Z",
        }
    ]


def test_runs_outside_the_window_are_not_counted(filled: Queries) -> None:
    late = filled.overview(60 * SECOND, NOON + HOUR)
    assert set(late["counts"].values()) == {0}
    assert late["timeline"] == filled.attention(60 * SECOND, NOON + HOUR, lambda _: 1) == []
    assert filled.job_stats("job_1", SECOND, NOON + HOUR)["runs"] == 0


def test_attention_puts_failing_before_unknown_before_late(history: History) -> None:
    jobs = [make_job(number) for number in range(1, 7)]
    failed, lost = AttemptOutcome.FAILED, AttemptOutcome.LOST
    last = add(
        history,
        1,
        ended(1, job=jobs[0], outcome=failed, status=Status.FAILED),
        ended(2, job=jobs[0]),  # recovered
        ended(3, job=jobs[1], at=NOON),
        ended(4, job=jobs[2], outcome=lost, status=Status.UNKNOWN),
        *[ended(i, job=jobs[3], outcome=failed, status=Status.FAILED) for i in (5, 6, 7)],
        ended(8, job=jobs[4], outcome=failed, status=Status.FAILED),
        ended(9, job=jobs[5], outcome=failed, status=Status.FAILED),
    )
    late = ended(10, job=jobs[1], at=NOON)
    history.project(committed(last + 1, "RecordExecutions", *shifted(late, 9 * SECOND)))
    history.project(committed(last + 2, "DeleteJob", JobDeleted(job=jobs[5])))
    assert history.wait_for(last + 2, 120)
    failures = {"job_1": 0, "job_4": 3, "job_5": 1}
    attention = Queries(history).attention(HOUR, NOON + 60 * SECOND, failures.__getitem__)
    assert [(row["job_id"], row["status"], row["count"]) for row in attention] == [
        ("job_4", "failing", 3),
        ("job_5", "failing", 1),
        ("job_3", "unknown", 1),
        ("job_2", "late", 1),
    ]
    assert attention[3]["reason"] == "started up to 9.0 s late"


def shifted(events: tuple[Event, ...], by_us: int) -> tuple[Event, ...]:
    """Return the events with the run's start set to `by_us` after its fire time."""
    moved: list[Event] = []
    for event in events:
        assert isinstance(event, AttemptEnded | ExecutionEnded)
        execution = structs.replace(
            event.execution, started_us=event.execution.scheduled_us + by_us
        )
        if isinstance(event, ExecutionEnded):
            moved.append(
                structs.replace(
                    event, execution=execution, completed_us=execution.started_us + SECOND
                )
            )
        else:
            moved.append(structs.replace(event, execution=execution))
    return tuple(moved)


def test_the_timeline_gives_each_of_the_busiest_jobs_its_share(history: History) -> None:
    groups = []
    index = 1
    for number in range(1, 21):
        for _ in range(40 if number == 1 else 20 - number // 2):
            groups.append(ended(index, job=make_job(number)))
            index += 1
    add(history, 1, *groups)
    bars = Queries(history).overview(HOUR, NOON + 3000 * SECOND)["timeline"]
    assert len(bars) <= 400
    jobs = {bar["job_id"] for bar in bars}
    assert len(jobs) == 14
    assert bars[0]["job_id"] == "job_1"


def test_success_rates_ignore_deliberate_skips(filled: Queries, history: History) -> None:
    times = {"first_us": NOON, "last_us": NOON, "fires": 1, "next_us": None}
    add(
        history,
        13,
        (
            FiresSkipped(
                id="exe_p",
                job=make_job(1),
                reason="paused by ann",
                reason_code=Reason.PAUSE,
                **times,
            ),
        ),
    )
    overview = filled.overview(HOUR, NOON + 20 * SECOND)
    assert (overview["counts"]["skipped"], overview["success_rate"]) == (6, 2 / 9)
    assert filled.job_stats("job_1", HOUR, NOON + 20 * SECOND)["success_rate"] == 2 / 8


def test_stats_of_a_job_leave_skipped_fires_out_of_the_runs(filled: Queries) -> None:
    stats = filled.job_stats("job_1", HOUR, NOON + 20 * SECOND)
    assert (stats["runs"], stats["success"], stats["failed"]) == (3, 2, 1)
    assert (stats["missed"], stats["success_rate"]) == (5, 2 / 8)
    assert stats["duration_ms"] == {"p50": 100.5, "p95": 100.5, "p99": 100.5}
    assert stats["series"][0] == {
        "scheduled_time": "2026-11-25T12:00:05Z",
        "duration_ms": 100.5,
        "status": "success",
        "execution_id": "exe_5_0",
    }
    assert [row["status"] for row in stats["series"]] == ["success", "success", "skipped", "failed"]


def test_a_replay_is_counted_on_the_original_run(filled: Queries, history: History) -> None:
    attempt, end = ended(30, trigger=Trigger.REPLAY)
    events = [
        structs.replace(event, execution=structs.replace(event.execution, replay_of="exe_5_0"))  # type: ignore[union-attr,call-arg]  # both carry an execution
        for event in (attempt, end)
    ]
    # the event types are unchanged
    history.project(committed(30, "RecordExecutions", *events))  # type: ignore[arg-type]
    assert history.wait_for(30, 120)
    original = filled.execution("exe_5_0")
    replay = filled.execution("exe_30_0")
    assert original is not None
    assert replay is not None
    assert (original["replay_count"], replay["replay_of"]) == (1, "exe_5_0")


def imported(history: History, index: int, label: str, *runs: ImportedRun) -> None:
    command = batch(label, *runs)
    event = ExecutionsImported(label=label, index=index, jobs=command.jobs, runs=command.runs)
    history.project(committed(index, "ImportExecutions", event, target=label))
    assert history.wait_for(index, 120)


def test_imported_executions_are_ordered_by_time_across_pages(
    filled: Queries, history: History
) -> None:
    imported(history, 13, "old", run(1), run(3), run(2, Status.FAILED))
    seen, cursor = [], None
    while True:
        page, cursor, total = filled.executions(limit=2, cursor=cursor)
        seen += ids(page)
        if cursor is None:
            break
    old = [run(number).id for number in (3, 2, 1)]
    assert seen == ["exe_12_0", "exe_skip", "exe_6_1", "exe_6_0", "exe_5_0", *old]
    assert total == 8
    execution = filled.execution(old[1])
    assert execution is not None
    assert execution["node_id"] == "import:old"
    assert execution["completed_at"] == "2025-06-15T15:08:45Z"
    assert execution["attempts_detail"] == []


def test_an_old_success_imported_later_does_not_hide_a_new_failure(history: History) -> None:
    at = NOON - 60 * SECOND
    job = make_job()
    failed = {"outcome": AttemptOutcome.FAILED, "status": Status.FAILED, "at": at}
    # the values have three different types
    add(history, 1, ended(1, job=job, **failed))  # type: ignore[arg-type]
    command = batch("x", run(1)._replace(completed_us=at - SECOND, started_us=None))
    jobs = (command.jobs[0]._replace(id=job.id, name=job.name),)
    event = ExecutionsImported(label="x", index=2, jobs=jobs, runs=command.runs)
    history.project(committed(2, "ImportExecutions", event, target="x"))
    assert history.wait_for(2, 120)
    queries = Queries(history)
    newest = queries.job_stats(job.id, HOUR, NOON)["series"]
    assert [point["status"] for point in newest] == ["success", "failed"]


def test_imported_runs_are_known_only_under_their_own_label(history: History) -> None:
    imported(history, 1, "a", run(1))
    queries = Queries(history)
    ids_asked = [run(1).id, run(2).id]
    assert queries.find_imported("a", ids_asked, 1, 5) == (1, {run(1).id: run(1).completed_us})
    assert queries.find_imported("b", ids_asked, 1, 5) == (1, {})
    with pytest.raises(NotReady):
        queries.find_imported("a", ids_asked, 2, 0.01)


@pytest.mark.slow
def test_many_imports_are_written_in_groups_of_bounded_size(
    history: History, monkeypatch: pytest.MonkeyPatch
) -> None:
    sizes: list[int] = []
    commit = history.writer._commit

    def watched(batches: Any, upto: int, *erased: Any) -> None:
        sizes.append(sum(batch.num_rows for batch in batches.values()))
        commit(batches, upto, *erased)

    monkeypatch.setattr(history.writer, "_commit", watched)
    for index in range(1, 41):
        runs = [run(index * 1_000 + number) for number in range(1_000)]
        command = batch("big", *runs)
        event = ExecutionsImported(label="big", index=index, jobs=command.jobs, runs=command.runs)
        history.project(committed(index, "ImportExecutions", event, target="big"))
    assert history.wait_for(40, 120)
    assert sum(sizes) == 40 * 1_001
    assert max(sizes) <= GROUP_ROWS_MAX + 1_001
