"""Obtains bearer tokens for attempts, and retries once with a new token after a 401."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

import msgspec
from msgspec import structs

from engine.core.clock import Clock
from engine.core.ids import ExecutionId, Instant
from engine.dispatch.credentials.tokens import TokenCache, TokenFetcher, Wanted
from engine.dispatch.deadlines import Deadlines
from engine.dispatch.dispatcher import Ended, MaySend, Request, Unsendable, result_of
from engine.dispatch.http.redirects import merge_redirected_results
from engine.dispatch.http.status_check import with_remaining_timeout
from engine.dispatch.reactor import Reactor
from engine.dispatch.secrets.redactor import redact_result
from engine.dispatch.timeout_text import within_timeout
from engine.model.jobs.job import WebhookAuth
from engine.model.runs.execution import AttemptOutcome, AttemptResult

TOKEN_AUTH_TYPES: Final = frozenset({"oauth2", "google", "azure"})
"""Authentication types whose credentials are exchanged for a token, not sent directly."""
UNAUTHORIZED: Final = 401

Key = tuple[ExecutionId, int]


class _Login(msgspec.Struct, eq=False):
    """An attempt that is waiting for a token or has been sent with one.

    `first` is the result of an earlier try whose token was rejected.
    """

    request: Request
    wanted: Wanted
    begun_us: int
    started_us: Instant
    token: str = ""
    slot: int = 0
    first: AttemptResult | None = None


class Logins:
    """Sends attempts that need a bearer token. Use it only in the reactor's thread.

    Args:
        fetch: fetches a token.
        may_send: confirms leadership again before sending an attempt that had to wait.
        carry: sends an attempt that has its token.
    """

    def __init__(
        self,
        reactor: Reactor,
        clock: Clock,
        fetch: TokenFetcher,
        may_send: MaySend,
        carry: Callable[[Request], None],
    ):
        self._reactor = reactor
        self._clock = clock
        self._tokens = TokenCache(reactor.order, clock, fetch)
        self._may_send = may_send
        self._send_request = carry
        self._deadlines: Deadlines[_Login] = Deadlines(reactor, clock, self._on_deadline)
        self._waiting: dict[Key, _Login] = {}
        self._sent: dict[Key, _Login] = {}
        self._ended: list[AttemptResult] = []

    @staticmethod
    def needs_token(request: Request) -> bool:
        """Return whether an attempt needs a bearer token, and so must be sent through `send`."""
        server = request.server
        has_own = request.job.spec.webhook.auth is not None
        return server is not None and server.auth in TOKEN_AUTH_TYPES and not has_own

    @property
    def is_idle(self) -> bool:
        """Whether there are no attempts in flight and no results waiting to be collected."""
        return not self._sent and not self._ended

    def send(self, request: Request, first: AttemptResult | None = None) -> None:
        """Send an attempt with a cached token, or as soon as a token has been fetched.

        Raises:
            Unsendable: the transport cannot send the request.
        """
        assert request.server is not None
        token_key, now_us = (request.server, request.reach), self._clock.monotonic_us()
        login = _Login(request, token_key, now_us, self._reactor.wall_us(now_us), first=first)
        if token := self._tokens.cached_token(token_key):
            self._start(login, token)
            return
        self._waiting[_key(request)] = login
        self._set_deadline(login, now_us)
        self._tokens.find(token_key, partial(self._on_token, login))

    def collect(self) -> list[AttemptResult]:
        """Return the results of the attempts that needed a bearer token and ended unsent."""
        ended, self._ended = self._ended, []
        return ended

    def handle_result(self, ended: AttemptResult | Ended) -> AttemptResult | Ended | None:
        """Return an attempt's result with its bearer token redacted.

        Return None if the attempt is retried with a new token.
        """
        login = self._sent.pop((ended.execution_id, ended.attempt), None)
        if login is None:
            return ended
        result = redact_result(result_of(ended), (login.token,))
        if login.first is not None:
            return merge_redirected_results(login.first, result)
        is_refused = result.status_code == UNAUTHORIZED and result.outcome is AttemptOutcome.FAILED
        if not is_refused or not self._may_send():
            return result
        self._tokens.refuse(login.wanted, login.token)
        spent_us = result.finished_us - result.started_us
        try:
            self.send(with_remaining_timeout(login.request, spent_us), result)
        except Unsendable:
            return result
        return None

    def abort(self, request: Request) -> None:
        """Discard an attempt that is waiting for a token or in flight."""
        self._sent.pop(_key(request), None)
        if (login := self._waiting.pop(_key(request), None)) is not None:
            self._deadlines.remove(login, login.slot)

    def close(self) -> None:
        """Discard all waiting attempts and stop fetching tokens."""
        self._waiting.clear()
        self._tokens.close()

    def _start(self, login: _Login, token: str) -> None:
        request, key = login.request, _key(login.request)
        login.token = token
        spec = request.job.spec
        auth = WebhookAuth(type="bearer", token=token)
        spec = structs.replace(spec, webhook=structs.replace(spec.webhook, auth=auth))
        self._send_request(structs.replace(request, job=structs.replace(request.job, spec=spec)))
        self._sent[key] = login

    def _on_token(self, login: _Login, token: str, token_error: str) -> None:
        if self._waiting.get(_key(login.request)) is not login:
            return  # the attempt ended while it waited
        self._forget(login)
        if not token:
            self._end(login, f"not logged in: {token_error}")
        elif not self._may_send():  # the next leader sends it
            self._end(login, "leadership was in doubt once there was a token: not sent")
        else:
            spent_us = self._clock.monotonic_us() - login.begun_us
            login.request = with_remaining_timeout(login.request, spent_us)
            try:
                self._start(login, token)
            except Unsendable as error:
                self._end(login, f"the request cannot be sent: {error}", is_final=error.is_final)

    def _set_deadline(self, login: _Login, now_us: int) -> None:
        at_us = login.begun_us + login.request.job.spec.timeout_us
        login.slot = self._deadlines.add(login, now_us, at_us)

    def _on_deadline(self, login: _Login) -> None:
        now_us = self._clock.monotonic_us()
        waited_us = now_us - login.begun_us
        if waited_us < login.request.job.spec.timeout_us:
            self._set_deadline(login, now_us)
            return
        self._forget(login)
        reason = f"not logged in {within_timeout(login.request.job.spec.timeout_us)}"
        self._end(login, reason, AttemptOutcome.TIMEOUT)

    def _forget(self, login: _Login) -> None:
        del self._waiting[_key(login.request)]
        self._deadlines.remove(login, login.slot)

    def _end(
        self,
        login: _Login,
        reason: str,
        outcome: AttemptOutcome = AttemptOutcome.FAILED,
        *,
        is_final: bool = False,
    ) -> None:
        """Finish an attempt that could not be sent, or could not be resent with a new token."""
        self._reactor.wake()  # nothing else would trigger collecting the result
        if login.first is not None:
            message = f"{login.first.error}; then {reason}"
            self._ended.append(structs.replace(login.first, error=message))
            return
        execution = login.request.execution
        result = AttemptResult(
            execution_id=execution.id,
            attempt=execution.attempt,
            outcome=outcome,
            started_us=login.started_us,
            finished_us=login.started_us + self._clock.monotonic_us() - login.begun_us,
            error=reason,
            reached=False,
            retry_after_us=None if is_final else 0,
        )
        self._ended.append(result)


def _key(request: Request) -> Key:
    return request.execution.id, request.execution.attempt
