"""A gRPC server with reflection and health services, in its own process.

Its service `jobs.Jobs` appends the ID of each execution that it receives to a file, one per line.
"""

from __future__ import annotations

import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import grpc
from google.protobuf import any_pb2, timestamp_pb2
from google.protobuf.descriptor_pb2 import FieldDescriptorProto, FileDescriptorProto
from google.protobuf.descriptor_pool import DescriptorPool
from google.protobuf.json_format import MessageToJson
from google.protobuf.message_factory import GetMessageClass
from grpc_health.v1 import health, health_pb2, health_pb2_grpc
from grpc_reflection.v1alpha import reflection, reflection_pb2

from tests.kit.cluster import free_ports
from tests.kit.servers import Server

ROOT = Path(__file__).parents[3]
SERVICE = "jobs.Jobs"
LARGE = 64 << 10
TOKEN = "token-of-the-server"


class GrpcServer(Server):
    """The server process. `secured` is its TLS port, and `seen` the file of received IDs.

    If `token` is given, every call must present it.
    """

    def __init__(
        self, folder: Path, tls: tuple[Path, Path], *, reflects: bool = True, token: str = ""
    ):
        port, self.secured = free_ports(2)
        self.seen = folder / "seen"
        command = [sys.executable, "-m", __name__, str(port), str(self.secured), *map(str, tls)]
        command += [str(self.seen), "reflects" if reflects else "", token]
        super().__init__(command, port, folder, {"PYTHONPATH": str(ROOT)})


def service_descriptors() -> list[FileDescriptorProto]:
    """Return the file descriptors of the service, as protoc would produce them."""
    file = FileDescriptorProto(name="jobs.proto", package="jobs", syntax="proto3")
    file.dependency.append("google/protobuf/timestamp.proto")
    text, message = FieldDescriptorProto.TYPE_STRING, FieldDescriptorProto.TYPE_MESSAGE
    request_type = file.message_type.add(name="Asked")
    request_type.field.add(name="name", number=1, type=text, label=1)
    request_type.field.add(
        name="due_at", number=2, type=message, label=1, type_name=".google.protobuf.Timestamp"
    )
    file.message_type.add(name="Told").field.add(name="text", number=1, type=text, label=1)
    service = file.service.add(name="Jobs")
    for name in ("Run", "Wait", "Tell", "Fail", "Echo"):
        service.method.add(name=name, input_type=".jobs.Asked", output_type=".jobs.Told")
    service.method.add(
        name="Watch", input_type=".jobs.Asked", output_type=".jobs.Told", server_streaming=True
    )
    stamps = FileDescriptorProto()
    timestamp_pb2.DESCRIPTOR.CopyToProto(stamps)
    return [stamps, file]


def report_files() -> list[FileDescriptorProto]:
    """Return descriptors of `jobs.Reports` and of an unimported type for its `Any` field."""
    types = FieldDescriptorProto
    file = FileDescriptorProto(name="reports.proto", package="jobs", syntax="proto3")
    file.dependency.append("google/protobuf/any.proto")
    fields = file.message_type.add(name="Report").field
    fields.add(name="row_count", number=1, type=types.TYPE_INT32, label=1)
    fields.add(name="big_id", number=2, type=types.TYPE_INT64, label=1)
    fields.add(name="text", number=3, type=types.TYPE_STRING, label=1)
    fields.add(name="detail", number=4, type=types.TYPE_MESSAGE, label=1)
    fields[-1].type_name = ".google.protobuf.Any"
    service = file.service.add(name="Reports")
    for name in ("Echo", "Fill", "Unknown"):
        service.method.add(name=name, input_type=".jobs.Report", output_type=".jobs.Report")
    detail = FileDescriptorProto(name="progress.proto", package="other", syntax="proto3")
    detail.message_type.add(name="Progress").field.add(
        name="ids", number=1, type=types.TYPE_INT64, label=types.LABEL_REPEATED
    )
    return [FileDescriptorProto.FromString(any_pb2.DESCRIPTOR.serialized_pb), file, detail]


def reports_handler(pool: DescriptorPool) -> grpc.GenericRpcHandler:
    """`Fill` returns `row_count` characters, and `Unknown` an `Any` of an undescribed type."""
    report = GetMessageClass(pool.FindMessageTypeByName("jobs.Report"))
    methods = {
        "Echo": lambda request, _: request,
        "Fill": lambda request, _: report(text="x" * request.row_count),
        "Unknown": lambda *_: report(detail={"type_url": "type.googleapis.com/other.Lost"}),
    }
    codec = report.FromString, report.SerializeToString
    return grpc.method_handlers_generic_handler(
        "jobs.Reports",
        {name: grpc.unary_unary_rpc_method_handler(call, *codec) for name, call in methods.items()},
    )


class RequireToken(grpc.ServerInterceptor):
    """Rejects every call without the bearer token, including reflection."""

    def __init__(self, token: str):
        self._header = ("authorization", f"Bearer {token}")

    def intercept_service(self, continuation: Any, details: Any) -> Any:
        if self._header in details.invocation_metadata:
            return continuation(details)
        return grpc.unary_unary_rpc_method_handler(
            lambda _, context: context.abort(grpc.StatusCode.UNAUTHENTICATED, "wrong token")
        )


class Jobs(grpc.GenericRpcHandler):
    """The methods of `jobs.Jobs`. `Fail` returns the status code that the request names."""

    def __init__(self, pool: DescriptorPool, seen_file: Path):
        messages = (pool.FindMessageTypeByName(f"jobs.{name}") for name in ("Asked", "Told"))
        self._asked, self._told = map(GetMessageClass, messages)
        self._seen = seen_file

    def service(self, details: Any) -> Any:
        service, _, method = details.method.removeprefix("/").partition("/")
        if service != SERVICE:
            return None
        metadata = dict(details.invocation_metadata)

        def answer(asked: Any, context: grpc.ServicerContext) -> Any:
            with self._seen.open("a") as file:
                file.write(metadata["idempotency-key"] + "\n")
            if method == "Wait":
                threading.Event().wait(60)
            if method == "Fail":
                context.abort(grpc.StatusCode[asked.name], "as it was asked to")
            if method == "Echo":
                lines = [f"{key}: {value!r}" for key, value in sorted(metadata.items())]
                return self._told(text="\n".join([MessageToJson(asked, indent=None), *lines]))
            return self._told(text="x" * LARGE if method == "Tell" else "done")

        return grpc.unary_unary_rpc_method_handler(
            answer, self._asked.FromString, self._told.SerializeToString
        )


def serve(
    port: str, secured: str, certificate: str, key: str, seen_file: str, reflects: str, token: str
) -> None:
    """Serve until the process is killed."""
    pool = DescriptorPool()
    for file in (*service_descriptors(), *report_files()):
        pool.Add(file)
    server = grpc.server(
        ThreadPoolExecutor(16), interceptors=[RequireToken(token)] if token else []
    )
    server.add_generic_rpc_handlers((Jobs(pool, Path(seen_file)), reports_handler(pool)))
    health_pb2_grpc.add_HealthServicer_to_server(health.HealthServicer(), server)
    if reflects:
        for name in (health_pb2.DESCRIPTOR, reflection_pb2.DESCRIPTOR):
            named = FileDescriptorProto()
            name.CopyToProto(named)
            pool.Add(named)
        names = (SERVICE, health.SERVICE_NAME, reflection.SERVICE_NAME)
        reflection.enable_server_reflection(names, server, pool=pool)
    pair = Path(key).read_bytes(), Path(certificate).read_bytes()
    server.add_secure_port(f"127.0.0.1:{secured}", grpc.ssl_server_credentials([pair]))
    server.add_insecure_port(f"127.0.0.1:{port}")
    server.start()
    server.wait_for_termination()


if __name__ == "__main__":
    serve(*sys.argv[1:])
