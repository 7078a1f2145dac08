"""Tests that a cause, which is log text, reaches only callers who may read the run."""

from engine.model.runs.execution import AttemptOutcome
from tests.kit.access import bearer
from tests.kit.features.access import URL, teams  # noqa: F401


async def test_a_caller_who_may_only_read_jobs_sees_no_cause(teams):  # noqa: F811  # the fixture
    await teams.post("roles", {"name": "starter", "permissions": ["job:read", "job:trigger"]})
    key = await teams.post("keys", {"name": "ci", "roles": ["starter"]})
    teams.keys["ci"] = bearer(key["secret"])
    job = {"name": "load", "schedule": "@daily", "webhook": {"url": URL}, "enabled": True}
    await teams.post("jobs", job | {"retry_policy": {"max_attempts": 1}})
    run = (await teams.post("jobs/load/trigger"))["id"]
    teams.api_node.begin(run)
    teams.api_node.finish(run, AttemptOutcome.FAILED, "salaries is locked", error="HTTP 500")
    assert teams.api_node.history.wait_for(teams.api_node.store.index, 120)
    for path in ("overview", "dead-letters", "executions", "search?q=load+failed"):
        assert "salaries" in (await teams.call("GET", path)).text, path
        for caller in ("ci", "dev"):
            assert "salaries" not in (await teams.call("GET", path, by=caller)).text, path
