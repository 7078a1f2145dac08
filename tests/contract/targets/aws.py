"""Test target for AWS services, which records attempts in an SQS queue."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from engine.model.connection import Connection
from tests.contract.targets import ReceivedIds
from tests.kit.certificates import Authority
from tests.kit.cluster import free_ports
from tests.kit.loop import Loop
from tests.kit.relay import Relay
from tests.kit.servers.ministack import ACCOUNT, KEY, REGION, ROLE, SECRET, Ministack

ARN_PREFIX = f"arn:aws:{{}}:{REGION}:{ACCOUNT}:"
QUEUE = ARN_PREFIX.format("sqs")
STEPS = '{"StartAt": "a", "States": {"a": {"Type": "Pass", "End": true}}}'


class AwsTarget:
    def __init__(self, folder: Path):
        self._authority = Authority(folder / "tls")
        self.server = Ministack(folder / "server", self._authority.issue("server"))
        self._loop = Loop()
        self.revive()
        self._mute = Relay(self._loop, self.server.port, mute=True)

    @property
    def seen(self) -> ReceivedIds:
        attributes = [message["MessageAttributes"] for message in self.server.messages("work")]
        ids = [entry["Idempotency-Key"]["StringValue"] for entry in attributes]
        return ReceivedIds(ids, lambda: self.server.client("sqs").purge_queue(QueueUrl=self._queue))

    def kill(self) -> None:
        self.server.stop()

    def revive(self) -> None:
        self.server.start()
        # Messages stay visible after they are read.
        attributes = {"VisibilityTimeout": "0"}
        queue = self.server.client("sqs").create_queue(QueueName="work", Attributes=attributes)
        self._queue = queue["QueueUrl"]

    def close(self) -> None:
        self._mute.cut()
        self._loop.close()
        self.kill()

    def good(self) -> dict[str, Any]:
        return self.job("work")

    def refusing(self) -> dict[str, Any]:
        return self.job("nothing")

    def silent(self) -> dict[str, Any]:
        return self.job("work", url=self._url("http", self._mute.port))

    def absent(self) -> dict[str, Any]:
        return self.job("work", url=self._url("http", free_ports(1)[0]))

    def untrusted(self) -> dict[str, Any]:
        return self.job("work", url=self._url("https", self.server.secured))

    def connected(self) -> tuple[dict[str, Any], Connection]:
        url = f"https://127.0.0.1:{self.server.secured}"
        authority = self._authority.file.read_text()
        server = Connection(url, KEY, SECRET, authority, auth="aws")
        return self.job("work", url="", connection="it"), server

    def tried(self) -> list[tuple[dict[str, Any], str]]:
        client, event = self.server.client, {"Source": "shop", "DetailType": "closed"}
        topic = client("sns").create_topic(Name="news")["TopicArn"]
        client("kinesis").create_stream(StreamName="log", ShardCount=1)
        self.server.add_function("count", "def count(event, context): pass", "count", None)
        machine = client("stepfunctions").create_state_machine(
            name="load", definition=STEPS, roleArn=f"arn:aws:iam::{ACCOUNT}:role/{ROLE}"
        )["stateMachineArn"]
        return [
            (self.job(arn=topic, body="a & b", headers={"Tenant": "a"}), ""),
            (self.job(arn=f"{topic}s"), "NotFound"),
            (self.job(arn=f"{ARN_PREFIX.format('events')}event-bus/default", parameters=event), ""),
            (
                self.job(
                    arn=f"{ARN_PREFIX.format('kinesis')}stream/log",
                    parameters={"PartitionKey": "a"},
                ),
                "",
            ),
            (self.job(arn=f"{ARN_PREFIX.format('lambda')}function:count", body="{}"), ""),
            (self.job(arn=machine, body="{}"), ""),
            (self.job("work", headers={"Tenant": "a"}), ""),
            (self.job("work", max_age="1m"), "started more than 1m ago"),
            (self.job("work", url=f"http://127.0.0.1:{self.server.port}"), "no access key"),
        ]

    def secretive(self) -> dict[str, Any]:
        return self.job("work", body='{"token": "${secret:a}"}', headers={"Key": "${secret:a}"})

    def job(self, queue: str = "", **more: Any) -> dict[str, Any]:
        """Return a partial job that sends to a queue, or to the resource given as `arn`."""
        options = {"url": self._url("http", self.server.port), "arn": f"{QUEUE}{queue}", **more}
        return {"webhook": None, "dispatch": {"type": "aws", "aws": options}}

    def _url(self, scheme: str, port: int) -> str:
        return f"{scheme}://{KEY}:${{secret:a}}@127.0.0.1:{port}"


@contextmanager
def target(folder: Path) -> Iterator[AwsTarget]:
    instance = AwsTarget(folder)
    try:
        yield instance
    finally:
        instance.close()
