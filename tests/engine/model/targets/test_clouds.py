"""Validation of the job options for AWS and Cloud Run targets."""

from __future__ import annotations

from typing import Any

import pytest

from engine.core.errors import InvalidDocument
from tests.kit.jobs import spec

JOB = "projects/shop/locations/europe-west1/jobs/nightly"
ARN_TEMPLATE = "arn:aws:{}:eu-west-1:123456789012:{}"
QUEUE = ARN_TEMPLATE.format("sqs", "orders")


def dispatched(name: str, options: dict[str, Any]) -> dict[str, Any]:
    least = {
        "lambda": {"function": "nightly"},
        "cloudrun": {"job": JOB},
        "aws": {"arn": QUEUE},
    }[name]
    document = {"connection": "cloud", **least, **options}
    return {"webhook": None, "dispatch": {"type": name, name: document}}


def test_the_history_url_names_the_called_resource() -> None:
    assert spec(**dispatched("lambda", {})).url == "https:cloud/nightly"
    assert spec(**dispatched("cloudrun", {})).url == f"https:cloud/{JOB}"
    assert spec(**dispatched("aws", {})).url == "https:cloud/sqs/orders"


@pytest.mark.parametrize(
    ("name", "options", "reason"),
    [
        ("lambda", {"function": "a b"}, "pattern"),
        ("lambda", {"body": "{month: 1}"}, "is not JSON"),
        (
            "lambda",
            {"wait": False, "headers": {"a": "b"}},
            "an asynchronous invocation cannot carry",
        ),
        ("lambda", {"wait": False, "cloudevent": {"type": "a"}}, "write wait: true"),
        ("lambda", {"connection": "", "url": "nats://a"}, "not with https://"),
        ("cloudrun", {"job": "nightly"}, "pattern"),
        ("cloudrun", {"args": ["--key=${secret:a}"]}, "holds a secret"),
        ("cloudrun", {"env": {"KEY": "${secret:a}"}}, "'KEY' holds a secret"),
        ("cloudrun", {"env": {"DB_PASSWORD": "x"}}, "'DB_PASSWORD' holds a secret"),
        ("cloudrun", {"env": {"a=b": "x"}}, "pattern"),
        ("cloudrun", {"tasks": 0}, "is out of range"),
        ("aws", {"arn": "orders"}, "is not an ARN"),
        (
            "aws",
            {"arn": ARN_TEMPLATE.format("ecs", "cluster/a")},
            "belongs to ecs; the supported services are sqs",
        ),
        ("aws", {"arn": ARN_TEMPLATE.format("events", "rule/a")}, "accepts messages"),
        ("aws", {"arn": ARN_TEMPLATE.format("kinesis", "stream/a")}, "has no PartitionKey"),
        ("aws", {"parameters": {"PartitionKey": "a"}}, "which sqs does not support"),
        (
            "aws",
            {"arn": ARN_TEMPLATE.format("states", "stateMachine:a"), "body": "x"},
            "is not JSON",
        ),
        (
            "aws",
            {"arn": ARN_TEMPLATE.format("lambda", "function:a"), "headers": {"a": "b"}},
            "cannot carry",
        ),
    ],
)
def test_invalid_options_are_rejected(name: str, options: dict[str, Any], reason: str) -> None:
    with pytest.raises(InvalidDocument, match=reason):
        spec(**dispatched(name, options))


def test_an_asynchronous_invocation_may_send_a_structured_cloudevent() -> None:
    options = {"wait": False, "cloudevent": {"mode": "structured"}}
    assert spec(**dispatched("lambda", options)).protocol == "lambda"
