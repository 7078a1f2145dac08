"""AWS: one call that hands a message to whatever has an ARN."""

from __future__ import annotations

from base64 import b64encode
from collections.abc import Mapping
from typing import Any, Final, NamedTuple
from urllib.parse import quote, urlencode

import msgspec

from engine.core.clock import SECOND_US, rfc3339
from engine.core.durations import parse_duration
from engine.dispatch.api import ApiCarrier
from engine.dispatch.aws import REQUEST_ID, AwsClient, check_key
from engine.dispatch.dispatcher import Request, dispatchers
from engine.dispatch.replies import Refusal, Reply
from engine.dispatch.vaults.calls import Answer
from engine.model.connection import Connection
from engine.model.targets.aws import Arn, arn_of
from engine.model.targets.aws import Aws as Options

IDENTITY: Final = "Idempotency-Key"
"""The only header that names the run: a message has ten attributes at most."""
FIFO: Final = ".fifo"
ALREADY_STARTED: Final = "ExecutionAlreadyExists"
"""The error of Step Functions for a name that is taken. The name is the id of the run."""
_FORM: Final = "application/x-www-form-urlencoded"
_encode = msgspec.json.Encoder().encode


class _Call(NamedTuple):
    """A request: its path, its headers and its body."""

    path: str
    headers: dict[str, str]
    body: bytes


class _Sent(NamedTuple):
    """What is handed over, to whom, and by which run."""

    arn: Arn
    whole: str
    """The ARN as it is written."""
    message: str
    parameters: Mapping[str, str]
    attributes: Mapping[str, str]
    run: str

    @property
    def once(self) -> dict[str, str]:
        """By what a queue or a topic that keeps order drops a repeat."""
        named = {"MessageDeduplicationId": self.run} if self.arn.name.endswith(FIFO) else {}
        return {**self.parameters, **named}


def _json(version: str, action: str, body: Mapping[str, Any]) -> _Call:
    headers = {"content-type": f"application/x-amz-json-{version}", "x-amz-target": action}
    return _Call("/", headers, _encode(body))


def _queue(sent: _Sent) -> _Call:
    arn = sent.arn
    body = {
        "QueueUrl": f"https://sqs.{arn.region}.amazonaws.com/{arn.account}/{arn.name}",
        "MessageBody": sent.message,
        "MessageAttributes": {
            name: {"DataType": "String", "StringValue": value}
            for name, value in sent.attributes.items()
        },
        **sent.once,
    }
    return _json("1.0", "AmazonSQS.SendMessage", body)


def _topic(sent: _Sent) -> _Call:
    form = {"Action": "Publish", "Version": "2010-03-31", "TopicArn": sent.whole}
    form |= {"Message": sent.message, **sent.once}
    for number, (name, value) in enumerate(sent.attributes.items(), 1):
        entry = f"MessageAttributes.entry.{number}"
        form |= {f"{entry}.Name": name, f"{entry}.Value.DataType": "String"}
        form[f"{entry}.Value.StringValue"] = value
    return _Call("/", {"content-type": _FORM}, urlencode(form).encode())


def _bus(sent: _Sent) -> _Call:
    entry = {"EventBusName": sent.whole, "Detail": sent.message, **sent.parameters}
    return _json("1.1", "AWSEvents.PutEvents", {"Entries": [entry]})


def _stream(sent: _Sent) -> _Call:
    data = b64encode(sent.message.encode()).decode()
    body = {"StreamName": sent.arn.name, "Data": data, **sent.parameters}
    return _json("1.1", "Kinesis_20131202.PutRecord", body)


def _delivery(sent: _Sent) -> _Call:
    data = b64encode(sent.message.encode()).decode()
    body = {"DeliveryStreamName": sent.arn.name, "Record": {"Data": data}}
    return _json("1.1", "Firehose_20150804.PutRecord", body)


def _function(sent: _Sent) -> _Call:
    headers = {"content-type": "application/json", "x-amz-invocation-type": "Event"}
    path = f"/2015-03-31/functions/{quote(sent.whole, safe='')}/invocations"
    return _Call(path, headers, sent.message.encode())


def _machine(sent: _Sent) -> _Call:
    # A Standard state machine starts each name only once; an Express one starts every request.
    body = {"stateMachineArn": sent.whole, "input": sent.message, "name": sent.run}
    return _json("1.0", "AWSStepFunctions.StartExecution", body)


CALLS: Final = {
    "sqs": _queue,
    "sns": _topic,
    "events": _bus,
    "kinesis": _stream,
    "firehose": _delivery,
    "lambda": _function,
    "states": _machine,
}
"""How each service is called."""


class MessageClient(AwsClient):
    """Hands messages over."""

    async def send(self, options: Options, headers: dict[str, str], request: Request) -> Reply:
        """Hand the message over; what becomes of it there is not waited for."""
        now_us, execution = self._clock.now_us(), request.execution
        if options.max_age and now_us - execution.started_us > parse_duration(options.max_age):
            raise Refusal(f"it was begun more than {options.max_age} ago", is_final=True)
        arn = arn_of(options.arn)
        own = {name: value for name, value in options.headers.items() if value}
        named = own | {IDENTITY: headers[IDENTITY]}
        message = message_of(options, arn, request)
        sent = _Sent(arn, options.arn, message, options.parameters, named, execution.id)
        call = CALLS[arn.service](sent)
        scope = f"{arn.region}/{arn.service}"
        try:
            return _reply(await self.ask(call.path, call.headers, call.body, scope))
        except Refusal as refusal:
            if arn.service == "states" and str(refusal).partition(":")[0] == ALREADY_STARTED:
                return Reply("an earlier attempt has already started this execution")
            raise


@dispatchers.register("aws")
class AwsDispatcher(ApiCarrier[Options]):
    """See `Carrier`."""

    async def connect(self, server: Connection) -> MessageClient:
        """A client that signs by the connection's access key."""
        check_key(server)
        return MessageClient(self.api(server), self.clock)


def message_of(options: Options, arn: Arn, request: Request) -> str:
    """The message with what it names of the run, or the event that EventBridge Scheduler sends."""
    execution, spec = request.execution, request.job.spec
    run, name = execution.id, spec.name
    if execution.part is not None:  # a step is called after its workflow
        run, name = execution.part.run, name.removesuffix(f".{execution.part.node}")
    due_us = execution.scheduled_us
    at = str(rfc3339(due_us - due_us % SECOND_US))
    schedule = arn.schedule(spec.namespace, name)
    if not options.body:
        event = {
            "version": "0",
            "id": run,
            "detail-type": "Scheduled Event",
            "source": "aws.scheduler",
            "account": arn.account,
            "time": at,
            "region": arn.region,
            "resources": [schedule],
            "detail": "{}",
        }
        return _encode(event).decode()
    text = options.body
    for word, value in {
        "scheduled-time": at,
        "execution-id": run,
        "attempt-number": str(execution.attempt),
        "schedule-arn": schedule,
    }.items():
        text = text.replace(f"<aws.scheduler.{word}>", value)
    return text


def _reply(answer: Answer) -> Reply:
    """What a service answered.

    Raises:
        Refusal: an event bus took the request, and not the event.
    """
    reply = Reply(answer.content, answer.status, {"request_id": answer.headers.get(REQUEST_ID, "")})
    if answer.body.get("FailedEntryCount"):
        (entry,) = answer.body["Entries"]
        raise Refusal(f"{entry.get('ErrorCode')}: {entry.get('ErrorMessage')}", reply)
    return reply
