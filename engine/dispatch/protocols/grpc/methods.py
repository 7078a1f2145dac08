"""Finds a gRPC method's message types, by server reflection or from supplied descriptors."""

from __future__ import annotations

import asyncio
from base64 import b64decode
from collections.abc import Iterable, Iterator
from functools import partial
from typing import Any, Final, NamedTuple

import grpc
from google.protobuf.descriptor import Descriptor, MethodDescriptor
from google.protobuf.descriptor_database import DescriptorDatabase
from google.protobuf.descriptor_pb2 import DescriptorProto, FileDescriptorProto, FileDescriptorSet
from google.protobuf.descriptor_pool import DescriptorPool
from google.protobuf.json_format import Error, MessageToJson, Parse, ParseError
from google.protobuf.message import DecodeError
from google.protobuf.message_factory import GetMessageClass
from grpc import StatusCode
from grpc_reflection.v1alpha.reflection_pb2 import (
    ServerReflectionRequest,
    ServerReflectionResponse,
)

from engine.core import limits
from engine.dispatch.protocols.grpc.messages import TypeResolver, message_value
from engine.dispatch.replies import NotSent, Refusal, Reply
from engine.model.workflows.step_output import TOO_LARGE, unavailable, value_output

VERSIONS: Final = ("v1", "v1alpha")
"""The versions of the reflection service to try. Both use the same messages."""
FILES_MAX: Final = 1_000
"""The maximum number of descriptor files that are fetched for one method."""
TYPES_MAX: Final = 100
"""The maximum number of `Any` types that are looked up for one method."""
INLINE_MAX: Final = 16 * 1024
"""A larger response is converted in a thread, so that other calls do not wait for it."""
DENIED_CODES: Final = (StatusCode.UNAUTHENTICATED, StatusCode.PERMISSION_DENIED)
_DESCRIPTORS_HINT: Final = "add the service's descriptors to the connection"

type Metadata = tuple[tuple[str, Any], ...]


class Reflection(NamedTuple):
    """A server's reflection service, and the credentials that its requests carry."""

    channel: grpc.aio.Channel
    metadata: Metadata
    timeout_s: float | None = None


class Method:
    """A method's message types, including those that its `Any` fields turn out to hold."""

    def __init__(self, descriptor: MethodDescriptor, pool: DescriptorPool):
        self.request_type = descriptor.input_type.full_name
        self._request = GetMessageClass(descriptor.input_type)
        self._response = GetMessageClass(descriptor.output_type)
        self._pool = pool
        self._extra: dict[str, Descriptor] = {}

    async def serialize_request(self, text: str, reflection: Reflection) -> bytes:
        """Serialize a gRPC request that is written as JSON.

        Raises:
            ParseError: the JSON does not match the request type.
            Refusal: the request has an `Any` of a type that the server does not describe.
        """
        while True:
            types = TypeResolver(self._pool, self._extra)
            try:
                message = Parse(text or "{}", self._request(), descriptor_pool=types)
                return bytes(message.SerializeToString())
            except ParseError:
                if not types.missing:
                    raise
            await self._add_type(types.missing, reflection)

    async def reply(self, data: bytes, reflection: Reflection, *, captures_output: bool) -> Reply:
        """Convert a response to JSON. The call has succeeded even if that is not possible."""
        summary = f"{len(data):,} bytes of {self._response.DESCRIPTOR.full_name}"
        if len(data) > limits.STEP_OUTPUT.maximum:
            return Reply(summary, output=TOO_LARGE)
        try:
            while True:
                types = TypeResolver(self._pool, self._extra)
                convert = partial(self._convert_response, data, types, captures_output)
                try:
                    return (
                        convert() if len(data) <= INLINE_MAX else await asyncio.to_thread(convert)
                    )
                except Error, TypeError:
                    if not types.missing:
                        raise
                await self._add_type(types.missing, reflection)
        except (DecodeError, Error, TypeError, ValueError, Refusal, NotSent) as error:
            reason = f"cannot be converted to JSON: {error}"
            return Reply(f"{summary}, which {reason}", output=unavailable(reason))

    def _convert_response(self, data: bytes, types: TypeResolver, captures_output: bool) -> Reply:
        message = self._response.FromString(data)
        text = MessageToJson(message, descriptor_pool=types, ensure_ascii=False)
        output = value_output(message_value(message, types)) if captures_output else ""
        return Reply(text, output=output)

    async def _add_type(self, name: str, reflection: Reflection) -> None:
        if len(self._extra) >= TYPES_MAX:
            raise Refusal(
                f"the protobuf message's Any fields contain more than {TYPES_MAX} types",
                is_final=True,
            )
        try:
            files = await _fetch_descriptors(reflection, name)
            self._extra[name] = _pool_of(files).FindMessageTypeByName(name)
        except (Refusal, KeyError, TypeError) as error:
            raise Refusal(f"the type {name} is unknown: {error}", is_final=True) from None


async def find_method(reflection: Reflection, name: str, descriptors: str) -> Method:
    """Look up a gRPC method by `package.Service/Method`.

    Raises:
        Refusal: the method does not exist, or its message types are not available.
        NotSent: the server's reflection service could not be reached.
    """
    service, _, short = name.partition("/")
    files = _files_in(descriptors) if descriptors else await _fetch_descriptors(reflection, service)
    try:
        pool = _pool_of(files)
        method = pool.FindServiceByName(service).methods_by_name.get(short)
    except KeyError, TypeError:
        reason = f"the gRPC descriptors do not include {service} or the files that it imports"
        raise Refusal(
            f"{reason}; generate them with protoc --include_imports", is_final=True
        ) from None
    if method is None:
        raise Refusal(f"the gRPC service {service} has no method {short}", is_final=True)
    if method.client_streaming or method.server_streaming:
        raise Refusal(
            f"the gRPC method {name} is a streaming method; only unary methods can be called",
            is_final=True,
        )
    return Method(method, pool)


def _pool_of(files: list[FileDescriptorProto]) -> DescriptorPool:
    database = DescriptorDatabase()
    for file in _add_missing_imports(files):
        database.Add(file)
    return DescriptorPool(database)


def _add_missing_imports(files: list[FileDescriptorProto]) -> list[FileDescriptorProto]:
    """Add the imports that some servers omit from their file descriptors."""
    homes = {
        f"{file.package}.{definition.name}": file.name
        for file in files
        for definition in (*file.message_type, *file.enum_type)
    }
    for file in files:
        for used in _referenced_types(file.message_type):
            name = used.removeprefix(".")
            while name and name not in homes:  # a type nested in another message
                name = name.rpartition(".")[0]
            home = homes.get(name, file.name)
            if home != file.name and home not in file.dependency:
                file.dependency.append(home)
    return files


def _referenced_types(messages: Iterable[DescriptorProto]) -> Iterator[str]:
    for message in messages:
        yield from (field.type_name for field in message.field)
        yield from _referenced_types(message.nested_type)


def _files_in(descriptors: str) -> list[FileDescriptorProto]:
    try:
        return list(FileDescriptorSet.FromString(b64decode(descriptors)).file)
    except DecodeError:
        reason = "the descriptors are not what protoc --descriptor_set_out writes"
        raise Refusal(reason, is_final=True) from None


async def _fetch_descriptors(reflection: Reflection, service: str) -> list[FileDescriptorProto]:
    """Fetch the descriptors of a service and its dependencies by server reflection."""
    for version in VERSIONS:
        try:
            return await _fetch_with_version(reflection, version, service)
        except grpc.aio.AioRpcError as error:
            reason = f"the reflection request failed: {error.code().name}: {error.details()}"
            if error.code() in DENIED_CODES:
                raise Refusal(reason, is_final=True) from None
            if error.code() is not StatusCode.UNIMPLEMENTED:
                raise NotSent(reason) from None
    raise Refusal(
        f"the gRPC server does not support reflection; {_DESCRIPTORS_HINT}", is_final=True
    )


async def _fetch_with_version(
    reflection: Reflection, version: str, service: str
) -> list[FileDescriptorProto]:
    # Reflection is a bidirectional stream, but each request is sent as its own unary call.
    call = reflection.channel.unary_unary(
        f"/grpc.reflection.{version}.ServerReflection/ServerReflectionInfo",
        request_serializer=ServerReflectionRequest.SerializeToString,
        response_deserializer=ServerReflectionResponse.FromString,
    )
    files: dict[str, FileDescriptorProto] = {}
    pending = [ServerReflectionRequest(file_containing_symbol=service)]
    requested: set[str] = set()
    while pending:
        response = await call(
            pending.pop(), metadata=reflection.metadata, timeout=reflection.timeout_s
        )
        if response.HasField("error_response"):
            message = response.error_response.error_message
            raise Refusal(
                f"the gRPC server cannot describe the service {service}: {message}", is_final=True
            )
        for data in response.file_descriptor_response.file_descriptor_proto:
            file = FileDescriptorProto.FromString(data)
            files[file.name] = file
        needed = {name for file in files.values() for name in file.dependency}
        for name in sorted(needed - files.keys() - requested):
            requested.add(name)
            pending.append(ServerReflectionRequest(file_by_filename=name))
        if len(files) + len(pending) > FILES_MAX:
            raise Refusal(
                f"the gRPC service {service} exceeds the limit of {FILES_MAX} descriptor files",
                is_final=True,
            )
    return list(files.values())
