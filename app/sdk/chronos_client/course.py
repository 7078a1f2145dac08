"""The SDK's retry and failover logic, and the parsing of API responses.

It does no I/O: `course` yields the next step and receives its outcome, so that the synchronous and
asynchronous clients behave the same.
"""

from __future__ import annotations

import random
from collections.abc import Generator, Sequence
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

import httpx

from .errors import Unreachable, refusal
from .urls import split_urls

CONNECT_TIMEOUT_S: Final = 4.0
FIRST_WAIT_S: Final = 0.2
LONGEST_WAIT_S: Final = 5.0
ASKED_WAIT_S_MAX: Final = 60.0
"""Longest `Retry-After`, in seconds, that the client waits for before it gives up instead."""
PASSING: Final = frozenset({429, 502, 503, 504})
"""HTTP statuses after which retrying the same request may succeed."""
UNPROCESSED_HEADER: Final = "X-Chronos-Unprocessed"
"""Marks the response of a node that refused a request without acting on it."""


class Ask(NamedTuple):
    """A step of the retry loop: send the request to this node."""

    node: str


class Wait(NamedTuple):
    """A step of the retry loop: wait for this many seconds."""

    seconds: float


Step = Ask | Wait
Outcome = httpx.Response | httpx.HTTPError | None


class Nodes:
    """The URLs of a cluster's nodes. The client stays with one for as long as it responds.

    Any node can handle any request.
    """

    def __init__(self, urls: Sequence[str]):
        self.urls = split_urls(*urls)
        self._place = 0

    @property
    def current(self) -> str:
        """The URL of the node to send the next request to."""
        return self.urls[self._place]

    def leave(self, url: str) -> None:
        """Switch to the next node, unless another request has already switched away from `url`."""
        if url == self.current:
            self._place = (self._place + 1) % len(self.urls)

    def each_once(self) -> Patience:
        """Return the retry policy that tries every node once, without waiting."""
        return Patience(len(self.urls) - 1, backs_off=False)

    def timeout(self, seconds: float) -> float | httpx.Timeout:
        """Return a request's timeout, with less time to connect if there are other nodes."""
        if len(self.urls) == 1:
            return seconds
        return httpx.Timeout(seconds, connect=min(seconds, CONNECT_TIMEOUT_S))


@dataclass(frozen=True)
class Patience:
    """A retry policy.

    Attributes:
        retries: how many times a request is retried.
        after_answers: whether to retry responses such as 503.
        backs_off: whether to wait after every node has been tried, or after a `Retry-After`.
    """

    retries: int
    after_answers: bool = True
    backs_off: bool = True


def course(
    nodes: Nodes, patience: Patience, *, is_repeatable: bool
) -> Generator[Step, Outcome, httpx.Response]:
    """Yield the steps of one API request, with retries and failover, and return the response.

    Args:
        nodes: the nodes to try.
        patience: the retry policy.
        is_repeatable: whether it is safe to send twice: it is a read, or has an idempotency key.
            Any other request moves to the next node only if it certainly had no effect.

    Raises:
        Unreachable: no node responded.
    """
    failures = 0
    refusals: dict[str, httpx.Response] = {}
    while True:
        node = nodes.current
        outcome = yield Ask(node)
        assert outcome is not None
        failures += 1
        if isinstance(outcome, httpx.Response) and outcome.status_code not in PASSING:
            return outcome
        nodes.leave(node)
        is_safe = is_repeatable or (len(nodes.urls) > 1 and _had_no_effect(outcome))
        is_last = not is_safe or failures > patience.retries
        if isinstance(outcome, httpx.Response):
            refusals[node] = outcome
            asked_s = asked_wait_s(outcome)
            if is_last or not patience.after_answers or asked_s > ASKED_WAIT_S_MAX:
                return outcome
        else:
            refusals.pop(node, None)
            asked_s = 0.0
            if is_last and is_safe and refusals:  # a node that is up explains more
                return refusals.popitem()[1]
            if is_last:
                raise Unreachable(node, str(outcome) or type(outcome).__name__) from outcome
        if patience.backs_off and (asked_s or failures >= len(nodes.urls)):
            rounds = failures - len(nodes.urls)
            wait_s = min(FIRST_WAIT_S * 2.0 ** max(rounds, 0), LONGEST_WAIT_S)
            # not security-sensitive
            yield Wait(max(asked_s, wait_s * random.uniform(0.5, 1.0)))  # noqa: S311


def _had_no_effect(outcome: Outcome) -> bool:
    if isinstance(outcome, httpx.Response):
        return UNPROCESSED_HEADER in outcome.headers
    return isinstance(outcome, (httpx.ConnectError, httpx.ConnectTimeout))


def asked_wait_s(answer: httpx.Response) -> float:
    """Return a response's `Retry-After` in seconds, or 0 if it is absent or not a number."""
    try:
        return max(0.0, float(answer.headers.get("Retry-After", 0)))
    except ValueError:
        return 0.0


def data_of(answer: httpx.Response) -> Any:
    """Return the `data` of an API response.

    Raises:
        ApiError: the response is an error.
        Unreachable: the response is not from Chronos. Some servers return 200 for everything.
    """
    if not answer.is_success:
        raise refused(answer)
    try:
        return answer.json()["data"]
    except (ValueError, KeyError, TypeError):
        raise _foreign(answer) from None


def refused(answer: httpx.Response) -> Exception:
    """Return the exception to raise for an unsuccessful API response."""
    try:
        return refusal(answer.json()["error"], answer.status_code)
    except (ValueError, KeyError, TypeError):
        return _foreign(answer)


def _foreign(answer: httpx.Response) -> Unreachable:
    url = answer.request.url
    origin = f"{url.scheme}://{url.netloc.decode()}"
    return Unreachable(origin, f"the HTTP {answer.status_code} response is not from Chronos")
