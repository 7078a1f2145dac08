"""Tests that a secret in plain text is found wherever a job or workflow can hold one."""

from contextlib import nullcontext

import pytest

from app.features.regions.sharing import HoldsSecret, body_of
from app.features.resources.redacted import exposed_fields
from engine.guard.policy.rules import job_subject
from engine.model.credentials.literal_secrets import job_literal_secrets, literal_secrets
from engine.model.jobs.document import parse_job
from engine.model.workflows.workflow_document import as_job
from tests.kit.jobs import known

URL = "http://127.0.0.1:9/"
SECRETS = [
    {"db_password": "PLAIN123"},
    {"pw": 123456},
    {"servers": [{"login": {"api_token": "PLAIN123"}}]},
    {"passwords": {"production": "PLAIN123"}},
    {"db": "postgresql://ann:PLAIN123@db/orders"},
    {"form": "user=ann&password=PLAIN123"},
    {"env": [{"name": "DB_PASSWORD", "value": "PLAIN123"}]},
    {"dsn": "host=h user=u password=PLAIN123"},
    {"api_token": '${{ "PLAIN123" }}'},
]
HARMLESS = {
    "api_token": "Bearer ${{ run.id }}",
    "password": "",
    "use_token": True,
    "key": "orders/7",
    "db": "postgresql://ann@db/orders",
    "s3_key": "exports/a.csv",
    "secret_name": "prod/db",
    "token_url": "https://id.example/oauth/token",
    "project_key": "OPS",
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


@pytest.mark.parametrize(
    ("each", "fields"),
    [
        ('[{"password":"PLAIN123"}]', ["nodes.a.each"]),
        ("[{'name': 'API_KEY', 'value': 'abc'}]", ["nodes.a.each"]),
        ("[{'id': run.id, 'password': 'abc'}]", ["nodes.a.each"]),
        ("[{'password': run.id}]", []),
    ],
)
def test_the_items_of_a_loop_are_searched(each, fields):
    node = {"type": "http", "config": {"url": URL}, "each": each}
    assert job_literal_secrets(workflow({"nodes": {"a": node}})) == fields


CREDENTIALS = [
    {"PGPASSWORD": "abc"},
    {"DB_PASS": "abc"},
    {"clientSecret": "abc"},
    {"AWS_SECRET_ACCESS_KEY": "wJal/K7MDENG/bPx"},
    {"apikey": "abc"},
    {"private_key": "-----BEGIN KEY-----\nabc"},
    {"password_prod": "abc"},
    {"password2": "correct horse"},
    {"token_github": "ghp_16C7e42F292c"},
    {"stripe_key": "sk_4eC39HqLyjWDarjt"},
    {"session_id": "9f8e7d6c5b4a"},
    {"secret_key_base": "abc"},
    {"auth": "dXNlcjpwYXNz1A=="},
    {"Authorization": "Bearer abc"},
    {"api_keys": ["abc"]},
    {"secrets": {"db": "abc"}},
    {"token": {"value": "abc"}},
    {"tags": [{"Key": "password", "Value": "abc"}]},
    {"stack": [{"ParameterKey": "DbPassword", "ParameterValue": "abc"}]},
    {"env": ["A=1", "API_TOKEN=abc"]},
    {"dsn": "host=h password = 'a b'"},
    {"dsn": "Server=h;Uid=u;Pwd=abc;"},
    {"dsn": "AccountName=a;AccountKey=abc=="},
    {"dsn": "jdbc:postgresql://h/d?user=u&password=abc"},
    {"cache": "redis://:abc@h"},
    {"repository": "https://ghp_16C7e42F292c@h/r"},
    {"link": "https://h/a?sv=1&sig=aB3dE5fG7h%3D"},
    {"arguments": ["--password=abc"]},
    {"statement": "ALTER ROLE a PASSWORD 'abc'"},
    {"statement": "UPDATE users SET password = 'abc'"},
    {"body": '{"env": [{"name": "TOKEN", "value": "abc"}]}'},
    {"body": '{"n": ${{ item }}, "password": "${{ \'abc\' }}"}'},
    {"body": '{"password": "abc", broken'},
    {"body": "user[password]=abc"},
    {"login": "${{ {'user': item, 'password': 'abc'} }}"},
    {"password": "${{ 'a' + 'bc' }}"},
    {"password": "${{ has(inputs.p) ? inputs.p : 'abc' }}"},
]
ORDINARY = [
    {"body": '{"key":"a.csv"}'},
    {"body": '{"session_ttl_days":30}'},
    {"body": '{"max_tokens": 500, "page_token": "CiAK12345678"}'},
    {"body": "grant_type=client_credentials&client_secret=${secret:a}"},
    {"body": '{"token": ${{ inputs["t"] }}}'},
    {"statement": "UPDATE users SET reset_token = NULL"},
    {"statement": "SET SESSION statement_timeout = 0"},
    {"statement": "UPDATE a SET token = b.token, password=:new, secret = ''"},
    {"query": "delete from sessions where token = old_token"},
    {"expression": "inputs.token == 'abc'"},
    {"Prefer": "session=none"},
    {"Referer": "https://a.example/?key=1"},
    {"issue_key": "OPS-1234"},
    {"s3_key": "exports/20260101T000000/part"},
    {"kms_key_id": "1234abcd-12ab-34cd"},
    {"secret_arn": "arn:aws:secretsmanager:eu:1:secret:db-a1b2c3"},
    {"secretId": "database2026"},
    {"token_type": "Bearer"},
    {"token_limit": 4096},
    {"password_min_length": 12},
    {"password_file": "db.txt"},
    {"password_reset_template": "reset-v2"},
    {"require_password": "yes"},
    {"session": "morning"},
    {"signature": "The operations team"},
    {"signature_algorithm": "RS256"},
    {"cookie_domain": "example.org"},
    {"auth": "basic"},
    {"pass": 2},
    {"credentials": "/etc/gcp/account.json"},
    {"credentials": {"username": "ann", "password": "${secret:a}"}},
    {"imagePullSecrets": [{"name": "registry"}]},
    {"env": [{"name": "TOKEN", "valueFrom": {"secretKeyRef": {"name": "a", "key": "token"}}}]},
    {"env": [{"name": "TOKEN_URL", "value": "https://a.example"}]},
    {"dsn": "host=h password=${secret:a} user=u"},
    {"dsn": "postgresql://ann:${secret:a}@h/d"},
    {"repository": "ssh://git@h/r"},
    {"api_token": "${{ 'Bearer ' + inputs.t }}"},
]


def test_credentials_are_told_from_ordinary_values():
    assert [value for value in CREDENTIALS if not any(literal_secrets(value))] == []
    assert [value for value in ORDINARY if any(literal_secrets(value))] == []


@pytest.mark.parametrize(
    ("webhook", "is_shared"),
    [
        ({"headers": {"Prefer": "session=none", "Referer": "https://a.example/?key=1"}}, True),
        ({"body": '{"max_tokens": 500}'}, True),
        ({"body": "token=${{ run.id }}"}, True),
        ({"body": "token=${{ 'abc' }}"}, False),
        ({"body": '{"key": "abc"}'}, False),
    ],
)
def test_regions_share_the_jobs_that_earlier_releases_shared(webhook, is_shared):
    document = {"name": "a", "schedule": "@daily", "webhook": {"url": URL} | webhook}
    job = known("job_a", parse_job(document)[0])
    with nullcontext() if is_shared else pytest.raises(HoldsSecret):
        body_of(job)


@pytest.mark.parametrize(
    ("name", "value", "is_secret"),
    [
        ("storage_key", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", True),
        ("api_key_prod", "sk4eC39HqLyjWDarjtT1zdp7dc", True),
        ("API_KEY_EU", "hunter2hunter2", True),
        ("form", "user=ann&stripe_key_eu=sk4eC39HqLyjWDarjtT1zdp7dc", True),
        ("password_reporting", "hunter-two", True),
        ("password", "$UMMER", True),
        ("db_pass", "fast", True),
        ("storage_key", "exports/2026/a.csv", False),
        ("storage_key", "Reports/2026/Q1/SalesByRegion", False),
        ("storage_key", "builds/4f9a0c1d2e3b4a5f6c7d/output", False),
        ("api_key_header", "X-Api-Key", False),
        ("cache_key_eu", "report20261230daily", False),
        ("encryption_key_algorithm", "aes256gcm", False),
        ("password_policy", "strict", False),
        ("password_length", 12, False),
        ("password", "$PGPASSWORD", False),
        ("password", "$DB_LOGIN", False),
        ("cookies", 12, False),
        ("bypass", "cache", False),
        ("first_pass", "fast", False),
    ],
)
def test_an_ambiguous_name_is_judged_by_its_value(name, value, is_secret):
    assert any(literal_secrets({name: value})) is is_secret
