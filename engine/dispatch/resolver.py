"""What a job only names: put into an attempt when it is sent, and taken out of its report."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final

from msgspec import UNSET, structs

from engine.dispatch.dispatcher import Unsendable
from engine.dispatch.later import Callbacks, NoCallbacks, sealed, with_callback
from engine.dispatch.redactor import redact_result
from engine.dispatch.secrets import (
    OpenConnection,
    OpenSecret,
    no_connections,
    no_secrets,
    with_secrets,
    with_server,
)
from engine.dispatch.waiting import Taken
from engine.model.execution import AttemptOutcome, AttemptResult
from engine.model.job import Job
from engine.model.reach import Reach, reach_through

NO_CALLBACKS: Final = NoCallbacks()
REFUSED: Final = (401, 403)
"""What a target says that does not take a secret."""


class Resolver:
    """See the module; used in the worker's thread.

    Args:
        open_secret: gives the secrets that jobs name.
        open_connection: gives the connections that jobs name.
        reach_of: what the jobs of a namespace may call; None where that is anything.
        barred: why nothing of a job may be sent from here; empty where it may.
        callbacks: lets targets report that work on after their answer.
        doubt: told by which secrets, and which values of them, a target let nobody in; says whether
            another try may have other ones.
    """

    def __init__(
        self,
        *,
        open_secret: OpenSecret = no_secrets,
        open_connection: OpenConnection = no_connections,
        reach_of: Callable[[str], Reach | None] = lambda _: None,
        barred: Callable[[Job], str] = lambda _: "",
        callbacks: Callbacks = NO_CALLBACKS,
        doubt: Callable[[Mapping[str, str]], bool] = lambda _: False,
    ):
        self._open_secret = open_secret
        self._open_connection = open_connection
        self._reach_of = reach_of
        self._barred = barred
        self._callbacks = callbacks
        self._doubt = doubt

    def resolve(self, taken: Taken) -> None:
        """Complete the request of an attempt, and note which secrets are in it.

        Raises:
            Awaited: a secret is on its way.
            Unsendable: something is not to be had, or not for this target.
        """
        spec = taken.request.job.spec
        if reason := self._barred(taken.request.job):
            raise Unsendable(reason, is_final=True)
        if spec.target is None and not spec.webhook.connection:
            reach = self._reach_of(spec.namespace)
        else:
            reach = reach_through(self._reach_of, spec.namespace, spec.connection)
        if reach is not None:
            taken.request = structs.replace(taken.request, reach=reach)
        if spec.target is not None:
            taken.request, taken.secrets = with_server(
                taken.request, self._open_secret, self._open_connection
            )
        elif spec.secrets or spec.webhook.connection or spec.has_escapes:
            taken.request, taken.secrets = with_secrets(
                taken.request, self._open_secret, self._open_connection
            )
        if spec.webhook.accepted is not None:
            taken.request, secret = with_callback(taken.request, self._callbacks)
            taken.secrets = (*taken.secrets, secret)

    def shown(self, taken: Taken, result: AttemptResult) -> AttemptResult:
        """A result without secrets, which says whether another try may have other ones."""
        # Only a success needs its output. It is dropped here, after plugins have set the outcome.
        if result.output and (result.outcome is not AttemptOutcome.SUCCESS or result.lease):
            result = structs.replace(result, output=UNSET)
        result = redact_result(result, taken.secrets)
        if result.lease is not UNSET:
            return sealed(result, self._callbacks)
        if taken.secrets and result.status_code in REFUSED:
            request = taken.request
            sent = dict(zip(request.job.spec.secrets, taken.secrets, strict=False))
            if request.server is not None:
                sent |= dict(request.server.vaulted)
            if self._doubt(sent):
                return structs.replace(result, retry_after_us=result.retry_after_us or 0)
        return result
