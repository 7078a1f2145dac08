"""Tests for the EventBridge Scheduler API, using boto3, a real node and SQS queues."""

from __future__ import annotations

import json
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import ClientError

from engine.core.clock import SECOND_US, SystemClock, to_datetime
from tests.kit.access import ADMIN, bearer
from tests.kit.certificates import Authority
from tests.kit.cluster import Node, free_ports, wait_for
from tests.kit.servers.ministack import ACCOUNT, KEY, REGION, SECRET, Ministack

pytestmark = pytest.mark.external

ROLE = f"arn:aws:iam::{ACCOUNT}:role/scheduler"
OFF = {"Mode": "OFF"}
YEARLY = "cron(0 6 1 1 ? *)"


def queue(name: str) -> str:
    return f"arn:aws:sqs:{REGION}:{ACCOUNT}:{name}"


@pytest.fixture(scope="module")
def aws(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Ministack]:
    folder = tmp_path_factory.mktemp("aws")
    stack = Ministack(folder / "server", Authority(folder / "tls").issue("server"))
    stack.start()
    for name in ("orders", "once", "failed"):
        attributes = {"VisibilityTimeout": "0"}
        stack.client("sqs").create_queue(QueueName=name, Attributes=attributes)
    yield stack
    stack.stop()


@pytest.fixture(scope="module")
def node(aws: Ministack, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    folder: Path = tmp_path_factory.mktemp("node")
    http, raft = (f"127.0.0.1:{port}" for port in free_ports(2))
    settings = {
        "server": {"eventbridge": dict.fromkeys(("sqs", "events", "lambda"), "default/aws")},
        "auth": {"type": "api_key", "keys": [{"name": "root", "key": ADMIN}]},
    }
    file = folder / "settings.yaml"
    file.write_text(json.dumps(settings))
    started = Node("n1", folder / "n1", http, raft, flags=("--config", str(file))).start()
    try:
        wait_for(started.healthy)
        connection = {"name": "aws", "url": f"http://127.0.0.1:{aws.port}", "auth": "aws"}
        connection |= {"username": KEY, "password": SECRET, "scope": f"{REGION}/sqs"}
        started.request("POST", "/api/v1/connections", json=connection, headers=bearer(ADMIN))
        yield started
    finally:
        started.stop()


def client_of(node: Node, key: str, secret: str = "") -> Any:
    """Return a boto3 client that differs from one for AWS only in its endpoint and keys."""
    return boto3.client(
        "scheduler",
        endpoint_url=f"{node.url}/aws",
        region_name=REGION,
        aws_access_key_id=key,
        aws_secret_access_key=secret or key,
        config=Config(retries={"total_max_attempts": 1}),
    )


@pytest.fixture(scope="module")
def scheduler(node: Node) -> Any:
    return client_of(node, ADMIN)


def create(scheduler: Any, name: str, **more: Any) -> dict[str, Any]:
    defaults = {
        "ScheduleExpression": YEARLY,
        "FlexibleTimeWindow": OFF,
        "Target": {"Arn": queue("orders"), "RoleArn": ROLE},
    }
    response: dict[str, Any] = scheduler.create_schedule(Name=name, **defaults | more)
    return response


def refused(act: Any, **how: Any) -> tuple[str, str]:
    with pytest.raises(ClientError) as caught:
        act(**how)
    error = caught.value.response["Error"]
    return error["Code"], error["Message"]


def test_a_schedule_round_trips(scheduler: Any, node: Node) -> None:
    target = {
        "Arn": queue("orders"),
        "RoleArn": ROLE,
        "Input": '{"of": "yesterday"}',
        "RetryPolicy": {"MaximumEventAgeInSeconds": 3600, "MaximumRetryAttempts": 185},
        "DeadLetterConfig": {"Arn": queue("failed")},
    }
    fields = {
        "Description": "Counts them",
        "ScheduleExpression": "cron(0 6 ? * MON-FRI *)",
        "ScheduleExpressionTimezone": "Europe/Berlin",
        "StartDate": datetime(2030, 1, 1, tzinfo=UTC),
        "EndDate": datetime(2031, 1, 1, tzinfo=UTC),
        "FlexibleTimeWindow": {"Mode": "FLEXIBLE", "MaximumWindowInMinutes": 15},
        "State": "DISABLED",
        "ActionAfterCompletion": "DELETE",
        "Target": target,
    }
    created = create(scheduler, "whole", **fields)
    assert created["ScheduleArn"] == f"arn:aws:scheduler:{REGION}:{ACCOUNT}:schedule/default/whole"
    schedule = scheduler.get_schedule(Name="whole")
    assert {name: schedule[name] for name in fields} == fields
    assert (schedule["GroupName"], schedule["Arn"]) == ("default", created["ScheduleArn"])
    job = node.request("GET", "/api/v1/jobs/default/whole", headers=bearer(ADMIN))
    assert (job["timezone"], job["window"], job["enabled"]) == ("Europe/Berlin", "15m", False)


def test_an_update_resets_omitted_fields_to_their_defaults(scheduler: Any, node: Node) -> None:
    create(scheduler, "edited", Description="old", State="DISABLED")
    node.request(
        "PATCH", "/api/v1/jobs/default/edited", json={"tags": {"team": "a"}}, headers=bearer(ADMIN)
    )
    scheduler.update_schedule(
        Name="edited",
        ScheduleExpression="rate(5 minutes)",
        FlexibleTimeWindow=OFF,
        Target={"Arn": queue("orders"), "RoleArn": ROLE},
    )
    schedule = scheduler.get_schedule(Name="edited")
    assert (schedule["Description"], schedule["State"]) == ("", "ENABLED")
    assert schedule["ScheduleExpression"] == "rate(5 minutes)"
    job = node.request("GET", "/api/v1/jobs/default/edited", headers=bearer(ADMIN))
    assert job["tags"] == {"team": "a"}, "what AWS does not know stays"


def test_client_tokens_conflicts_and_missing_schedules_behave_like_aws(scheduler: Any) -> None:
    create(scheduler, "once", ClientToken="one")
    assert create(scheduler, "once", ClientToken="one")["ScheduleArn"].endswith("/once")
    assert refused(create, scheduler=scheduler, name="once")[0] == "ConflictException"
    other = {"scheduler": scheduler, "name": "once", "Description": "x", "ClientToken": "one"}
    assert refused(create, **other)[0] == "ConflictException"
    for _ in range(2):
        scheduler.delete_schedule(Name="once", ClientToken="two")
    for act in (scheduler.get_schedule, scheduler.delete_schedule):
        missing = ("ResourceNotFoundException", "Schedule once does not exist.")
        assert refused(act, Name="once") == missing
    nowhere = refused(create, scheduler=scheduler, name="a", GroupName="nowhere")
    assert nowhere == ("ResourceNotFoundException", "Schedule group nowhere does not exist.")


@pytest.mark.parametrize(
    ("said", "reason"),
    [
        ({"ScheduleExpression": "cron(0 6 * * *)"}, "ScheduleExpression"),
        ({"ScheduleExpressionTimezone": "Europe/Bonn"}, "ScheduleExpressionTimezone"),
        ({"FlexibleTimeWindow": {"Mode": "FLEXIBLE"}}, "MaximumWindowInMinutes"),
        ({"KmsKeyArn": f"arn:aws:kms:{REGION}:{ACCOUNT}:key/a"}, "KmsKeyArn is not known"),
        ({"Target": {"Arn": "orders", "RoleArn": ROLE}}, "Target.Arn is not an ARN"),
        (
            {"Target": {"Arn": f"arn:aws:ecs:{REGION}:{ACCOUNT}:cluster/a", "RoleArn": ROLE}},
            "Target.Arn belongs to ecs; the supported services are sqs",
        ),
        (
            {"Target": {"Arn": f"arn:aws:sns:{REGION}:{ACCOUNT}:news", "RoleArn": ROLE}},
            "Target.Arn refers to sns, but this node has no connection configured for that service",
        ),
        (
            {"Target": {"Arn": f"arn:aws:events:{REGION}:{ACCOUNT}:event-bus/a", "RoleArn": ROLE}},
            "has no Source and no DetailType",
        ),
    ],
)
def test_validation_errors_name_the_field(
    scheduler: Any, said: dict[str, Any], reason: str
) -> None:
    code, message = refused(create, scheduler=scheduler, name="faulty", **said)
    assert code == "ValidationException"
    assert reason in message


def test_a_group_is_paginated_and_deleted_with_its_schedules(scheduler: Any, node: Node) -> None:
    created = scheduler.create_schedule_group(Name="etl", Tags=[{"Key": "team", "Value": "data"}])
    assert refused(scheduler.create_schedule_group, Name="etl")[0] == "ConflictException"
    arn = created["ScheduleGroupArn"]
    scheduler.tag_resource(ResourceArn=arn, Tags=[{"Key": "cost", "Value": "7"}])
    scheduler.untag_resource(ResourceArn=arn, TagKeys=["team"])
    tags = scheduler.list_tags_for_resource(ResourceArn=arn)["Tags"]
    assert tags == [{"Key": "cost", "Value": "7"}]
    for number in range(5):
        create(scheduler, f"load-{number}", GroupName="etl")
    pages = scheduler.get_paginator("list_schedules").paginate(
        GroupName="etl", NamePrefix="load", PaginationConfig={"PageSize": 2}
    )
    names = [[schedule["Name"] for schedule in page["Schedules"]] for page in pages]
    assert names == [["load-0", "load-1"], ["load-2", "load-3"], ["load-4"]]
    assert scheduler.list_schedules(GroupName="etl", State="DISABLED")["Schedules"] == []
    groups = scheduler.list_schedule_groups()["ScheduleGroups"]
    assert [group["Name"] for group in groups] == ["default", "etl"]

    plain = {"name": "plain", "namespace": "etl", "schedule": "@daily"}
    plain |= {"webhook": {"url": "http://127.0.0.1:9"}}
    node.request("POST", "/api/v1/jobs", json=plain, headers=bearer(ADMIN))
    code, message = refused(scheduler.delete_schedule_group, Name="etl")
    assert code == "ConflictException"
    assert "plain" in message
    node.request("DELETE", "/api/v1/jobs/etl/plain", headers=bearer(ADMIN))
    scheduler.delete_schedule_group(Name="etl")
    assert refused(scheduler.get_schedule_group, Name="etl")[0] == "ResourceNotFoundException"
    assert refused(scheduler.list_schedules, GroupName="etl")[0] == "ResourceNotFoundException"
    assert refused(scheduler.delete_schedule_group, Name="default")[0] == "ValidationException"


@pytest.mark.parametrize(
    ("sent", "stored"), [("rate(1 hours)", "rate(1 hour)"), ("rate(5 minute)", "rate(5 minutes)")]
)
def test_a_rate_is_stored_in_its_standard_form_and_returned_as_sent(
    scheduler: Any, node: Node, sent: str, stored: str
) -> None:
    create(scheduler, "rated", ScheduleExpression=sent, State="DISABLED")
    path, headers = "/api/v1/jobs/default/rated", bearer(ADMIN)
    assert node.request("GET", path, headers=headers)["schedule"] == stored
    assert scheduler.get_schedule(Name="rated")["ScheduleExpression"] == sent
    node.request("PATCH", path, json={"schedule": "rate(2 days)"}, headers=headers)
    assert scheduler.get_schedule(Name="rated")["ScheduleExpression"] == "rate(2 days)"
    scheduler.update_schedule(
        Name="rated",
        ScheduleExpression=stored,
        FlexibleTimeWindow=OFF,
        State="DISABLED",
        Target={"Arn": queue("orders"), "RoleArn": ROLE},
    )
    assert scheduler.get_schedule(Name="rated")["ScheduleExpression"] == stored
    scheduler.delete_schedule(Name="rated")


def test_names_may_start_with_punctuation(scheduler: Any) -> None:
    tags = [{"Key": "app:cost center/ü", "Value": "a b+c=d@e"}]
    group = scheduler.create_schedule_group(Name="-group", Tags=tags)["ScheduleGroupArn"]
    assert group.endswith("/-group")
    assert scheduler.list_tags_for_resource(ResourceArn=group)["Tags"] == tags
    (listed,) = scheduler.list_schedule_groups(NamePrefix="-")["ScheduleGroups"]
    assert listed["Name"] == "-group"
    for name in ("_a", ".a", "eventbridge._a"):
        assert create(scheduler, name, GroupName="-group")["ScheduleArn"].endswith(
            f"/-group/{name}"
        )
        schedule = scheduler.get_schedule(Name=name, GroupName="-group")
        assert (schedule["Name"], schedule["GroupName"]) == (name, "-group")
    (found,) = scheduler.list_schedules(GroupName="-group", NamePrefix="_")["Schedules"]
    assert found["Name"] == "_a"
    scheduler.delete_schedule_group(Name="-group")


@pytest.mark.parametrize("body", ['"ping"', "[1,2]", " {}"])
def test_a_function_takes_any_json(scheduler: Any, body: str) -> None:
    arn = f"arn:aws:lambda:{REGION}:{ACCOUNT}:function:a"
    create(scheduler, "invoke", Target={"Arn": arn, "RoleArn": ROLE, "Input": body})
    assert scheduler.get_schedule(Name="invoke")["Target"]["Input"] == body
    scheduler.delete_schedule(Name="invoke")


def soon() -> str:
    fire_time = to_datetime(SystemClock().now_us() + 2 * SECOND_US)
    return f"at({fire_time:%Y-%m-%dT%H:%M:%S})"


@pytest.mark.delivery
def test_a_one_time_schedule_fires_and_is_deleted(
    scheduler: Any, node: Node, aws: Ministack
) -> None:
    target = {"Arn": queue("once"), "RoleArn": ROLE}
    target |= {"Input": '{"at": "<aws.scheduler.scheduled-time>"}'}
    expression = soon()
    create(
        scheduler,
        "one",
        ScheduleExpression=expression,
        ActionAfterCompletion="DELETE",
        Target=target,
    )
    (message,) = wait_for(lambda: aws.messages("once"))
    assert json.loads(message["Body"]) == {"at": f"{expression[3:-1]}Z"}
    jobs = "/api/v1/jobs?q=one"
    wait_for(lambda: not node.request("GET", jobs, headers=bearer(ADMIN))["jobs"])

    def ended() -> list[str]:  # the history lags behind the state
        runs = node.request("GET", "/api/v1/executions", headers=bearer(ADMIN))["executions"]
        return [run["status"] for run in runs if run["job_name"] == "one"]

    assert wait_for(ended) == ["success"]


@pytest.mark.delivery
def test_an_undeliverable_message_goes_to_the_dead_letter_queue(
    scheduler: Any, aws: Ministack
) -> None:
    target = {"Arn": queue("nowhere"), "RoleArn": ROLE, "Input": "late"}
    target |= {"DeadLetterConfig": {"Arn": queue("failed")}}
    create(scheduler, "lost", ScheduleExpression=soon(), Target=target)
    (message,) = wait_for(lambda: aws.messages("failed"))
    assert message["Body"] == "late"
    about = {
        name: attribute["StringValue"] for name, attribute in message["MessageAttributes"].items()
    }
    assert about["TARGET_ARN"] == queue("nowhere")
    assert "queue does not exist" in about["ERROR_MESSAGE"]


def test_requests_need_a_valid_key_with_sufficient_permissions(scheduler: Any, node: Node) -> None:
    for key, secret in (("no-such-key", ""), (ADMIN, "another-secret")):
        stranger = client_of(node, key, secret)
        assert refused(stranger.list_schedules)[0] == "UnrecognizedClientException"
    body = {"name": "reader", "roles": ["viewer"]}
    key = node.request("POST", "/api/v1/keys", json=body, headers=bearer(ADMIN))["secret"]
    reader = client_of(node, key)
    assert reader.list_schedules(MaxResults=1)["Schedules"]
    assert refused(create, scheduler=reader, name="a")[0] == "AccessDeniedException"
