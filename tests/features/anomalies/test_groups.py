"""Tests that like anomalies of one night are listed, answered and notified as one."""

import pytest

from app.features.anomalies.reporting import assign_groups
from engine.core.clock import DAY_US, HOUR_US
from engine.model.finding import FindingState
from engine.state.messages.findings import ChangeFinding, RecordFindings
from tests.engine.history.events import make_finding
from tests.kit.features.anomalies import JOB
from tests.kit.features.notifier import OPENED, RESOLVED, NotifierScenario, deliver, settle


def outlier(job_id, at_us=20 * DAY_US, **fields):
    return make_finding(id=f"fin_{job_id}", job_id=job_id, first_us=at_us, last_us=at_us, **fields)


def record(view, *reports, jobs=10):
    return RecordFindings(findings=tuple(assign_groups(reports, view, {"default": jobs})))


@pytest.mark.parametrize(
    ("third", "jobs", "is_group"),
    [
        ({"at_us": 20 * DAY_US + 8 * HOUR_US}, 10, True),
        ({"at_us": 21 * DAY_US}, 10, False),
        ({"value": 1.0}, 10, False),
        ({"metric": "rows"}, 10, False),
        ({}, 1000, False),
    ],
)
def test_only_improbably_many_like_anomalies_form_a_group(third, jobs, is_group):
    reports = outlier("job_a"), outlier("job_b"), outlier("job_c", **third)
    command = record(NotifierScenario(*"abc").view, *reports, jobs=jobs)
    assert [bool(finding.group) for finding in command.findings] == [is_group] * 3


async def test_a_group_is_one_anomaly_and_each_job_keeps_its_own(api_node, client):
    async def listed(query=""):
        return (await client.get(f"/api/v1/findings?{query}")).json()["data"]["findings"]

    for name in "abc":
        job = (await client.post("/api/v1/jobs", json=JOB | {"name": name})).json()["data"]
        api_node.store.apply(
            record(api_node.store.view, outlier(job["id"], api_node.clock.now_us()))
        )
    [group], [own] = await listed("grouped=true"), await listed("job_id=default/b")
    assert (own["job_name"], own["group_id"]) == ("b", group["id"])
    assert len(await listed()) == 3
    assert (await client.get(f"/api/v1/comments?about=finding/{group['id']}")).is_success

    await client.post(f"/api/v1/findings/{own['id']}/resolve")
    assert await listed("grouped=true&state=resolved") == []
    url = f"/api/v1/findings/{group['id']}"
    muted = (await client.post(f"{url}/mute", headers={"Idempotency-Key": "k"})).json()["data"]
    assert [member["state"] for member in muted["members"]] == ["muted", "resolved", "muted"]
    await client.post(f"{url}/feedback", json={"feedback": "expected"})
    assert len(await listed("feedback=expected")) == 3
    await client.post(f"{url}/reopen")
    assert len(await listed("grouped=false&state=open")) == 3


def test_a_group_is_one_incident_that_reaches_the_rule_of_each_job():
    story = NotifierScenario(*"abcd")
    story.define("channel", "pager")
    story.define("rule", "all", on=["finding"], channels=["ops"])
    story.define("rule", "one", on=["finding"], jobs=["d"], channels=["pager"])
    story.log.ok(record(story.view, *(outlier(f"job_{name}") for name in "abc")))
    assert settle(story) == OPENED
    deliver(story)
    story.log.ok(record(story.view, outlier("job_d")))
    assert {*settle(story)} == {*OPENED, ("pager", "opened")}
    assert story.view.incidents()[0].title == "a and 2 other jobs have the same anomaly"
    deliver(story)
    for name, sent in zip(
        "dabc", ([*RESOLVED, ("pager", "resolved")], [], [], RESOLVED), strict=True
    ):
        story.log.ok(ChangeFinding(id=f"fin_job_{name}", state=FindingState.RESOLVED))
        assert settle(story) == sent


def test_past_outages_make_room_for_new_anomalies(monkeypatch):
    monkeypatch.setattr("engine.state.rules.findings.FINDINGS_MAX", 3)
    story = NotifierScenario(*"abc")
    story.log.live(5 * DAY_US)
    past = (outlier(f"job_{name}", DAY_US, state=FindingState.RESOLVED) for name in "ab")
    story.log.ok(record(story.view, *past))
    assert len(story.view.findings()) == 2
    story.log.ok(record(story.view, outlier("job_c")))
    assert [finding.job_id for finding in story.view.findings()] == ["job_c"]


def test_joining_a_group_does_not_resolve_an_incident():
    story = NotifierScenario(*"abc")
    story.define("rule", "all", on=["finding"], channels=["ops"])
    for names in "a", "bc":
        story.log.ok(record(story.view, *(outlier(f"job_{name}") for name in names)))
        assert settle(story) == OPENED
        deliver(story)
