"""An in-process node on which tests record runs with a given output."""

from engine.history.storage.schema import STORED
from engine.logs.frames import END, Stream, encode_text
from engine.logs.store import LogId
from engine.model.incident import AffectedJob, AlertKind, Incident
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.model.runs.report import AttemptReport, LogSummary
from engine.state.messages.executions import RecordExecutions
from engine.state.messages.incidents import RecordIncidents
from engine.state.snapshot import encode_state

SECRET = "hunter7horse"
LEAK = f"ERROR: login with {SECRET} failed"


class Node:
    """Runs command jobs that print a line, report it as an output and fail with it."""

    def __init__(self, api_node, client):
        self.api_node, self.client, self.logs = api_node, client, api_node.context.dispatch.logs

    async def post(self, path, body=None, status=None):
        response = await self.client.post(f"/api/v1/{path}", json=body)
        assert response.status_code == status if status else response.is_success, response.text
        return response.json().get("data") or response.text

    async def redact(self, **fields):
        return (await self.post("audit/redact", {"text": SECRET} | fields))["output"]

    async def start(self, job="shop/load", **fields):
        namespace, name = job.split("/")
        document = {"name": name, "namespace": namespace, "schedule": "@yearly", "command": "x"}
        await self.client.post("/api/v1/jobs", json=document | fields)
        run = (await self.post(f"jobs/{job}/trigger"))["id"]
        self.api_node.begin(run)
        return run

    def end(self, run, line, **fields):
        started_us = self.api_node.store.view.execution(run).attempt_started_us
        self.logs.append(LogId(run, 1), encode_text(line.encode(), started_us, Stream.STDOUT) + END)
        report = AttemptReport(log=LogSummary(size_bytes=len(line)), cause_line=line)
        result = {
            "outcome": AttemptOutcome.FAILED,
            "error": "exit status 1",
            "response": line,
            "report": report.with_values([("last", line, ""), ("warning", line, "")]),
        }
        times = {"started_us": started_us, "finished_us": started_us}
        attempt = AttemptResult(execution_id=run, attempt=1, **times, **result | fields)
        self.api_node.store.apply(RecordExecutions(results=(attempt,)))
        assert self.api_node.history.wait_for(self.api_node.store.index, 60)
        return run

    async def run(self, line=LEAK, job="shop/load", **fields):
        return self.end(await self.start(job), line, **fields)

    def log(self, run):
        with self.logs.open(LogId(run, 1)) as reader:
            return b"".join(reader.read(0, reader.size)).decode()

    def rows(self, run=""):
        """Return the text of all rows in the history that mention a run."""
        assert self.api_node.history.wait_for(self.api_node.store.index, 60)
        tables = [table.name for table in STORED if not (run and table.name == "audit")]
        with self.api_node.history.cursor() as db:
            results = [db.execute(f"SELECT r::VARCHAR FROM {name} r").fetchall() for name in tables]
        return "\n".join(text for rows in results for (text,) in rows if run in text)

    def state(self):
        return b"".join(encode_state(self.api_node.replica._state)).decode()

    def open_incident(self, run, cause):
        job = self.api_node.store.view.job("shop/load").id
        affected = {job: AffectedJob(fire_us=1, joined_us=1, cause=cause, execution_id=run)}
        incident = Incident(
            id="inc_1",
            key="failed:1",
            kind=AlertKind.FAILED,
            title="load failed",
            cause=cause,
            opened_us=self.api_node.clock.now_us(),
            last_us=1,
            execution_id=run,
            affected=affected,
        )
        self.api_node.store.apply(
            RecordIncidents(epoch=self.api_node.store.view.epoch, incidents=(incident,))
        )
