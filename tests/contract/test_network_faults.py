"""Under network faults, each protocol's reported attempts agree with the work at its target."""

from __future__ import annotations

import json
import re
from collections import Counter
from contextlib import closing
from secrets import token_hex

import pytest

from engine.dispatch import pooling
from engine.dispatch.remote import reconciler
from engine.model.runs.execution import AttemptOutcome
from tests.contract.targets import target_names, target_of, wait_for_stray_results
from tests.kit.cluster import wait_for
from tests.kit.engine.dispatchers import PURE_PYTHON, DispatchHarness
from tests.kit.jobs import SECOND
from tests.kit.loop import Loop
from tests.kit.relay import Relay

REMOTE_WORK = {"cloudrun", "container", "http_job", "kubernetes"}
"""The protocols whose work outlives a connection."""
CALLS = set(target_names()) - REMOTE_WORK - {"command"}

pytestmark = pytest.mark.slow


def for_targets(names):
    cases = [
        pytest.param(name, marks=() if name in PURE_PYTHON else pytest.mark.external)
        for name in sorted(names)
    ]
    return pytest.mark.parametrize("server", cases, indirect=True)


class RelayedJob:
    """A job that reaches its target through a relay."""

    def __init__(self, target, loop):
        document, port = target.relayed() if hasattr(target, "relayed") else (target.good(), 0)
        text = json.dumps(document)
        address = re.search(r"127\.0\.0\.1:(\d+)", text)
        self.target = target
        self.relay = Relay(loop, int(address[1]), port=port)
        self.document = json.loads(text.replace(address[0], f"127.0.0.1:{self.relay.port}"))
        self.harness = DispatchHarness(target)

    def start(self, **fields):
        run = f"exe_{token_hex(8)}"
        self.harness.send(run, self.document | fields)
        return run

    def result(self, run):
        results = self.harness.results
        (result,) = wait_for(lambda: [found for found in results if found.execution_id == run])
        return result

    def run(self, **fields):
        return self.result(self.start(**fields))

    def compare_with_target(self):
        """Assert that each success did its work, and that no work is missing from the record."""
        results = self.harness.results
        succeeded = {result.execution_id for result in results if not result.error}
        wait_for(lambda: succeeded <= set(self.target.seen))
        seen = Counter(self.target.seen)
        for result in results:
            may_have_run = not result.error or result.is_in_doubt
            sends = may_have_run + result.trace.count('"resent":true')
            assert seen[result.execution_id] <= sends, result

    def close(self):
        self.relay.cut()
        self.harness.worker.stop(SECOND)


@pytest.fixture(scope="module")
def server(request, tmp_path_factory):
    with target_of(request.param, tmp_path_factory.mktemp(request.param)) as target:
        yield target


@pytest.fixture
def job(server):
    server.seen.clear()
    with closing(Loop()) as loop, closing(RelayedJob(server, loop)) as relayed:
        yield relayed


@for_targets(CALLS)
class TestCalls:
    def test_a_closed_idle_connection_does_not_fail_a_job_without_retries(self, job):
        assert job.run().error == ""
        job.relay.reset()
        wait_for_stray_results(0.5)
        assert job.run(retry_policy={"max_attempts": 1}).error == ""
        job.compare_with_target()

    def test_a_stall_only_delays_the_work(self, job):
        assert job.run().error == ""
        job.relay.stall()
        run = job.start()
        wait_for(lambda: job.relay.held)
        job.relay.resume()
        assert job.result(run).error == ""
        job.compare_with_target()

    @pytest.mark.delivery
    def test_a_reset_before_the_response_causes_no_hidden_resend(self, job):
        assert job.run().error == ""
        job.relay.stall(requests=False)
        run = job.start()
        wait_for(lambda: job.relay.held)
        job.relay.reset()
        job.relay.resume()
        job.result(run)
        wait_for(lambda: not job.run().error)
        job.compare_with_target()

    @pytest.mark.delivery
    def test_a_dropped_connection_is_replaced_and_its_request_never_arrives(self, job):
        # Runs are repeated because a slow machine can miss the short timeout.
        wait_for(lambda: not job.run(timeout="2s").error)
        connections = job.relay.accepted
        job.relay.drop()
        lost = job.run(timeout="2s")
        was_pooled = job.relay.accepted == connections
        wait_for(lambda: not job.run(timeout="2s").error)
        job.relay.reset()  # a library that still has the request would now send it again
        wait_for(lambda: not job.run().error)
        job.compare_with_target()
        if was_pooled:
            assert lost.outcome is not AttemptOutcome.SUCCESS
            assert lost.execution_id not in job.target.seen

    def test_an_old_connection_is_replaced(self, job, monkeypatch):
        monkeypatch.setattr(pooling, "AGE_US_MAX", 0)
        assert job.run().error == ""
        job.relay.drop()
        assert job.run().error == ""
        job.compare_with_target()


@for_targets(REMOTE_WORK)
@pytest.mark.delivery
class TestRemoteWork:
    @pytest.mark.parametrize("fault", ["stall", "reset", "drop"])
    def test_the_attempt_survives_and_the_work_runs_once(self, job, fault, monkeypatch):
        monkeypatch.setattr(reconciler, "UNREACHABLE_S", 60.0)
        monkeypatch.setattr("engine.dispatch.protocols.cloudrun.RESPONSE_TIMEOUT_S", 3.0)
        monkeypatch.setattr("engine.dispatch.protocols.http_job.RESPONSE_TIMEOUT_S", 3.0)
        run = job.start(timeout="10m")
        wait_for(lambda: run in job.target.seen)
        job.relay.stall()
        wait_for(lambda: job.relay.held or job.harness.results)
        getattr(job.relay, fault)()
        job.relay.resume()
        assert job.result(run).error == ""
        assert job.target.seen.count(run) == 1
