"""A user who starts, cancels and resumes runs, pauses jobs, tries canaries and sends events."""

from __future__ import annotations

import asyncio
from typing import Any

from app.features.canaries.writes import CanaryWrites
from app.features.heartbeats.writes import PingWrites
from app.features.notifications.writes import IncidentWrites
from app.features.pauses.writes import PauseWrites
from app.features.triggers.writes import EventWrites
from app.features.workflows.resume import ResumePlanner
from engine.core.clock import rfc3339
from engine.model.events.event import event_of
from engine.model.jobs.canary import CanaryRule
from engine.model.jobs.job import Job
from engine.model.kinds import KINDS
from engine.state.messages.pings import Signal
from tests.simulation.mixes.scenario import BEHAVIORS, HEARTBEAT_PERIOD_S, HOST, TEAM
from tests.simulation.referee import ensure
from tests.simulation.users import Person


class User(Person):
    async def set_up(self) -> None:
        """Create the jobs and resources of the scenario."""
        scenario = self._world.scenario
        later = ("trigger", "rule")  # these refer to jobs
        await self._save([item for item in scenario.resources if item[0] not in later])
        _, result, is_accepted = await self.ask(
            lambda gate, key: gate.jobs.create(scenario.jobs, actor=self._name, request_id=key)
        )
        ensure(is_accepted, f"the jobs of the scenario are rejected: {result}")
        await self._save([item for item in scenario.resources if item[0] in later])

    async def _save(self, resources: list[tuple[str, dict[str, Any]]]) -> None:
        for kind, document in resources:
            _, result, is_accepted = await self.ask(
                lambda gate, key, kind=kind, document=document: gate.resources.save(
                    KINDS[kind], document, if_version=None, actor=self._name, request_id=key
                )
            )
            ensure(is_accepted, f"the {kind} of the scenario is rejected: {result}")

    async def live(self) -> None:
        world = self._world
        actions = [self._trigger, self._cancel, self._pause_briefly, self._try_canary, self._snooze]
        actions += [self._resume_run] * 4 + [self._send_event] * 2 * world.scenario.has_trigger
        await self._trigger()
        while world.hostile:
            await world.random.choice(actions)()
            await asyncio.sleep(world.random.uniform(0.05, 2.0))

    async def send_pings(self) -> None:
        """Ping each heartbeat job at its fire times, except during its outage."""
        world = self._world
        while True:
            await asyncio.sleep(HEARTBEAT_PERIOD_S - world.loop.passed % HEARTBEAT_PERIOD_S + 0.1)
            for node in world.group.in_touch()[:1]:
                for job in node.replica.view.jobs():
                    if job.spec.runs_elsewhere and world.endpoints.is_healthy(job.name):
                        node.spawn(
                            node.gate.writer(PingWrites).take(job, Signal.SUCCESS), asked=True
                        )

    def _job(self) -> Job | None:
        jobs = [job for job in self._view().jobs() if job.name.startswith(("job", "flow"))]
        return self._world.random.choice(jobs) if jobs else None

    async def _trigger(self) -> None:
        if job := self._job():
            await self.ask(
                lambda gate, key: gate.executions.trigger(job.id, actor=self._name, request_id=key)
            )

    async def _cancel(self) -> None:
        job = self._job()
        if runs := self._view().open_executions(job.id) if job else []:
            run = self._world.random.choice(runs).id
            await self.ask(
                lambda gate, key: gate.executions.cancel(run, actor=self._name, request_id=key)
            )

    async def _pause_briefly(self) -> None:
        rng, job = self._world.random, self._job()
        scope = f"job:{job.id}" if job and rng.random() < 0.7 else f"namespace:{TEAM}"
        pause = {"scope": scope, "for": f"{rng.randint(1, 3)}s"}
        await self.ask(
            lambda gate, key: gate.writer(PauseWrites).pause(
                pause, actor=self._name, request_id=key
            )
        )

    async def _snooze(self) -> None:
        rng = self._world.random
        if incidents := [incident.id for incident in self._view().incidents() if incident.is_open]:
            snooze = rng.choice(incidents), rng.randint(1, 15) * 1_000_000
            await self.ask(
                lambda gate, key: gate.writer(IncidentWrites).snooze(
                    *snooze, actor=self._name, request_id=key
                )
            )

    async def _try_canary(self) -> None:
        """Start a canary that calls another endpoint, or promote or roll back the current one."""
        rng, job = self._world.random, self._job()
        if job is None or job.spec.is_workflow:
            return
        if self._view().canary(job.id):
            is_promoted = rng.random() < 0.5
            await self.ask(
                lambda gate, key: gate.writer(CanaryWrites).end(
                    job.id, is_promoted=is_promoted, reason="", actor=self._name, request_id=key
                )
            )
            return
        document = next(old for old in self._world.scenario.jobs if old["name"] == job.name)
        document = document | {"webhook": {"url": f"{HOST}/{job.name}/new/{rng.choice(BEHAVIORS)}"}}
        await self.ask(
            lambda gate, key: gate.jobs.update(
                job.id, document, actor=self._name, request_id=key, canary=CanaryRule(steps=(50,))
            )
        )

    async def _send_event(self) -> None:
        def send(gate: Any, key: str) -> Any:
            event = event_of(
                {},
                identity=key,
                now=rfc3339(self._world.now_us),
                source="/shop",
                type_="order.placed",
            )
            return gate.writer(EventWrites).take([event], actor=self._name)

        await self.ask(send)

    async def _resume_run(self) -> None:
        """Resume a workflow run that did not succeed, never with force; maybe a second time."""
        world, view = self._world, self._view()
        runs = world.referee.resumable[-3:]
        run = world.history.execution(world.random.choice(runs)) if runs else None
        job = view.job(run["job_id"]) if run else None
        if job is None:
            return
        plan = ResumePlanner(view, world.history, world.history).plan(job, run)
        if not plan.risks:
            await self.ask(
                lambda gate, key: gate.executions.restart(
                    plan.checkpoint, force=False, actor=self._name, request_id=key
                )
            )
