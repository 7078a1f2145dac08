"""Tests that an alert about a deadline starts with the failure that blocked a chain of jobs."""

import pytest

from app.features.notifications.deadline_alerts import deadline_alerts
from app.features.notifications.planning import GROUP_WAIT_US, plan
from app.features.notifications.rules import Rule
from engine.model.kinds.rule import RuleSpec
from tests.kit.features.rendering import CHANNEL, render
from tests.kit.pipeline import at, open_pipeline


@pytest.mark.parametrize("waits", [False, True])
@pytest.mark.parametrize(
    ("jobs", "title"),
    [("*", "extract and 2 other jobs were not done"), ("balance", "balance was not done")],
)
async def test_the_first_failure_of_a_chain_comes_first(tmp_path, waits, jobs, title):
    async with open_pipeline(tmp_path) as pipeline:
        await pipeline.call("channels", CHANNEL)
        for name in ("balance", "load", "extract"):
            await pipeline.add(name, "0 2 * * *")
        for name, upstream in (("load", "extract"), ("balance", "load")):
            dependencies = {"depends_on": [upstream], "wait_for_repair": waits}
            await pipeline.call(
                f"jobs/default/{name}", {"dependencies": dependencies}, method="PATCH"
            )
        pipeline.failing = {"extract/11"}
        pipeline.run_until("11 02:31")
        api_node, view, now = pipeline.api_node, pipeline.view, at("11 02:31")
        spec = RuleSpec(jobs=(jobs,), done_by="02:30")
        rule = Rule("rule/default/morning", "default", spec)
        alerts = [*deadline_alerts(view, api_node.history, rule, now)]
        opened = plan(view, [rule], alerts, now)
        (incident,) = plan(view, [rule], alerts, now + GROUP_WAIT_US, incidents=opened)
        note = await render(api_node, incident, jobs=incident.messages[0].jobs)
    assert note.title == f"{title} by 02:30"
    assert note.text.splitlines()[0] == "extract failed: HTTP 500"
    assert "Other errors" not in note.text
