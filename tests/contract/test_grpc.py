"""Dispatcher behaviour that is specific to gRPC."""

from __future__ import annotations

import json
from base64 import b64encode
from collections.abc import Iterator

import pytest
from google.protobuf.descriptor_pb2 import FileDescriptorSet

from engine.core.clock import SystemClock
from engine.dispatch.connection_check import check_server_connection
from engine.dispatch.dispatcher import WorkerLimits
from engine.model.connection import Connection
from engine.model.workflows.step_output import unavailable_reason
from tests.contract.targets.grpc import GrpcTarget, target
from tests.kit.certificates import Authority
from tests.kit.cluster import wait_for
from tests.kit.engine.dispatchers import DispatchHarness
from tests.kit.jobs import SECOND
from tests.kit.servers.grpc import TOKEN, GrpcServer, service_descriptors

FILES = FileDescriptorSet(file=service_descriptors())
del FILES.file[1].dependency[:]  # imitates the reflection service of Node.js servers
DESCRIPTORS = b64encode(FILES.SerializeToString()).decode()


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[GrpcTarget]:
    with target(tmp_path_factory.mktemp("grpc")) as instance:
        yield instance


@pytest.fixture
def bench(server: GrpcTarget) -> Iterator[DispatchHarness]:
    instance = DispatchHarness(server)
    yield instance
    instance.worker.stop(SECOND)


def test_messages_are_json_and_metadata_identifies_the_run(
    bench: DispatchHarness, server: GrpcTarget
) -> None:
    body = '{"name": "Ann", "dueAt": "2026-01-02T03:04:05Z"}'
    raw = {"X-Raw-Bin": b64encode(b"\x00\xff").decode()}
    result = bench.one(server.job("Echo", body=body, headers={"Team": "ops", **raw}))
    message, *metadata = json.loads(result.response)["text"].splitlines()
    assert json.loads(message) == json.loads(body)
    assert "idempotency-key: 'exe_1'" in metadata
    assert "team: 'ops'" in metadata
    assert r"x-raw-bin: b'\x00\xff'" in metadata


@pytest.mark.parametrize(
    ("code", "is_final", "is_doubtful"),
    [
        ("INVALID_ARGUMENT", True, False),
        ("UNIMPLEMENTED", True, False),
        ("ABORTED", False, False),
        ("RESOURCE_EXHAUSTED", False, True),
        ("UNAVAILABLE", False, True),
    ],
)
def test_a_status_code_is_named_and_classified(
    bench: DispatchHarness, server: GrpcTarget, code: str, is_final: bool, is_doubtful: bool
) -> None:
    result = bench.one(server.job("Fail", body=json.dumps({"name": code})))
    assert result.error == f"{code}: as it was asked to"
    assert (result.retry_after_us is None) is is_final
    assert result.is_in_doubt is is_doubtful


@pytest.mark.parametrize(
    ("method", "options", "reason"),
    [
        ("Fly", {}, "has no method Fly"),
        ("jobs.Birds/Fly", {}, "cannot describe the service jobs.Birds"),
        ("Watch", {}, "is a stream"),
        ("Run", {"body": '{"nme": "Ann"}'}, 'no field named "nme"'),
        ("Run", {"descriptors": b64encode(b"no").decode()}, "not what protoc"),
    ],
)
def test_an_invalid_call_is_explained_and_not_retried(
    bench: DispatchHarness, server: GrpcTarget, method: str, options: dict[str, str], reason: str
) -> None:
    result = bench.one(server.job(method, **options))
    assert reason in result.error
    assert result.retry_after_us is None
    assert not result.is_in_doubt


def test_the_health_service_can_be_called(bench: DispatchHarness, server: GrpcTarget) -> None:
    result = bench.one(server.job("grpc.health.v1.Health/Check"))
    assert json.loads(result.response) == {"status": "SERVING"}


def test_descriptors_replace_reflection(
    bench: DispatchHarness, tmp_path_factory: pytest.TempPathFactory
) -> None:
    folder = tmp_path_factory.mktemp("silent")
    authority = Authority(folder / "tls")
    server = GrpcServer(folder / "server", authority.issue("server"), reflects=False)
    server.start()
    url, ca = f"grpcs://127.0.0.1:{server.secured}", authority.file.read_text()
    options = {"connection": "jobs", "method": "jobs.Jobs/Run"}
    job = {"webhook": None, "dispatch": {"type": "grpc", "grpc": options}}
    try:
        bench.connection = Connection(url, ca=ca)
        assert "does not support reflection" in bench.one(job).error
        bench.connection = Connection(url, ca=ca, descriptors=DESCRIPTORS)
        bench.send("exe_2", job)
        wait_for(lambda: len(bench.results) == 2)
        assert json.loads(bench.results[1].response) == {"text": "done"}
    finally:
        server.stop()


def test_a_step_output_has_default_values_and_64_bit_integers(bench, server):
    body = json.dumps({"big_id": 2**60 + 1, "text": "7"})
    output = bench.output(server.job("jobs.Reports/Echo", body=body))
    assert output == {"rowCount": 0, "bigId": 2**60 + 1, "text": "7"}


def test_the_type_of_an_any_is_found_through_reflection(bench, server):
    detail = {"@type": "type.googleapis.com/other.Progress", "ids": [3]}
    output = bench.output(server.job("jobs.Reports/Echo", body=json.dumps({"detail": detail})))
    assert output["detail"] == detail
    unknown = bench.output(server.job("jobs.Reports/Unknown"))
    assert "the type other.Lost is unknown" in unavailable_reason(unknown)


def test_a_large_response_is_passed_on_whole_or_not_at_all(bench, server):
    def output(size):
        return bench.output(server.job("jobs.Reports/Fill", body=json.dumps({"row_count": size})))

    assert output(200_000)["text"] == "x" * 200_000
    assert "exceeds the limit of 1 MiB" in unavailable_reason(output(2_000_000))


def test_a_response_over_the_size_limit_is_not_retried(bench, server):
    result = bench.one(server.job("jobs.Reports/Fill", body='{"row_count": 5000000}'))
    assert result.error.startswith("RESOURCE_EXHAUSTED")
    assert result.retry_after_us is None


def test_reflection_and_the_connection_test_send_the_credentials(bench, tmp_path):
    server = GrpcServer(tmp_path / "server", Authority(tmp_path / "tls").issue("a"), token=TOKEN)
    server.start()
    try:
        bench.connection = Connection(f"grpc://127.0.0.1:{server.port}", password=TOKEN)
        options = {"connection": "jobs", "method": "jobs.Jobs/Run"}
        job = {"webhook": None, "dispatch": {"type": "grpc", "grpc": options}}
        assert bench.one(job).error == ""
        tried = check_server_connection(bench.connection, WorkerLimits(), SystemClock())
        assert (tried.error, tried.warning) == ("", "")
        wrong = bench.connection._replace(password="expired")
        assert (
            "UNAUTHENTICATED" in check_server_connection(wrong, WorkerLimits(), SystemClock()).error
        )
    finally:
        server.stop()


@pytest.mark.parametrize("scheme", ["grpc", "http"])
def test_the_connection_test_warns_if_it_cannot_check_the_login(server, scheme):
    url = f"{scheme}://127.0.0.1:{server.server.port}"
    tried = check_server_connection(
        Connection(url, password="expired"), WorkerLimits(), SystemClock()
    )
    assert tried.error == ""
    assert tried.warning.startswith("the login was not checked")
    assert check_server_connection(Connection(url), WorkerLimits(), SystemClock()).warning == ""
