"""The `http` protocol. Simple requests use the built-in client, and the rest libcurl."""

from __future__ import annotations

from functools import reduce
from typing import NoReturn

from msgspec import structs

from engine.core.clock import Clock
from engine.core.ids import ExecutionId
from engine.core.limits import REDIRECTS
from engine.dispatch.credentials.logins import Logins
from engine.dispatch.credentials.signing import sign_request
from engine.dispatch.dispatcher import (
    Ended,
    MaySend,
    Request,
    Unsendable,
    WorkerLimits,
    dispatchers,
    result_of,
)
from engine.dispatch.http import status_check
from engine.dispatch.http.cloudevents import webhook_event
from engine.dispatch.http.curl import CurlHttp
from engine.dispatch.http.curl_network import CurlNetwork
from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.http.plain import PlainHttp
from engine.dispatch.http.preconnect import EgressOf
from engine.dispatch.http.prepared import prepare_once, target_of
from engine.dispatch.http.redirects import Redirected, merge_redirected_results, next_request
from engine.dispatch.reactor import Reactor
from engine.model.credentials.hosts import host_restriction_error
from engine.model.jobs.job import Job
from engine.model.runs.execution import AttemptOutcome, AttemptResult


def _unknown_egress(_job: Job) -> NoReturn:
    raise Unsendable("the job's egress rules are not known before it has a request")


@dispatchers.register("http")
class HttpDispatcher:
    """Dispatcher for HTTP webhooks, which picks the built-in client or libcurl per request.

    See `docs/adr/0033-built-in-http-client.md` for how it chooses.

    Args:
        settings: the node's settings for HTTP targets, such as proxies.
        egress_of: returns the hosts that a job may call, before it has a request. Without it, no
            connection is opened ahead of a fire time.
    """

    def __init__(
        self,
        reactor: Reactor,
        limits: WorkerLimits,
        clock: Clock,
        may_send: MaySend,
        settings: HttpSettings | None = None,
        egress_of: EgressOf = _unknown_egress,
    ):
        settings = settings or HttpSettings()
        self._network = ways = CurlNetwork(settings, clock)
        self._may_send = may_send
        self._clock = clock
        self._plain = PlainHttp(reactor, limits, clock, settings, may_send)
        self._curl = CurlHttp(
            reactor, limits, clock, settings, ways, may_send=may_send, egress_of=egress_of
        )
        self._logins = Logins(reactor, clock, ways.token, may_send, self._transmit)
        # If a proxy is configured, libcurl decides which hosts go through it.
        self._proxied = bool(ways.proxies.http)
        self._status_checks: dict[tuple[ExecutionId, int], Request] = {}
        """Attempts that are waiting for the result of a status check on their target."""
        self._hops: dict[tuple[ExecutionId, int], list[AttemptResult]] = {}
        """The results of the redirects that each attempt has followed so far."""

    def target(self, request: Request) -> str:
        """Return the name of the attempt's connection, or else its host and port."""
        webhook = request.job.spec.webhook
        return webhook.connection or target_of(webhook.url)

    def expect(self, job: Job) -> None:
        """Build the parts of the request that a job's attempts share, and connect for a burst."""
        webhook = job.spec.webhook
        if webhook.connection:  # its URL and certificates are only resolved at send time
            return
        try:
            is_unresolved = job.spec.secrets or job.spec.sealed
            target = target_of(webhook.url) if is_unresolved else prepare_once(job).target
        except ValueError:
            return  # `begin` reports the error
        if webhook.url.startswith("https:"):
            self._curl.preconnector.expect(job, target)

    def begin(self, request: Request) -> None:
        """Start sending an HTTP attempt without blocking.

        Raises:
            Unsendable: the URL or a header cannot be sent.
        """
        if request.job.spec.webhook.cloudevent:
            request = webhook_event(request)
        if not status_check.needs_status_check(request):
            self._send(request)
            return
        self._send(status_check.status_check_request(request))
        self._status_checks[request.execution.id, request.execution.attempt] = request

    def _send(self, request: Request) -> None:
        if request.server is not None and self._logins.needs_token(request):
            self._logins.send(request)
        else:
            self._transmit(request)

    def _transmit(self, request: Request) -> None:
        try:
            prepared = prepare_once(request.job)
        except ValueError as error:
            raise Unsendable(str(error)) from error
        if request.bounds:
            # A Host header can lead to another server behind the same address, so it is checked
            # too.
            named = [line[5:].decode().strip() for line in prepared.lines if _is_host_header(line)]
            if reason := host_restriction_error(request.bounds, prepared.url, named):
                raise Unsendable(reason, is_final=True)
        if request.reach is not None and (reason := request.reach.refusal_of(prepared.url)):
            raise Unsendable(reason, is_final=True)
        if prepared.webhook.signing_keys or request.server is not None:
            request = sign_request(request, prepared, self._clock.now_us())
        # The built-in client is faster, but it handles only plain HTTP without a proxy.
        if prepared.place is None or self._proxied:
            self._curl.begin(request, prepared)
        else:
            self._plain.begin(request, prepared)

    def collect(self) -> list[AttemptResult | Ended]:
        """Return the attempts that have ended since the last call."""
        results: list[AttemptResult | Ended] = [*self._plain.collect(), *self._curl.collect()]
        if self._hops or any(type(ended) is Redirected for ended in results):
            results = [
                last for ended in results if (last := self._follow_redirect(ended)) is not None
            ]
        if not self._logins.is_idle:
            results = [
                last for ended in results if (last := self._logins.handle_result(ended)) is not None
            ]
            results += self._logins.collect()
        if not self._status_checks:
            return results
        return [
            final for ended in results if (final := self._handle_status_check(ended)) is not None
        ]

    def _follow_redirect(self, ended: AttemptResult | Ended) -> AttemptResult | Ended | None:
        """Follow a redirect and return None, or return the attempt's final result."""
        key = ended.execution_id, ended.attempt
        hops = self._hops.get(key, [])
        if isinstance(ended, Redirected) and len(hops) < REDIRECTS.maximum and self._may_send():
            result = ended.make()
            if result.outcome is not AttemptOutcome.SUCCESS:
                spent_us = result.finished_us - result.started_us
                try:
                    self._send(status_check.with_remaining_timeout(next_request(ended), spent_us))
                except Unsendable as error:
                    if error.is_final:
                        # also cancel the attempt that this status check was for
                        self._status_checks.pop(key, None)
                        reason = f"{result.error}: {error}"
                        ended = structs.replace(result, error=reason, retry_after_us=None)
                else:
                    self._hops[key] = [*hops, result]
                    return None
        self._hops.pop(key, None)
        return reduce(merge_redirected_results, [*hops, result_of(ended)]) if hops else ended

    def _handle_status_check(self, ended: AttemptResult | Ended) -> AttemptResult | Ended | None:
        """Return a result, or None if a status URL check shows that the run must still be sent."""
        original = self._status_checks.pop((ended.execution_id, ended.attempt), None)
        if original is None:
            return ended
        result = result_of(ended)
        verdict = status_check.status_check_result(result)
        if verdict is not None:
            return verdict
        if not self._may_send():  # the next leader repeats the check and sends the attempt
            reason = (
                "not sent: the target has not received this run, but this node's leadership "
                "was in doubt"
            )
            return structs.replace(
                result, outcome=AttemptOutcome.FAILED, error=reason, reached=False
            )
        spent_us = result.finished_us - result.started_us
        try:
            self._send(status_check.with_remaining_timeout(original, spent_us))
        except Unsendable as error:
            return structs.replace(
                result,
                outcome=AttemptOutcome.FAILED,
                error=f"the request cannot be sent: {error}",
                reached=False,
                retry_after_us=None if error.is_final else 0,
            )
        return None

    def abort(self, request: Request) -> None:
        """Abort an attempt and close its connection."""
        self._status_checks.pop((request.execution.id, request.execution.attempt), None)
        self._hops.pop((request.execution.id, request.execution.attempt), None)
        self._logins.abort(request)
        if not self._plain.abort(request):
            self._curl.abort(request)

    def close(self) -> None:
        """Abort all attempts and close all connections."""
        self._logins.close()
        self._plain.close()
        self._curl.close()
        self._network.close()


def _is_host_header(line: bytes) -> bool:
    return line[:5].lower() == b"host:"
