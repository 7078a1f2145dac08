"""Tests for custom templates of every target, and of workflows."""

from __future__ import annotations

import json

import pytest

from app.features.templates.calls import publish_yaml
from app.features.templates.instances import job_from_template
from app.features.templates.writes import TemplateWrites
from app.formats.definitions import read_yaml
from engine.core.errors import InvalidDocument
from engine.model.jobs.document import parse_job
from engine.model.jobs.target_fields import TYPES
from engine.model.templates.template_document import parse_template
from tests.kit.features.templates import custom_template, data, publish
from tests.kit.page_node import press, unescaped_texts

VALUE = "{{v}}"
SERVER = {"connection": VALUE}
OPTIONS = {
    "aws": SERVER | {"arn": "arn:aws:sqs:eu-west-1:123456789012:jobs", "body": {"v": VALUE}},
    "cloudrun": SERVER | {"job": "projects/shop/locations/europe-west1/jobs/nightly"},
    "command": {"run": "env", "env": {"V": VALUE}},
    "container": {"image": VALUE},
    "grpc": SERVER | {"method": "billing.Invoices/Close", "body": {"v": VALUE}},
    "heartbeat": {},
    "http": {"url": "http://127.0.0.1:9/{{v}}"},
    "http_job": SERVER
    | {
        "submit": "POST /jobs/{submission_id}",
        "body": {"v": VALUE},
        "cancel": "DELETE /{remote_id}",
    }
    | {"status": "GET /{remote_id}", "state_field": "state", "ended": ["ok"], "succeeded": ["ok"]},
    "kafka": SERVER | {"topic": VALUE},
    "kubernetes": SERVER | {"image": VALUE},
    "lambda": SERVER | {"function": VALUE},
    "mqtt": SERVER | {"topic": VALUE},
    "nats": SERVER | {"subject": VALUE},
    "notification": {"channel": VALUE, "title": VALUE},
    "rabbitmq": SERVER | {"routing_key": VALUE},
    "redis": SERVER | {"key": VALUE},
    "report": {"kind": "weekly", "tags": {"team": VALUE}},
    "sql": SERVER | {"statement": "SELECT :v", "parameters": {"v": VALUE}},
    "ssh": SERVER | {"run": "env"},
    "workflow": {"nodes": {"a": {"type": "job", "config": {"job": VALUE}}}},
}
WORKFLOW = {
    "kind": "workflow",
    "nodes": {
        "call": {
            "type": "http",
            "each": "[1, 2]",
            "config": {"url": "http://127.0.0.1:9/${{ item }}?v={{v}}", "body": {"v": VALUE}},
        },
        "run": {"type": "script", "config": {"run": "env", "env": {"V": VALUE}, "labels": ""}},
    },
    "edges": ["call -> run"],
}


def document(job):
    names = {"category": "backup", "name": "one", "version": "1.0.0", "title": "One"}
    return names | {"variables": {"v": {"required": True}}, "job": job}


@pytest.mark.parametrize("target", TYPES)
def test_a_template_can_use_every_target(target):
    dispatch = {"type": target, target: OPTIONS[target]}
    template = parse_template(
        document({"schedule": "@daily", "description": VALUE, "dispatch": dispatch})
    )
    spec, _ = parse_job(job_from_template(template, {"v": "filled"}))
    assert repr(spec).count("filled") > repr(dispatch).count(VALUE)
    assert VALUE not in repr(spec)


def test_the_steps_of_a_workflow_encode_values_and_keep_expressions():
    job = job_from_template(parse_template(document(WORKFLOW)), {"v": 'a&"b'})
    steps = job["dispatch"]["workflow"]["nodes"]
    assert steps["call"]["config"]["url"] == "http://127.0.0.1:9/${{ item }}?v=a%26%22b"
    assert json.loads(steps["call"]["config"]["body"]) == {"v": 'a&"b'}
    assert steps["run"]["config"] == {"run": "env", "env": {"V": 'a&"b'}, "labels": {}}


def test_a_dollar_sign_before_a_variable_is_text_and_an_unknown_variable_is_rejected():
    job = {"schedule": "@daily", "webhook": {"url": "http://127.0.0.1:9", "body": "${{v}}"}}
    assert job_from_template(parse_template(document(job)), {"v": 5})["webhook"]["body"] == "$5"
    with pytest.raises(InvalidDocument, match="item}} is not a variable"):
        parse_template(document(job | {"description": "{{ item }}"}))


@pytest.mark.slow
def test_a_workflow_is_installed_in_the_console_and_upgraded(pages):
    template = document(WORKFLOW) | {"requirements": ["A shell"], "tags": ["untested"]}
    publish_yaml(pages.client, json.dumps(template), "default")
    at = pages.open("templates.template", ref="backup/one", namespace="default")
    assert "A shell" in unescaped_texts(at)
    assert "Not tested against the real service" in unescaped_texts(at)
    next(field for field in at.text_input if field.label == "V ∗").set_value("old").run()
    press(at, "Install")
    upgrade = pages.client.send(
        "POST", "/api/v1/jobs/default/one/template/upgrade", json={"values": {"v": "new"}}
    ).json()["data"]
    assert upgrade["conflicts"] == []
    assert upgrade["job"]["dispatch"]["workflow"]["nodes"]["run"]["config"]["env"] == {"V": "new"}


@pytest.mark.slow
async def test_a_custom_template_outlives_a_new_built_in_one_of_the_same_name(api_node, client):
    def version(number):
        text = custom_template(number).replace("category: reporting", "category: backup")
        return text.replace("name: sales-digest", "name: postgres-backup")

    (first,) = read_yaml(version("1.0.0"))
    await api_node.gate.writer(TemplateWrites).publish(
        parse_template(first), version("1.0.0"), namespace="default", actor="ann", request_id="a"
    )
    await data(await publish(client, version("1.1.0")), 201)
    template = await data(await client.get("/api/v1/templates/backup/postgres-backup"))
    assert (template["built_in"], template["version"]) == (False, "1.1.0")
    assert (await publish(client, version("1.0.0"), namespace="other")).status_code == 409
