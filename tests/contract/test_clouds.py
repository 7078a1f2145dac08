"""Dispatcher behaviour that is specific to AWS and Cloud Run."""

from __future__ import annotations

import asyncio
import json
from base64 import b64decode
from collections.abc import Iterator
from functools import partial
from types import SimpleNamespace

import pytest

from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.protocols import cloudrun as cloudrun_protocol
from engine.dispatch.protocols.aws_lambda import LambdaDispatcher
from engine.model.egress import EgressPolicy
from engine.model.runs.execution import AttemptOutcome
from tests.contract.targets import target_of
from tests.kit.cluster import wait_for
from tests.kit.engine.dispatchers import DispatchHarness
from tests.kit.engine.http_bench import scripted_target
from tests.kit.engine.http_targets import answer, request_headers_of
from tests.kit.jobs import SECOND

KEYED = "//AKID:${secret:a}@"
"""URL prefix that contains an AWS access key."""


LAMBDA = pytest.param("lambda", marks=pytest.mark.external)


@pytest.fixture(scope="module", params=[LAMBDA, "cloudrun"])
def cloud(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator:
    with target_of(request.param, tmp_path_factory.mktemp(request.param)) as server:
        yield server


@pytest.fixture
def bench(cloud) -> Iterator[DispatchHarness]:
    cloud.seen.clear()
    instance = DispatchHarness(cloud)
    yield instance
    instance.worker.stop(SECOND)


only_lambda = pytest.mark.parametrize("cloud", [LAMBDA], indirect=True)
only_run = pytest.mark.parametrize("cloud", ["cloudrun"], indirect=True)


@only_lambda
def test_lambda_reports_response_version_and_log(bench: DispatchHarness, cloud) -> None:
    result = bench.one(cloud.job("good", body='{"month": 1}'))
    assert (json.loads(result.response), result.status_code) == ({"month": 1}, 200)
    (details,) = (detail for kind, _, detail in json.loads(result.trace) if kind == "response")
    assert details["version"] == "$LATEST"
    assert "counted" in details["log"]


@only_lambda
@pytest.mark.delivery
def test_throttled_lambda_is_retried_after_the_delay_that_aws_requests(
    bench: DispatchHarness, cloud
) -> None:
    result = bench.one(cloud.job("full"))
    assert (result.status_code, result.reached) == (429, False)
    assert result.retry_after_us == 1 * SECOND


@only_lambda
def test_synchronous_lambda_receives_the_run_in_its_client_context(
    bench: DispatchHarness, cloud
) -> None:
    with scripted_target(answer("200 OK", body=b"{}")) as (url, requests):
        bench.one(cloud.job("good", url=url.replace("//", KEYED), headers={"Tenant": "x"}))
    context = json.loads(b64decode(request_headers_of(requests[0])["x-amz-client-context"]))
    assert context["custom"]["Idempotency-Key"] == "exe_1"
    assert context["custom"]["Tenant"] == "x"


@only_lambda
def test_the_proxy_resolves_the_host_name(cloud) -> None:
    with scripted_target(answer("200 OK", body=b"{}")) as (proxy, requests):
        factories = {"lambda": partial(LambdaDispatcher, settings=HttpSettings(proxy=proxy))}
        bench = DispatchHarness(SimpleNamespace(own=factories))
        bench.worker._resolver._reach_of = lambda _: EgressPolicy("default", denied=("10.0.0.0/8",))
        try:
            result = bench.one(cloud.job("good", url=f"http:{KEYED}functions.test"))
        finally:
            bench.worker.stop(SECOND)
    assert result.error == ""
    assert requests[0].startswith(b"POST http://functions.test/2015-03-31/functions/arn%3Aaws")


@only_lambda
@pytest.mark.parametrize(
    ("status", "kind", "is_doubtful", "is_final"),
    [
        ("500 Oh", "ServiceException", True, False),
        ("502 Oh", "ENINotReadyException:http://x", False, False),
        ("502 Oh", "", True, False),
        ("409 Oh", "ResourceConflictException", False, False),
        ("404 Oh", "ResourceNotFoundException", False, True),
    ],
)
@pytest.mark.delivery
def test_an_aws_error_determines_whether_the_function_may_have_run(
    bench: DispatchHarness, cloud, status: str, kind: str, is_doubtful: bool, is_final: bool
) -> None:
    response = answer(status, f"X-Amzn-ErrorType: {kind}", body=b'{"Message": "not now"}')
    with scripted_target(response) as (url, _):
        result = bench.one(cloud.job("good", url=url.replace("//", KEYED)))
    assert result.error == f"{kind.partition(':')[0] or 'HTTP 502'}: not now"
    assert (result.is_in_doubt, result.retry_after_us is None) == (is_doubtful, is_final)


def test_a_state_machine_that_an_earlier_attempt_started_counts_as_started() -> None:
    exists = answer("400 Bad Request", body=b'{"__type": "a#ExecutionAlreadyExists"}')
    missing = answer("400 Bad Request", body=b'{"__type": "a#StateMachineDoesNotExist"}')
    bench = DispatchHarness(SimpleNamespace())
    try:
        for response, error in ((exists, ""), (missing, "StateMachineDoesNotExist")):
            with scripted_target(response) as (url, _):
                arn = "arn:aws:states:eu-west-1:123456789012:stateMachine:load"
                options = {"url": url.replace("//", KEYED), "arn": arn, "body": "{}"}
                result = bench.one({"webhook": None, "dispatch": {"type": "aws", "aws": options}})
            assert result.error == error
            bench.results.clear()
    finally:
        bench.worker.stop(SECOND)


@only_run
def test_cloud_run_execution_receives_run_variables_and_reports_its_log_uri(
    bench: DispatchHarness, cloud
) -> None:
    result = bench.one(cloud.job("good", env={"MONTH": "1"}))
    (execution,) = cloud.server.executions.values()
    variables = cloud.server.variables(execution)
    assert (variables["MONTH"], variables["CHRONOS_JOB"]) == ("1", "default/a")
    assert result.response == "Execution completed successfully in 9s."
    assert execution["logUri"] in result.trace


@only_run
def test_a_job_with_an_unconfirmed_start_runs_once(bench: DispatchHarness, cloud) -> None:
    result = bench.one(cloud.job("deaf"))
    assert result.outcome is AttemptOutcome.SUCCESS
    assert cloud.seen == ["exe_1"]


@only_run
def test_the_next_leader_reattaches_to_the_existing_execution(
    bench: DispatchHarness, cloud
) -> None:
    bench.send("exe_1", cloud.job("endless"))
    wait_for(lambda: cloud.seen)
    bench.worker.stop(1)
    (execution,) = cloud.server.executions.values()
    next_leader = DispatchHarness(cloud)
    try:
        next_leader.send("exe_1", cloud.job("endless"), attempt=2)
        wait_for(lambda: cloud.server.asked[-1] == f"GET /v2/{execution['name']}")
        cloud.server.end(execution, "CONDITION_SUCCEEDED", "Well.")
        wait_for(lambda: next_leader.results)
    finally:
        next_leader.worker.stop(SECOND)
    assert next_leader.results[0].response == "Well."
    assert cloud.seen == ["exe_1"]


@only_run
@pytest.mark.parametrize("is_cancelled", [True, False])
def test_an_execution_is_cancelled_when_its_run_ends(
    bench: DispatchHarness, cloud, is_cancelled: bool
) -> None:
    bench.send("exe_1", cloud.job("endless") | {"timeout": "1m" if is_cancelled else "4s"})
    wait_for(lambda: cloud.seen)
    if is_cancelled:
        bench.worker.cancel("exe_1")
    wait_for(lambda: "CANCELLED" in str([*cloud.server.executions.values()]))


@only_run
def test_nothing_starts_if_leadership_is_lost_during_the_lookup(
    bench: DispatchHarness, cloud
) -> None:
    request_count = len(cloud.server.asked)
    bench.worker._may_send = lambda: len(cloud.server.asked) == request_count
    bench.send("exe_1", cloud.job("good") | {"timeout": "1s"}, attempt=2)
    wait_for(lambda: bench.results)
    assert bench.results[0].error.startswith("did not start")
    assert not cloud.seen


@only_run
def test_an_unconfirmed_start_is_not_sent_again(bench: DispatchHarness, cloud, monkeypatch) -> None:
    starts = []
    monkeypatch.setattr(cloudrun_protocol, "LOOKUPS_MAX", 2)
    monkeypatch.setattr(cloud.server, "_run", lambda *call: starts.append(call) or (504, {}))
    result = bench.one(cloud.good())
    assert (len(starts), result.is_in_doubt, "HTTP 504" in result.error) == (1, True, True)


@only_run
def test_a_retry_does_not_reattach_to_a_cancelled_execution(bench: DispatchHarness, cloud) -> None:
    bench.send("exe_1", cloud.job("endless") | {"timeout": "1s"})
    wait_for(lambda: bench.results)
    wait_for(lambda: "CANCELLED" in str([*cloud.server.executions.values()]))
    bench.send("exe_1", cloud.job("endless"), attempt=2)
    wait_for(lambda: cloud.seen == ["exe_1"] * 2)


@only_run
def test_an_execution_with_unreadable_status_is_in_doubt(bench: DispatchHarness, cloud) -> None:
    bench.send("exe_1", cloud.job("endless"))
    wait_for(lambda: cloud.seen)
    cloud.server.executions.clear()  # simulates a deletion by a user
    wait_for(lambda: bench.results)
    result = bench.results[0]
    assert "deleted before its result could be read" in result.error
    assert (result.is_in_doubt, result.retry_after_us) == (True, None)


@only_run
def test_an_expired_token_is_refreshed(bench: DispatchHarness, cloud) -> None:
    document, bench.connection = cloud.connected()
    bench.one(document)
    cloud.clouds.expire()
    bench.send("exe_2", document)
    wait_for(lambda: len(bench.results) == 2)
    assert bench.results[1].outcome is AttemptOutcome.SUCCESS


@only_run
def test_cloud_run_polling_waits_for_retry_after(
    bench: DispatchHarness, cloud, monkeypatch: pytest.MonkeyPatch
) -> None:
    waits_s, sleep = [], asyncio.sleep

    async def skip_long_sleep(seconds: float) -> None:
        waits_s.append(seconds)
        await sleep(0 if seconds == 47 else seconds)

    monkeypatch.setattr(asyncio, "sleep", skip_long_sleep)
    cloud.server.rate_limits.append(47)
    assert bench.one(cloud.good()).outcome is AttemptOutcome.SUCCESS
    assert 47 in waits_s
