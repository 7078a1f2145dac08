"""The `aws` protocol, which sends a message to an AWS resource identified by its ARN."""

from __future__ import annotations

import asyncio
import re
from base64 import b64encode
from collections.abc import Callable, Mapping
from typing import Any, Final, NamedTuple
from urllib.parse import quote, urlencode

import httpx
import msgspec

from engine.core.clock import SECOND_US, Clock, rfc3339
from engine.core.durations import parse_duration
from engine.dispatch.api import Api, ApiCarrier
from engine.dispatch.credentials.aws import REQUEST_ID, AwsClient, check_key
from engine.dispatch.dispatcher import Request, dispatchers
from engine.dispatch.replies import NotSent, Refusal, Reply, describe_error
from engine.dispatch.vaults.calls import StoreResponse
from engine.model.connection import Connection
from engine.model.targets.aws import Arn, arn_of
from engine.model.targets.aws import Aws as Options

IDENTITY: Final = "Idempotency-Key"
"""The only run header that is sent, because a message can have at most ten attributes."""
FIFO: Final = ".fifo"
ALREADY_STARTED: Final = "ExecutionAlreadyExists"
"""The Step Functions error for a duplicate execution name. The name is the run ID."""
PLACEHOLDER_ACCOUNTS: Final = ("000000000000", "123456789012")
"""Accounts from emulators and examples. In a stream's ARN, they mean the connection's account."""
_DENIED_CALLER: Final = re.compile(r"AccessDenied\w*: User: arn:[\w-]+:(?:iam|sts)::(\d{12}):")
"""Matches the account in the error that IAM gives to a caller who lacks a permission."""
_FORM: Final = "application/x-www-form-urlencoded"
_encode = msgspec.json.Encoder().encode


class _Call(NamedTuple):
    """The path, headers and body of an AWS API request."""

    path: str
    headers: dict[str, str]
    body: bytes


class _OutgoingMessage(NamedTuple):
    """A message to send to AWS, with its destination and the run that sends it."""

    arn: Arn
    whole: str
    """The ARN as the user wrote it."""
    message: str
    parameters: Mapping[str, str]
    attributes: Mapping[str, str]
    run: str

    @property
    def with_deduplication(self) -> dict[str, str]:
        """The message parameters, with a deduplication ID for FIFO queues and topics."""
        named = {"MessageDeduplicationId": self.run} if self.arn.name.endswith(FIFO) else {}
        return {**self.parameters, **named}


def _json(version: str, action: str, body: Mapping[str, Any]) -> _Call:
    headers = {"content-type": f"application/x-amz-json-{version}", "x-amz-target": action}
    return _Call("/", headers, _encode(body))


def _sqs_call(sent: _OutgoingMessage) -> _Call:
    arn = sent.arn
    body = {
        "QueueUrl": f"https://sqs.{arn.region}.amazonaws.com/{arn.account}/{arn.name}",
        "MessageBody": sent.message,
        "MessageAttributes": {
            name: {"DataType": "String", "StringValue": value}
            for name, value in sent.attributes.items()
        },
        **sent.with_deduplication,
    }
    return _json("1.0", "AmazonSQS.SendMessage", body)


def _sns_call(sent: _OutgoingMessage) -> _Call:
    form = {"Action": "Publish", "Version": "2010-03-31", "TopicArn": sent.whole}
    form |= {"Message": sent.message, **sent.with_deduplication}
    for number, (name, value) in enumerate(sent.attributes.items(), 1):
        entry = f"MessageAttributes.entry.{number}"
        form |= {f"{entry}.Name": name, f"{entry}.Value.DataType": "String"}
        form[f"{entry}.Value.StringValue"] = value
    return _Call("/", {"content-type": _FORM}, urlencode(form).encode())


def _eventbridge_call(sent: _OutgoingMessage) -> _Call:
    entry = {"EventBusName": sent.whole, "Detail": sent.message, **sent.parameters}
    return _json("1.1", "AWSEvents.PutEvents", {"Entries": [entry]})


def _kinesis_call(sent: _OutgoingMessage) -> _Call:
    data = b64encode(sent.message.encode()).decode()
    # A name alone selects the stream in the caller's own account.
    is_own = sent.arn.account in PLACEHOLDER_ACCOUNTS
    stream = {"StreamName": sent.arn.name} if is_own else {"StreamARN": sent.whole}
    body = {**stream, "Data": data, **sent.parameters}
    return _json("1.1", "Kinesis_20131202.PutRecord", body)


def _firehose_call(sent: _OutgoingMessage) -> _Call:
    data = b64encode(sent.message.encode()).decode()
    body = {"DeliveryStreamName": sent.arn.name, "Record": {"Data": data}}
    return _json("1.1", "Firehose_20150804.PutRecord", body)


def _lambda_call(sent: _OutgoingMessage) -> _Call:
    headers = {"content-type": "application/json", "x-amz-invocation-type": "Event"}
    path = f"/2015-03-31/functions/{quote(sent.whole, safe='')}/invocations"
    return _Call(path, headers, sent.message.encode())


def _step_functions_call(sent: _OutgoingMessage) -> _Call:
    # A Standard state machine starts each name only once; an Express one starts every request.
    body = {"stateMachineArn": sent.whole, "input": sent.message, "name": sent.run}
    return _json("1.0", "AWSStepFunctions.StartExecution", body)


CALLS: Final = {
    "sqs": _sqs_call,
    "sns": _sns_call,
    "events": _eventbridge_call,
    "kinesis": _kinesis_call,
    "firehose": _firehose_call,
    "lambda": _lambda_call,
    "states": _step_functions_call,
}
"""The function that builds the API request for each supported AWS service."""


class MessageClient(AwsClient):
    """Client that sends messages to AWS services such as SQS, SNS and EventBridge.

    Args:
        check_lease: raises `NotSent` if this node may no longer be the leader.
    """

    def __init__(self, api: Api, clock: Clock, check_lease: Callable[[], None]):
        super().__init__(api, clock)
        self._check_lease = check_lease
        self._account = ""
        self._account_lock = asyncio.Lock()

    async def send(self, options: Options, headers: dict[str, str], request: Request) -> Reply:
        """Send a run's message to AWS, without waiting for it to be processed there."""
        now_us, execution = self._clock.now_us(), request.execution
        if options.max_age and now_us - execution.started_us > parse_duration(options.max_age):
            raise Refusal(
                f"the run started more than {options.max_age} ago, which exceeds max_age",
                is_final=True,
            )
        arn = arn_of(options.arn)
        job_attributes = {name: value for name, value in options.headers.items() if value}
        named = job_attributes | {IDENTITY: headers[IDENTITY]}
        message = message_of(options, arn, request)
        sent = _OutgoingMessage(arn, options.arn, message, options.parameters, named, execution.id)
        call = CALLS[arn.service](sent)
        scope = f"{arn.region}/{arn.service}"
        if arn.service == "firehose":
            await self._check_account(arn, scope)
        try:
            return _reply(await self.post_signed(call.path, call.headers, call.body, scope))
        except Refusal as refusal:
            if arn.service == "states" and str(refusal).partition(":")[0] == ALREADY_STARTED:
                return Reply("an earlier attempt has already started this execution")
            raise

    async def _check_account(self, arn: Arn, scope: str) -> None:
        """Refuse a Firehose stream of another account.

        The API accepts only a stream's name, which selects the stream in the caller's own account.
        """
        async with self._account_lock:
            self._account = self._account or await self._own_account(arn, scope)
        if arn.account not in (self._account, *PLACEHOLDER_ACCOUNTS):
            raise Refusal(
                f"the stream is in account {arn.account}, but the connection logs in to account "
                f"{self._account}; set the connection's role to one in the stream's account",
                is_final=True,
            )
        self._check_lease()

    async def _own_account(self, arn: Arn, scope: str) -> str:
        """Return the connection's account. A denial names it too, so no permission is needed."""
        body = {"DeliveryStreamName": arn.name}
        call = _json("1.1", "Firehose_20150804.DescribeDeliveryStream", body)
        try:
            response = await self.post_signed(call.path, call.headers, call.body, scope)
            return arn_of(response.body["DeliveryStreamDescription"]["DeliveryStreamARN"]).account
        except Refusal as refusal:
            if caller := _DENIED_CALLER.match(str(refusal)):
                return caller[1]
            raise Refusal(
                f"the stream could not be looked up with DescribeDeliveryStream: {refusal}",
                is_final=refusal.is_final,
                wait_us=refusal.wait_us,
            ) from None
        except (httpx.HTTPError, KeyError, ValueError) as error:
            raise NotSent(f"the stream could not be looked up: {describe_error(error)}") from None


@dispatchers.register("aws")
class AwsDispatcher(ApiCarrier[Options]):
    """Dispatcher that sends messages to AWS resources."""

    async def connect(self, server: Connection) -> MessageClient:
        """Create a client that signs requests with the connection's access key."""
        check_key(server)
        return MessageClient(self.api(server), self.clock, self.check_lease)


def message_of(options: Options, arn: Arn, request: Request) -> str:
    """Return the job's message with placeholders filled in.

    If the job has no body, return the default event that EventBridge Scheduler sends.
    """
    execution, spec = request.execution, request.job.spec
    run, name = execution.id, spec.name
    if execution.part is not None:  # a step uses its workflow's name and run ID
        run, name = execution.part.run, name.removesuffix(f".{execution.part.node}")
    due_us = execution.scheduled_us
    scheduled_time = str(rfc3339(due_us - due_us % SECOND_US))
    schedule = arn.schedule(spec.namespace, name)
    if not options.body:
        event = {
            "version": "0",
            "id": run,
            "detail-type": "Scheduled Event",
            "source": "aws.scheduler",
            "account": arn.account,
            "time": scheduled_time,
            "region": arn.region,
            "resources": [schedule],
            "detail": "{}",
        }
        return _encode(event).decode()
    text = options.body
    for placeholder, value in {
        "scheduled-time": scheduled_time,
        "execution-id": run,
        "attempt-number": str(execution.attempt),
        "schedule-arn": schedule,
    }.items():
        text = text.replace(f"<aws.scheduler.{placeholder}>", value)
    return text


def _reply(response: StoreResponse) -> Reply:
    """Convert an AWS response into the attempt's reply.

    Raises:
        Refusal: an event bus accepted the request but rejected the event.
    """
    reply = Reply(
        response.content, response.status, {"request_id": response.headers.get(REQUEST_ID, "")}
    )
    if response.body.get("FailedEntryCount"):
        (entry,) = response.body["Entries"]
        raise Refusal(f"{entry.get('ErrorCode')}: {entry.get('ErrorMessage')}", reply)
    return reply
