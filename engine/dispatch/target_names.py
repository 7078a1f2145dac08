"""Canonical names for job targets, so that jobs that call the same server share one.

A server has a single name, which includes its port, however its URL is written.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

from engine.dispatch.http.prepared import target_of
from engine.model.connection import Connection
from engine.model.credentials.hosts import host_port_of
from engine.model.jobs.job import JobSpec
from engine.model.targets import PROTOCOLS
from engine.model.targets.server import Server, port_of

NAME_CACHE_SIZE: Final = 65_536
_SERVER: Final = re.compile(r"[a-z][a-z0-9+.-]*://[^/?#]+")
_HOST: Final = re.compile(r"[^/]*[.:][^/]*")
"""Matches a host name, which needs a dot or a colon. A bare word is a protocol name."""


def job_target_name(spec: JobSpec) -> str:
    """Return the name of the server that a job calls, or its protocol if it calls none.

    The result matches `Dispatcher.target` for the same job.
    """
    return job_server_name(spec) or spec.protocol


def job_server_name(spec: JobSpec) -> str:
    """Return the name of the server that a job calls, or an empty string if there is none.

    The name is `namespace/name` for a connection, host and port for an HTTP URL, and the server
    part of the URL for other protocols.
    """
    return spec.connection or (_host if spec.calls_a_url else server_of)(spec.url)


_host = lru_cache(NAME_CACHE_SIZE)(target_of)


@lru_cache(NAME_CACHE_SIZE)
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


def normalize_target_name(text: str) -> str:
    """Normalize a target name that a user typed as a URL or without the HTTPS port.

    >>> normalize_target_name("https://api.example/run"), normalize_target_name("API.example")
    ('api.example:443', 'api.example:443')
    >>> normalize_target_name("nats://one/a")
    'nats://one:4222'
    >>> normalize_target_name("etl/mq")
    'etl/mq'
    >>> normalize_target_name("command")
    'command'
    """
    url = f"https://{text}" if _HOST.fullmatch(text) else text
    if (address := host_port_of(url)) is not None:
        return str(address)
    try:
        return server_of(text) or text
    except ValueError:  # invalid port
        return text


@lru_cache(maxsize=256)
def uses_shared_server(protocol: str) -> bool:
    """Return whether a protocol calls a server whose failure may also affect other jobs."""
    return protocol == "http" or issubclass(PROTOCOLS.get(protocol, object), Server)
