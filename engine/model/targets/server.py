"""Options shared by the protocols that connect to a server and send it a message."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Annotated, ClassVar, Final, Self

from pydantic import AfterValidator, Field, field_validator, model_validator

from engine.core import limits
from engine.model.connection import Connection, connection_of
from engine.model.credentials.hosts import HostPort
from engine.model.credentials.redaction import is_secret_reference, is_sensitive
from engine.model.credentials.references import REFERENCE, body_escaper, resolve_references
from engine.model.jobs.cloudevent import CloudEvent
from engine.model.targets import PROTOCOLS, Options
from engine.model.validation.checked import reference_schema

HEADER_NAME_BYTES_MAX: Final = 255
WEB: Final = {"https": 443, "http": 80}
"""The default ports of web APIs, such as those of cloud providers."""
_SECRET_HINT: Final = "store it separately, and write ${secret:NAME}"


class Server(Options):
    """Base options for protocols that reach a server through a stored connection or a URL."""

    PORTS: ClassVar[Mapping[str, int]] = {}
    """The default port for each of the protocol's URL schemes.

    The first scheme is also used in the address of a job that uses a connection.
    """
    SECURED: ClassVar[str] = "https"
    """The URL scheme of the protocol's encrypted connections."""

    connection: Annotated[
        str, Field(max_length=257, json_schema_extra=reference_schema("connection"))
    ] = ""
    """The name of the connection that provides the server's address."""
    url: Annotated[str, Field(max_length=2_000)] = ""
    """The server's URL, if no connection is set. Write a password in it as ${secret:NAME}."""

    @model_validator(mode="after")
    def _names_one_server(self) -> Self:
        if bool(self.connection) == bool(self.url):
            raise ValueError("exactly one of connection and url must be set to identify the server")
        return self

    @field_validator("url")
    @classmethod
    def _is_a_server(cls, url: str) -> str:
        if not url:
            return url
        server = connection_of(url)
        if server.scheme not in cls.PORTS:
            schemes = " or ".join(f"{scheme}://" for scheme in cls.PORTS)
            raise ValueError(f"the server's URL begins with {server.scheme}://, not with {schemes}")
        if server.password and not is_secret_reference(server.password):
            raise ValueError(f"the server's URL holds a password in plain text; {_SECRET_HINT}")
        return url

    @classmethod
    def is_encrypted(cls, server: Connection) -> bool:
        """Return whether traffic to a server is encrypted."""
        return server.is_secured(cls.SECURED)

    @property
    def has_server(self) -> bool:
        """Whether a connection or URL is set.

        Some protocols otherwise use the node's own server.
        """
        return bool(self.connection or self.url)

    @property
    def place(self) -> str:
        """The destination on the server, such as a queue."""
        return ""

    @property
    def address(self) -> str:
        """The server's address without credentials, followed by the destination on it."""
        if self.connection:
            return f"{next(iter(self.PORTS))}:{self.connection}/{self.place}"
        url = connection_of(self.url).url.partition("?")[0]
        return f"{url.rstrip('/')}/{self.place}"


def port_of(scheme: str) -> int:
    """Return the default port of a URL scheme, or 0 if it is unknown."""
    ports = dict(WEB)
    for options in PROTOCOLS.values():
        if issubclass(options, Server):
            ports |= options.PORTS
    return ports.get(scheme, 0)


def protocol_of(scheme: str) -> str:
    """Return the protocol that uses a URL scheme; "" if there is none or it is ambiguous."""
    if scheme in WEB:
        return ""
    servers = {name: options for name, options in PROTOCOLS.items() if issubclass(options, Server)}
    return next((name for name, options in servers.items() if scheme in options.PORTS), "")


def hosts_of(server: Connection) -> list[HostPort]:
    """Return a server's hosts and ports, using the scheme's default for missing ports.

    >>> hosts_of(Connection("https://a"))
    [HostPort(host='a', port=443)]
    >>> hosts_of(Connection("kafka://b:1,c"))[1].port
    9092
    """
    return server.hosts(port_of(server.scheme))


def _is_json(body: str) -> str:
    try:
        json.loads(REFERENCE.sub("0", body) or "{}")
    except (ValueError, RecursionError) as error:
        raise ValueError(f"the message body is not JSON: {error}") from None
    return body


JsonBody = Annotated[str, Field(max_length=limits.PAYLOAD.maximum), AfterValidator(_is_json)]
"""A message body that is empty or JSON, in which secret references may replace values."""


class Message(Server):
    """Base options for protocols that send a message."""

    PLACE: ClassVar[str] = "topic"
    """The name of the option that selects the destination on the server."""
    KEY: ClassVar[str] = ""
    """The name of the option that holds the ordering key, if the server partitions by one."""

    body: Annotated[str, Field(max_length=limits.PAYLOAD.maximum)] = ""
    """The message body."""
    headers: Annotated[dict[str, str], Field(max_length=limits.MESSAGE_HEADERS.maximum)] = Field(
        default_factory=dict
    )
    """The headers to send, in addition to those that identify the run."""
    cloudevent: CloudEvent = Field(default_factory=dict)

    @field_validator("headers")
    @classmethod
    def _hold_no_secrets(cls, headers: dict[str, str]) -> dict[str, str]:
        return checked_headers(headers)

    def filled(self, namespace: str, values: Mapping[str, str]) -> Self:
        """Resolve secret references in the options, JSON-escaping those in a JSON body."""
        body = resolve_references(
            self.body, namespace, values, body_escaper(self.body, self.headers)
        )
        return super().filled(namespace, values).model_copy(update={"body": body})


def checked_headers(headers: dict[str, str]) -> dict[str, str]:
    """Return headers unchanged, or raise `ValueError` if one is invalid or holds a secret."""
    for name, value in headers.items():
        if not name or not name.isprintable() or not value.replace("\t", "").isprintable():
            raise ValueError(
                f"the header {name[:60]!r} has a line break or another control character"
            )
        if is_sensitive(name) and value and not is_secret_reference(value):
            raise ValueError(f"the header {name!r} holds a secret in plain text; {_SECRET_HINT}")
        if len(name.encode()) > HEADER_NAME_BYTES_MAX:
            raise ValueError(
                f"the header name {name[:60]!r} is longer than {HEADER_NAME_BYTES_MAX} bytes"
            )
    if headers_size(headers) > limits.MESSAGE_HEADERS_SIZE.maximum:
        raise ValueError(
            f"the headers are longer than {limits.MESSAGE_HEADERS_SIZE.maximum} bytes in total"
        )
    return headers


def headers_size(headers: Mapping[str, str]) -> int:
    """Return the total size of header names and values, in bytes."""
    return sum(len(name.encode()) + len(value.encode()) for name, value in headers.items())
