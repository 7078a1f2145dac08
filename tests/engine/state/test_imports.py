from __future__ import annotations

import pytest
from msgspec.structs import replace

from engine.core.ids import imported_execution_id, imported_job_id
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution, Status, Trigger
from engine.raft.replica import Replica
from engine.state.entry import Entry, encode
from engine.state.messages import Committed
from engine.state.messages.imports import (
    ExecutionsImported,
    ImportedRun,
    ImportExecutions,
    ImportWorkflowRuns,
    RecordedRun,
)
from engine.state.state import IMPORT_LABELS_MAX
from tests.kit.flows import Flows
from tests.kit.imported_runs import batch, run
from tests.kit.jobs import SECOND, Log


def test_import_is_one_event_and_returns_the_run_count() -> None:
    log = Log()
    assert log.ok(batch("a", run(1), run(2))) == 2
    (event,) = log.committed[-1].events
    assert isinstance(event, ExecutionsImported)
    assert len(event.runs) == 2
    assert log.committed[-1].target == "a"


def test_import_with_a_stale_view_of_its_label_is_rejected() -> None:
    log = Log()
    log.ok(batch("a", run(1)))
    refusal = log.refused(batch("a", run(1)))
    assert refusal.code == "CONFLICT"
    assert "entry 1" in refusal.message
    assert log.ok(replace(batch("a", run(2)), known_upto=1)) == 1


def test_imports_with_different_labels_do_not_conflict() -> None:
    log = Log()
    log.ok(batch("a", run(1)))
    assert log.ok(batch("b", run(1))) == 1


def test_evicted_label_is_checked_against_the_lower_bound() -> None:
    log = Log()
    for number in range(IMPORT_LABELS_MAX + 1):
        log.ok(batch(f"label-{number}", run(1)))
    assert len(log.state.imports) == IMPORT_LABELS_MAX
    assert log.state.imports_floor == 1
    assert log.refused(batch("label-0", run(1))).code == "CONFLICT"
    assert log.ok(replace(batch("label-0", run(2)), known_upto=1)) == 1


@pytest.mark.parametrize(
    "bad",
    [
        run(1)._replace(job=1),
        run(1)._replace(job=-1),
        run(1)._replace(status=Status.RUNNING),
        run(1)._replace(completed_us=1 << 63),
        run(1)._replace(scheduled_us=-1),
        run(1)._replace(attempts=1 << 31),
        run(1)._replace(status_code=-1),
    ],
)
def test_invalid_run_rejects_the_whole_import(bad: ImportedRun) -> None:
    log = Log()
    assert log.refused(batch("a", run(2), bad)).code == "VALIDATION_ERROR"
    assert log.state.imports == {}


def test_an_empty_and_a_too_large_batch_are_refused() -> None:
    log = Log()
    assert log.refused(batch("a")).field == "executions"
    assert log.refused(batch("a", *(run(number) for number in range(5001)))).code
    assert log.refused(batch("", run(1))).code == "VALIDATION_ERROR"


def test_snapshot_includes_an_import_that_is_not_in_the_history_yet() -> None:
    original, restored = (Replica(watermark=lambda: 0, on_gap=lambda *_: None) for _ in range(2))
    received: list[Committed] = []
    restored.subscribe(received.append)
    command: ImportExecutions = batch("a", run(1), run(2))
    original.apply(1, encode(Entry(at=SECOND, actor="alice", request_id="r", command=command)))
    restored.restore(original.snapshot(), 1)
    assert received[0].events[0] == ExecutionsImported(
        label="a", index=1, jobs=command.jobs, runs=command.runs
    )
    assert restored.state_bytes() == original.state_bytes()
    assert restored.view.last_import("a") == 1


def test_ids_depend_on_the_label_job_and_time() -> None:
    names = {
        imported_execution_id(label, namespace, name, fire_us)
        for label in "ab"
        for namespace in "nm"
        for name in "jk"
        for fire_us in (0, 1)
    }
    assert len(names) == 16
    assert imported_job_id("a", "n", "j") != imported_job_id("b", "n", "j")


def past_runs(
    *fire_times: int, job_id: str = "job_nightly", version: int = 1
) -> ImportWorkflowRuns:
    runs = (
        RecordedRun(
            Execution(
                id=f"exe_{at}",
                job_id=job_id,
                job_version=version,
                trigger=Trigger.SCHEDULE,
                scheduled_us=at,
                status=Status.RUNNING,
            ),
            AttemptResult(
                execution_id=f"exe_{at}",
                attempt=1,
                outcome=AttemptOutcome.SUCCESS,
                started_us=at,
                finished_us=at,
            ),
        )
        for at in fire_times
    )
    return ImportWorkflowRuns(label="a", job_id="job_nightly", version=version, runs=tuple(runs))


def test_past_runs_of_a_workflow_are_recorded_once_and_only_for_its_current_version() -> None:
    log = Flows()
    assert log.refused(past_runs(1)).code == "NOT_FOUND"
    log.workflow({"load": {"type": "http", "config": {"url": "https://target.test/"}}})
    assert log.refused(past_runs(1, version=2)).code == "CONFLICT"
    assert log.refused(past_runs(1, job_id="job_other")).code == "VALIDATION_ERROR"
    assert [log.ok(past_runs(*times)) for times in ((1, 2), (1, 2), (2, 3))] == [2, 0, 1]
