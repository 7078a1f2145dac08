"""Resolves a job's secrets and connections at send time, and redacts them from results."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final

from msgspec import UNSET, structs

from engine.dispatch.dispatcher import Request, Unsendable
from engine.dispatch.fair_queue import QueuedAttempt
from engine.dispatch.http.async_targets import (
    Callbacks,
    NoCallbacks,
    seal_status_url,
    with_callback,
)
from engine.dispatch.secrets.redactor import redact_result
from engine.dispatch.secrets.substitution import (
    CloudLogin,
    OpenConnection,
    OpenSecret,
    no_cloud_login,
    no_connections,
    no_secrets,
    with_secrets,
    with_server,
)
from engine.model.egress import EgressPolicy, combined_egress_policy
from engine.model.jobs.job import Job, JobSpec
from engine.model.runs.execution import AttemptOutcome, AttemptResult

NO_CALLBACKS: Final = NoCallbacks()
UNAUTHORIZED: Final = 401
AUTH_FAILURE_CODES: Final = (UNAUTHORIZED, 403)
"""HTTP status codes with which a target rejects credentials."""


class Resolver:
    """Adds secrets and connections to requests, and redacts them from results.

    It is used only in the dispatch worker's thread.

    Args:
        open_secret: returns a secret that a job refers to.
        open_connection: returns a connection that a job refers to.
        cloud_login: gives a connection its temporary cloud credentials.
        reach_of: returns the hosts that a namespace's jobs may call, or None if unrestricted.
        residency_violation: returns why this node must not send a job, or an empty string if it
            may.
        machine_refusal: returns why a job's command may not run on a node, or an empty string.
        callbacks: lets targets that keep working after they respond report their result later.
        report_rejection: called with the names and values of secrets that a target rejected.
            Returns whether a retry might get different values.
        protect_result: removes a run's own sensitive values from a result.
    """

    def __init__(
        self,
        *,
        open_secret: OpenSecret = no_secrets,
        open_connection: OpenConnection = no_connections,
        cloud_login: CloudLogin = no_cloud_login,
        reach_of: Callable[[str], EgressPolicy | None] = lambda _: None,
        residency_violation: Callable[[Job], str] = lambda _: "",
        machine_refusal: Callable[[JobSpec], str] = lambda _: "",
        callbacks: Callbacks = NO_CALLBACKS,
        report_rejection: Callable[[Mapping[str, str]], bool] = lambda _: False,
        protect_result: Callable[[Request, AttemptResult], AttemptResult] | None = None,
    ):
        self._protect_result = protect_result
        self._open_secret = open_secret
        self._open_connection = open_connection
        self._cloud_login = cloud_login
        self._reach_of = reach_of
        self._residency_violation = residency_violation
        self._machine_refusal = machine_refusal
        self._callbacks = callbacks
        self._report_rejection = report_rejection

    def resolve(self, taken: QueuedAttempt) -> None:
        """Add secrets and the connection to an attempt's request, and record the values used.

        Raises:
            Awaited: a secret is still being fetched.
            Unsendable: a secret or connection is unavailable, or is not allowed for this target,
                or the job's namespace does not allow its command on a node.
        """
        spec = taken.request.job.spec
        if (reach := self.egress_of(taken.request.job)) is not None:
            taken.request = structs.replace(taken.request, reach=reach)
        if spec.target is not None:
            # A container that has already started must still be observed and stopped.
            if (reason := self._machine_refusal(spec)) and not taken.request.is_tracking:
                raise Unsendable(reason, is_final=True)
            taken.request, taken.secrets = with_server(
                taken.request, self._open_secret, self._open_connection, self._cloud_login
            )
        elif spec.secrets or spec.webhook.connection or spec.has_escapes:
            taken.request, taken.secrets = with_secrets(
                taken.request, self._open_secret, self._open_connection, self._cloud_login
            )
        if spec.webhook.accepted is not None:
            taken.request, secret = with_callback(taken.request, self._callbacks)
            taken.secrets = (*taken.secrets, secret)

    def egress_of(self, job: Job) -> EgressPolicy | None:
        """Return the hosts that a job may call, or None if they are not restricted.

        Raises:
            Unsendable: this node must not send the job.
        """
        spec = job.spec
        if reason := self._residency_violation(job):
            raise Unsendable(reason, is_final=True)
        if spec.target is None and not spec.webhook.connection:
            return self._reach_of(spec.namespace)
        return combined_egress_policy(self._reach_of, spec.namespace, spec.connection)

    def redacted_result(self, taken: QueuedAttempt, result: AttemptResult) -> AttemptResult:
        """Redact a result, and make it retryable if rejected secrets may have been rotated."""
        # Only a success needs its output. It is dropped here, after plugins have set the outcome.
        if result.output and (result.outcome is not AttemptOutcome.SUCCESS or result.lease):
            result = structs.replace(result, output=UNSET)
        if taken.secrets:
            result = redact_result(result, taken.secrets)
        request = taken.request
        if (request.sensitive or request.execution.captures_output) and self._protect_result:
            result = self._protect_result(request, result)
        if result.lease is not UNSET:
            return seal_status_url(result, self._callbacks)
        if taken.secrets and result.status_code in AUTH_FAILURE_CODES:
            sent = dict(zip(request.job.spec.secrets, taken.secrets, strict=False))
            is_renewed = False
            if (server := request.server) is not None:
                sent |= dict(server.vaulted)
                if server.lease is not None and result.status_code == UNAUTHORIZED:
                    server.lease.discard()
                    is_renewed = True
            if self._report_rejection(sent) or is_renewed:
                return structs.replace(result, retry_after_us=result.retry_after_us or 0)
        return result
