"""Produces the demo company's recent activity by really running its jobs.

Imported history has no logs, workflow steps, dead letters or incidents. Each step here first looks
at what has happened already, so that a repeated or resumed load repeats nothing.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final

from starlette.concurrency import run_in_threadpool

from app.features.backfills.planning import plan_backfill
from app.features.backfills.writes import BackfillWrites
from app.features.demo.company import last_workflow_time, read_text
from app.features.demo.ownership import demo_job
from app.features.heartbeats.writes import PingWrites
from app.features.pauses.writes import PauseWrites
from app.features.triggers.writes import EventWrites
from app.features.workflows.resume import ResumePlanner
from app.formats.document import parse
from engine.core.clock import DAY_US, SECOND_US, rfc3339
from engine.core.errors import NotReady
from engine.core.ids import backfill_execution_id, backfill_id, sub_request_id
from engine.history.queries.fire_times import was_backfilled
from engine.model.events.event import event_of
from engine.model.jobs.job_document import job_document
from engine.model.kinds import KINDS
from engine.model.runs.backfill import Backfill, BackfillState
from engine.model.runs.backfill_document import BackfillOrder, Which
from engine.state.messages.pings import Signal

if TYPE_CHECKING:
    from app.node.services import Services
    from engine.model.jobs.job import Job
    from engine.model.runs.finished_run import FinishedRun

BACKUP: Final = "demo-data/database-backup"
WORKFLOW: Final = "demo-data/nightly-sales"
REPORT: Final = "demo-shop/weekly-report"
ORDERS: Final = "demo-shop/confirm-order"
ORDERS_TRIGGER: Final = "demo-shop/new-orders"
RATES: Final = "demo-finance/exchange-rates"
STATEMENTS: Final = "demo-finance/bank-statements"
PAYOUTS: Final = "demo-finance/supplier-payouts"

NIGHTS: Final = 30
PARALLEL_NIGHTS: Final = 10
RUNS_TIMEOUT_US: Final = 90 * SECOND_US
INCIDENT_TIMEOUT_US: Final = 10 * SECOND_US
POLL_S: Final = 0.05


class CompanyActivity:
    """Starts the demo company's runs, and then responds to their failures as its staff would."""

    def __init__(self, services: Services, actor: str, key: str, base_url: str):
        self._services = services
        self._gate = services.gate
        self._view = services.view
        self._actor = actor
        self._key = key
        self._base_url = base_url

    async def start(self, last_backup: FinishedRun) -> None:
        """Cause the company's failures. `last_backup` has the times of the backup that is to fail.

        Raises:
            NotReady: the workflow's runs did not finish in time.
        """
        await self._pause_payouts()
        await self._report_failed_backup(last_backup)
        await self._report_old_statements()
        await self._backfill_workflow()
        await self._resume_workflow()
        await self._run_once(RATES)

    async def finish(self) -> None:
        """Fix one failure, and start the runs that come last, once the history is imported.

        Raises:
            NotReady: the failing run did not finish in time.
        """
        await self._fix_exchange_rates()
        await self._send_orders()
        await self._run_once(REPORT)

    async def _pause_payouts(self) -> None:
        job = self._job(PAYOUTS)
        if all(pause.scope.value != job.id for pause in self._view.pauses()):
            note = "On hold until the auditors have confirmed the new bank details."
            pause = {"scope": f"job:{PAYOUTS}", "for": "14d", "note": note}
            await self._gate.writer(PauseWrites).pause(pause, **self._write("pause"))

    async def _run_once(self, name: str) -> None:
        if not self._has_run(self._job(name)):
            await self._gate.executions.trigger(name, **self._write(f"run/{name}"))

    async def _report_failed_backup(self, run: FinishedRun) -> None:
        job, pings = self._job(BACKUP), self._gate.writer(PingWrites)
        if self._has_run(job):
            return
        log = read_text("backup-log.txt").replace("{day}", rfc3339(run.scheduled_us)[:10])
        # Sent in one batch, because a run that started hours ago would time out in between.
        await asyncio.gather(
            pings.take(job, Signal.START, source="db1", at_us=run.scheduled_us),
            pings.take(job, Signal.FAIL, exit_status=1, text=log, at_us=run.completed_us),
        )

    async def _report_old_statements(self) -> None:
        """Report a run of a day ago, so that the next one is due now and is about to be late."""
        job = self._job(STATEMENTS)
        if not self._has_run(job):
            await self._gate.writer(PingWrites).take(
                job,
                Signal.SUCCESS,
                text="Imported 3 statements with 214 transactions.",
                source="erp1",
                at_us=self._services.clock.now_us() - DAY_US,
            )

    async def _send_orders(self) -> None:
        if self._has_run(self._job(ORDERS)):
            return
        now = rfc3339(self._services.clock.now_us())
        events = [
            event_of(order, identity="", now=now, source="/storefront")
            for order in parse(read_text("orders.yaml"), "orders.yaml")
        ]
        trigger = KINDS["trigger"].key(ORDERS_TRIGGER)
        await self._gate.writer(EventWrites).take(events, actor=self._actor, only=trigger)

    async def _backfill_workflow(self) -> None:
        job, history = self._job(WORKFLOW), self._services.history
        identity = backfill_id(job.id)
        is_listed = self._backfill(job) is not None
        if is_listed or await run_in_threadpool(was_backfilled, history, identity):
            return
        last_us = last_workflow_time(job.created_at)
        request = BackfillOrder(
            since_us=last_us - (NIGHTS - 1) * DAY_US,
            until_us=last_us + 1,
            which=Which.ALL,
            parallel=PARALLEL_NIGHTS,
            note="Rebuild the last 30 nights of sales figures.",
        )
        plan = await run_in_threadpool(
            plan_backfill, history, self._view, job, request, identity, self._actor
        )
        await self._gate.writer(BackfillWrites).start(
            plan.backfill, generation=job.generation, **self._write("backfill")
        )

    async def _fix_exchange_rates(self) -> None:
        """Replace the job's failing URL and run it again, which resolves its incident."""
        job = self._job(RATES)
        if job.version == 1:
            await self._wait_for_runs(RATES, lambda: not self._view.is_busy(job.id))
            # Not an error if none opens: alert rules or settings may keep it from being reported.
            await self._wait_until(
                lambda: any(job.id in incident.jobs for incident in self._view.incidents()),
                INCIDENT_TIMEOUT_US,
            )
            document = job_document(job)
            document["webhook"]["url"] = f"{self._base_url}/echo?delay=300ms"
            await self._gate.jobs.update(
                RATES, document, comment="Move to version 2 of the rates API", **self._write("fix")
            )
        last = self._view.last_run(job.id)
        if last is not None and last.failures and not self._view.is_busy(job.id):
            await self._gate.executions.trigger(RATES, **self._write("rerun"))

    async def _resume_workflow(self) -> None:
        """Resume the workflow's run of the night before last, which fails on purpose."""
        job, services = self._job(WORKFLOW), self._services

        def only_approval_remains() -> bool:
            backfill = self._backfill(job)
            if backfill is None or backfill.state is not BackfillState.RUNNING:
                return True
            return backfill.succeeded + backfill.failed >= backfill.total - 1

        await self._wait_for_runs(WORKFLOW, only_approval_remains)
        await run_in_threadpool(
            services.history.wait_for, self._view.applied_index, RUNS_TIMEOUT_US / SECOND_US
        )
        night_us = last_workflow_time(job.created_at) - DAY_US
        run_id = backfill_execution_id(backfill_id(job.id), night_us)
        run = await run_in_threadpool(services.queries.execution, run_id)
        planner = ResumePlanner(self._view, services.history, services.queries)
        if run is None or run["status"] != "failed":
            return
        if await run_in_threadpool(planner.resumes_of, job, run_id):
            return
        plan = await run_in_threadpool(planner.plan, job, run)
        resumed = await self._gate.executions.restart(
            plan.checkpoint,
            overrides={"outage_day": "none"},
            force=False,
            **self._write("resume"),
        )
        await self._wait_for_runs(WORKFLOW, lambda: self._view.execution(resumed.id) is None)

    async def _wait_for_runs(self, name: str, have_finished: Callable[[], bool]) -> None:
        if not await self._wait_until(have_finished, RUNS_TIMEOUT_US):
            raise NotReady(
                f"the demo is only partly loaded, because the runs of {name} have not finished; "
                "check that the job is not paused, and load the demo again"
            )

    async def _wait_until(self, condition: Callable[[], bool], timeout_us: int) -> bool:
        clock = self._services.clock
        deadline_us = clock.monotonic_us() + timeout_us
        while not condition():
            if clock.monotonic_us() >= deadline_us:
                return False
            await asyncio.sleep(POLL_S)
        return True

    def _backfill(self, job: Job) -> Backfill | None:
        identity = backfill_id(job.id)
        return next((item for item in self._view.backfills() if item.id == identity), None)

    def _has_run(self, job: Job) -> bool:
        return self._view.last_run(job.id) is not None or self._view.is_busy(job.id)

    def _job(self, name: str) -> Job:
        return demo_job(self._services, name)

    def _write(self, part: str) -> dict[str, Any]:
        return {"actor": self._actor, "request_id": sub_request_id(self._key, part)}
