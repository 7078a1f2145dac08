"""The ledger of work is bounded, takes over from earlier records, and ignores wording."""

import pytest

from engine.model.runs.execution import Trigger
from engine.model.runs.reason import Reason
from engine.state.health import LOSSES_MAX
from engine.state.messages.executions import FiresSkipped, Skip, StartExecutions
from engine.state.messages.jobs import DeleteJob
from engine.state.migrations.conversion import convert_records
from engine.state.snapshot import decode_state, encode_state
from tests.engine.state.machine import NOW, ONCE, Machine
from tests.kit.jobs import DAY


def repair(machine, run):
    context = machine.end(run).execution.full_context
    machine.report(
        machine.start(machine.trigger(trigger=Trigger.REPLAY, replay_of=run, repeats=context))
    )


def health(machine):
    return machine.view.health(machine.state.jobs["job_a"], machine.now)


@pytest.mark.parametrize("levels", [(5, 5), (5, 6), (6, 6)])
@pytest.mark.parametrize("order", [1, -1])
def test_a_job_recovers_with_the_repair_of_its_last_loss(levels, order):
    machine = Machine(levels[0])
    machine.add(**ONCE)
    machine.add("b", next_us=NOW + DAY, dependencies=["a"])
    runs = []
    for _ in range(LOSSES_MAX + 5):
        runs.append(machine.fire())
        machine.report(runs[-1], "failed")
    assert len(machine.state.work.records) <= LOSSES_MAX
    machine.level = levels[1]
    for run in runs[::order]:
        assert health(machine) == "failing"
        repair(machine, run)
        repair(machine, run)  # a second success must not count for another fire time
    assert health(machine) == "healthy"
    assert machine.view.dependency_outcome("job_a", machine.now).status == "success"
    assert bool(machine.state.repairs) == (levels[1] == 5)


def test_a_waiting_run_survives_the_upgrade():
    machine = Machine(5)
    machine.add(**ONCE)
    machine.add("b", dependencies=["a"])
    upstream, dependent = machine.fire(), machine.fire("b")
    assert decode_state(encode_state(machine.state)).executions == machine.runs
    machine.level = 6
    machine.report(upstream)
    assert machine.view.next_in_line(9) == [machine.runs[dependent]]
    assert machine.runs[machine.start(dependent)].status == "running"


def test_the_conversion_is_the_same_after_a_snapshot():
    machine = Machine(5)
    for name in "ab":
        machine.add(name, **ONCE)
    for name in "ba":
        machine.report(machine.fire(name), "failed")
    restored = decode_state(encode_state(machine.state))
    for state in (machine.state, restored):
        convert_records(state)
    assert [*encode_state(restored)] == [*encode_state(machine.state)]


def test_plain_successes_and_deleted_jobs_leave_no_record(machine):
    machine.add(**ONCE)
    machine.report(machine.fire(), "failed")
    machine.report(machine.fire())
    assert not machine.state.work.records
    machine.report(machine.fire(), "failed")
    machine.ok(DeleteJob(id="job_a"))
    assert not machine.state.work.records


@pytest.mark.parametrize(
    ("text", "code", "outcome"),
    [("paused by a", Reason.TOO_LATE, "missed"), ("missed", Reason.PAUSE, "skipped")],
)
def test_the_wording_of_a_skip_decides_nothing(machine, text, code, outcome):
    machine.add()
    machine.pause()
    machine.lead(StartExecutions, skips=(Skip("job_a", 1, NOW, NOW, 1, NOW + DAY, text, code),))
    assert machine.events(FiresSkipped)[0].outcome == outcome
