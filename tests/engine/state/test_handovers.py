"""A request stays with a former leader that is alive."""

import pytest
from msgspec import structs

from engine.model.runs.execution import Lease, Status
from engine.state.messages.executions import RecordExecutions, RecoverExecutions, TriggerJob
from tests.kit.engine.executions import expire, last_status, starts
from tests.kit.engine.workers import lead, result
from tests.kit.jobs import Log, new_job


def handed_over(alive=("alice",)):
    log = Log()
    log.with_jobs(new_job("a", guarantee="at_most_once"))
    lead(log, "alice")
    log.ok(TriggerJob(job_id="job_a", execution_id="old"))
    assert starts(log, "old")
    log.ok(RecoverExecutions(epoch=lead(log, "n2"), alive=alive))
    return log


def report(log, outcome="success", **fields):
    log.do(RecordExecutions(results=(structs.replace(result("old", outcome), **fields),)))


def test_a_request_is_lost_only_with_its_node():
    assert last_status(handed_over(alive=())) is Status.UNKNOWN
    report(log := handed_over())
    assert last_status(log) is Status.SUCCESS
    expire(log := handed_over())
    assert last_status(log) is Status.UNKNOWN


@pytest.mark.parametrize(("outcome", "fields"), [("lost", {"is_unsent": True}), ("failed", {})])
def test_an_unsent_request_is_repeated_without_counting_as_a_failure(outcome, fields):
    log = handed_over()
    started_us = log.state.executions["old"].attempt_started_us
    report(log, outcome, reached=False, started_us=started_us, **fields)
    run = log.state.executions["old"]
    assert (run.status, run.failures, run.lease) == (Status.PENDING, 0, None)


def test_a_late_renewal_leaves_accepted_work_with_its_target():
    log = handed_over()
    report(log, lease=Lease(status_url="url", until_us=7))
    report(log, lease=Lease(on_node=True))
    lease = log.state.executions["old"].lease
    assert (lease.status_url, lease.until_us, bool(lease.on_node)) == ("url", 7, False)
