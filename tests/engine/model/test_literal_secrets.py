"""Tests that a secret in plain text is found wherever a job or workflow can hold one."""

import pytest

from app.features.resources.redacted import exposed_fields
from engine.guard.policy.rules import job_subject
from engine.model.credentials.literal_secrets import job_literal_secrets
from engine.model.jobs.document import parse_job
from engine.model.workflows.workflow_document import as_job
from engine.model.workflows.workflow_warnings import workflow_warnings

URL = "http://127.0.0.1:9/"
SECRETS = [
    {"db_password": "PLAIN123"},
    {"pw": 123456},
    {"servers": [{"login": {"api_token": "PLAIN123"}}]},
    {"passwords": {"production": "PLAIN123"}},
    {"db": "postgresql://ann:PLAIN123@db/orders"},
    {"form": "user=ann&password=PLAIN123"},
]
HARMLESS = {
    "api_token": "Bearer ${{ run.id }}",
    "password": "",
    "use_token": True,
    "key": "orders/7",
    "db": "postgresql://ann@db/orders",
}
PLACES = {
    "variables": lambda values: {"variables": values},
    "inputs": lambda values: {"inputs": {"settings": values}},
    "nodes.a.config.inputs": lambda values: step("job", job="other", inputs=values),
    "nodes.a.config.output": lambda values: step("transform", output=values),
}


def step(kind, **config):
    return {"nodes": {"a": {"type": kind, "config": config}}}


def workflow(fields):
    return parse_job(as_job({"name": "flow", **step("join"), **fields}))[0]


@pytest.mark.parametrize("place", PLACES)
@pytest.mark.parametrize("values", SECRETS, ids=lambda values: next(iter(values)))
def test_a_secret_is_found_in_every_place_of_a_workflow(place, values):
    spec = workflow(PLACES[place](values))
    [field] = job_literal_secrets(spec)
    assert field.startswith(place)
    assert [warning.field for warning in workflow_warnings(spec)] == [field]
    assert job_subject(spec, True).document()["literal_secrets"] == [field]


@pytest.mark.parametrize("place", PLACES)
def test_values_that_are_supplied_later_are_not_secrets(place):
    assert job_literal_secrets(workflow(PLACES[place](HARMLESS))) == []


@pytest.mark.parametrize(
    ("webhook", "fields"),
    [
        ({"url": "http://PLAIN123@127.0.0.1:9/"}, ["webhook.url"]),
        ({"headers": {"Key": "PLAIN123"}}, ["webhook.headers.Key"]),
        ({"auth": {"type": "bearer", "token": "PLAIN123"}}, ["webhook.auth.token"]),
        ({"body": '{"a": [{"secret": 7}]}'}, ["webhook.body"]),
        ({"url": "/token/refresh?day=1", "connection": "api"}, []),
        ({"auth": {"type": "basic", "username": "ann", "password": "${secret:a}"}}, []),
    ],
)
def test_a_secret_is_found_in_every_part_of_a_request(webhook, fields):
    spec, _ = parse_job({"name": "a", "schedule": "@daily", "webhook": {"url": URL} | webhook})
    assert job_literal_secrets(spec) == fields


def test_an_export_names_variables_but_not_steps_conditions_or_login_methods():
    check = {"type": "condition", "config": {"expression": "inputs.token == 'none'"}}
    document = {"name": "f", "auth": "aws", "nodes": {"token": check}, "variables": SECRETS[0]}
    assert list(exposed_fields(document)) == ["job/f.variables.db_password"]
