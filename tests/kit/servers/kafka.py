"""A single-node Apache Kafka, run from the official jars.

`python -m tests.kit.servers.kafka` downloads them from Maven Central into a cache on this machine.
"""

from __future__ import annotations

import fcntl
import signal
import subprocess
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    KafkaError,
    Message,
    Producer,
    TopicPartition,
)

from tests.kit.cluster import free_ports, wait_for
from tests.kit.programs import CACHE, require_program
from tests.kit.servers import BODY, Headers, Server

VERSION = "4.4.0"
LOGGING = "2.25.5"
TOPIC = "jobs"
PASSWORD = "s3cr3t-of-the-job"
MESSAGE_MAX = 70_000
"""The broker's message size limit, in bytes."""

_HEAP = ("-Xms64m", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")
_ID = "MkU3OEVBNTcwNTJENDM2Qk"
_POM = f"""<project><modelVersion>4.0.0</modelVersion>
<groupId>t</groupId><artifactId>t</artifactId><version>1</version><packaging>pom</packaging>
<dependencies><dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId>
<version>{VERSION}</version></dependency><dependency><groupId>org.apache.logging.log4j</groupId>
<artifactId>log4j-slf4j-impl</artifactId><version>{LOGGING}</version></dependency></dependencies>
</project>"""
# A killed broker can rejoin only after its session has expired.
_PROPERTIES = """
process.roles=broker,controller
node.id=1
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:{controller}
listeners=PLAIN://127.0.0.1:{plain},LOGIN://127.0.0.1:{login},SECURED://127.0.0.1:{secured},\
MUTE://127.0.0.1:{mute},RELAYED://127.0.0.1:{relayed},CONTROLLER://127.0.0.1:{controller}
advertised.listeners=PLAIN://127.0.0.1:{plain},LOGIN://127.0.0.1:{login},\
SECURED://127.0.0.1:{secured},MUTE://127.0.0.1:{proxy},RELAYED://127.0.0.1:{relay}
listener.security.protocol.map=PLAIN:PLAINTEXT,LOGIN:SASL_PLAINTEXT,SECURED:{secured_by},\
MUTE:PLAINTEXT,RELAYED:PLAINTEXT,CONTROLLER:PLAINTEXT
inter.broker.listener.name=PLAIN
listener.name.login.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512
listener.name.login.plain.sasl.jaas.config=\
org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="{password}";
listener.name.login.scram-sha-512.sasl.jaas.config=\
org.apache.kafka.common.security.scram.ScramLoginModule required;
ssl.keystore.type=PEM
ssl.keystore.location={certificate}
log.dirs={data}
message.max.bytes={message_max}
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
group.initial.rebalance.delay.ms=0
broker.session.timeout.ms=2000
broker.heartbeat.interval.ms=500
"""


def jars() -> Path:
    """Return the folder with Kafka's jars, downloading them if needed."""
    folder = CACHE / f"kafka-{VERSION}"
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # tests run in several processes
        if not folder.exists():
            with tempfile.TemporaryDirectory(dir=CACHE) as spare:
                _get(Path(spare) / "kafka")
                (Path(spare) / "kafka").rename(folder)
    return folder


def _get(folder: Path) -> None:
    folder.mkdir()
    (folder / "pom.xml").write_text(_POM)
    copied = ["dependency:copy-dependencies", "-DincludeScope=runtime"]
    command = [require_program("mvn", "maven"), "-q", "-B", "-f", str(folder / "pom.xml"), *copied]
    subprocess.run([*command, f"-DoutputDirectory={folder / 'libs'}"], check=True)


def _java(*flags: str) -> list[str]:
    program = require_program("java", "default-jre-headless")
    classes = ":".join(sorted(map(str, (jars() / "libs").glob("*.jar"))))
    return [program, *_HEAP, *flags, "-cp", classes]


class KafkaServer(Server):
    """A broker with plain (`port`), password, TLS and proxied listeners."""

    def __init__(self, folder: Path, certificate: tuple[Path, Path] | None = None, proxy: int = 0):
        names = ("plain", "login", "secured", "mute", "relayed", "relay", "controller")
        self.ports = dict(zip(names, free_ports(len(names)), strict=True))
        folder.mkdir(parents=True, exist_ok=True)
        if certificate:
            pem = "".join(file.read_text() for file in reversed(certificate))
            (folder / "server.pem").write_text(pem)
        self._properties = folder / "server.properties"
        text = _PROPERTIES.format(
            **self.ports,
            proxy=proxy or self.ports["mute"],
            secured_by="SSL" if certificate else "PLAINTEXT",
            certificate=folder / "server.pem",
            password=PASSWORD,
            data=folder / "data",
            message_max=MESSAGE_MAX,
        )
        if not certificate:
            text = "\n".join(line for line in text.splitlines() if "keystore" not in line)
        self._properties.write_text(text)
        command = [*_java(), "kafka.Kafka", str(self._properties)]
        super().__init__(command, self.ports["plain"], folder)

    def start(self) -> KafkaServer:
        """Start the broker, formatting its storage the first time, and wait until it responds."""
        if not (self.folder / "data").exists():
            user = f"SCRAM-SHA-512=[name=ann,password={PASSWORD}]"
            flags = ["-t", _ID, "-c", str(self._properties), "--add-scram", user]
            command = [*_java(), "kafka.tools.StorageTool", "format", *flags]
            subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
        super().start()
        producer = Producer({"bootstrap.servers": f"127.0.0.1:{self.port}", "log_level": 0})
        wait_for(lambda: producer.list_topics(TOPIC, 5).topics[TOPIC].partitions, what="its topic")
        return self


def messages(port: int, topic: str = TOPIC) -> Iterator[Message]:
    """Yield all messages of a single-partition topic, oldest first."""
    partition = TopicPartition(topic, 0, OFFSET_BEGINNING)
    reading = Consumer({"bootstrap.servers": f"127.0.0.1:{port}", "group.id": "t", "log_level": 0})
    try:
        _, end = reading.get_watermark_offsets(partition, 30)
        reading.assign([partition])
        while end and (message := reading.poll(30)) is not None:
            assert message.error() is None, message.error()
            yield message
            offset = message.offset()
            assert offset is not None
            if offset >= end - 1:
                break
    finally:
        reading.close()


def run_of(message: Message) -> str:
    """Return the execution ID of a message."""
    headers: Mapping[str, Any] = dict(message.headers() or ())
    return bytes(headers["Idempotency-Key"]).decode()


class KafkaBroker:
    """A `Broker` with one topic."""

    protocol = "kafka"

    def __init__(self, folder: Path):
        self._server = KafkaServer(folder)
        server = {"bootstrap.servers": f"127.0.0.1:{self._server.port}", "log_level": 0}
        settings = {"enable.idempotence": True, "linger.ms": 1, "batch.size": MESSAGE_MAX // 2}
        self._producer = Producer({**server, **settings})

    def start(self) -> None:
        self._server.start()

    def stop(self, signum: signal.Signals = signal.SIGKILL) -> None:
        self._server.stop(signum)

    def close(self) -> None:
        self.stop()

    def options(self) -> dict[str, Any]:
        return {"url": f"kafka://127.0.0.1:{self._server.port}", "topic": TOPIC}

    def count(self) -> int:
        reading = Consumer({"bootstrap.servers": f"127.0.0.1:{self._server.port}", "group.id": "t"})
        try:
            return int(reading.get_watermark_offsets(TopicPartition(TOPIC, 0), 30)[1])
        finally:
            reading.close()

    def kept(self) -> list[str]:
        return [run_of(message) for message in messages(self._server.port)]

    def publish(self, messages: Sequence[Headers], at_once: int) -> None:
        stored: list[Message] = []

        def note(error: KafkaError | None, message: Message) -> None:
            assert error is None, error
            stored.append(message)

        producer, body = self._producer, BODY.encode()
        for headers in messages:
            while len(producer) >= at_once:
                producer.poll(0.01)
            producer.produce(TOPIC, body, headers=list(headers.items()), on_delivery=note)
        producer.flush(60)
        assert len(stored) == len(messages)


def broker(folder: Path) -> KafkaBroker:
    """Create the Kafka `Broker`."""
    return KafkaBroker(folder)


if __name__ == "__main__":
    jars()
