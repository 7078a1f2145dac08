"""Simulated users who write through any node's real write service and retry failures.

A retried request keeps its idempotency key, as the API reference advises, so it takes effect once.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from app.features.backfills.writes import BackfillWrites
from app.features.calendars.writes import CalendarWrites
from app.features.pauses.writes import PauseWrites
from app.writes.gate import Gate
from app.writes.refused import Refused
from engine.core.errors import InvalidDocument
from engine.core.ids import backfill_id, pause_id, requested_execution_id
from engine.model.calendar import Calendar, ClosedSpan
from engine.model.jobs.dependencies import Condition
from engine.model.jobs.job import Job
from engine.model.kinds import KINDS
from engine.model.runs.backfill import Backfill
from engine.state.view import View
from tests.simulation.sim_workers import WANTED
from tests.simulation.targets import MOODS

if TYPE_CHECKING:
    from tests.simulation.world import World

SECOND = 1_000_000
RESPONSE_TIMEOUT_S = 5.0
TRIES = 12
JOBS_MAX = 7
SCHEDULES = ("@every 1s", "@every 2s", "@every 3s", "* * * * * *", "*/2 * * * * *", "@every 7s")
CALENDARS = ("bank", "plant")
SEMAPHORES = ("press", "road")

Act = Callable[[Gate, str], Awaitable[Any]]


def document(world: World, name: str) -> dict[str, Any]:
    """Return a random job document."""
    rng = world.random
    fields: dict[str, Any] = {
        "name": name,
        "schedule": rng.choice(SCHEDULES),
        "webhook": {"url": "http://127.0.0.1:9/run", "status_url": "/runs/{execution_id}"},
        "tags": {"half": str(rng.randrange(2)), "mood": rng.choice(MOODS)},
        "concurrency": rng.choice(["allow", "forbid", "forbid", "replace", "queue"]),
        "missed_run_policy": rng.choice(["ignore", "execute_one", "execute_all"]),
        "guarantee": rng.choice(["at_least_once", "at_most_once", "effect_once"]),
        "retry_policy": {"max_attempts": rng.choice([1, 2, 3]), "initial_interval": "200ms"},
        "timeout": "3s",
        "enabled": rng.random() < 0.9,
    }
    if world.has_crew and rng.random() < 0.5:
        del fields["webhook"]
        command = {"run": "true", "labels": rng.choice(WANTED)}
        fields["dispatch"] = {"type": "command", "command": command}
    if rng.random() < 0.3:
        fields["window"] = f"{rng.choice([300, 900])}ms"
    if rng.random() < 0.2:
        fields["catch_up_window"] = "5s"
    if rng.random() < 0.25 and (calendars := _calendars(world)):
        fields["calendar"] = rng.choice(calendars)
        fields["on_closed"] = rng.choice(["skip", "next", "previous"])
    semaphores = [semaphore.name for semaphore in world.some_view().resources("semaphore")]
    if semaphores and rng.random() < 0.5:
        fields["semaphores"] = rng.sample(semaphores, rng.randint(1, len(semaphores)))
        fields["on_full"] = rng.choice(["wait", "wait", "skip"])
    if world.has_chains and rng.random() < 0.6:
        others = [job.name for job in world.some_view().jobs() if job.name != name]
        fields["dependencies"] = {
            "depends_on": rng.sample(others, min(len(others), rng.randint(1, 2))),
            "condition": rng.choice(list(Condition)).value,
            "timeout": rng.choice(["2s", "24h"]),
        }
    return fields


def _calendars(world: World) -> list[str]:
    return [calendar.name for calendar in world.some_view().calendars()]


class Person:
    """A user who performs random actions until the faults stop."""

    def __init__(self, world: World, name: str):
        self._world, self._name = world, name
        self._count = 0

    async def live(self) -> None:
        acts = (
            [self._create] * 2
            + [self._describe, self._retime, self._switch, self._trigger] * 2
            + [self._delete, self._cancel, self._pause, self._resume, self._calendar]
            + [self._semaphore, self._quotas] * 2
            + [self._backfill, self._backfill, self._stop_backfill]
        )
        while self._world.hostile:
            await asyncio.sleep(self._world.random.uniform(0.05, 0.9))
            await self._world.random.choice(acts)()

    async def ask(self, act: Act) -> tuple[str, Any, bool]:
        """Send a request with retries. Return its key, its result and whether it was accepted."""
        world = self._world
        self._count += 1
        key = f"{self._name}-{self._count}"
        for _ in range(TRIES):
            up = world.group.up()
            if not up:
                await asyncio.sleep(0.5)
                continue
            node = world.random.choice(up)
            task = node.spawn(act(node.gate, key), asked=True)
            done, _ = await asyncio.wait({task}, timeout=RESPONSE_TIMEOUT_S)
            if not done or task.cancelled():
                task.cancel()  # its proposal may still be committed
                continue
            error = task.exception()
            if error is None:
                return key, task.result(), True
            if isinstance(error, Refused | InvalidDocument):
                return key, error, False
            await asyncio.sleep(0.1)
        return key, None, False

    def _view(self) -> View:
        return self._world.some_view()

    def _job(self) -> Job | None:
        jobs = self._view().jobs()
        return self._world.random.choice(jobs) if jobs else None

    # ---- jobs -----------------------------------------------------------------------------------

    async def _create(self) -> None:
        view = self._view()
        if len(view.jobs()) >= JOBS_MAX:
            return
        body = document(self._world, f"j{self._world.random.randrange(JOBS_MAX + 2)}")
        _, created, is_accepted = await self.ask(
            lambda gate, key: gate.jobs.create([body], actor=self._name, request_id=key)
        )
        if is_accepted:
            self._world.referee.was_told("created", created[0].id)

    async def _edit(self, change: Callable[[dict[str, Any]], None]) -> None:
        job = self._job()
        if job is None:
            return
        body = document(self._world, job.name)
        body["schedule"], body["enabled"] = job.spec.schedule, job.enabled
        body.pop("calendar", None)
        body.pop("on_closed", None)
        if job.spec.calendar:
            body |= {"calendar": job.spec.calendar, "on_closed": job.spec.on_closed.value}
        change(body)
        stale = self._world.random.random() < 0.3
        key, _, is_accepted = await self.ask(
            lambda gate, key: gate.jobs.update(
                job.id,
                body,
                actor=self._name,
                request_id=key,
                if_version=job.version if stale else None,
                comment=key,
            )
        )
        if is_accepted:
            self._world.referee.was_told("edited", key)

    async def _describe(self) -> None:
        await self._edit(lambda body: body.update(description="again"))

    async def _retime(self) -> None:
        fresh = self._world.random.choice(SCHEDULES)
        await self._edit(lambda body: body.update(schedule=fresh))

    async def _switch(self) -> None:
        job, on = self._job(), self._world.random.random() < 0.6
        if job is not None:
            await self.ask(
                lambda gate, key: gate.jobs.set_enabled(
                    job.id, on, actor=self._name, request_id=key
                )
            )

    async def _delete(self) -> None:
        job = self._job()
        if job is not None and self._world.random.random() < 0.5:
            await self.ask(
                lambda gate, key: gate.jobs.delete(job.id, actor=self._name, request_id=key)
            )

    async def _trigger(self) -> None:
        job = self._job()
        if job is None:
            return
        key, _, is_accepted = await self.ask(
            lambda gate, key: gate.executions.trigger(job.id, actor=self._name, request_id=key)
        )
        if is_accepted:
            self._world.referee.was_told("triggered", requested_execution_id(job.id, key))

    async def _cancel(self) -> None:
        runs = self._view().open_executions()
        if runs:
            run = self._world.random.choice(runs)
            await self.ask(
                lambda gate, key: gate.executions.cancel(run.id, actor=self._name, request_id=key)
            )

    # ---- pauses, calendars, backfills -----------------------------------------------------------

    async def _pause(self) -> None:
        rng, job = self._world.random, self._job()
        scopes = ["all", "tag:half=1", "namespace:default", *([f"job:{job.id}"] * 4 if job else [])]
        body = {"scope": rng.choice(scopes)}
        if rng.random() < 0.6:
            body["for"] = f"{rng.choice([1, 2, 4])}s"
        key, _, is_accepted = await self.ask(
            lambda gate, key: gate.writer(PauseWrites).pause(body, actor=self._name, request_id=key)
        )
        if is_accepted:
            self._world.referee.was_told("paused", pause_id(key))

    async def _resume(self) -> None:
        pauses = self._view().pauses()
        if pauses:
            identifier = self._world.random.choice(pauses).id
            await self.ask(
                lambda gate, key: gate.writer(PauseWrites).resume(
                    identifier, actor=self._name, request_id=key
                )
            )

    async def _calendar(self) -> None:
        rng, now = self._world.random, self._world.now_us
        spans = []
        for _ in range(rng.randrange(3)):
            start = (now // SECOND + rng.randrange(-2, 6)) * SECOND
            spans.append(ClosedSpan(start, start + rng.choice([1, 2, 5]) * SECOND, "closed"))
        free = [b for a, b in zip([None, *spans], spans, strict=False) if not a or a[1] < b[0]]
        calendar = Calendar(name=rng.choice(CALENDARS), spans=tuple(sorted(free)[:1]))
        await self.ask(
            lambda gate, key: gate.writer(CalendarWrites).save(
                calendar, if_version=None, actor=self._name, request_id=key
            )
        )

    async def _semaphore(self) -> None:
        rng = self._world.random
        body = {"name": rng.choice(SEMAPHORES), "permits": rng.choice([1, 1, 2, 3])}
        await self._define("semaphore", body)

    async def _quotas(self) -> None:
        rng = self._world.random
        quotas = {"max_concurrent_jobs": rng.choice([2, 3, 5]), "max_executions_per_minute": 120}
        chosen = {name: most for name, most in quotas.items() if rng.random() < 0.5}
        await self._define("namespace", {"name": "default", "quotas": chosen})

    async def _define(self, kind: str, body: dict[str, Any]) -> None:
        await self.ask(
            lambda gate, key: gate.resources.save(
                KINDS[kind], body, if_version=None, actor=self._name, request_id=key
            )
        )

    async def _backfill(self) -> None:
        job, now = self._job(), self._world.now_us
        if job is None:
            return
        blank = Backfill(
            id="",
            job_id=job.id,
            spans=((now - 20 * SECOND, now - 15 * SECOND), (now - 10 * SECOND, now - 8 * SECOND)),
            total=0,
            next_us=None,
            parallel=self._world.random.choice([1, 1, 3]),
        )
        fires = blank.fires(self._view().fires(job)).between(0, now)
        if not fires:
            return
        planned = replace(blank, total=len(fires), next_us=fires[0])

        async def start(gate: Gate, key: str) -> None:
            backfill = replace(planned, id=backfill_id(key))
            self._world.referee.backfills[backfill.id] = fires
            await gate.writer(BackfillWrites).start(
                backfill, generation=job.generation, actor=self._name, request_id=key
            )

        await self.ask(start)

    async def _stop_backfill(self) -> None:
        backfills = self._view().backfills()
        if backfills and self._world.random.random() < 0.5:
            identifier = self._world.random.choice(backfills).id
            await self.ask(
                lambda gate, key: gate.writer(BackfillWrites).cancel(
                    identifier, actor=self._name, request_id=key
                )
            )

    async def resume_all(self) -> None:
        """Lift all pauses and the per-minute quota, so that remaining work can finish."""
        await self._define("namespace", {"name": "default", "quotas": {"max_concurrent_jobs": 3}})
        for pause in self._view().pauses():
            await self.ask(
                lambda gate, key, identifier=pause.id: gate.writer(PauseWrites).resume(
                    identifier, actor=self._name, request_id=key
                )
            )
