"""The data behind the placeholders of `cases.py`: `$job` is the result of the method `job`."""

from __future__ import annotations

import itertools
import json
import re
from dataclasses import replace
from pathlib import Path
from typing import Any

import httpx
import msgspec

from app.features.jobs.rescheduling import COMMENT_PREFIX
from app.features.plugins.compiler import compile_into
from app.features.reports.report_dispatch import ReportRecord, report_request_for
from app.node.current_jobs import CurrentJobs
from engine.model.incident import AlertKind, Incident
from engine.model.kinds import KINDS
from engine.model.runs.execution import AttemptOutcome
from engine.scheduler.steps_due import DueWorkflowRuns
from engine.state.messages.findings import RecordFindings
from engine.state.messages.incidents import RecordIncidents
from engine.state.messages.models import RecordModels
from tests.engine.history.events import make_finding
from tests.engine.state.test_models import CARD
from tests.kit.door import Door
from tests.kit.modules import constant_plugin
from tests.kit.routes.cases import HEARTBEAT, JOB, RESOURCES, TEMPLATE, WORKFLOW

_PLACEHOLDER = re.compile(r"\$([a-z_]+)(?::([a-z]+))?")


class Data:
    """Creates data in the namespace `default`, as an administrator.

    A placeholder that begins with `new_` is created for each request, and any other only once.

    Args:
        door: the node.
        client: of an administrator.
        folder: for backups and cold storage.
        target: a loopback URL that belongs to the test.
    """

    def __init__(self, door: Door, client: httpx.AsyncClient, folder: Path, target: str):
        self._door = door
        self._client = client
        self._shared = {
            "$folder": str(folder),
            "$url": target,
            "$address": target.removeprefix("http://"),
        }
        self._numbers = itertools.count()
        self._steps = DueWorkflowRuns(door.store.view)
        door.replica.subscribe(self._steps.take)

    async def fill(self, value: Any) -> Any:
        """Return a JSON value with its placeholders replaced."""
        text, fresh = json.dumps(value), {}
        for match in _PLACEHOLDER.finditer(text):
            placeholder, name, argument = match[0], match[1], match[2]
            resolved = fresh if name.startswith("new_") else self._shared
            if placeholder not in resolved:
                create = getattr(self, name, None) or getattr(self, f"new_{name}")
                resolved[placeholder] = await (create(argument) if argument else create())
        values = self._shared | fresh
        return json.loads(_PLACEHOLDER.sub(lambda match: values[match[0]], text))

    async def _call(self, path: str, body: Any = None, method: str = "POST") -> Any:
        path, body = await self.fill([path, body])
        response = await self._client.request(method, f"/api/v1/{path}", json=body)
        assert response.is_success, f"{method} {path}: {response.text}"
        return response.json()["data"]

    async def _create(self, path: str, body: Any = None) -> str:
        return str((await self._call(path, body))["id"])

    async def populate(self) -> None:
        """Create jobs with a history in two namespaces, and export them for SQL."""
        hidden = await self._create("jobs", JOB | {"namespace": "hidden"})
        for job in (hidden, "$job"):
            for outcome in (AttemptOutcome.SUCCESS, AttemptOutcome.FAILED) * 2:
                await self._finish(await self._create(f"jobs/{job}/trigger"), outcome)
        await self._call("jobs/$job", {"description": "edited"}, "PATCH")
        await self.fill(["$run", "$workflow_run", "$finding", "$incident", "$heartbeat", "$pause"])
        await self.fill([f"$resource:{kind}" for kind in KINDS])
        self._door.history.set_jobs_source(CurrentJobs(self._door.store.view))
        self.wait_for_history()
        self._door.export()

    def wait_for_history(self) -> None:
        assert self._door.history.wait_for(self._door.store.view.applied_index, 60)

    async def _finish(self, run: str, outcome: AttemptOutcome) -> str:
        self._door.begin(run)
        self._door.finish(run, outcome)
        return run

    async def new_name(self) -> str:
        return f"name-{next(self._numbers)}"

    async def new_resource(self, kind: str) -> str:
        document = {KINDS[kind].identity: "$new_name"} | RESOURCES[kind]
        return str((await self._call(KINDS[kind].plural, document))[KINDS[kind].identity])

    async def new_job(self) -> str:
        return await self._create("jobs", JOB)

    async def new_enabled_job(self) -> str:
        return await self._create("jobs", JOB | {"enabled": True})

    async def new_edited_job(self) -> str:
        job = await self.new_job()
        await self._call(f"jobs/{job}", {"description": "edited"}, "PATCH")
        return job

    async def new_canary(self) -> str:
        job = await self.new_enabled_job()
        await self._call(f"jobs/{job}/canary", {"changes": {"timeout": "9s"}, "steps": [10, 50]})
        return job

    async def new_open_run(self) -> str:
        return await self._create("jobs/$new_job/trigger")

    async def run(self) -> str:
        return await self._finish(await self._create("jobs/$job/trigger"), AttemptOutcome.FAILED)

    async def new_failed_run(self) -> str:
        run = await self._finish(await self.new_open_run(), AttemptOutcome.FAILED)
        self.wait_for_history()
        return run

    async def new_redrive(self) -> str:
        return await self._create("redrives", {"executions": ["$new_failed_run"]})

    async def new_pause(self) -> str:
        return await self._create("pauses", {"scope": "job:$new_job", "for": "1h"})

    async def new_backfill(self) -> str:
        period = {"from": "2026-01-01T00:00:00Z", "until": "2026-01-03T00:00:00Z", "which": "all"}
        return await self._create("jobs/$new_enabled_job/backfill", period)

    async def new_comment(self) -> str:
        discussion = await self._call("comments", {"about": "job/$job", "text": "Looks fine."})
        return str(discussion["comments"][-1]["id"])

    async def audit_record(self) -> str:
        return str((await self._call("audit?limit=1", method="GET"))["records"][0]["id"])

    async def new_calendar(self) -> str:
        return str((await self._call("calendars", {"name": "$new_name"}))["name"])

    async def new_query(self) -> str:
        return str((await self._call("queries", {"name": "$new_name", "sql": "SELECT 1"}))["name"])

    async def new_template(self) -> str:
        name = await self.new_name()
        await self._call("templates", TEMPLATE | {"name": name})
        return name

    async def new_installed_job(self) -> str:
        name = await self.new_template()
        job = await self._create(f"templates/reporting/{name}/install", {})
        await self._call("templates", TEMPLATE | {"name": name, "version": "1.1.0"})
        return job

    async def new_workflow(self) -> str:
        return await self._create("workflows", WORKFLOW)

    async def new_workflow_run(self) -> str:
        """Start a run that waits for approval, and return it as `WORKFLOW/runs/RUN`."""
        workflow = await self.new_workflow()
        run = await self._create(f"workflows/{workflow}/trigger")
        self._door.begin(run)
        self._advance_workflows()
        return f"{workflow}/runs/{run}"

    async def new_failed_workflow_run(self) -> str:
        run = await self.new_workflow_run()
        await self._call(f"workflows/{run}/nodes/sign/reject")
        self._advance_workflows()
        self.wait_for_history()
        return run

    def _advance_workflows(self) -> None:
        store = self._door.store
        while command := self._steps.plan(store.now_us(), epoch=store.view.epoch, policies=None):
            store.apply(command)

    async def new_heartbeat(self) -> str:
        """Create a heartbeat job, ping it once and return its UUID."""
        job = await self._call("jobs", HEARTBEAT)
        assert (await self._client.post(job["ping"], content="done")).is_success
        return str(job["ping"]).removeprefix("/ping/")

    async def new_paused_heartbeat(self) -> str:
        job = await self._call("jobs", HEARTBEAT | {"enabled": False})
        return str(job["ping"]).removeprefix("/ping/")

    async def heartbeat_name(self) -> str:
        return str((await self._call("jobs", HEARTBEAT))["name"])

    async def new_batch(self) -> str:
        """Create a load balancer batch, which is recorded in the comment of a job version."""
        batch = f"bal_{next(self._numbers):012}"
        await self._call(
            f"jobs/$new_job?comment={COMMENT_PREFIX}{batch}: moved", {"window": "5m"}, "PATCH"
        )
        return batch

    async def report_run(self) -> str:
        report = {"webhook": None, "dispatch": {"type": "report", "report": {"kind": "weekly"}}}
        identity = await self._create("jobs", JOB | report)
        run, store = await self._create(f"jobs/{identity}/trigger"), self._door.store
        job, now = store.view.job(identity), store.now_us()
        assert job is not None
        record = ReportRecord(
            kind="weekly", asked=report_request_for(job, now).asked, title="", summary=""
        )
        self._door.begin(run)
        self._door.finish(run, response=msgspec.json.encode(record).decode())
        self.wait_for_history()
        return run

    async def model(self) -> str:
        card = replace(CARD, job_id=await self.fill("$job"))
        self._door.store.apply(RecordModels(models=(card,)))
        return card.id

    async def new_finding(self) -> str:
        identity = f"fin_{next(self._numbers)}"
        finding = replace(make_finding(), id=identity, job_id=await self.new_job())
        self._door.store.apply(RecordFindings(findings=(finding,)))
        return identity

    async def new_incident(self) -> str:
        name = await self.new_name()
        incident = Incident(
            id=f"inc_{name}",
            key=name,
            kind=AlertKind.FAILED,
            title=name,
            cause="HTTP 500",
            opened_us=1,
            last_us=1,
            jobs=(await self.fill("$job"),),
            jobs_total=1,
        )
        store = self._door.store
        store.apply(RecordIncidents(epoch=store.view.epoch, incidents=(incident,)))
        return incident.id

    async def capture(self) -> str:
        request_bin = await self._call("bins/$resource:bin", method="GET")
        response = await self._client.post(request_bin["capture_path"], json={"order": 1})
        return response.headers["x-chronos-capture"]

    async def new_worker(self) -> str:
        name = await self.new_name()
        await self._call(f"workers/{name}", {"session": "s", "labels": {"host": "db"}}, "PUT")
        return name

    async def module(self) -> str:
        module = constant_plugin("{}", "validate")
        self._door.plugins.files.keep(module)
        compile_into(self._door.plugins.files, module)  # saves starting the compiler's process
        response = await self._client.post("/api/v1/plugins/-/modules", content=module)
        return str(response.json()["data"]["module"])
