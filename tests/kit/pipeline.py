"""Runs nightly jobs on an in-memory node, with the real planners and a stepped clock."""

from __future__ import annotations

from contextlib import asynccontextmanager
from datetime import datetime
from urllib.parse import unquote

from app.api.middleware.warn import HEADER
from engine.core.clock import from_datetime
from engine.history.storage.views import VIEWS
from engine.model.runs.change import job_with_change
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.model.runs.report import AttemptReport
from engine.scheduler.backfills import plan_backfills
from engine.scheduler.planner import plan
from engine.scheduler.redrives import plan_redrives
from engine.scheduler.workflows import plan_workflows
from engine.state.messages import Accepted
from engine.state.messages.executions import RecordExecutions
from engine.state.messages.repairs import AdvanceRepair
from engine.state.snapshot import decode_state, encode_state
from tests.kit.api_node import scratch_api_node
from tests.kit.clocks import SetClock

TARGET = "https://target.test/"


def at(time):
    """Return the instant of a day and time in March 2027, such as "12 09:00"."""
    return from_datetime(datetime.fromisoformat(f"2027-03-{time}Z"))


class Pipeline:
    """`done` and `failing` have requests as `JOB/DAY`. Those in `slow` get no response yet.

    `unanswered` maps requests to the outcome with which their attempt ends instead. Without
    `responds`, no request gets a response. Every response reports `metrics`.
    """

    def __init__(self, api_node, client):
        self.api_node, self.client, self.view = api_node, client, api_node.store.view
        self.done, self.failing, self.slow = [], set(), set()
        self.unanswered, self.responds, self.metrics = {}, True, {}
        self._leads_since = 0
        self._events = 0
        api_node.store.subscribe(self._count_events)

    async def call(self, path, body=None, *, method=None, status=None):
        method = method or ("GET" if body is None else "POST")
        response = await self.client.request(method, f"/api/v1/{path}", json=body)
        assert response.status_code == status if status else response.is_success, response.text
        self.last_response = response
        self.settle()
        return response.json()["data" if response.is_success else "error"]

    async def add(self, name, schedule, day="run.date", **fields):
        document = {
            "name": name,
            "schedule": schedule,
            "enabled": True,
            "retry_policy": {"max_attempts": 1},
            "inputs": [{"name": "day", "type": "string", "default": "${{ " + day + " }}"}],
            "webhook": {"url": TARGET + name + "/${{ inputs.day }}"},
        }
        return await self.call("jobs", document | fields)

    async def add_chain(self, day="run.date", **options):
        await self.add("extract", "0 2 * * *", day)
        await self.add(
            "load", "0 3 * * *", day, dependencies={"depends_on": ["extract"], **options}
        )
        await self.add("report", "0 6 * * *", day, dependencies={"depends_on": ["load"], **options})

    async def add_periods(self, name, schedule=None, **fields):
        """Add a job that requests `NAME/DATE` for its period. It may lack a schedule."""
        is_hourly = fields.get("covers") == "previous-hour"
        day = "run.period.start" if is_hourly else "run.period.date"
        return await self.add(name, schedule, day, **fields)

    async def add_followers(self, **fields):
        """Add a chain in which only the first job says when it runs, and what it covers."""
        await self.add_periods("extract", "0 2 * * *", covers="previous-day", **fields)
        await self.add_periods("load", dependencies=["extract"])
        await self.add_periods("report", dependencies=["load"])

    async def edit(self, job, **fields):
        """Patch a job, and return the warnings as one text."""
        await self.call(f"jobs/default/{job}", fields, method="PATCH")
        return self.warnings

    @property
    def warnings(self):
        return self.last_response.headers.get(HEADER, "")

    async def repair(self, *jobs, **fields):
        """Run a repair, with `done` emptied first. Return its plan and its result together."""
        self.done.clear()
        started = await self.call("repairs", ({"jobs": jobs} if jobs else {}) | fields)
        ended = await self.call(f"repairs/{started['id']}") if started["id"] else started
        return ended | {"left_out": started["left_out"]}

    async def outstanding(self):
        listed = (await self.call("work?outstanding=true&since=60d"))["work"]
        return [f"{work['job'].partition('/')[2]}/{work['date'][-2:]}" for work in listed[::-1]]

    async def grid(self, query="days=2"):
        data = await self.call(f"work/grid?{query}")
        return {
            row["job"].partition("/")[2]: [data["cells"][cell]["counts"] for cell in row["cells"]]
            for row in data["jobs"]
        }

    async def run_date(self, job, day, **fields):
        """Do what `job run --date` does, for a day in March."""
        selection = [{"job": job, "at": f"2027-03-{day}"}]
        return await self.repair(selection=selection, which="all", needs_work=True, **fields)

    async def health(self, job):
        return (await self.call(f"jobs/default/{job}"))["health"]

    def sql(self, query):
        assert self.api_node.history.wait_for(self.view.applied_index, 10)
        with self.api_node.history.cursor() as db:
            return db.execute(f"WITH work AS ({VIEWS['work'].definition}) {query}").fetchall()

    def run_until(self, time):
        clock = self.api_node.clock
        while clock.wall < at(time):
            due = [
                *self.view.next_fires().values(),
                *(run.due_us for run in self.view.open_executions()),
            ]
            clock.pass_(min([at(time), *(us for us in due if us > clock.wall)]) - clock.wall)
            self.settle()

    def down_until(self, time):
        self.api_node.clock.pass_(at(time) - self.api_node.clock.wall)
        self._leads_since = at(time)
        self.settle()

    def settle(self):
        """Do what the leader and the target would, until nothing changes."""
        before = None
        while before != self._events:
            before = self._events
            for command in self._commands():
                result = self.api_node.store.apply(command)
                assert isinstance(result, Accepted), result
            self.api_node.prepare()

    def _count_events(self, committed):
        self._events += len(committed.events)

    def _commands(self):
        view, now, epoch = self.view, self.api_node.store.now_us(), self.view.epoch
        runs = [run.id for run in view.open_executions()]
        planned = plan(
            view,
            epoch=epoch,
            now=now,
            log_now=now,
            since=self._leads_since,
            jobs=[*view.next_fires()],
            executions=runs,
        )
        assert not planned.errors
        yield planned.command
        yield view.begin_command(view.next_in_line(100), epoch, now)
        yield from plan_backfills(view, epoch=epoch, now=now)[0]
        yield from plan_redrives(view, epoch=epoch, now=now)
        for key in view.running_repairs():
            if view.can_advance(key, now):
                yield AdvanceRepair(epoch=epoch, id=key)
        flows = [run.id for run in view.open_executions() if view.flow(run.id)]
        if not (steps := plan_workflows(view, flows, epoch=epoch, now=now)).is_empty:
            yield steps.command
        for run in view.open_executions() if self.responds else ():
            if view.job_of(run).spec.is_workflow:
                continue
            url = job_with_change(view.job_of(run), run.change).spec.url
            request = unquote(url).removeprefix(TARGET).replace("2027-03-", "")
            if run.status == "running" and request not in self.slow:
                yield RecordExecutions(results=(self._respond(run, request, now),))

    def _respond(self, run, request, now):
        if outcome := self.unanswered.get(request):
            times = {"started_us": now, "finished_us": now}
            return AttemptResult(
                execution_id=run.id,
                attempt=run.attempt,
                outcome=outcome,
                is_ambiguous=True,
                **times,
            )
        fails = request in self.failing
        self.done += [] if fails else [request]
        return AttemptResult(
            execution_id=run.id,
            attempt=run.attempt,
            started_us=now,
            finished_us=now,
            outcome=AttemptOutcome.FAILED if fails else AttemptOutcome.SUCCESS,
            status_code=500 if fails else 200,
            error="HTTP 500" if fails else "",
            report=AttemptReport(
                outputs={"file": request.replace("/", "_")}, metrics={**self.metrics}
            ),
        )


@asynccontextmanager
async def open_pipeline(data_dir):
    """Yield a pipeline at noon on 10 March. Its final state must survive a snapshot."""
    clock = SetClock()
    clock.wall = at("10 12:00")
    async with scratch_api_node(data_dir, clock=clock) as (api_node, client):
        yield Pipeline(api_node, client)
        state = api_node.store.view._state
        assert decode_state(encode_state(state)).work == state.work


def days(*numbers, jobs=("extract", "load", "report")):
    """Return the requests of a chain that finishes each day before it starts the next."""
    return [f"{job}/{number:02}" for number in numbers for job in jobs]
