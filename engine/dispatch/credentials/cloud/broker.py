"""Decides who may use the node's cloud identity, and caches temporary cloud credentials.

Every connection and vault that needs a vendor's library gets its credentials here. See
`docs/security/cloud-credentials.md`.
"""

from __future__ import annotations

import logging
import re
import threading
from collections.abc import Callable, Collection
from concurrent.futures import Future
from contextlib import closing
from dataclasses import dataclass, field
from functools import partial
from typing import Final

import msgspec

from engine.core.clock import SECOND_US, Clock
from engine.core.extras import install_advice
from engine.core.supervisor import supervised_thread
from engine.dispatch.credentials.cloud import aws, azure, google
from engine.dispatch.credentials.cloud.issued import IssuedCredentials
from engine.dispatch.credentials.grants import DEFAULT_TOKEN_LIFETIME_S, NoToken, Token
from engine.dispatch.credentials.tokens import TokenCache, Wanted
from engine.dispatch.dispatcher import Unsendable
from engine.dispatch.http.curl_network import CurlNetwork
from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.secrets.redactor import credentials_of, redact
from engine.dispatch.secrets.substitution import SecretPending
from engine.model.connection import Connection
from engine.model.credentials.node_identity import NodeIdentityPolicy
from engine.model.credentials.redaction import HIDDEN
from engine.model.egress import EgressPolicy

FETCH_TIMEOUT_S: Final = 45.0
CACHED_S_MIN: Final = 5.0
"""The shortest time for which credentials are cached, so that waiting attempts can use them."""
ERROR_CHARS_MAX: Final = 500
_TOKEN_LIKE: Final = re.compile(r"[\w+/=.~-]{40,}")
"""Text in a library's error that may be a credential whose value the node does not know."""
_LIBRARY_LOGGERS: Final = ("botocore", "google.auth", "google.oauth2", "azure", "msal")


class CredentialBroker:
    """Exchanges a connection's role, or the node's identity, for temporary credentials.

    Its methods may be called from any thread and never block.

    Args:
        identity: the restrictions on the node's identity.
        settings: the node's proxies and certificate authorities.
        clock: this node's clock.
    """

    def __init__(self, identity: NodeIdentityPolicy, settings: HttpSettings, clock: Clock):
        self._identity = identity
        self._settings = settings
        self._clock = clock
        self._lock = threading.RLock()
        self._cache = TokenCache(self._locked, clock, self._fetch)
        for name in _LIBRARY_LOGGERS:  # their debug logs contain credentials
            logging.getLogger(name).setLevel(logging.WARNING)

    def check_node_identity(self, namespaces: Collection[str]) -> None:
        """Raise `Unsendable` unless all of these namespaces may use the node's identity."""
        if reason := self._identity.refusal(namespaces):
            raise Unsendable(reason, is_final=True)

    def log_in(
        self, server: Connection, namespaces: Collection[str], reach: EgressPolicy | None
    ) -> Connection:
        """Return a connection with temporary credentials. Implements `CloudLogin`."""
        if server.node_identity:
            self.check_node_identity(namespaces)
        return self._current((server, reach))

    def close(self) -> None:
        """Stop the threads that fetch credentials."""
        with self._lock:
            self._cache.close()

    def _locked(self, action: Callable[[], None]) -> None:
        with self._lock:
            action()

    def _current(self, key: Wanted) -> Connection:
        with self._lock:
            text = self._cache.cached_token(key)
        server = key[0]
        if not text:
            raise SecretPending(f"{server.auth} credentials", partial(self._wait, key))
        issued = msgspec.json.decode(text, type=IssuedCredentials)
        return server._replace(
            auth="aws" if server.auth == "aws" else "bearer",
            username=issued.key_id,
            password=issued.secret,
            session_token=issued.session_token,
            node_identity=False,
            role="",
            lease=_Lease(self, key, text),
        )

    def _wait(self, key: Wanted, callback: Callable[[str], None]) -> None:
        with self._lock:
            if not self._cache.cached_token(key):
                self._cache.find(key, lambda _, error: callback(error))
                return
        callback("")

    def _discard(self, key: Wanted, text: str) -> None:
        with self._lock:
            self._cache.refuse(key, text)

    def _fetch(self, server: Connection, reach: EgressPolicy | None) -> Token:
        """Obtain credentials, and return them in the form that the cache stores. Blocks."""
        future: Future[IssuedCredentials] = Future()

        def call_library() -> None:
            try:
                future.set_result(self._issue(server, reach))
            except Exception as error:
                future.set_exception(NoToken(_describe_failure(server, error)))

        # In its own thread, because a library may wait for a program that has no timeout.
        supervised_thread("cloud credentials", call_library).start()
        try:
            issued = future.result(FETCH_TIMEOUT_S)
        except TimeoutError:
            raise NoToken(
                f"could not get {server.auth} credentials within {FETCH_TIMEOUT_S:.0f} s"
            ) from None
        cached_s = DEFAULT_TOKEN_LIFETIME_S
        if issued.expires_us is not None:
            remaining_s = (issued.expires_us - self._clock.now_us()) / SECOND_US
            if remaining_s <= 0:
                raise NoToken(f"the {server.auth} credentials have expired; check the node's clock")
            # Half of their lifetime is left for work that cannot renew them, such as an upload.
            cached_s = max(remaining_s / 2, CACHED_S_MIN)
        return Token(msgspec.json.encode(issued).decode(), cached_s)

    def _issue(self, server: Connection, reach: EgressPolicy | None) -> IssuedCredentials:
        if server.auth == "google":
            return google.node_token(server)
        if server.auth == "azure":
            return azure.node_token(server)
        keys = aws.node_keys() if server.node_identity else aws.keys_of(server)
        if not server.role:
            return keys
        with closing(CurlNetwork(self._settings, self._clock)) as network:
            send = partial(network.request, reach=reach, timeout_s=aws.TIMEOUT_S, server=server)
            return aws.assume_role(server, keys, send)


@dataclass(frozen=True, slots=True)
class _Lease:
    """Implements `CredentialLease` for one set of cached credentials."""

    broker: CredentialBroker
    key: Wanted = field(repr=False)
    text: str = field(repr=False)

    def current(self) -> Connection:
        return self.broker._current(self.key)

    def discard(self) -> None:
        self.broker._discard(self.key, self.text)


def _describe_failure(server: Connection, error: Exception) -> str:
    """Return why a library gave no credentials, without anything that may be one."""
    if isinstance(error, ImportError):
        reason = f"the extra {server.auth} is not installed here; {install_advice(server.auth)}"
    else:
        reason = redact(str(error), credentials_of(server)) or type(error).__name__
        reason = " ".join(_TOKEN_LIKE.sub(HIDDEN, reason).split())[:ERROR_CHARS_MAX]
    return f"could not get {server.auth} credentials: {reason}"
