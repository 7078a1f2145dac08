"""Tests for the scheduler loop: planning in advance, and clock steps."""

from __future__ import annotations

import asyncio

import pytest
from msgspec import structs

from engine.model.pause import Pause, Scope, ScopeKind
from engine.scheduler import loop
from engine.scheduler.agenda import FIRST_BATCH_MAX
from engine.state.messages.cluster import ClaimLeadership
from engine.state.messages.executions import TriggerJob
from engine.state.messages.jobs import CreateJobs, DisableJob, EnableJob, UpdateJob
from engine.state.messages.pauses import PauseJobs, ResumeJobs
from tests.kit.engine.scheduler import START, SchedulerHarness, running_scheduler
from tests.kit.jobs import SECOND, new_job

HOUR = 3_600 * SECOND


@pytest.mark.parametrize(("policy", "made_up"), [("ignore", 0), ("execute_one", 1)])
async def test_fire_times_skipped_by_a_clock_jump_follow_the_missed_run_policy(
    policy: str, made_up: int
) -> None:
    async with running_scheduler(policy) as leader:
        leader.clock.pass_(2 * SECOND)
        await leader.until(lambda: len(leader.fired) == 2)
        leader.clock.step(HOUR)
        await leader.until(lambda: leader.skipped > 0)
        await leader.until(
            lambda: leader.store.view.next_us("job_backup") == leader.clock.wall + SECOND
        )
        on_time = 11  # fire times within 10 seconds of the jump are late, not missed
        assert len(leader.fired) == 2 + made_up + on_time
        assert leader.skipped == 3_600 - made_up - on_time
        assert [step for _, step in leader.scheduler.steps] == [HOUR]


async def test_fire_times_in_elapsed_time_are_late_but_not_missed() -> None:
    async with running_scheduler("ignore") as leader:
        leader.clock.pass_(HOUR // 60)
        await leader.until(lambda: len(leader.fired) == 60)
        assert (leader.skipped, len(leader.scheduler.steps)) == (0, 0)


async def test_a_restart_within_an_epoch_neither_skips_nor_repeats_fires() -> None:
    leader = SchedulerHarness("ignore")
    for fires in (60, 120):
        work = asyncio.create_task(leader.scheduler.run(leader.store.view.epoch))
        await asyncio.sleep(0)
        if fires == 60:
            leader.clock.pass_(60 * SECOND)
        await leader.until(lambda fires=fires: len(leader.fired) + leader.skipped == fires)
        work.cancel()
        await asyncio.wait([work])
        leader.clock.pass_(60 * SECOND)
    assert leader.fired == [START + SECOND * number for number in range(1, 121)]


async def test_a_clock_that_is_set_back_repeats_nothing() -> None:
    async with running_scheduler("execute_all") as leader:
        leader.clock.pass_(30 * SECOND)
        await leader.until(lambda: len(leader.fired) == 30)
        leader.clock.step(-20 * SECOND)
        await leader.until(lambda: len(leader.scheduler.steps) == 1)
        leader.clock.pass_(22 * SECOND)
        await leader.until(lambda: len(leader.fired) == 32)
        assert leader.fired == [START + SECOND * number for number in range(1, 33)]


async def test_upcoming_fire_is_planned_in_advance_and_claimed_on_time() -> None:
    async with running_scheduler("ignore") as leader:
        leader.clock.pass_(700_000)
        await leader.until(lambda: leader.planned == ["job_backup"])
        await asyncio.sleep(0.05)
        assert not leader.fired
        leader.clock.pass_(300_000)
        await leader.until(lambda: bool(leader.fired))
        assert leader.fired == [START + SECOND]
        assert leader.store.view.next_us("job_backup") == START + 2 * SECOND


@pytest.mark.parametrize("is_planned_ahead", [True, False])
async def test_the_first_runs_of_a_burst_are_sent_before_others_are_claimed(
    is_planned_ahead: bool,
) -> None:
    async with running_scheduler("ignore") as leader:
        names = [f"b{number}" for number in range(FIRST_BATCH_MAX)]
        leader.store.apply(
            CreateJobs(
                jobs=tuple(new_job(k, next_us=START + SECOND, namespace="etl") for k in names)
            )
        )
        claimed: list[int] = []

        def is_sending() -> bool:
            claimed.append(len(leader.fired))
            return len(claimed) < 3

        leader.scheduler._is_sending = is_sending
        if is_planned_ahead:
            leader.clock.pass_(SECOND // 2)
            await leader.until(lambda: len(leader.planned) == FIRST_BATCH_MAX + 1)
        leader.clock.pass_(SECOND // 2 if is_planned_ahead else SECOND)
        await leader.until(lambda: len(leader.fired) == FIRST_BATCH_MAX + 1)
        assert claimed == [FIRST_BATCH_MAX] * 3


async def test_a_large_burst_is_proposed_a_few_entries_at_a_time(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(loop, "FIRST_BATCH_MAX", 1)
    monkeypatch.setattr(loop, "BATCH_MAX", 1)
    async with running_scheduler("ignore") as leader:
        jobs = tuple(new_job(f"b{number}", next_us=START + SECOND) for number in range(20))
        leader.store.apply(CreateJobs(jobs=jobs))
        proposed, can_commit = [], asyncio.Event()

        async def propose_slowly(command, *, actor):
            proposed.append(command)
            await can_commit.wait()
            return leader.store.apply(command, actor)

        monkeypatch.setattr(leader.store, "propose", propose_slowly)
        leader.clock.pass_(SECOND)
        await leader.until(lambda: bool(proposed))
        await asyncio.sleep(0.02)
        assert len(proposed) == loop.OPEN_CLAIMS_MAX
        can_commit.set()
        await leader.until(lambda: len(leader.fired) == 21)


async def test_a_job_that_is_disabled_after_it_was_planned_does_not_fire() -> None:
    async with running_scheduler("ignore") as leader:
        leader.clock.pass_(700_000)
        await leader.until(lambda: bool(leader.planned))
        leader.store.apply(DisableJob(id="job_backup"))
        leader.clock.pass_(5 * SECOND)
        await asyncio.sleep(0.05)
        assert not leader.fired
        leader.store.apply(EnableJob(id="job_backup", next_us=leader.clock.wall + SECOND))
        leader.clock.pass_(SECOND)
        await leader.until(lambda: bool(leader.fired))
        assert leader.fired == [START + 6_700_000]


async def test_edit_after_planning_replaces_the_plan() -> None:
    async with running_scheduler("ignore") as leader:
        leader.clock.pass_(700_000)
        await leader.until(lambda: bool(leader.planned))
        job = leader.store.view.job("job_backup")
        assert job is not None
        spec = structs.replace(job.spec, schedule="*/5 * * * * *")
        edit = UpdateJob(id=job.id, spec=spec, enabled=True, next_us=START + 5 * SECOND)
        leader.store.apply(edit)
        leader.clock.pass_(10 * SECOND)
        await leader.until(lambda: len(leader.fired) == 2)
        assert leader.fired == [START + 5 * SECOND, START + 10 * SECOND]


async def test_a_pause_after_a_job_was_planned_skips_its_fire() -> None:
    async with running_scheduler("ignore") as leader:
        leader.clock.pass_(700_000)
        await leader.until(lambda: bool(leader.planned))
        scope, now = Scope(kind=ScopeKind.ALL), leader.clock.wall
        pause = Pause(id="p", scope=scope, from_us=now, until_us=None, note="", by="alice")
        leader.store.apply(PauseJobs(pause=pause))
        leader.clock.pass_(300_000)
        await leader.until(lambda: leader.skipped == 1)
        assert not leader.fired


async def test_clock_jump_after_planning_applies_the_missed_run_policy() -> None:
    async with running_scheduler("ignore") as leader:
        leader.clock.pass_(700_000)
        await leader.until(lambda: bool(leader.planned))
        leader.clock.step(HOUR)
        await leader.until(lambda: leader.skipped > 0)
        await leader.until(lambda: len(leader.fired) == 10)
        assert min(leader.fired) > START + HOUR - 10 * SECOND


async def test_paused_job_is_rescheduled_when_its_advance_plan_is_dropped() -> None:
    async with running_scheduler("execute_all") as leader:
        scope = Scope(kind=ScopeKind.ALL)
        pause = Pause(id="p", scope=scope, from_us=START, until_us=None, note="", by="alice")
        leader.store.apply(PauseJobs(pause=pause))
        leader.clock.pass_(SECOND)
        await leader.until(lambda: leader.skipped == 1)
        leader.planned.clear()
        leader.clock.pass_(
            60 * SECOND + 700_000
        )  # its fire times are about to be checked as a batch
        await leader.until(lambda: bool(leader.planned))
        leader.store.apply(ResumeJobs(id="p"))
        leader.clock.pass_(SECOND)
        await leader.until(lambda: bool(leader.fired))


async def test_idle_leader_stops_when_another_node_claims_leadership() -> None:
    leader = SchedulerHarness("ignore")
    leader.store.apply(DisableJob(id="job_backup"))
    work = asyncio.create_task(leader.scheduler.run(leader.store.view.epoch))
    await asyncio.sleep(0.01)
    assert not work.done()
    leader.store.apply(ClaimLeadership(node="n2", nonce="m"))
    async with asyncio.timeout(30):
        await work


async def test_setting_the_clock_back_does_not_delay_manual_runs() -> None:
    async with running_scheduler("execute_all") as leader:
        leader.clock.pass_(5 * SECOND)
        await leader.until(lambda: len(leader.fired) == 5)
        leader.clock.step(-HOUR)
        leader.store.apply(TriggerJob(job_id="job_backup", execution_id="exe_by_hand"))
        await leader.until(lambda: leader.running("exe_by_hand"))
        assert len(leader.fired) == 5
