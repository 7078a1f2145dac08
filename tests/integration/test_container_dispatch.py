"""Tests of container jobs on a real Podman engine: takeover, output and cleanup."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Iterator
from datetime import timedelta
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from engine.core.clock import SystemClock
from engine.dispatch.dispatcher import Request, WorkerLimits
from engine.dispatch.protocols.container import ContainerDispatcher
from engine.dispatch.protocols.container.engine import Engine
from engine.dispatch.protocols.container.run import remove_finished_containers
from engine.dispatch.secrets.resolver import Resolver
from engine.dispatch.secrets.substitution import Secret
from engine.dispatch.worker import Worker
from engine.model.connection import Connection
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution, Status, Trigger
from tests.kit.cluster import wait_for
from tests.kit.jobs import SECOND, known, spec
from tests.kit.logs import TemporaryLogs
from tests.kit.servers.podman import IMAGE, WAITS, Podman
from tests.kit.servers.registry import PASSWORD, USER, Registry

pytestmark = pytest.mark.external


class Node:
    """The container dispatcher of a node, with its recorded results and logs."""

    def __init__(self, socket: Path | None):
        self.results: list[AttemptResult] = []
        self.logs = TemporaryLogs()
        make = partial(ContainerDispatcher, socket=socket)
        self.worker = Worker(
            limits=WorkerLimits(logs=self.logs),
            clock=SystemClock(),
            may_send=lambda: True,
            on_results=self.results.extend,
            own={"container": make},
            resolver=Resolver(open_secret=lambda _: Secret(PASSWORD)),
        )
        self.worker.start()

    def begin(self, line: str, attempt: int = 1, timeout: str = "1m", **options: Any) -> None:
        container = {"image": IMAGE, "command": ["sh", "-c", line], "network": "none", **options}
        document = {"type": "container", "container": container}
        job = known("job_a", spec("a", webhook=None, dispatch=document, timeout=timeout))
        run = Execution(
            id="exe_1",
            job_id=job.id,
            job_version=1,
            trigger=Trigger.SCHEDULE,
            scheduled_us=1,
            status=Status.RUNNING,
            attempt=attempt,
        )
        self.worker.submit([Request(execution=run, job=job)])

    def result(self) -> AttemptResult:
        wait_for(lambda: self.results)
        return self.results[0]

    def run(self, line: str, **how: Any) -> AttemptResult:
        self.begin(line, **how)
        return self.result()


@pytest.fixture(scope="module")
def socket(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("engine") / "engine.sock"


@pytest.fixture(scope="module")
def registry(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Registry]:
    server = Registry(tmp_path_factory.mktemp("registry"))
    server.start()
    yield server
    server.stop()


@pytest.fixture(scope="module")
def started(socket: Path, registry: Registry) -> Iterator[Podman]:
    engine = Podman(socket.parent / "podman", socket, insecure=registry.address)
    engine.start()
    yield engine
    engine.close()


@pytest.fixture
def podman(started: Podman) -> Podman:
    started.clear()
    return started


@pytest.fixture
def node(podman: Podman, socket: Path) -> Iterator[Node]:
    instance = Node(socket)
    yield instance
    instance.worker.stop(1)


@pytest.fixture
def successor(podman: Podman, socket: Path) -> Iterator[Node]:
    instance = Node(socket)
    yield instance
    instance.worker.stop(SECOND)


@pytest.mark.delivery
def test_a_successor_adopts_the_running_container(
    podman: Podman, node: Node, successor: Node
) -> None:
    node.begin(WAITS)
    wait_for(lambda: "one" in node.logs.text)
    node.worker.stop(1)
    successor.begin(WAITS, attempt=2)
    wait_for(lambda: "one" in successor.logs.text)
    (container,) = podman.containers()
    podman.go_on()
    result = successor.result()
    assert (result.outcome, result.response) == (AttemptOutcome.SUCCESS, "one\ntwo\n")
    assert not node.results
    assert [entry["Id"] for entry in podman.containers()] == [container["Id"]]


@pytest.mark.delivery
def test_a_container_that_exited_without_a_leader_is_reported_not_rerun(
    podman: Podman, node: Node, successor: Node
) -> None:
    node.begin(f"{WAITS}; exit 3")
    wait_for(lambda: "one" in node.logs.text)
    node.worker.stop(1)
    (container,) = podman.containers()
    podman.go_on()
    podman.ask("wait", container["Id"])
    result = successor.run("echo again", attempt=2)
    assert (result.error, result.status_code) == ("exit status 3", 3)
    assert result.response == "one\ntwo\n"


@pytest.mark.delivery
def test_an_engine_that_restarts_loses_no_run_and_no_output(podman: Podman, node: Node) -> None:
    node.begin(WAITS)
    wait_for(lambda: "one" in node.logs.text)
    podman.stop()
    podman.start()
    podman.go_on()
    assert (node.result().error, node.result().response) == ("", "one\ntwo\n")


def test_a_timed_out_container_is_stopped_and_its_output_is_kept(
    podman: Podman, node: Node
) -> None:
    ends = "trap 'exit 0' TERM; echo one; while :; do sleep 0.1; done"
    result = node.run(ends, timeout="2s")
    assert result.outcome is AttemptOutcome.TIMEOUT
    assert (result.error, result.response) == (
        "did not finish within the job's timeout of 2s; "
        "it was terminated, and exited with a success status",
        "one\n",
    )
    assert not podman.containers(), "another attempt would take it for well done"


def test_cancelling_a_run_removes_its_container(podman: Podman, node: Node) -> None:
    node.begin("echo one; sleep 60")
    wait_for(lambda: "one" in node.logs.text)
    node.worker.cancel("exe_1")
    wait_for(lambda: not podman.containers())
    assert not node.results


def test_name_labels_and_environment_identify_the_run(podman: Podman, node: Node) -> None:
    result = node.run("env", env={"SIZE": "8", "TOKEN": "${secret:a}"})
    environment = dict(line.split("=", 1) for line in result.response.splitlines())
    assert (environment["CHRONOS_EXECUTION_ID"], environment["CHRONOS_JOB"]) == (
        "exe_1",
        "default/a",
    )
    assert (environment["SIZE"], environment["TOKEN"]) == ("8", "***")
    assert PASSWORD not in node.logs.text
    (container,) = podman.containers()
    assert container["Names"] == ["chronos-exe-1-1"]
    labels = {"chronos.execution": "exe_1", "chronos.job": "default/a", "chronos.attempt": "1"}
    assert labels.items() <= container["Labels"].items()


def test_stdin_is_passed_byte_for_byte(podman: Podman, node: Node) -> None:
    text = "one\x10\x11\n" + "2" * 65_000  # terminal detach keys must have no effect
    result = node.run("sleep 0.1; cat", input=f"{text}${{secret:a}}", output=65_536)
    assert (result.error, result.response) == ("", f"{text}***")


def test_memory_usage_is_recorded(podman: Podman, node: Node) -> None:
    keeps = "(head -c 30000000 /dev/zero; sleep 3) | tail -c 30000000 > /dev/null"
    result = node.run(keeps, memory=256)
    assert result.error == ""
    detail = json.loads(result.trace)[-2][2]
    assert 25 < detail["memory"] < 200, detail


@pytest.mark.delivery
def test_a_container_that_never_started_is_recreated(podman: Podman, node: Node) -> None:
    podman.ask("create", "--name", "chronos-exe-1-1", IMAGE, "sh", "-c", "echo old")
    assert node.run("cat", attempt=2, input="new").response == "new"


def test_ended_containers_are_removed_after_a_while(
    podman: Podman, node: Node, socket: Path
) -> None:
    node.run("echo one")

    async def removed(retention: timedelta) -> int:
        engine = Engine(Connection(f"unix:///{socket}"), None)
        await engine.negotiate_version()
        await remove_finished_containers(engine, retention)
        await engine.close()
        return 1 - len(podman.containers())

    assert asyncio.run(removed(timedelta(minutes=1))) == 0
    assert asyncio.run(removed(timedelta(seconds=-2))) == 1  # the engine reports whole seconds


def test_pulling_a_private_image_needs_registry_credentials(
    podman: Podman, registry: Registry, node: Node
) -> None:
    image = f"{registry.address}/tools/busybox"
    podman.ask("push", "--creds", f"{USER}:{PASSWORD}", IMAGE, image)
    refused = node.run("echo one", image=image)
    assert image in refused.error
    assert "auth" in refused.error
    assert not refused.reached
    node.results.clear()
    login = {"registry_user": USER, "registry_password": "${secret:a}"}
    assert node.run("echo one", image=image, **login).response == "one\n"
    assert "pull" in node.logs.text.lower()


def test_a_container_reports_values_and_the_cause_of_its_failure(node: Node) -> None:
    node.begin(
        'mkdir /tmp; echo rows=3 >> "$CHRONOS_OUTPUT"; echo "tar: short read" >&2; echo bye; exit 2'
    )
    report = node.result().report
    assert (report.metrics, report.cause_line) == ({"rows": 3}, "tar: short read")


def test_containers_are_disabled_unless_a_socket_is_configured() -> None:
    node = Node(None)
    result = node.run("echo one")
    node.worker.stop(SECOND)
    assert "dispatcher.containers.socket" in result.error
    assert (result.reached, result.retry_after_us) == (False, None)
