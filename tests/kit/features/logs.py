"""A node with a job whose runs have logs."""

from engine.logs.frames import END, Stream, encode_text
from engine.logs.store import LogId
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.model.runs.report import AttemptReport, LogSummary
from engine.state.messages.executions import RecordExecutions

JOB = {
    "name": "load",
    "schedule": "@yearly",
    "concurrency": "allow",
    "retry_policy": {"max_attempts": 2, "initial_interval": "1ms"},
    "dispatch": {"type": "command", "command": {"run": "load"}},
}


class Node:
    """Runs the job `load`, whose attempts write given logs."""

    def __init__(self, api_node, client):
        self.api_node, self.client, self.logs = api_node, client, api_node.context.dispatch.logs

    async def start(self):
        await self.client.post("/api/v1/jobs", json=JOB)
        run = (await self.client.post("/api/v1/jobs/default/load/trigger")).json()["data"]["id"]
        self.api_node.begin(run)
        return run

    def end(self, run, text, *, fails=False, is_final=True, end=END):
        execution = self.api_node.store.view.execution(run)
        frames = encode_text(text.encode(), execution.attempt_started_us, Stream.STDOUT)
        self.logs.append(LogId(run, execution.attempt), frames + end)
        result = AttemptResult(
            execution_id=run,
            attempt=execution.attempt,
            outcome=AttemptOutcome.FAILED if fails else AttemptOutcome.SUCCESS,
            started_us=execution.attempt_started_us,
            finished_us=execution.attempt_started_us,
            error="exit status 1" * fails,
            response=text[:5],
            retry_after_us=None if is_final else 0,
            report=AttemptReport(log=LogSummary(size_bytes=len(text))),
        )
        self.api_node.store.apply(RecordExecutions(results=(result,)))
        assert self.api_node.history.wait_for(self.api_node.store.index, 60)
        return run

    async def run(self, text, **how):
        return self.end(await self.start(), text, **how)

    async def read(self, path, **params):
        response = await self.client.get(f"/api/v1/{path}", params=params)
        assert response.is_success, response.text
        return response.json()["data"]

    async def lines(self, run, **params):
        page = await self.read(f"executions/{run}/logs", **params)
        return [(line["number"], line["text"]) for line in page["lines"]]

    def stored(self):
        return {file.id.execution_id for files in self.logs.pages() for file in files}
