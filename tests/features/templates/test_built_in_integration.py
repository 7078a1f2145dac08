"""Sends every built-in HTTP template through the real dispatcher to a strict mock service."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace
from itertools import count
from typing import Any
from urllib.parse import unquote

import pytest
from msgspec import structs

from app.features.templates.instances import job_from_template
from app.features.templates.marketplace import built_in
from engine.core.clock import SystemClock
from engine.core.errors import InvalidDocument
from engine.dispatch.dispatcher import Request, WorkerLimits
from engine.dispatch.secrets.resolver import Resolver
from engine.dispatch.secrets.substitution import Secret
from engine.dispatch.worker import Worker
from engine.model.credentials.references import secrets_in_webhook
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import Job
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution, Status, Trigger
from engine.model.templates.template import Template, VariableType
from engine.model.templates.template_document import sample_values, validate_template_values
from tests.kit.cluster import wait_for
from tests.kit.jobs import SECOND, known
from tests.kit.services import SERVICES, Peer, peer
from tests.kit.sizes import sampled

NUMBERS = count()
TEMPLATES = {
    shelf.newest.ref: shelf.newest for shelf in built_in() if "webhook" in shelf.newest.job
}
AWKWARD = 'say "hi" & \\bye/ 100% <ünïcode> {"a": 1}'
"""Text that breaks a request body or query string unless it is escaped."""
REPLIES = {
    "backup/prometheus-tsdb-snapshot": ('{"status":"success"}', '{"status":"error"}'),
    "backup/qdrant-snapshot": ('{"status":"ok"}', '{"status":"accepted"}'),
    "backup/s3-copy-by-webhook-runner": ("copied", "Hook rules were not satisfied.", ""),
    "data-pipeline/clickhouse-insert-select": ("", "Code: 241. DB::Exception: out of memory"),
    "integration/rabbitmq-publish": ('{"routed":true}', '{"routed":false}'),
    "maintenance/clickhouse-optimize": ("", "Code: 159. DB::Exception: timeout"),
    "maintenance/cloudflare-purge-cache": ('{"success":true}', '{"success":false}'),
    "monitoring/elasticsearch-cluster-health": ('{"timed_out":false}', '{"timed_out":true}'),
    "monitoring/grafana-annotation": ('{"id":1}', "{}"),
    "monitoring/healthchecks-ping": ("OK", "OK (not found)", "OK (rate limited)"),
    "monitoring/uptime-kuma-push": ('{"ok":true}', '{"ok":false}'),
    "notification/ntfy-message": ('{"id":"a"}', "{}"),
    "notification/telegram-message": ('{"ok":true}', '{"ok":false}'),
    "reporting/notion-page": ('{"object":"page"}', '{"object":"error"}'),
    "security/tls-probe": ("up 1\nprobe_success 1\n", "up 1\nprobe_success 0\n"),
    "security/vault-renew-token": (
        '{"auth":{"lease_duration":60}}',
        '{"auth":{"lease_duration":0}}',
    ),
}
"""A successful reply, followed by replies with status 200 that must fail the run."""
STATUS_IS_RESULT = {
    "data-pipeline/postgrest-function",
    "monitoring/pushgateway-heartbeat",
    "notification/mattermost-message",
    "notification/slack-message",
}
"""These services finish the work before they respond, and report failures as an error status."""


@pytest.fixture(scope="module")
def service() -> Iterator[Peer]:
    with peer() as opened:
        yield opened


@pytest.fixture
def secrets():
    return {}


@pytest.fixture
def results(secrets) -> Iterator[tuple[Worker, list[AttemptResult]]]:
    collected: list[AttemptResult] = []
    worker = Worker(
        limits=WorkerLimits(),
        clock=SystemClock(),
        may_send=lambda: True,
        on_results=collected.extend,
        resolver=Resolver(open_secret=lambda name: Secret(secrets[name])),
    )
    worker.start()
    yield worker, collected
    worker.stop(SECOND)


def samples(template: Template, text: str = "") -> dict[str, Any]:
    """Return sample values, with `text` in every variable that accepts free text."""
    values = sample_values(template)
    for variable in template.variables:
        free = variable.type is VariableType.STRING and not variable.pattern and not variable.most
        if text and free:
            values[variable.name] = text
        elif variable.type is VariableType.SECRET and variable.example is None:
            values[variable.name] = f"s3cret-{variable.name}"
    return values


def build_job(template: Template, values: dict[str, Any]) -> Job:
    spec, _ = parse_job(job_from_template(template, validate_template_values(template, values)))
    return known(f"job_{next(NUMBERS)}", spec)


def send_attempt(job: Job, worker: Worker, found: list[AttemptResult]) -> AttemptResult:
    execution = Execution(
        id="exe_1",
        job_id=job.id,
        job_version=1,
        trigger=Trigger.MANUAL,
        scheduled_us=1,
        status=Status.RUNNING,
        attempt=1,
        attempt_started_us=1,
        node="n1",
    )
    worker.submit([Request(execution=execution, job=job)])
    wait_for(lambda: found, what="the attempt ends")
    return found[0]


def test_every_template_has_a_mock_service() -> None:
    assert sorted(TEMPLATES) == sorted(SERVICES)


def test_every_template_defines_success_or_says_that_it_only_starts_work() -> None:
    assert {ref for ref in TEMPLATES if "success_condition" in TEMPLATES[ref].job} == set(REPLIES)
    for ref in TEMPLATES.keys() - REPLIES.keys() - STATUS_IS_RESULT:
        template = TEMPLATES[ref]
        if "starts-only" in template.tags:
            assert "The run does not" in template.description, ref
        else:
            assert "success_codes" in template.job["webhook"], ref


@pytest.mark.parametrize("text", ["", AWKWARD], ids=["samples", "awkward"])
@pytest.mark.parametrize("ref", sampled(sorted(SERVICES), quick=6))
def test_a_service_accepts_what_its_template_sends(
    ref: str, text: str, service: Peer, results: tuple[Worker, list[AttemptResult]]
) -> None:
    job = build_job(TEMPLATES[ref], samples(TEMPLATES[ref], text))
    url, host = service.instead_of(job.spec.webhook.url)
    assert re.fullmatch(SERVICES[ref].host, host)
    service.expect(SERVICES[ref], REPLIES.get(ref, ("",))[0])
    spec = structs.replace(job.spec, webhook=structs.replace(job.spec.webhook, url=url))
    result = send_attempt(structs.replace(job, spec=spec), *results)
    assert service.faults == []
    assert (result.outcome, result.status_code) == (
        AttemptOutcome.SUCCESS,
        SERVICES[ref].status,
    ), result.error
    assert service.calls == 1


@pytest.mark.parametrize("ref", REPLIES)
def test_a_failure_inside_a_successful_reply_fails_the_run(ref, service, results):
    job = build_job(TEMPLATES[ref], samples(TEMPLATES[ref]))
    webhook = structs.replace(job.spec.webhook, url=service.instead_of(job.spec.webhook.url)[0])
    job = structs.replace(job, spec=structs.replace(job.spec, webhook=webhook))
    for index, reply in enumerate(REPLIES[ref]):
        service.expect(SERVICES[ref], reply)
        results[1].clear()
        error = send_attempt(job, *results).error
        assert error.partition(":")[0] == ("the success condition is false" if index else "")


def send_to_mock(template, values, service, results):
    """Send a template's request to the mock instead of its own host, and return the result."""
    job = build_job(template, values)
    webhook = structs.replace(job.spec.webhook, url=service.instead_of(job.spec.webhook.url)[0])
    names = tuple(secrets_in_webhook(webhook, "default"))
    spec = structs.replace(job.spec, webhook=webhook, secrets=names)
    results[1].clear()
    return send_attempt(structs.replace(job, spec=spec), *results)


def test_every_secret_variable_sends_a_stored_secret_like_a_literal_one(service, results, secrets):
    def received(template, values):
        service.expect(SERVICES[template.ref])
        send_to_mock(template, values, service, results)
        assert service.calls == 1, template.ref
        path, headers, body = service.received
        return unquote(path), re.sub(r"job_\d+", "", repr(headers)), body

    for template in (entry.newest for entry in built_in()):
        for variable in template.variables:
            if variable.type is not VariableType.SECRET:
                continue
            values = samples(template)
            referring = values | {variable.name: "${secret:stored}"}
            if "webhook" not in template.job:
                options = build_job(template, referring).spec.target.options
                assert "${secret:stored}" in repr(options), template.ref
                continue
            if not variable.pattern:
                values[variable.name] = 'a&b=c+"d\\ %41/#?'.ljust(variable.least or 0, "x")
            value = values[variable.name]
            secrets["default/stored"] = service.instead_of(value)[0] if "://" in value else value
            assert received(template, referring) == received(template, values), template.ref


def test_a_stored_secret_is_encoded_in_a_query(service, results, secrets):
    template = TEMPLATES["integration/netlify-build-hook"]
    template = replace(
        template, job=template.job | {"webhook": {"url": service.url + "/?k={{hook}}"}}
    )
    secrets["default/stored"] = "a&b+c"
    service.expect(SERVICES[template.ref])
    send_to_mock(template, samples(template) | {"hook": "${secret:stored}"}, service, results)
    assert service.received[0] == "/?k=a%26b%2Bc"


def test_a_hidden_token_is_not_retained_when_the_url_becomes_a_secret():
    template = TEMPLATES["monitoring/grafana-annotation"]
    webhook = {"url": "${secret:url}", "auth": {"type": "bearer", "token": "***"}}
    stored = build_job(template, samples(template))
    with pytest.raises(InvalidDocument, match="the stored value belongs to"):
        parse_job({"name": template.name, "schedule": "@daily", "webhook": webhook}, stored)


def test_jenkins_accepts_a_build_that_is_already_queued(service, results):
    template = TEMPLATES["integration/jenkins-build"]
    service.expect(replace(SERVICES[template.ref], status=303))
    result = send_to_mock(template, samples(template), service, results)
    assert result.outcome is AttemptOutcome.SUCCESS


def test_prefect_supports_basic_authentication(service, results, secrets):
    template = TEMPLATES["data-pipeline/prefect-flow-run"]
    secrets["default/stored"] = "b"
    login = {"authentication": "basic", "username": "a", "password": "${secret:stored}"}
    service.expect(SERVICES[template.ref])
    send_to_mock(template, samples(template) | login | {"token": ""}, service, results)
    assert service.received[1]["Authorization"] == "Basic YTpi"


def test_the_mock_rejects_what_the_real_service_would(
    service: Peer, results: tuple[Worker, list[AttemptResult]]
) -> None:
    template = TEMPLATES["notification/pagerduty-event"]
    job = build_job(template, samples(template))
    url, _ = service.instead_of(job.spec.webhook.url)
    service.expect(SERVICES["notification/pagerduty-event"])
    webhook = structs.replace(
        job.spec.webhook, url=url, body='{"routing_key": "short"}', method="PUT"
    )
    result = send_attempt(
        structs.replace(job, spec=structs.replace(job.spec, webhook=webhook)), *results
    )
    assert result.outcome is AttemptOutcome.FAILED
    assert any("405" in error for error in service.faults)
    assert any("routing_key" in error for error in service.faults)
