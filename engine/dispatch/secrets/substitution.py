"""Inserts secrets and connections into a request just before it is sent."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Iterable
from contextlib import suppress
from functools import lru_cache, partial
from typing import Final, NamedTuple
from urllib.parse import urlsplit

import msgspec
from msgspec import structs

from engine.core.errors import ChronosError
from engine.dispatch.dispatcher import Request, Unsendable
from engine.dispatch.http.webhook_connection import apply_connection, static_auth_of
from engine.dispatch.secrets.redactor import credentials_of
from engine.model.connection import Connection, connection_of
from engine.model.credentials.hosts import (
    SecretHostRestriction,
    host_port_of,
    host_restriction_error,
)
from engine.model.credentials.references import (
    parse_vault_reference,
    resolve_references,
    resolve_webhook_secrets,
    secrets_in_options,
)
from engine.model.egress import EgressPolicy
from engine.model.jobs.hidden_commands import may_be_ordinary_data
from engine.model.jobs.job import JobSpec
from engine.model.targets import options_of
from engine.model.targets.server import Message, Server, hosts_of


class Secret(NamedTuple):
    """A secret's value, the hosts it may be sent to, and the namespaces that may use it.

    An empty tuple means that there is no restriction.
    """

    value: str
    hosts: tuple[str, ...] = ()
    namespaces: tuple[str, ...] = ()


class SecretPending(Exception):
    """A secret is still being fetched.

    `then` registers a callback. It is called once, in any thread, with the reason why the secret is
    unavailable, or with "" if the caller should try again.
    """

    def __init__(self, name: str, then: Callable[[Callable[[str], None]], None]):
        super().__init__(name)
        self.then = then


OpenSecret = Callable[[str], Secret]
"""Function that returns a secret by `namespace/name`, or by its name in a job's spec.

It never blocks. It raises `ChronosError` if the secret is unavailable, and `SecretPending` if it is
still being fetched.
"""

OpenConnection = Callable[[str], Connection]
"""Function that returns a connection by `namespace/name`, or raises `ChronosError`."""

CloudLogin = Callable[[Connection, Collection[str], EgressPolicy | None], Connection]
"""Function that replaces a connection's `node_identity` and `role` with temporary credentials.

It takes the connection, the namespaces that own or use it, and the hosts that they may call. It
never blocks. It raises `Unsendable` if a namespace may not use the node's identity, and
`SecretPending` while the credentials are being fetched.
"""


_NO_SERVER_REASON: Final = "a job that does not call a known server could send it anywhere"


def no_secrets(name: str) -> Secret:
    """Fail every secret lookup. This is the default for a node without a secret store."""
    raise ChronosError(f"this node has no secret {name}")


def no_connections(name: str) -> Connection:
    """Fail every connection lookup. This is the default for a node without connections."""
    raise ChronosError(f"this node has no connection {name}")


def no_cloud_login(
    _server: Connection, _namespaces: Collection[str], _reach: EgressPolicy | None
) -> Connection:
    """Fail every cloud login. This is the default for a node without cloud credentials."""
    raise Unsendable("this node has no cloud credentials", is_final=True)


def namespaces_using(connection: str, namespace: str) -> set[str]:
    """Return a connection's own namespace and that of its user, which is "" if cluster-wide."""
    return {connection.partition("/")[0], namespace} - {""}


async def renewed(server: Connection) -> Connection:
    """Return an open connection with credentials that are valid now.

    Raises:
        ChronosError: its temporary credentials cannot be renewed.
    """
    return server if server.lease is None else await await_secrets(server.lease.current)


def with_secrets(
    request: Request,
    open_secret: OpenSecret,
    open_connection: OpenConnection = no_connections,
    cloud_login: CloudLogin = no_cloud_login,
) -> tuple[Request, tuple[str, ...]]:
    """Return an HTTP request with its secrets and connection, and the secret values used.

    Raises:
        Unsendable: a secret or the connection is unavailable, or the connection is not for HTTP.
    """
    job, spec = request.job, request.job.spec
    secrets = _secrets_of_job(spec, open_secret)
    values = {name: secret.value for name, secret in secrets.items()}
    bounds = tuple(
        SecretHostRestriction(name, secret.hosts)
        for name, secret in secrets.items()
        if secret.hosts
    )
    written, server = spec.webhook, None
    if name := written.connection:
        server = _open_all((name,), open_connection)[name]
        if server.node_identity or server.role:
            server = cloud_login(server, namespaces_using(name, spec.namespace), request.reach)
        written = apply_connection(written, server)
    webhook = (
        resolve_webhook_secrets(written, spec.namespace, values)
        if values or spec.has_escapes
        else written
    )
    url_parts = _secret_url_parts(written.url, webhook.url) if written.url.startswith("${") else ()
    # Check this here: the sender's error would name the host, which is part of a secret.
    is_moved = bounds and host_port_of(webhook.url) != host_port_of(written.url)
    if is_moved and host_restriction_error(bounds, webhook.url):
        reason = (
            f"a secret in the URL changes it to a host that {bounds[0].secret} is not allowed for"
        )
        raise Unsendable(reason, is_final=True)
    if server is not None and webhook.auth is None:
        webhook = structs.replace(webhook, auth=static_auth_of(server))
    job = structs.replace(job, spec=structs.replace(spec, webhook=webhook))
    request = structs.replace(request, job=job, bounds=bounds, server=server, secrets=values)
    return request, (*values.values(), *credentials_of(server), *url_parts)


def _secret_url_parts(reference: str, url: str) -> tuple[str, ...]:
    """Return the path and query of a URL that is a secret, since results show them separately.

    Raises:
        Unsendable: the secret is not an HTTP URL.
    """
    if host_port_of(url) is None or " " in url or not url.isprintable():
        reason = f"{reference} is not a URL; store one line that begins with http:// or https://"
        raise Unsendable(reason, is_final=True)
    return tuple(part for part in urlsplit(url)[2:4] if part)


def with_server(
    request: Request,
    open_secret: OpenSecret,
    open_connection: OpenConnection,
    cloud_login: CloudLogin = no_cloud_login,
) -> tuple[Request, tuple[str, ...]]:
    """Return a request with its target options and server, and the secret values used.

    Raises:
        Unsendable: a secret or the connection is unavailable, or a secret is not allowed for this
            server.
    """
    spec = request.job.spec
    assert spec.target is not None
    options = options_of(spec.target)
    if request.own:
        options = options.model_copy(update=dict(request.own))
    secrets: dict[str, Secret] = {}
    values: dict[str, str] = {}
    if has_references := bool(spec.secrets) or spec.has_escapes:
        secrets = _secrets_of_job(spec, open_secret)
        values = {name: secret.value for name, secret in secrets.items()}
        if isinstance(options, Server) and _needs_filling(options, request):
            options = options.filled(spec.namespace, values)
    if request.neighbor_secrets:
        values = values | _values_to_redact(request.neighbor_secrets, spec.namespace, open_secret)
    if not isinstance(options, Server) or not options.has_server:
        for name, secret in secrets.items():
            if secret.hosts:
                raise Unsendable(
                    f"the secret {name} is restricted to certain hosts, and {_NO_SERVER_REASON}",
                    is_final=True,
                )
        return structs.replace(request, options=options, secrets=values), (*values.values(),)
    if connection := spec.connection:
        server = _open_all((connection,), open_connection)[connection]
        if server.scheme not in options.PORTS:
            mismatch = f"{server.scheme}://, which does not work with {spec.protocol}"
            raise Unsendable(f"the connection {connection} uses {mismatch}", is_final=True)
        if server.node_identity or server.role:
            namespaces = namespaces_using(connection, spec.namespace)
            server = cloud_login(server, namespaces, request.reach)
    elif has_references:
        server = _filled_server(options.url, spec.namespace, tuple(values.items()))
    else:
        server = connection_of(options.url)
    if secrets or request.reach:
        _check_hosts(server, secrets, request.reach)
    request = structs.replace(request, options=options, secrets=values, server=server)
    return request, (*values.values(), *credentials_of(server))


def _values_to_redact(names: set[str], namespace: str, open_secret: OpenSecret) -> dict[str, str]:
    """Return the values of other steps' secrets. One that is unavailable does not stop this step.

    Raises:
        SecretPending: one is being fetched. If that fails, it is removed from `names`.
    """
    values = {}
    for name in sorted(names):
        try:
            secret = open_secret(name)
        except SecretPending as pending:
            raise SecretPending(name, partial(_after_fetch, pending, name, names)) from None
        except ChronosError:
            continue
        is_for_commands = not secret.hosts and namespace in (secret.namespaces or (namespace,))
        if is_for_commands and not may_be_ordinary_data(secret.value):
            values[name] = secret.value
    return values


def _after_fetch(
    pending: SecretPending, name: str, names: set[str], resume: Callable[[str], None]
) -> None:
    def fetched(failure: str) -> None:
        if failure:
            names.discard(name)
        resume("")

    pending.then(fetched)


def _check_hosts(
    server: Connection, secrets: dict[str, Secret], reach: EgressPolicy | None
) -> None:
    """Raise `Unsendable` if a secret or the egress policy does not allow a host of the server."""
    bounds = [
        SecretHostRestriction(name, secret.hosts)
        for name, secret in secrets.items()
        if secret.hosts
    ]
    for address in hosts_of(server) if bounds or reach else ():
        if reach is not None and (reason := reach.refusal(*address)):
            raise Unsendable(reason, is_final=True)
        if reason := host_restriction_error(bounds, f"http://{address}/"):
            raise Unsendable(reason, is_final=True)


def _needs_filling(options: Server, request: Request) -> bool:
    """Return whether `options.filled` might change anything.

    It is slow, and most messages only refer to a secret in their server's URL, which it skips.
    """
    target = request.job.spec.target
    if target is None or request.own or type(options).filled is not Message.filled:
        return True
    return b"$" in msgspec.json.encode({**target.options, "url": ""})


@lru_cache(maxsize=1024)
def _filled_server(url: str, namespace: str, secrets: tuple[tuple[str, str], ...]) -> Connection:
    """Return the connection of a URL, with secrets in its credentials. Many jobs share one."""
    values = dict(secrets)
    return connection_of(url).filled(lambda text: resolve_references(text, namespace, values))


def resolve_vault_credentials(server: Connection, name: str, open_secret: OpenSecret) -> Connection:
    """Replace the vault references in a connection's credentials with their values.

    Args:
        server: the connection as it is stored.
        name: the connection's name, as `namespace/name`.
        open_secret: returns a secret by name.

    Raises:
        SecretPending: a secret is still being fetched from a vault.
        ChronosError: the secret does not exist, or is not allowed for this namespace or server.
    """
    written = {
        "username": server.username,
        "password": server.password,
        "private_key": server.private_key,
        "session_token": server.session_token,
    }
    if "${secret:" not in "".join(written.values()):
        return server
    namespace, values = name.partition("/")[0], {}
    for secret in filter(parse_vault_reference, secrets_in_options(written, namespace)):
        entry = open_secret(secret)
        if namespace not in (entry.namespaces or (namespace,)):
            raise ChronosError(
                f"the secret {secret} may not be used by connections in the namespace {namespace}"
            )
        for address in hosts_of(server) if entry.hosts else ():
            if reason := host_restriction_error(
                [SecretHostRestriction(secret, entry.hosts)], f"http://{address}/"
            ):
                raise ChronosError(reason)
        values[secret] = entry.value
    opened = server.filled(lambda text: resolve_references(text, namespace, values))
    return opened._replace(vaulted=tuple(values.items()))


async def await_secrets[T](open_one: Callable[[], T]) -> T:
    """Call a function that reads secrets, retrying until none is still being fetched.

    Return its result. Its other exceptions propagate.
    """
    while True:
        try:
            return open_one()
        except SecretPending as awaited:
            finished = _fetch_finished(awaited)
        if reason := await finished:
            raise ChronosError(reason)


def _fetch_finished(awaited: SecretPending) -> asyncio.Future[str]:
    loop = asyncio.get_running_loop()
    finished: asyncio.Future[str] = loop.create_future()

    def note(reason: str) -> None:
        if not finished.done():  # the waiter may have been cancelled
            finished.set_result(reason)

    def hear(fault: str) -> None:
        with suppress(RuntimeError):  # the node has stopped in the meantime
            loop.call_soon_threadsafe(note, fault)

    awaited.then(hear)
    return finished


def _secrets_of_job(spec: JobSpec, open_secret: OpenSecret) -> dict[str, Secret]:
    """Return the secrets that a job refers to, starting all missing fetches at once."""
    awaited: list[SecretPending] = []

    def opened(name: str) -> Secret:
        try:
            return open_secret(name)
        except SecretPending as pending:
            awaited.append(pending)
            return Secret("")

    secrets = _open_all(spec.secrets, opened)
    if awaited:
        raise awaited[0]
    for name, secret in secrets.items():
        if spec.namespace not in (secret.namespaces or (spec.namespace,)):
            reason = f"{name} is not for jobs of the namespace {spec.namespace}"
            raise Unsendable(reason, is_final=True)
    return secrets


def _open_all[T](names: Iterable[str], open_one: Callable[[str], T]) -> dict[str, T]:
    try:
        return {name: open_one(name) for name in names}
    except ChronosError as error:
        raise Unsendable(str(error)) from error
