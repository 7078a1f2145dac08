"""Canonical names for job targets, so that jobs that call the same server share one.

A server has a single name, which includes its port, however its URL is written.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

from engine.dispatch.prepared import target_of
from engine.model.connection import Connection
from engine.model.hosts import place_of
from engine.model.job import JobSpec
from engine.model.targets import PROTOCOLS
from engine.model.targets.server import Server, port_of

NAMES_KEPT: Final = 65_536
_SERVER: Final = re.compile(r"[a-z][a-z0-9+.-]*://[^/?#]+")
_HOST: Final = re.compile(r"[^/]*[.:][^/]*")
"""Matches a host name, which needs a dot or a colon. A bare word is a protocol name."""


def reached_by(spec: JobSpec) -> str:
    """Return the name of the server that a job calls, or its protocol if it calls none.

    The result matches `Dispatcher.target` for the same job.
    """
    return server_reached(spec) or spec.protocol


def server_reached(spec: JobSpec) -> str:
    """Return the name of the server that a job calls, or an empty string if there is none.

    The name is `namespace/name` for a connection, host and port for an HTTP URL, and the server
    part of the URL for other protocols.
    """
    return spec.connection or (_host if spec.calls_a_url else server_of)(spec.url)


_host = lru_cache(NAMES_KEPT)(target_of)


@lru_cache(NAMES_KEPT)
def server_of(url: str) -> str:
    """Return the server part of a URL without the path, or "" if it names no server.

    >>> server_of("nats://One,two:81/orders/new"), server_of("report:weekly")
    ('nats://one:4222,two:81', '')
    >>> server_of("command://host=db1/dump"), server_of("command:///dump")
    ('command://host=db1', '')
    """
    match = _SERVER.match(url)
    if match is None:
        return ""
    server = Connection(match[0])
    if not (port := port_of(server.scheme)):
        return server.url
    return f"{server.scheme}://{','.join(map(str, server.hosts(port)))}"


def target_named(text: str) -> str:
    """Normalize a target name that a user typed as a URL or without the HTTPS port.

    >>> target_named("https://api.example/run"), target_named("API.example")
    ('api.example:443', 'api.example:443')
    >>> target_named("nats://one/a"), target_named("etl/mq"), target_named("command")
    ('nats://one:4222', 'etl/mq', 'command')
    """
    url = f"https://{text}" if _HOST.fullmatch(text) else text
    if (address := place_of(url)) is not None:
        return str(address)
    try:
        return server_of(text) or text
    except ValueError:  # invalid port
        return text


@lru_cache(maxsize=256)
def reaches_others(protocol: str) -> bool:
    """Return whether a protocol calls a server whose failure may also affect other jobs."""
    return protocol == "http" or issubclass(PROTOCOLS.get(protocol, object), Server)
