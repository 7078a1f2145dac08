"""Jobs behind an HTTP API, sent by the real dispatcher to mocks of Ray and Databricks."""

import json
import time

import pytest
from msgspec import structs

from engine.core.clock import SystemClock
from engine.dispatch.dispatcher import Request, WorkerLimits
from engine.dispatch.protocols.http_job import submission
from engine.dispatch.remote import reconciler
from engine.dispatch.remote.log import GAP_NOTICE
from engine.dispatch.secrets.resolver import Resolver
from engine.dispatch.secrets.substitution import Secret
from engine.dispatch.worker import Worker
from engine.logs.store import LogId
from engine.model.connection import Connection
from engine.model.egress import EgressPolicy
from engine.model.runs.execution import AttemptOutcome, Execution, Lease, Status, Trigger
from tests.kit.cluster import wait_for
from tests.kit.jobs import SECOND, known, spec
from tests.kit.logs import TemporaryLogs
from tests.kit.scripted_api import ApiResponse, scripted_api
from tests.kit.servers.job_apis import TOKEN, DatabricksApi, RayApi

RUN = "exe_01J9ZQ4X7M8K2N5P6R3T0V1W2Y"
CANCELLATION = Lease(stop_reason="cancelled")
only_ray = pytest.mark.parametrize("site", [RayApi], indirect=True)
only_databricks = pytest.mark.parametrize("site", [DatabricksApi], indirect=True)


class Site:
    """A mock, and the dispatch worker of the current leader."""

    def __init__(self, api, server):
        self.api, self.server, self.results, self.logs = api, server, [], TemporaryLogs()
        self.is_ray = isinstance(api, RayApi)
        self.success = "SUCCEEDED" if self.is_ray else "SUCCESS"
        self.submit_line = "POST /api/jobs/" if self.is_ray else "run-now"
        self.connection, self.reach, self.may_send = Connection(server.url), None, True
        self.request = None
        self.worker = self._start_worker()

    def _start_worker(self):
        resolver = Resolver(
            open_secret=lambda _: Secret(TOKEN),
            open_connection=lambda _: self.connection,
            reach_of=lambda _: self.reach,
        )
        worker = Worker(
            limits=WorkerLimits(logs=self.logs),
            clock=SystemClock(),
            may_send=lambda: self.may_send,
            on_results=self.results.extend,
            resolver=resolver,
        )
        worker.start()
        return worker

    def send(self, timeout="1m", **options):
        document = self.api.document(self.server.url)
        document["dispatch"]["http_job"] |= options
        run = Execution(
            id=RUN,
            job_id="job_1",
            job_version=1,
            trigger=Trigger.SCHEDULE,
            scheduled_us=1,
            status=Status.RUNNING,
            attempt=1,
            attempt_started_us=SystemClock().now_us(),
        )
        self.request = Request(
            execution=run, job=known("job_1", spec("a", timeout=timeout, **document))
        )
        self.resend()

    def resend(self, **changes):
        execution = structs.replace(self.request.execution, **changes)
        self.worker.submit([structs.replace(self.request, execution=execution)])

    def change_leader(self):
        self.worker.forget()
        wait_for(lambda: not self.worker.in_flight)
        self.worker.stop(SECOND)
        self.worker = self._start_worker()

    def job(self, number=1):
        wait_for(lambda: len(self.api.jobs) >= number)
        return list(self.api.jobs.values())[number - 1]

    def result(self):
        wait_for(lambda: self.results)
        return self.results.pop()

    def log(self):
        if (reader := self.logs.open(LogId(RUN, 1))) is None:
            return ""
        with reader:
            return b"".join(reader.read(0, reader.size)).decode()

    def wait_for_polls(self):
        count = len(self.server.requests)
        wait_for(lambda: len(self.server.requests) > count + 3)


@pytest.fixture(params=[RayApi, DatabricksApi])
def site(request, monkeypatch):
    monkeypatch.setattr(submission, "MISSING_S", 0.2)
    for name in ("CHECK_INTERVAL_S", "RETRY_DELAY_S", "REFUSED_S"):
        monkeypatch.setattr(reconciler, name, 0.05)
    monkeypatch.setattr(submission, "LOG_INTERVAL_S", 0.05)
    api = request.param()
    with scripted_api(api.respond) as server:
        site = Site(api, server)
        yield site
        site.worker.stop(SECOND)
        site.logs.executor.shutdown()


def respond(status, body=b"", **headers):
    return lambda _: ApiResponse(status, body, headers)


def test_the_run_waits_for_the_remote_result_and_reports_the_id(site):
    site.send()
    job = site.job()
    site.wait_for_polls()
    assert not site.results
    job.result = site.success
    result = site.result()
    assert (result.outcome, result.error) == (AttemptOutcome.SUCCESS, "")
    assert result.report.outputs == {"remote_id": str(*site.api.jobs)}
    assert site.success in result.response


@only_databricks
@pytest.mark.parametrize("code", ["RUN_EXECUTION_ERROR", "SUCCESS_WITH_FAILURES", "A_NEW_CODE"])
def test_any_other_result_is_a_failure_with_the_remote_message(site, code):
    site.send()
    site.job().message, site.job().result = f"Task load failed with {TOKEN}\nDetails", code
    result = site.result()
    assert result.outcome is AttemptOutcome.FAILED
    assert result.error == f"the remote job ended as {code}: Task load failed with ***"


def test_a_timeout_stops_the_remote_job_and_waits_for_its_end(site):
    site.send(timeout="500ms")
    assert site.result().outcome is AttemptOutcome.TIMEOUT
    assert site.job().result in ("STOPPED", "USER_CANCELED")


def test_a_lost_response_starts_nothing_twice(site):
    def lose_response(request):
        site.api.handle(request)
        return ApiResponse(504)

    site.api.faults[site.submit_line] = [lose_response]
    site.send()
    site.job().result = site.success
    assert site.result().outcome is AttemptOutcome.SUCCESS
    assert len(site.api.jobs) == 1


def test_a_new_leader_continues_with_the_same_job(site):
    site.send()
    job = site.job()
    site.change_leader()
    site.resend(lease=Lease())
    site.wait_for_polls()
    job.result = site.success
    assert site.result().outcome is AttemptOutcome.SUCCESS
    assert len(site.api.jobs) == 1


@pytest.mark.parametrize(
    ("changes", "outcome"),
    [
        ({"lease": CANCELLATION}, AttemptOutcome.CANCELLED),
        ({"lease": Lease(), "attempt_started_us": 1}, AttemptOutcome.TIMEOUT),
    ],
)
def test_a_new_leader_stops_a_job_that_is_cancelled_or_overdue(site, changes, outcome):
    site.send(timeout="1h")
    job = site.job()
    site.change_leader()
    site.resend(**changes)
    assert site.result().outcome is outcome
    assert (job.result in ("STOPPED", "USER_CANCELED"), len(site.api.jobs)) == (True, 1)


def test_a_job_that_succeeded_before_its_cancellation_is_a_success(site):
    site.send()
    job = site.job()
    site.change_leader()
    job.result = site.success
    site.resend(lease=CANCELLATION)
    assert site.result().outcome is AttemptOutcome.SUCCESS


def test_cancelling_an_attempt_that_is_still_queued_submits_nothing(site):
    site.may_send = False
    site.send()
    wait_for(lambda: site.worker.is_queued(RUN))
    site.resend(lease=CANCELLATION)
    assert site.result().outcome is AttemptOutcome.CANCELLED
    assert not site.server.requests


def test_a_retry_after_a_failure_is_a_new_job(site):
    site.send()
    site.job().result = "FAILED"
    assert site.result().outcome is AttemptOutcome.FAILED
    site.resend(attempt=2, failures=1)
    site.job(2).result = site.success
    assert site.result().outcome is AttemptOutcome.SUCCESS
    assert len(site.api.jobs) == 2


def test_a_retry_continues_with_a_job_whose_end_was_never_confirmed(site):
    site.send()
    job = site.job()
    site.change_leader()
    site.resend(attempt=2, failures=1)
    site.wait_for_polls()
    job.result = site.success
    assert site.result().outcome is AttemptOutcome.SUCCESS
    assert len(site.api.jobs) == 1


@only_databricks
def test_a_retry_that_cannot_see_the_earlier_job_starts_no_other(site):
    site.send()
    site.job()
    site.change_leader()
    site.api.faults["run-now"] = [respond(403)]
    site.resend(attempt=2, failures=1)
    assert (site.result().error, len(site.api.jobs)) == ("HTTP 403", 1)


def test_an_outage_of_the_status_is_waited_out(site):
    site.api.faults["GET"] = [respond(503)] * 4
    site.send()
    site.job().result = site.success
    assert site.result().outcome is AttemptOutcome.SUCCESS
    assert "waiting for the server: HTTP 503" in site.log()


def test_a_throttled_submission_waits_as_long_as_the_server_asks(site):
    site.api.faults[site.submit_line] = [respond(429, **{"Retry-After": "1"})]
    began_s = time.monotonic()
    site.send()
    site.job().result = site.success
    assert time.monotonic() - began_s >= 1
    assert site.result().outcome is AttemptOutcome.SUCCESS


def test_refused_credentials_leave_the_attempt_to_be_tracked_again(site):
    site.send()
    job = site.job()
    site.api.authorizations.clear()
    result = site.result()
    assert (result.outcome, result.reached, job.result) == (AttemptOutcome.LOST, True, "")
    assert "HTTP 401" in result.error


@only_ray
def test_a_job_that_the_server_has_forgotten_is_not_submitted_again(site):
    site.send()
    site.job()
    wait_for(lambda: sum(request.method == "GET" for request in site.server.requests) > 3)
    site.api.jobs.clear()
    assert "the server no longer knows the remote job" in site.result().error
    assert not site.api.jobs


@only_ray
def test_a_submission_that_the_server_keeps_failing_ends_with_its_error(site):
    site.api.faults["POST"] = [respond(500, b"Traceback\nValueError: bad runtime_env\n")] * 100
    site.send()
    result = site.result()
    assert (result.outcome, result.reached) == (AttemptOutcome.FAILED, False)
    assert result.error == "HTTP 500: ValueError: bad runtime_env"


@only_databricks
def test_a_rejected_submission_fails_with_the_reason(site):
    site.send(body='{"job_id": 7, "idempotency_token": "{submission_id}"}')
    result = site.result()
    assert (result.error, result.retry_after_us) == ("HTTP 400: Job 7 does not exist.", None)


@only_databricks
@pytest.mark.parametrize("response", [{}, {"run_id": ".."}, {"run_id": True}, b"<html>"])
def test_a_response_without_a_usable_id_leaves_the_result_unknown(site, response):
    site.api.faults["run-now"] = [respond(200, response)]
    site.send()
    result = site.result()
    assert (result.outcome, result.retry_after_us) == (AttemptOutcome.LOST, None)
    assert "correct id_field" in result.error
    assert len(site.server.requests) == 1


@only_databricks
def test_an_id_stays_text_in_a_url_and_a_body(site):
    remote_id = '../a?b#c"@/'

    def cancel(_request):
        site.api.faults["GET"] = [respond(200, {"status": {"state": "TERMINATED"}})]
        return ApiResponse(200)

    site.api.faults = {
        "run-now": [respond(200, {"run_id": remote_id})],
        "GET": [respond(200, {"status": {"state": "RUNNING"}})] * 10_000,
        "cancel": [cancel],
    }
    cancel_body = '{"id": "{remote_id}", "name": "runs/{remote_id}"}'
    site.send(status="GET /runs/{remote_id}", cancel_body=cancel_body)
    site.wait_for_polls()
    site.resend(lease=CANCELLATION)
    assert site.result().outcome is AttemptOutcome.CANCELLED
    paths = {request.path for request in site.server.requests if request.method == "GET"}
    assert paths == {"/runs/..%2Fa%3Fb%23c%22%40%2F"}
    (body,) = (request.body for request in site.server.requests if "cancel" in request.path)
    assert json.loads(body) == {"id": remote_id, "name": f"runs/{remote_id}"}


def test_a_wrong_state_field_is_shown_and_the_job_is_still_stopped(site, monkeypatch):
    monkeypatch.setattr(reconciler, "CONFIRMATION_S", 1.0)
    site.send(timeout="500ms", state_field="phase")
    assert "the server did not confirm its end" in site.result().error
    wait_for(lambda: "has no state in phase; check state_field" in site.log())
    wait_for(lambda: site.job().result in ("STOPPED", "USER_CANCELED"))
    site.api.jobs.clear()  # ends the attempts to stop it


def test_a_brief_404_does_not_abandon_a_job(site, monkeypatch):
    monkeypatch.setattr(submission, "MISSING_S", 60)
    site.send()
    job = site.job()
    site.api.faults["GET"] = [respond(404)] * 8
    wait_for(lambda: not site.api.faults["GET"])
    job.result = site.success
    assert (site.result().outcome, len(site.api.jobs)) == (AttemptOutcome.SUCCESS, 1)


@only_ray
def test_a_status_that_was_never_found_rules_out_a_retry(site):
    site.send(status="GET /absent/{remote_id}")
    result = site.result()
    assert (result.outcome, result.retry_after_us) == (AttemptOutcome.LOST, None)
    assert "correct status" in result.error


@only_databricks
def test_a_missing_result_is_unknown(site):
    site.send(result_field="outcome")
    site.job().result = site.success
    result = site.result()
    assert (result.outcome, "correct result_field" in result.error) == (AttemptOutcome.LOST, True)


@pytest.mark.parametrize("method", ["POST", "GET"])
def test_a_redirect_is_not_followed(site, method):
    with scripted_api(respond(200)) as other:
        site.api.faults[method] = [respond(307, Location=other.url)] * 100
        site.send()
        assert "redirects are not followed" in site.result().error
        assert not other.requests


def test_a_denied_host_gets_no_request(site):
    site.reach = EgressPolicy("default", denied=("127.0.0.0/8",))
    site.send()
    assert "is denied to the namespace default" in site.result().error
    assert not site.server.requests


@only_databricks
def test_an_oauth_token_is_renewed_while_the_job_runs(site):
    site.api.faults["/token"] = [
        respond(200, {"access_token": token, "token_type": "Bearer", "expires_in": 3600})
        for token in ("first-token", "second-token")
    ]
    site.api.authorizations = {"Bearer first-token"}
    login = {"username": "id", "password": TOKEN, "token_url": f"{site.server.url}/token"}
    site.connection = Connection(site.server.url, auth="oauth2", **login)
    site.send(url="", connection="workspace", token="")
    job = site.job()
    site.api.authorizations = {"Bearer second-token"}
    job.message, job.result = "no access with second-token", "UNAUTHORIZED_ERROR"
    assert site.result().error.endswith("UNAUTHORIZED_ERROR: no access with ***")


@only_ray
def test_the_log_is_copied_once_while_it_grows_and_has_the_cause(site):
    site.send()
    job = site.job()
    job.log = f"first {TOKEN}\nsec"
    wait_for(lambda: "first" in site.log())
    job.log += "ond\nKeyError: 'amount'"
    job.result = "FAILED"
    assert site.result().report.cause_line == "KeyError: 'amount'"
    assert site.log().splitlines()[1:] == ["first ***", "second", "KeyError: 'amount'"]


@only_ray
def test_a_rotated_log_is_marked(site):
    site.send()
    site.job().log = "old\n"
    wait_for(lambda: "old" in site.log())
    site.job().log, site.job().result = "new and longer\n", site.success
    site.result()
    assert site.log().split("\n")[1:] == ["old", GAP_NOTICE, "new and longer", ""]


@only_ray
@pytest.mark.parametrize(
    ("options", "log", "reason"),
    [
        ({"log_field": "text"}, "", "check log_field"),
        ({"log": "GET /absent/{remote_id}"}, "", "HTTP 404"),
        ({}, "x" * 2000, "it is larger than"),
    ],
    ids=["field", "path", "size"],
)
def test_an_unreadable_log_is_a_warning(site, monkeypatch, options, log, reason):
    monkeypatch.setattr(submission, "LOG_BYTES_MAX", 1000)
    site.send(**options)
    site.job().log, site.job().result = log, site.success
    result = site.result()
    assert result.outcome is AttemptOutcome.SUCCESS
    assert reason in result.report.warnings[0]
