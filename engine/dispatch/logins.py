"""Attempts that need a token: they wait for it, and have another where a server refuses it."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

import msgspec
from msgspec import structs

from engine.core.clock import Clock
from engine.core.ids import ExecutionId, Instant
from engine.dispatch.asking import remaining
from engine.dispatch.deadlines import Deadlines
from engine.dispatch.dispatcher import Ended, MaySend, Request, Unsendable, result_of
from engine.dispatch.reactor import Reactor
from engine.dispatch.redactor import redact_result
from engine.dispatch.redirects import joined
from engine.dispatch.tokens import Ask, Tokens, Wanted
from engine.model.execution import AttemptOutcome, AttemptResult
from engine.model.job import WebhookAuth

BY_TOKEN: Final = frozenset({"oauth2", "google", "azure"})
"""Credentials that are not sent themselves."""
REFUSED: Final = 401

Key = tuple[ExecutionId, int]


class _Login(msgspec.Struct, eq=False):
    """An attempt that waits for its token, or was sent with it.

    `first` is what came of it by a token that was refused.
    """

    request: Request
    wanted: Wanted
    begun_us: int
    started_us: Instant
    token: str = ""
    slot: int = 0
    first: AttemptResult | None = None


class Logins:
    """See the module; used in the reactor's thread.

    Args:
        ask: gets a token.
        may_send: asked again before an attempt is sent that had to wait.
        carry: sends an attempt with its token.
    """

    def __init__(
        self,
        reactor: Reactor,
        clock: Clock,
        ask: Ask,
        may_send: MaySend,
        carry: Callable[[Request], None],
    ):
        self._reactor = reactor
        self._clock = clock
        self._tokens = Tokens(reactor.order, clock, ask)
        self._may_send = may_send
        self._carry = carry
        self._deadlines: Deadlines[_Login] = Deadlines(reactor, clock, self._due)
        self._waiting: dict[Key, _Login] = {}
        self._sent: dict[Key, _Login] = {}
        self._ended: list[AttemptResult] = []

    @staticmethod
    def needs_token(request: Request) -> bool:
        """Whether an attempt is sent by `send`."""
        server = request.server
        has_own = request.job.spec.webhook.auth is not None
        return server is not None and server.auth in BY_TOKEN and not has_own

    @property
    def is_idle(self) -> bool:
        """Whether none was sent, or ended, since it was asked last."""
        return not self._sent and not self._ended

    def send(self, request: Request, first: AttemptResult | None = None) -> None:
        """Send with a token that is there, or once there is one.

        Raises:
            Unsendable: as whoever carries it says.
        """
        assert request.server is not None
        wanted, now_us = (request.server, request.reach), self._clock.monotonic_us()
        login = _Login(request, wanted, now_us, self._reactor.wall_us(now_us), first=first)
        if token := self._tokens.known(wanted):
            self._start(login, token)
            return
        self._waiting[_key(request)] = login
        self._await(login, now_us)
        self._tokens.find(wanted, partial(self._found, login))

    def collect(self) -> list[AttemptResult]:
        """What has ended without being sent."""
        ended, self._ended = self._ended, []
        return ended

    def take(self, ended: AttemptResult | Ended) -> AttemptResult | Ended | None:
        """The same without its token; None where it is sent once more, by another one."""
        login = self._sent.pop((ended.execution_id, ended.attempt), None)
        if login is None:
            return ended
        result = redact_result(result_of(ended), (login.token,))
        if login.first is not None:
            return joined(login.first, result)
        is_refused = result.status_code == REFUSED and result.outcome is AttemptOutcome.FAILED
        if not is_refused or not self._may_send():
            return result
        self._tokens.refuse(login.wanted, login.token)
        spent_us = result.finished_us - result.started_us
        try:
            self.send(remaining(login.request, spent_us), result)
        except Unsendable:
            return result
        return None

    def abort(self, request: Request) -> None:
        """Forget an attempt."""
        self._sent.pop(_key(request), None)
        if (login := self._waiting.pop(_key(request), None)) is not None:
            self._deadlines.remove(login, login.slot)

    def close(self) -> None:
        """Forget all of them."""
        self._waiting.clear()
        self._tokens.close()

    def _start(self, login: _Login, token: str) -> None:
        request, key = login.request, _key(login.request)
        login.token = token
        spec = request.job.spec
        auth = WebhookAuth(type="bearer", token=token)
        spec = structs.replace(spec, webhook=structs.replace(spec.webhook, auth=auth))
        self._carry(structs.replace(request, job=structs.replace(request.job, spec=spec)))
        self._sent[key] = login

    def _found(self, login: _Login, token: str, fault: str) -> None:
        if self._waiting.get(_key(login.request)) is not login:
            return  # over while it waited
        self._forget(login)
        if not token:
            self._end(login, f"not logged in: {fault}")
        elif not self._may_send():  # the next leader sends it
            self._end(login, "leadership was in doubt once there was a token: not sent")
        else:
            spent_us = self._clock.monotonic_us() - login.begun_us
            login.request = remaining(login.request, spent_us)
            try:
                self._start(login, token)
            except Unsendable as error:
                self._end(login, f"the request cannot be sent: {error}", is_final=error.is_final)

    def _await(self, login: _Login, now_us: int) -> None:
        at_us = login.begun_us + login.request.job.spec.timeout_us
        login.slot = self._deadlines.add(login, now_us, at_us)

    def _due(self, login: _Login) -> None:
        now_us = self._clock.monotonic_us()
        waited_us = now_us - login.begun_us
        if waited_us < login.request.job.spec.timeout_us:
            self._await(login, now_us)
            return
        self._forget(login)
        reason = f"not logged in within {waited_us / 1e6:.1f} s"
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
        """End an attempt that was not sent, or not again."""
        self._reactor.wake()  # nothing else would have it collected
        if login.first is not None:
            said = f"{login.first.error}; then {reason}"
            self._ended.append(structs.replace(login.first, error=said))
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
