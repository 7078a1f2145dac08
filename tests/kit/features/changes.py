"""A job whose runs can be made to differ."""

from msgspec import structs

from engine.logs.frames import END, Stream, encode_text
from engine.logs.store import LogId
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.model.runs.report import AttemptReport, LogSummary
from engine.state.messages.executions import RecordExecutions


class Job:
    """Runs the job `load`, and reads the changes of its runs."""

    def __init__(self, api_node, client):
        self.api_node, self.client = api_node, client

    async def call(self, method, path, body=None):
        response = await self.client.request(method, f"/api/v1/{path}", json=body)
        assert response.is_success, response.text
        return response.json()["data"]

    async def run(self, *files, error="", log="done", inputs=None, repeats="", **values):
        if repeats:
            run = (await self.call("POST", f"executions/{repeats}/replay", {}))[
                "replay_execution_id"
            ]
        else:
            body = {"inputs": inputs or {}}
            run = (await self.call("POST", "jobs/default/load/trigger", body))["id"]
        self.api_node.begin(run)
        at_us = self.api_node.store.view.execution(run).attempt_started_us
        text = f"{log}\n{error}".encode()
        frames = encode_text(text, at_us, Stream.STDOUT) + END
        self.api_node.context.dispatch.logs.append(LogId(run, 1), frames)
        report = AttemptReport(log=LogSummary(size_bytes=len(text)), cause_line=error)
        report = report.with_values((name, str(value), "") for name, value in values.items())
        result = AttemptResult(
            execution_id=run,
            attempt=1,
            outcome=AttemptOutcome.FAILED if error else AttemptOutcome.SUCCESS,
            started_us=at_us,
            finished_us=at_us,
            status_code=int(bool(error)),
            error="exit status 1" * bool(error),
            report=structs.replace(report, files=files),
        )
        self.api_node.store.apply(RecordExecutions(results=(result,)))
        return run

    async def changes(self, run):
        found = await self.call("GET", f"executions/{run}/changes")
        return [change["text"] for change in found["changes"]]
