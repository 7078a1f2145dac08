"""Runs the simulations over many seeds. A failure prints the command to reproduce it."""

from __future__ import annotations

import os
import subprocess
import sys
from collections import Counter
from pathlib import Path

import pytest

from tests.kit.cluster import ROOT
from tests.simulation.chains.world import ChainWorld
from tests.simulation.days.world import DayWorld
from tests.simulation.known_seeds import known_seeds
from tests.simulation.mixes.world import MixWorld
from tests.simulation.repairs.world import ALL_SQL_EVERY, RepairWorld
from tests.simulation.runner import broken_by, repeat
from tests.simulation.world import World

COUNT = int(os.environ.get("CHRONOS_SEEDS", "60"))
QUICK_SEEDS = 20
"""The quick suite runs these, so the extended one continues after them."""
EXTRA_SEEDS = 300
"""Up to this many more seeds are run while a rare event has not occurred."""

pytestmark = pytest.mark.simulation

REACHED = (
    *("JobCreated", "JobUpdated", "JobSwitched", "JobDeleted", "CalendarSaved"),
    *("JobsPaused", "JobsResumed", "BackfillStarted", "BackfillAdvanced", "BackfillEnded"),
    *("ExecutionAdded", "AttemptBegun", "RetryScheduled", "asks first", "repeated"),
    *("attempt success", "attempt failed", "attempt timeout", "attempt lost"),
    *("end success", "end failed", "end cancelled", "end unknown"),
    *("skip concurrency", "skip paused", "skip superseded", "skip missed"),
    *("NO_LEADER StartExecutions", "NO_LEADER RecoverExecutions", "NO_LEADER BeginBackfill"),
    *("LoseAttempts", "made up for", "ExecutionQueued", "begins after a wait", "skip no"),
    *("AttemptsGiven", "WorkerJoined", "WorkerGone", "a worker is killed", "ReportAttempts"),
    "a command is taken over",
    *("skip dependencies", "end skipped", "returned unsent", "finished by a former leader"),
    *("CONFLICT UpdateJob", "CONFLICT TriggerJob", "CONFLICT DisableJob", "CONFLICT StartBackfill"),
)
"""The events and outcomes that the seeds must cover together."""


def run_seeds(name, run, seeds: range, expected) -> None:
    """Run these seeds, those that need a safeguard, and more until all events have occurred.

    `run` simulates one seed, and returns the counts of its events.
    """
    required = sorted({*seeds, *(seed for seed in known_seeds(name) if seed >= seeds.start)})
    extra = [seed for seed in range(seeds.stop, seeds.stop + EXTRA_SEEDS) if seed not in required]
    missing = set(expected)
    for seed in (*required, *extra):
        if not missing and seed not in required:
            break
        try:
            missing -= (+run(seed)).keys()
        except Exception as error:
            error.add_note(f"repeat with: {repeat(name, seed)}")
            raise
    assert not missing


@pytest.mark.slow
def test_the_invariants_hold_under_random_faults() -> None:
    def run(seed: int) -> Counter[str]:
        world = World(seed)
        world.run()
        gaps = sum(node.gaps for node in world.group.nodes)
        return world.referee.seen + Counter({"gap": gaps, "five nodes": world.count == 5})

    run_seeds("cluster", run, range(QUICK_SEEDS, COUNT), (*REACHED, "gap", "five nodes"))


MIXES = 40
MIXES_REACH = (
    *("schedule success", "manual success", "event success", "replay success", "workflow failed"),
    *("ExecutionQueued", "StepSpread", "FlowUndone", "resumed sub-workflow", "CanaryBegan"),
    *("skip paused", "skip missed", "skip concurrency", "TargetsChanged", "AttemptPutOff"),
    *("message opened", "message resolved"),
)
"""The events and outcomes that these mixes must cover."""

REPAIRS = 50
REPAIRS_REACH = (
    *("rerun success", "redrive success", "resume success", "backfill success", "mark success"),
    *("backfill all success", "step again success", "event success", "schedule skipped"),
    *("JobsPaused", "JobUpdated", "JobDeleted", "AttemptsGiven", "StepSpread", "message opened"),
)
CHAINS = 30
CHAINS_REACH = (
    *("repair success", "repair failed", "mark success", "start success", "rerun success"),
    *("schedule skipped", "schedule cancelled", "RepairCancelled", "CalendarSaved"),
)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "make_world", "count", "expected"),
    [
        ("mixes", MixWorld, MIXES, MIXES_REACH),
        ("repairs", RepairWorld, REPAIRS, REPAIRS_REACH),
        ("chains", ChainWorld, CHAINS, CHAINS_REACH),
    ],
    ids=["mixes", "repairs", "chains"],
)
def test_the_invariants_hold_for_features_together(name, make_world, count, expected) -> None:
    def run(seed: int) -> Counter[str]:
        world = make_world(seed)
        world.run()
        return world.referee.seen

    run_seeds(name, run, range(count), expected)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["repairs", "chains"])
def test_the_invariants_hold_with_the_real_sql(name: str) -> None:
    assert broken_by(name, range(ALL_SQL_EVERY - 1, ALL_SQL_EVERY)) == []


@pytest.mark.parametrize("seed", [*range(6), 6625, 7520, 10657])
def test_an_operator_repairs_failures_without_wrong_or_repeated_work(seed: int) -> None:
    simulation = RepairWorld(seed)
    simulation.run()  # raises an error if an invariant is violated
    assert simulation.referee.model.runs


@pytest.mark.parametrize("seed", range(4))
def test_a_chain_is_repaired_in_order_and_completely(seed: int) -> None:
    assert broken_by("chains", range(seed, seed + 1)) == []


DAYS = 20
DAYS_REACH = (
    *("schedule hour", "schedule day", "schedule month", "repair hour", "repair day"),
    *("repair month", "rerun day", "outage", "_edit_time", "_edit_zone", "_rename", "_mark_wrong"),
)


NEXT_DAY_OVERTAKES_A_READY_RUN = (3008, 5127, 6824)


@pytest.mark.parametrize("seed", [1, 2, 3, *NEXT_DAY_OVERTAKES_A_READY_RUN])
def test_every_period_ends_with_one_current_result(seed: int) -> None:
    assert broken_by("days", range(seed, seed + 1)) == []


@pytest.mark.slow
def test_periods_survive_edits_outages_and_repeats() -> None:
    def run(seed: int) -> Counter[str]:
        world = DayWorld(seed)
        world.run()
        return world.seen

    run_seeds("days", run, range(DAYS), DAYS_REACH)


def test_a_resume_after_edits_leaves_no_stale_result(size) -> None:
    assert broken_by("edits", range(size(quick=2, full=30))) == []


@pytest.mark.parametrize("seed", range(QUICK_SEEDS))
@pytest.mark.parametrize("world", [World, MixWorld], ids=["cluster", "mixes"])
def test_the_invariants_hold_for_the_first_seeds(world, seed: int) -> None:
    simulation = world(seed)
    simulation.run()  # raises an error if an invariant is violated
    assert simulation.referee.seen


def test_no_job_runs_in_a_forbidden_region(size) -> None:
    for seed, violation in broken_by("placing", range(size(quick=200, full=2_000))):
        pytest.fail(f"{violation}\nrepeat with: {repeat('placing', seed)}")


@pytest.mark.slow
def test_regions_run_each_fire_time_once_despite_partitions() -> None:
    for seed, violation in broken_by("owning", range(20)):
        pytest.fail(f"{violation}\nrepeat with: {repeat('owning', seed)}")


@pytest.mark.slow
def test_shared_jobs_follow_their_placements_or_are_reported_as_missed() -> None:
    for seed, violation in broken_by("handoffs", range(6)):
        pytest.fail(f"{violation}\nrepeat with: {repeat('handoffs', seed)}")


@pytest.mark.slow
def test_regions_converge_and_lose_no_edit_silently() -> None:
    for seed, violation in broken_by("merging", range(300)):
        pytest.fail(f"{violation}\nrepeat with: {repeat('merging', seed)}")


CLUSTER = """
from tests.simulation.world import World
world = World(7)
world.run()
print(world.group.log)

from tests.simulation.mixes.world import MixWorld
world = MixWorld(15)
world.run()
print(world.group.log)

from tests.simulation.repairs.world import RepairWorld
world = RepairWorld(37)
world.run()
print(world.group.log)

from tests.simulation.chains.world import ChainWorld
world = ChainWorld(41)
world.run()
print(world.group.log)

from tests.simulation.days.world import DayWorld
world = DayWorld(3)
world.run()
print([(request.work, request.received) for request in world.warehouse.requests])
"""
RAFT = """
import logging, sys
from pathlib import Path
from tests.simulation.raft_sim.world import simulated
logging.disable(logging.CRITICAL)
with simulated(7, Path(sys.argv[1])) as world:
    world.run()
    print(world.agreed, world.acked, world.crashes, world.clock)
"""


@pytest.mark.slow
@pytest.mark.parametrize("program", [CLUSTER, RAFT], ids=["cluster", "raft"])
def test_a_seed_is_deterministic_across_processes(program: str, tmp_path: Path) -> None:
    outputs = set()
    for salt in ("1", "2"):
        command = [sys.executable, "-c", program, str(tmp_path / salt)]
        environment = os.environ | {"PYTHONHASHSEED": salt}
        outputs.add(subprocess.check_output(command, cwd=ROOT, env=environment))
    assert len(outputs) == 1, "one seed, and two runs"
