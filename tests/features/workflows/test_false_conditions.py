"""The error of a step's false success condition shows no value that is used in a credential."""

import pytest

from app.node.sensitive_requests import reported_result
from engine.dispatch.dispatcher import Request
from engine.model.runs.execution import AttemptOutcome, AttemptResult, WholeResponse
from engine.model.runs.report import NO_REPORT
from tests.kit.pipeline import TARGET, open_pipeline


@pytest.mark.parametrize("header", ["Authorization", "X-Shop"])
@pytest.mark.parametrize(
    ("read", "used"), [("response.json.n", "output.n"), ("metrics.n", "outputs.n")]
)
async def test_only_values_that_are_not_sensitive_are_shown(tmp_path, header, read, used):
    async with open_pipeline(tmp_path) as pipeline:
        view, pipeline.responds = pipeline.view, False
        view.cipher = pipeline.api_node.context.keyring
        await pipeline.api_node.context.keyring.ready()
        await pipeline.add("login", "@manually", success_condition=f"{read} < 5")
        webhook = {"url": TARGET, "headers": {header: "${{ steps.login." + used + " }}"}}
        nodes = {
            "login": {"type": "job", "config": {"job": "login"}},
            "use": {"type": "http", "config": webhook},
        }
        edges = ["login -> use"]
        await pipeline.call("workflows", {"name": "flow", "nodes": nodes, "edges": edges})
        await pipeline.call("jobs/default/flow/trigger", {})
        (run,) = (run for run in view.open_executions() if run.part)
        result = AttemptResult(
            execution_id=run.id,
            attempt=1,
            started_us=1,
            finished_us=2,
            outcome=AttemptOutcome.SUCCESS,
            status_code=200,
            trace='[["complete",1,{}]]',
            whole=WholeResponse(body='{"n": 739}'),
            report=NO_REPORT.with_values([("n", "739", "n")]),
        )
        request = Request(execution=run, job=view.job_of(run), checks_response=True)
        result = await reported_result(view, request, result)
    assert result.error.startswith(f"the success condition is false: {read} < 5")
    is_shown = header != "Authorization"
    assert ("739" in result.error, "739" in result.trace) == (is_shown, is_shown)
