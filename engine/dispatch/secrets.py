"""Secrets and connections at the last moment: put into a request when it is sent."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Final, NamedTuple, TypeVar

from msgspec import structs

from engine.core.errors import ChronosError
from engine.dispatch.dispatcher import Request, Unsendable
from engine.dispatch.redactor import credentials_of
from engine.dispatch.through import auth_of, through
from engine.model.connection import Connection, connection_of
from engine.model.hosts import Bound, place_of, withheld
from engine.model.job import JobSpec
from engine.model.references import filled, in_vault, named_in_options, with_values
from engine.model.targets import options_of
from engine.model.targets.server import Server, hosts_of


class Secret(NamedTuple):
    """A value, the hosts that it may be sent to, and whose jobs may have it: all where none is."""

    value: str
    hosts: tuple[str, ...] = ()
    namespaces: tuple[str, ...] = ()


class Awaited(Exception):
    """A secret is on its way.

    `then` takes whoever waits for it: they are called once, in any thread, with the reason why
    there is none, or with "" where it is worth asking again.
    """

    def __init__(self, name: str, then: Callable[[Callable[[str], None]], None]):
        super().__init__(name)
        self.then = then


OpenSecret = Callable[[str], Secret]
"""Gives a secret by `namespace/name`, or as a job's spec has it; never blocks.

A `ChronosError` says why there is none, `Awaited` that it may be there soon.
"""

OpenConnection = Callable[[str], Connection]
"""Gives a connection by `namespace/name`; a `ChronosError` says why there is none."""

T = TypeVar("T")

_ANYWHERE: Final = "whatever is no call of a server may send it anywhere"


def no_secrets(name: str) -> Secret:
    """Where nobody keeps any."""
    raise ChronosError(f"this node has no secret {name}")


def no_connections(name: str) -> Connection:
    """Where nobody knows any."""
    raise ChronosError(f"this node has no connection {name}")


def with_secrets(
    request: Request, open_secret: OpenSecret, open_connection: OpenConnection = no_connections
) -> tuple[Request, tuple[str, ...]]:
    """The request with the secrets and the connection that its job names, and their values.

    Raises:
        Unsendable: one is not to be had, or the connection is none of HTTP.
    """
    job, spec = request.job, request.job.spec
    found = _secrets_of_job(spec, open_secret)
    values = {name: secret.value for name, secret in found.items()}
    bounds = tuple(Bound(name, secret.hosts) for name, secret in found.items() if secret.hosts)
    written, server = spec.webhook, None
    if name := written.connection:
        server = _opened((name,), open_connection)[name]
        written = through(written, server)
    webhook = filled(written, spec.namespace, values) if values or spec.has_escapes else written
    # Here, as who sends it names the host, and this one is part of a secret.
    is_moved = bounds and place_of(webhook.url) != place_of(written.url)
    if is_moved and withheld(bounds, webhook.url):
        reason = f"a secret in its URL leads to another host than {bounds[0].secret} is for"
        raise Unsendable(reason, is_final=True)
    if server is not None and webhook.auth is None:
        webhook = structs.replace(webhook, auth=auth_of(server))
    job = structs.replace(job, spec=structs.replace(spec, webhook=webhook))
    request = structs.replace(request, job=job, bounds=bounds, server=server)
    return request, (*values.values(), *credentials_of(server))


def with_server(
    request: Request, open_secret: OpenSecret, open_connection: OpenConnection
) -> tuple[Request, tuple[str, ...]]:
    """The request with the options of its target and their server, and the secrets in them.

    Raises:
        Unsendable: a secret or the connection is not to be had, or a secret is not for this server.
    """
    spec = request.job.spec
    assert spec.target is not None
    options = options_of(spec.target)
    if request.own:
        options = options.model_copy(update=dict(request.own))
    found = _secrets_of_job(spec, open_secret)
    values = {name: secret.value for name, secret in found.items()}
    if isinstance(options, Server) and (values or spec.has_escapes):
        options = options.filled(spec.namespace, values)
    request = structs.replace(request, options=options, secrets=values)
    if not isinstance(options, Server) or not options.has_server:
        for name, secret in found.items():
            if secret.hosts:
                raise Unsendable(f"{name} is for some hosts only, and {_ANYWHERE}", is_final=True)
        return request, (*values.values(),)
    if spec.connection:
        server = _opened((spec.connection,), open_connection)[spec.connection]
        if server.scheme not in options.PORTS:
            meant = f"{server.scheme}://, which is not for {spec.protocol}"
            raise Unsendable(f"the connection {spec.connection} is {meant}", is_final=True)
    else:
        server = connection_of(options.url)
        if values or spec.has_escapes:
            server = server.filled(lambda text: with_values(text, spec.namespace, values))
    bounds = [Bound(name, secret.hosts) for name, secret in found.items() if secret.hosts]
    reach = request.reach
    for place in hosts_of(server) if bounds or reach else ():
        if reach is not None and (reason := reach.refusal(*place)):
            raise Unsendable(reason, is_final=True)
        if reason := withheld(bounds, f"http://{place}/"):
            raise Unsendable(reason, is_final=True)
    return structs.replace(request, server=server), (*values.values(), *credentials_of(server))


def from_vaults(server: Connection, name: str, open_secret: OpenSecret) -> Connection:
    """A connection with what vaults have in place of the names in its credentials.

    Args:
        server: as it is kept.
        name: of it, as `namespace/name`.
        open_secret: gives what is named.

    Raises:
        Awaited: a vault is being asked.
        ChronosError: there is no such secret, or it is not for this namespace, or this server.
    """
    written = {
        "username": server.username,
        "password": server.password,
        "private_key": server.private_key,
    }
    if "${secret:" not in "".join(written.values()):
        return server
    namespace, values = name.partition("/")[0], {}
    for secret in filter(in_vault, named_in_options(written, namespace)):
        found = open_secret(secret)
        if namespace not in (found.namespaces or (namespace,)):
            raise ChronosError(f"{secret} is not for connections of the namespace {namespace}")
        for place in hosts_of(server) if found.hosts else ():
            if reason := withheld([Bound(secret, found.hosts)], f"http://{place}/"):
                raise ChronosError(reason)
        values[secret] = found.value
    opened = server.filled(lambda text: with_values(text, namespace, values))
    return opened._replace(vaulted=tuple(values.items()))


async def settled(open_one: Callable[[], T]) -> T:
    """What a function gives that opens secrets, once they are there; raises what it raises."""
    while True:
        try:
            return open_one()
        except Awaited as awaited:
            told = _told(awaited)
        if fault := await told:
            raise ChronosError(fault)


def _told(awaited: Awaited) -> asyncio.Future[str]:
    loop = asyncio.get_running_loop()
    told: asyncio.Future[str] = loop.create_future()

    def note(fault: str) -> None:
        if not told.done():  # nobody may wait any more
            told.set_result(fault)

    def hear(fault: str) -> None:
        with suppress(RuntimeError):  # the node has stopped meanwhile
            loop.call_soon_threadsafe(note, fault)

    awaited.then(hear)
    return told


def _secrets_of_job(spec: JobSpec, open_secret: OpenSecret) -> dict[str, Secret]:
    """The secrets that a job names; those that are not there yet are all asked for at once."""
    awaited: list[Awaited] = []

    def opened(name: str) -> Secret:
        try:
            return open_secret(name)
        except Awaited as one:
            awaited.append(one)
            return Secret("")

    found = _opened(spec.secrets, opened)
    if awaited:
        raise awaited[0]
    for name, secret in found.items():
        if spec.namespace not in (secret.namespaces or (spec.namespace,)):
            reason = f"{name} is not for jobs of the namespace {spec.namespace}"
            raise Unsendable(reason, is_final=True)
    return found


def _opened(names: Iterable[str], open_one: Callable[[str], T]) -> dict[str, T]:
    try:
        return {name: open_one(name) for name in names}
    except ChronosError as error:
        raise Unsendable(str(error)) from error
