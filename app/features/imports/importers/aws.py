"""Converts Amazon EventBridge targets into jobs that call the AWS API."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any, Final, NamedTuple

from app.features.imports.importers.literals import literal
from app.features.imports.importers.source_fields import SourceFields
from engine.model.jobs.job import Document
from engine.model.targets.aws import SERVICES

_PLACEHOLDER: Final = "<aws.scheduler."
_DEFAULT_EVENT_AGE_S: Final = 86_400
_PARAMETER_SECTIONS: Final = {
    "sqs": "SqsParameters",
    "events": "EventBridgeParameters",
    "kinesis": "KinesisParameters",
}
_ECS_PARAMETERS: Final = (
    *("LaunchType", "NetworkConfiguration", "PlatformVersion", "Group", "ReferenceId"),
    *("CapacityProviderStrategy", "PlacementConstraints", "PlacementStrategy"),
    *("EnableECSManagedTags", "EnableExecuteCommand", "PropagateTags", "Tags"),
)
_CALL_HINT: Final = (
    "call a Lambda function or a URL that does the work instead: see chronosctl explain job.webhook"
)


class UnsupportedTarget(ValueError):
    """An EventBridge target that cannot be converted into a job."""

    def __init__(self, reason: str, hint: str = _CALL_HINT):
        super().__init__(reason)
        self.hint = hint


class AwsCall(NamedTuple):
    """The job fields that call an AWS target, and the connection that they require."""

    job_fields: Document
    connection: str
    connect: str
    differs: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()


class Arn(NamedTuple):
    """A parsed Amazon Resource Name (ARN)."""

    text: str
    partition: str
    service: str
    region: str
    account: str
    name: str


def convert_aws_target(target: SourceFields, rule: SourceFields | None = None) -> AwsCall:
    """Convert the target of an EventBridge schedule, or of `rule`, into an AWS API call.

    Raises:
        UnsupportedTarget: the importer does not support the target's service, action or input.
    """
    parts = str(target.get("Arn", "")).split(":", 5)
    if len(parts) != 6:
        raise UnsupportedTarget(f"the EventBridge target {target.get('Arn')!r} is not a valid ARN")
    arn = Arn(":".join(parts), *parts[1:])
    if target.get("InputPath") not in (None, "", "$") or target.get("InputTransformer"):
        raise UnsupportedTarget(
            "builds its input with InputPath or InputTransformer, which a job cannot evaluate",
            "replace that with a constant Input in the file",
        )
    sent, connection = str(target.get("Input") or ""), f"{arn.service}-{arn.region}"
    is_message = arn.service in SERVICES and not (arn.service == "lambda" and _is_bare_value(sent))
    differs = []
    if _PLACEHOLDER in sent and is_message != (rule is None):
        differs.append(
            f"replaces the {_PLACEHOLDER}*> placeholders, whereas a rule sends them literally"
            if is_message
            else f"sends {_PLACEHOLDER}*> placeholders literally, whereas EventBridge "
            "substitutes their values"
        )
    if is_message:
        options = _message_options(arn, target, sent or (_rule_event(arn, rule) if rule else ""))
        if rule and arn.service == "kinesis":
            options["parameters"] = {"PartitionKey": arn.name}
            differs.append("sends all records with the same partition key")
        job_fields = _dispatch("aws", connection, options)
    elif arn.service == "lambda":
        options = {"function": arn.text, "body": sent, "wait": False}
        job_fields = _dispatch("lambda", connection, options)
    elif arn.service in _ACTIONS:
        job_fields = {"webhook": {"connection": connection, **_api_request(arn, target, sent)}}
    else:
        raise UnsupportedTarget(
            f"the EventBridge target {arn.service}:{arn.name[:60]} cannot be called by a job"
        )
    target.section("RetryPolicy").accept("MaximumEventAgeInSeconds", _DEFAULT_EVENT_AGE_S)
    role = target.get("RoleArn")
    notes = (f"the connection {connection} needs the permissions of {role}",) if role else ()
    domain = "amazonaws.com.cn" if arn.region.startswith("cn-") else "amazonaws.com"
    url = f"https://{arn.service}.{arn.region}.{domain}"
    connect = f"--url {url} --auth aws --username KEY_ID --password"
    return AwsCall(literal(job_fields), connection, connect, tuple(differs), notes)


def _dispatch(protocol: str, connection: str, options: Document) -> Document:
    return {"dispatch": {"type": protocol, protocol: {"connection": connection, **options}}}


def _is_bare_value(sent: str) -> bool:
    """Return whether an input is not a JSON object, which only the `lambda` protocol can send."""
    return bool(sent) and not sent.lstrip().startswith("{")


def _message_options(arn: Arn, target: SourceFields, body: str) -> Document:
    """Return options for the `aws` protocol, which sends a schedule's event for an empty body."""
    options: Document = {"arn": arn.text, "body": body}
    if section := _PARAMETER_SECTIONS.get(arn.service):
        given = target.section(section)
        names = SERVICES[arn.service].supported
        options["parameters"] = {name: given[name] for name in names if given.get(name)}
    if age_s := target.section("RetryPolicy").get("MaximumEventAgeInSeconds"):
        options["max_age"] = f"{int(age_s)}s"
    return options


def _rule_event(target: Arn, rule: SourceFields) -> str:
    """Return the event that a scheduled rule sends, with placeholders for its ID and time."""
    default = f"arn:{target.partition}:events:{target.region}:{target.account}:rule/{rule['Name']}"
    arn = str(rule.get("Arn") or default)
    region, account = arn.split(":")[3:5]
    event = {
        "version": "0",
        "id": f"{_PLACEHOLDER}execution-id>",
        "detail-type": "Scheduled Event",
        "source": "aws.events",
        "account": account,
        "time": f"{_PLACEHOLDER}scheduled-time>",
        "region": region,
        "resources": [arn],
        "detail": {},
    }
    return json.dumps(event)


class _Action(NamedTuple):
    """An AWS API action: its name, and the function that builds its body."""

    name: str
    body: Callable[[Arn, SourceFields, str], Document]


def _api_request(arn: Arn, target: SourceFields, sent: str) -> Document:
    action = _ACTIONS[arn.service]
    return {
        "url": "/",
        "method": "POST",
        "headers": {"Content-Type": "application/x-amz-json-1.1", "X-Amz-Target": action.name},
        "body": json.dumps(action.body(arn, target, sent)),
    }


def _codebuild_body(arn: Arn, _target: SourceFields, sent: str) -> Document:
    overrides = json.loads(sent) if sent else {}
    return {"projectName": arn.name.removeprefix("project/"), **overrides}


def _ecs_body(arn: Arn, target: SourceFields, sent: str) -> Document:
    """Build the body of an ECS RunTask request.

    Schedules capitalize the field names, whereas the ECS API does not.
    """
    given = target.section("EcsParameters")
    body = {
        "cluster": arn.text,
        "taskDefinition": given.get("TaskDefinitionArn", ""),
        "count": given.get("TaskCount", 1),
        **_lower_camel_keys({name: given.whole(name) for name in given if name in _ECS_PARAMETERS}),
    }
    return body | ({"overrides": json.loads(sent)} if sent else {})


def _lower_camel_keys(value: Any) -> Any:
    if isinstance(value, dict):
        return {
            name[:1].lower() + name[1:]: _lower_camel_keys(item) for name, item in value.items()
        }
    return [*map(_lower_camel_keys, value)] if isinstance(value, list) else value


_ACTIONS: Final = {
    "ecs": _Action("AmazonEC2ContainerServiceV20141113.RunTask", _ecs_body),
    "codebuild": _Action("CodeBuild_20161006.StartBuild", _codebuild_body),
}
