"""The data behind the placeholders of the cases.

`$job` is the result of the method `job` or `new_job`. A feature's `cases.py` can add a placeholder
as an async function that takes the `Data`.
"""

from __future__ import annotations

import itertools
import json
import re
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import httpx

from app.features.plugins.compiler import compile_into
from app.node.current_jobs import CurrentJobs
from engine.model.incident import AlertKind, Incident
from engine.model.kinds import KINDS
from engine.model.runs.execution import AttemptOutcome
from engine.scheduler.steps_due import DueWorkflowRuns
from engine.state.messages.findings import RecordFindings
from engine.state.messages.incidents import RecordIncidents
from tests.engine.history.events import make_finding
from tests.kit.api_node import ApiNode
from tests.kit.modules import constant_plugin
from tests.kit.routes.cases import MODULES, RESOURCES
from tests.kit.routes.requests import HEARTBEAT, JOB, TEMPLATE, WORKFLOW

_PLACEHOLDER = re.compile(r"\$([a-z_]+)(?::([a-z]+))?")


class Data:
    """Creates data in the namespace `default`, as an administrator.

    A placeholder that begins with `new_` is created for each request, and any other only once.

    Args:
        api_node: the node.
        client: of an administrator.
        folder: for backups and cold storage.
        target: a loopback URL that belongs to the test.
    """

    def __init__(self, api_node: ApiNode, client: httpx.AsyncClient, folder: Path, target: str):
        self.api_node = api_node
        self._client = client
        self._shared = {
            "$folder": str(folder),
            "$url": target,
            "$address": target.removeprefix("http://"),
        }
        self.numbers = itertools.count()
        self._steps = DueWorkflowRuns(api_node.store.view)
        api_node.replica.subscribe(self._steps.on_committed)

    async def fill(self, value: Any) -> Any:
        """Return a JSON value with its placeholders replaced."""
        text = json.dumps(value)
        fresh: dict[str, Any] = {}
        for match in _PLACEHOLDER.finditer(text):
            placeholder, name, argument = match[0], match[1], match[2]
            resolved = fresh if name.startswith("new_") else self._shared
            if placeholder not in resolved:
                create = self._factory(name) or self._factory(f"new_{name}")
                resolved[placeholder] = await (create(argument) if argument else create())
        values = self._shared | fresh
        return json.loads(_PLACEHOLDER.sub(lambda match: values[match[0]], text))

    def _factory(self, name: str) -> Any:
        for module in MODULES:
            if hasattr(module, name):
                return partial(getattr(module, name), self)
        return getattr(self, name, None)

    async def call(self, path: str, body: Any = None, method: str = "POST") -> Any:
        path, body = await self.fill([path, body])
        response = await self._client.request(method, f"/api/v1/{path}", json=body)
        assert response.is_success, f"{method} {path}: {response.text}"
        return response.json()["data"]

    async def create(self, path: str, body: Any = None) -> str:
        return str((await self.call(path, body))["id"])

    async def populate(self) -> None:
        """Create jobs with a history in two namespaces, and export them for SQL."""
        hidden = await self.create("jobs", JOB | {"namespace": "hidden"})
        for job in (hidden, "$job"):
            for outcome in (AttemptOutcome.SUCCESS, AttemptOutcome.FAILED) * 2:
                await self._finish(await self.create(f"jobs/{job}/trigger"), outcome)
        await self.call("jobs/$job", {"description": "edited"}, "PATCH")
        await self.fill(["$run", "$workflow_run", "$finding", "$incident", "$heartbeat", "$pause"])
        await self.fill([f"$resource:{kind}" for kind in KINDS])
        self.api_node.history.set_jobs_source(
            CurrentJobs(self.api_node.store.view, self.api_node.clock)
        )
        self.wait_for_history()
        assert self.api_node.history.wait_for_export(self.api_node.store.view.applied_index, 60)

    def wait_for_history(self) -> None:
        assert self.api_node.history.wait_for(self.api_node.store.view.applied_index, 60)

    async def _finish(self, run: str, outcome: AttemptOutcome) -> str:
        self.api_node.begin(run)
        self.api_node.finish(run, outcome)
        return run

    async def new_name(self, kind: str = "") -> str:
        if kind == "retention":  # a cluster has only one
            await self._client.delete("/api/v1/retention_policies/default")
            return "default"
        return f"name-{next(self.numbers)}"

    async def new_resource(self, kind: str) -> str:
        document = {KINDS[kind].identity: f"$new_name:{kind}"} | RESOURCES[kind]
        return str((await self.call(KINDS[kind].plural, document))[KINDS[kind].identity])

    async def new_job(self) -> str:
        return await self.create("jobs", JOB)

    async def new_enabled_job(self) -> str:
        return await self.create("jobs", JOB | {"enabled": True})

    async def new_edited_job(self) -> str:
        job = await self.new_job()
        await self.call(f"jobs/{job}", {"description": "edited"}, "PATCH")
        return job

    async def new_deleted_job(self) -> str:
        job = await self.new_job()
        await self.call(f"jobs/{job}", None, "DELETE")
        return job

    async def new_open_run(self) -> str:
        return await self.create("jobs/$new_job/trigger")

    async def run(self) -> str:
        return await self._finish(await self.create("jobs/$job/trigger"), AttemptOutcome.FAILED)

    async def new_failed_run(self) -> str:
        run = await self._finish(await self.new_open_run(), AttemptOutcome.FAILED)
        self.wait_for_history()
        return run

    async def new_redrive(self) -> str:
        return await self.create("redrives", {"executions": ["$new_failed_run"]})

    async def new_repair(self) -> str:
        return await self.create("repairs", {"jobs": ["$new_enabled_job"], "which": "incomplete"})

    async def new_pause(self) -> str:
        return await self.create("pauses", {"scope": "job:$new_job", "for": "1h"})

    async def new_backfill(self) -> str:
        period = {"from": "2026-01-01T00:00:00Z", "until": "2026-01-03T00:00:00Z", "which": "all"}
        return await self.create("jobs/$new_enabled_job/backfill", period)

    async def new_comment(self) -> str:
        discussion = await self.call("comments", {"about": "job/$job", "text": "Looks fine."})
        return str(discussion["comments"][-1]["id"])

    async def new_calendar(self) -> str:
        return str((await self.call("calendars", {"name": "$new_name"}))["name"])

    async def new_template(self) -> str:
        name = await self.new_name()
        await self.call("templates", TEMPLATE | {"name": name})
        return name

    async def new_installed_job(self) -> str:
        name = await self.new_template()
        job = await self.create(f"templates/reporting/{name}/install", {})
        await self.call("templates", TEMPLATE | {"name": name, "version": "1.1.0"})
        return job

    async def new_workflow(self) -> str:
        return await self.create("workflows", WORKFLOW)

    async def new_workflow_run(self) -> str:
        """Start a run that waits for approval, and return it as `WORKFLOW/runs/RUN`."""
        return await self._start_workflow(await self.new_workflow())

    async def new_delayed_run(self) -> str:
        nodes = {"wait": {"type": "delay", "config": {"duration": "1h"}}}
        return await self._start_workflow(
            await self.create("workflows", WORKFLOW | {"nodes": nodes})
        )

    async def _start_workflow(self, workflow: str) -> str:
        run = await self.create(f"workflows/{workflow}/trigger")
        self.api_node.begin(run)
        self._advance_workflows()
        return f"{workflow}/runs/{run}"

    async def new_failed_workflow_run(self) -> str:
        run = await self.new_workflow_run()
        await self.call(f"workflows/{run}/nodes/sign/reject")
        self._advance_workflows()
        self.wait_for_history()
        return run

    def _advance_workflows(self) -> None:
        store = self.api_node.store
        while command := self._steps.plan(store.now_us(), epoch=store.view.epoch, policies=None):
            store.apply(command)

    async def new_heartbeat(self) -> str:
        """Create a heartbeat job, ping it once and return its UUID."""
        job = await self.call("jobs", HEARTBEAT)
        assert (await self._client.post(job["ping"], content="done")).is_success
        return str(job["ping"]).removeprefix("/ping/")

    async def new_finding(self) -> str:
        identity = f"fin_{next(self.numbers)}"
        finding = replace(make_finding(), id=identity, job_id=await self.new_job())
        self.api_node.store.apply(RecordFindings(findings=(finding,)))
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
        store = self.api_node.store
        store.apply(RecordIncidents(epoch=store.view.epoch, incidents=(incident,)))
        return incident.id

    async def capture(self) -> str:
        request_bin = await self.call("bins/$resource:bin", method="GET")
        response = await self._client.post(request_bin["capture_path"], json={"order": 1})
        return response.headers["x-chronos-capture"]

    async def new_worker(self) -> str:
        name = await self.new_name()
        await self.call(f"workers/{name}", {"session": "s", "labels": {"host": "db"}}, "PUT")
        return name

    async def module(self) -> str:
        module = constant_plugin("{}", "validate")
        self.api_node.plugins.files.store(module)
        compile_into(self.api_node.plugins.files, module)  # saves starting the compiler's process
        response = await self._client.post("/api/v1/plugins/-/modules", content=module)
        return str(response.json()["data"]["module"])
