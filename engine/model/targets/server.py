"""What protocols have in common that reach a server of their own kind, and send it a message."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Annotated, ClassVar, Final, Self

from pydantic import AfterValidator, Field, field_validator, model_validator

from engine.model.checked import names
from engine.model.cloudevent import CloudEvent
from engine.model.connection import Connection, connection_of
from engine.model.hosts import Place
from engine.model.redaction import is_sensitive, refers
from engine.model.references import REFERENCE, with_values, writer_of
from engine.model.targets import PROTOCOLS, Options

BODY_MAX: Final = 64 * 1024
HEADERS_MAX: Final = 100
HEADERS_BYTES_MAX: Final = 64 * 1024
"""Of all names and values together, also once secrets are filled in."""
HEADER_NAME_BYTES_MAX: Final = 255
WEB: Final = {"https": 443, "http": 80}
"""Where the APIs of clouds are."""
_APART: Final = "keep it apart, and write ${secret:NAME}"


class Server(Options):
    """Base of what needs a server: a connection that the cluster knows, or a URL of its own."""

    PORTS: ClassVar[Mapping[str, int]] = {}
    """By the schemes of its URLs, where servers listen whose URL names no port.

    The first scheme stands for a connection, too.
    """
    SECURED: ClassVar[str] = "https"
    """The scheme of servers to whom nobody else can listen."""

    connection: Annotated[
        str,
        Field(
            max_length=257,
            description="The name of a connection, which says where the server is.",
            json_schema_extra=names("connection"),
        ),
    ] = ""
    url: Annotated[
        str,
        Field(
            max_length=2_000,
            description="Where the server is, if no connection says it; a password in it is "
            "written as ${secret:NAME}.",
        ),
    ] = ""

    @model_validator(mode="after")
    def _names_one_server(self) -> Self:
        if bool(self.connection) == bool(self.url):
            raise ValueError("needs one of connection and url")
        return self

    @field_validator("url")
    @classmethod
    def _is_a_server(cls, url: str) -> str:
        if not url:
            return url
        server = connection_of(url)
        if server.scheme not in cls.PORTS:
            known = " or ".join(f"{one}://" for one in cls.PORTS)
            raise ValueError(f"begins with {server.scheme}://, not with {known}")
        if server.password and not refers(server.password):
            raise ValueError(f"holds a password; {_APART}")
        return url

    @classmethod
    def is_encrypted(cls, server: Connection) -> bool:
        """Whether nobody on the way to a server can read what is sent there."""
        return server.is_secured(cls.SECURED)

    @property
    def has_server(self) -> bool:
        """Whether it says where its server is; what need not may have one on the node."""
        return bool(self.connection or self.url)

    @property
    def place(self) -> str:
        """What is reached at the server, such as a queue."""
        return ""

    @property
    def address(self) -> str:
        """As in `Options`: the server without credentials, and the place there."""
        if self.connection:
            return f"{next(iter(self.PORTS))}:{self.connection}/{self.place}"
        url = connection_of(self.url).url.partition("?")[0]
        return f"{url.rstrip('/')}/{self.place}"


def port_of(scheme: str) -> int:
    """Where servers listen whose URL names no port; 0 where that is not known."""
    ports = dict(WEB)
    for options in PROTOCOLS.values():
        if issubclass(options, Server):
            ports |= options.PORTS
    return ports.get(scheme, 0)


def protocol_of(scheme: str) -> str:
    """The protocol of servers whose URL begins so; empty where there is none, or several."""
    if scheme in WEB:
        return ""
    servers = {name: one for name, one in PROTOCOLS.items() if issubclass(one, Server)}
    return next((name for name, one in servers.items() if scheme in one.PORTS), "")


def hosts_of(server: Connection) -> list[Place]:
    """Where a server listens; at the port of its scheme, where its URL names none.

    >>> hosts_of(Connection("https://a")), hosts_of(Connection("kafka://b:1,c"))[1].port
    ([Place(host='a', port=443)], 9092)
    """
    return server.hosts(port_of(server.scheme))


def _is_json(body: str) -> str:
    try:
        json.loads(REFERENCE.sub("0", body) or "{}")
    except (ValueError, RecursionError) as error:
        raise ValueError(f"is not JSON: {error}") from None
    return body


JsonBody = Annotated[str, Field(max_length=BODY_MAX), AfterValidator(_is_json)]
"""A message of JSON, in which names of secrets may stand for values; or an empty one."""


class Message(Server):
    """Base of what puts a message somewhere."""

    PLACE: ClassVar[str] = "topic"
    """The option that says where to at the server."""
    KEY: ClassVar[str] = ""
    """The one by which messages stay in order, if the server keeps them apart by it."""

    body: Annotated[str, Field(max_length=BODY_MAX, description="The message itself.")] = ""
    headers: Annotated[
        dict[str, str],
        Field(max_length=HEADERS_MAX, description="Sent beside those that name the run."),
    ] = Field(default_factory=dict)
    cloudevent: CloudEvent = Field(default_factory=dict)

    @field_validator("headers")
    @classmethod
    def _hold_no_secrets(cls, headers: dict[str, str]) -> dict[str, str]:
        for name, value in headers.items():
            if not name or not name.isprintable() or not value.replace("\t", "").isprintable():
                raise ValueError(f"{name[:60]!r} has a line break or another control character")
            if is_sensitive(name) and value and not refers(value):
                raise ValueError(f"{name!r} holds a secret; {_APART}")
            if len(name.encode()) > HEADER_NAME_BYTES_MAX:
                raise ValueError(f"{name[:60]!r} is longer than {HEADER_NAME_BYTES_MAX} bytes")
        if bytes_of(headers) > HEADERS_BYTES_MAX:
            raise ValueError(f"are longer than {HEADERS_BYTES_MAX} bytes together")
        return headers

    def filled(self, namespace: str, values: Mapping[str, str]) -> Self:
        """As in `Options`; in a body of JSON a secret is written as JSON has it."""
        body = with_values(self.body, namespace, values, writer_of(self.body, self.headers))
        return super().filled(namespace, values).model_copy(update={"body": body})


def bytes_of(headers: Mapping[str, str]) -> int:
    """How long headers are together."""
    return sum(len(name.encode()) + len(value.encode()) for name, value in headers.items())
