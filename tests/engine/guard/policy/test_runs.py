"""Fire times that a policy denies are skipped with a reason, and are evaluated ahead."""

from __future__ import annotations

import threading
from typing import Any

from engine.core.ids import Instant
from engine.guard.policy.cache import PolicyCache
from engine.guard.policy.runs import RunPolicies
from engine.model.kinds import KINDS
from engine.scheduler.planner import plan
from engine.state.messages.cluster import ClaimLeadership
from engine.state.messages.jobs import CreateJobs
from engine.state.messages.resources import ApplyResources, Draft
from engine.state.view import View
from tests.kit.jobs import Log, new_job

HOUR = 3_600_000_000
MONDAY = 1_798_416_000_000_000  # 2026-12-28T00:00:00Z


class Cluster:
    """A log with one job, and the planner's policies."""

    def __init__(self, **job: Any):
        self.log = Log()
        self.log.ok(ClaimLeadership(node="n", nonce="n"))
        self.view = View(self.log.state, threading.Lock())
        self.changes = 0
        self.policies = RunPolicies(PolicyCache(self.view.resources, lambda: self.changes))
        self.log.ok(CreateJobs(jobs=(new_job("a", next_us=MONDAY + 9 * HOUR, **job),)))

    def save(self, kind: str, **document: Any) -> None:
        written = KINDS[kind].read(document)
        draft = Draft(kind=kind, namespace=written.namespace, name=written.name, body=written.body)
        self.log.ok(ApplyResources(save=(draft,)))
        self.changes += 1

    def plan(self, now: Instant) -> Any:
        (job,) = self.view.jobs()
        return plan(
            self.view,
            epoch=self.view.epoch,
            now=now,
            log_now=now,
            since=0,
            jobs=[job.id],
            executions=(),
            policies=self.policies or None,
        ).command


def test_a_fire_time_in_denied_hours_is_skipped_with_its_reason() -> None:
    cluster = Cluster(schedule="@hourly", tags={"load": "heavy"})
    assert not cluster.policies
    cluster.save(
        "policy",
        id="night",
        type="execution",
        tags=["load:heavy"],
        hours="08:00-18:00",
        days=["mon"],
        rules=[{"message": "At night only."}],
    )
    command = cluster.plan(MONDAY + 9 * HOUR)
    assert not command.fires
    (skip,) = command.skips
    assert (skip.fires, skip.reason) == (1, "policy night: At night only.")
    assert cluster.policies.denials(cluster.view.jobs()[0], MONDAY, MONDAY + HOUR) == []


def test_jobs_are_evaluated_before_they_are_due() -> None:
    cluster = Cluster(schedule="@hourly")
    cluster.policies = RunPolicies(
        PolicyCache(cluster.view.resources, lambda: cluster.changes), cluster.view.next_fires
    )
    cluster.save("policy", id="stop", type="execution", rules=[{}])
    assert cluster.policies
    assert not cluster.policies.evaluate_ahead(cluster.view.job)
    (verdicts,) = cluster.policies._violating.values()
    assert cluster.plan(MONDAY + 9 * HOUR).skips[0].reason == "policy stop: rule 1 does not hold"
    assert cluster.policies._violating["job_a"] is verdicts


def test_evaluation_ahead_stops_when_time_runs_out() -> None:
    cluster = Cluster(schedule="@hourly")
    cluster.log.ok(CreateJobs(jobs=(new_job("b"), new_job("c"))))
    policies = cluster.policies = RunPolicies(
        PolicyCache(cluster.view.resources, lambda: cluster.changes), lambda: ["job_b", "job_a"]
    )
    cluster.save("policy", id="stop", type="execution", rules=[{}])
    assert policies
    policies.note("job_c")
    for judged in (["job_c"], ["job_c", "job_b"], ["job_c", "job_b", "job_a"]):
        times = iter([True, False])
        assert policies.evaluate_ahead(cluster.view.job, lambda times=times: next(times))
        assert list(policies._violating) == judged
    assert not policies.evaluate_ahead(cluster.view.job, lambda: True)


def test_a_new_leader_evaluates_jobs_written_under_another() -> None:
    cluster = Cluster(schedule="@hourly")
    cluster.policies = RunPolicies(
        PolicyCache(cluster.view.resources, lambda: cluster.changes), cluster.view.next_fires
    )
    cluster.save("policy", id="stop", type="execution", rules=[{}])
    assert cluster.policies
    cluster.policies.evaluate_ahead(cluster.view.job)
    cluster.log.ok(CreateJobs(jobs=(new_job("b"),)))
    cluster.policies.forget()
    assert cluster.policies
    cluster.policies.evaluate_ahead(cluster.view.job)
    assert set(cluster.policies._violating) == {"job_a", "job_b"}


def test_existing_jobs_keep_running_unless_the_policy_stops_runs() -> None:
    cluster = Cluster(schedule="@hourly", webhook={"url": "http://h/"})
    policy = {
        "id": "https",
        "rules": [
            {
                "condition": {"field": "webhook.url", "operator": "starts_with", "value": "https"},
                "message": "HTTPS only.",
            }
        ],
    }
    cluster.save("policy", **policy)
    assert len(cluster.plan(MONDAY + 9 * HOUR).fires) == 1
    cluster.save("policy", **policy, stops_runs=True)
    assert cluster.plan(MONDAY + 9 * HOUR).skips[0].reason == "policy https: HTTPS only."
    cluster.save(
        "exception",
        name="a",
        policy="https",
        about=["a"],
        reason="old",
        owner="ann",
        until="2026-12-28T09:30:00Z",
        approved_by="bob",
    )
    assert len(cluster.plan(MONDAY + 9 * HOUR).fires) == 1, "it is excepted"
    (denial,) = cluster.policies.denials(cluster.view.jobs()[0], MONDAY, MONDAY + 10 * HOUR)
    assert denial.from_us == MONDAY + 9 * HOUR + HOUR // 2, "and the exception ends by itself"
