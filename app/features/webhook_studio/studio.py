"""Request bins: receives requests on this node and looks up captures on all nodes.

A capture stays on the node that received it. Any node can list all captures, because it queries the
other nodes. The result names the nodes that did not respond.
"""

from __future__ import annotations

import asyncio
import hmac
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

import msgspec
from pydantic import ValidationError

from app.api.limits.buckets import Limit
from app.features.webhook_studio.capture import Capture, parse_capture_id
from app.features.webhook_studio.store import BinRetention, CaptureStore
from app.node.event_stream import Follower
from app.node.keyring import Keyring, KeyringError
from app.node.leader_calls import call_node
from app.node.peers import Peers
from engine.core.clock import Clock
from engine.core.durations import parse_duration
from engine.core.ids import Instant
from engine.core.rates import parse_rate
from engine.model.events.hooks import SENDERS
from engine.model.kinds.bin import KEY, BinSpec, PlayedAnswer
from engine.model.resource import BIN, Resource, key_of
from engine.state.view import View

FOLDER: Final = "captures"
PATH: Final = "/internal/captures"
SINCE: Final = "since_us"
"""Key under which a bin stores when it was last cleared. Older captures are hidden."""
LIST_TIMEOUT_S: Final = 2.0
BODY_TIMEOUT_S: Final = 30.0
"""Timeouts for another node to return a list of captures, or one with its body."""
PEER_POLL_INTERVAL_S: Final = 1.0
"""How often other nodes are polled while a caller waits for new captures."""


class CaptureQuery(msgspec.Struct, frozen=True, kw_only=True):
    """A query between nodes for a request bin's latest captures, newer ones, or just one.

    `after` maps each node to the time of its latest known capture. All captures of a node that is
    not listed count as new.
    """

    bin: str
    since_us: Instant = 0
    limit: int = 1
    after: dict[str, Instant] | None = None
    at_us: Instant = 0


class CaptureList(NamedTuple):
    """The captured requests found across the cluster, and the nodes that did not respond."""

    captures: list[Capture]
    missing: list[str]


class Studio:
    """Receives requests for request bins, and finds their captures across the cluster.

    Args:
        data_dir: this node's data directory.
        node: this node's name.
        clock: the cluster clock.
        view: the cluster state, which defines the bins.
        keyring: decrypts the secrets of bins.
        peers: provides the addresses of the other nodes.
        tokens: the tokens with which cluster members authenticate to each other.
        is_known: returns whether the cluster state has been loaded, so that a missing bin can be
            treated as deleted.
    """

    def __init__(
        self,
        data_dir: Path,
        node: str,
        clock: Clock,
        *,
        view: View,
        keyring: Keyring,
        peers: Peers | None = None,
        tokens: Sequence[str] = (),
        is_known: Callable[[], bool] = lambda: True,
    ):
        self.node = node
        self._clock = clock
        self._view = view
        self._keyring = keyring
        self._peers = peers
        self._tokens = tokens
        self._is_known = is_known
        self._followers: set[Follower] = set()
        self._specs: dict[str, tuple[Resource, BinSpec]] = {}
        self._response_positions: dict[str, tuple[int, int]] = {}
        self._rates: dict[str, tuple[str, Limit | None]] = {}
        self.store = CaptureStore(data_dir / FOLDER, node, clock, self._limits, self._wake)

    def spec(self, one: Resource) -> BinSpec:
        """Return a request bin's settings, or defaults if only a newer release can parse them."""
        cached = self._specs.get(one.key)
        if cached is None or cached[0] is not one:
            try:
                spec = BinSpec.model_validate(one.body | {"secret": "-" if one.sealed else ""})
            except ValidationError:
                spec = BinSpec()
            cached = self._specs[one.key] = one, spec
        return cached[1]

    # ---- receiving requests --------------------------------------------------------------------

    def find(self, namespace: str, name: str, key: str) -> Resource | None:
        """Return the request bin at an address, or None if there is none or the key is wrong."""
        request_bin = self._view.resource(key_of(BIN, namespace, name))
        expected_key = str(request_bin.own.get(KEY, "")) if request_bin else ""
        return (
            request_bin
            if expected_key and hmac.compare_digest(expected_key.encode(), key.encode())
            else None
        )

    def consume_rate_limit(self, request_bin: Resource) -> bool:
        """Count a request against a request bin's rate limit, and return whether it is allowed."""
        rate = self.spec(request_bin).rate
        cached = self._rates.get(request_bin.key)
        if cached is None or cached[0] != rate:
            parsed = parse_rate(rate)
            clock_us = self._clock.monotonic_us
            limit = Limit("bin", parsed, clock_us=clock_us) if parsed else None
            cached = self._rates[request_bin.key] = rate, limit
        if cached[1] is None:
            return True
        bucket = cached[1].bucket(request_bin.key)
        if bucket.here < 1:
            return False
        bucket.here -= 1
        return True

    def next_response(self, request_bin: Resource) -> PlayedAnswer:
        """Return a request bin's next configured response. The last one repeats indefinitely."""
        responses = self.spec(request_bin).answers or (PlayedAnswer(),)
        version, number = self._response_positions.get(request_bin.key, (request_bin.version, 0))
        if version != request_bin.version:
            number = 0
        self._response_positions[request_bin.key] = request_bin.version, number + 1
        return responses[min(number, len(responses) - 1)]

    async def store_capture(self, one: Resource, capture: Capture) -> Capture:
        """Verify a captured request's signature, store it, and wait until it is on disk.

        Raises:
            CaptureNotStored: the capture could not be stored.
        """
        sender = self.spec(one).webhook
        if sender:
            is_signed = SENDERS[sender].is_signed(
                self.secret(one), capture.hook, self._clock.now_us()
            )
            capture = msgspec.structs.replace(capture, signed=is_signed)
        return await asyncio.wrap_future(self.store.put(capture))

    def secret(self, request_bin: Resource) -> str:
        """Return a request bin's signing secret, or "" if it has none or decryption fails."""
        try:
            sealed = request_bin.sealed.get("secret", "")
            return self._keyring.open(sealed, f"{request_bin.key}.secret") if sealed else ""
        except KeyringError:
            return ""

    # ---- looking up captures -------------------------------------------------------------------

    async def latest(self, request_bin: Resource, limit: int) -> CaptureList:
        """Return a request bin's latest captured requests from all nodes, newest first."""
        result = await self._query_all_nodes(self._build_query(request_bin, limit=limit))
        result.captures.sort(key=lambda capture: capture.at_us, reverse=True)
        return CaptureList(result.captures[:limit], result.missing)

    async def after(
        self, one: Resource, known: Sequence[str], limit: int, wait_s: float = 0
    ) -> CaptureList:
        """Return captured requests newer than the `known` IDs (one per node), oldest first.

        If there are none, wait up to `wait_s` seconds for one to arrive.
        """
        positions = [position for text in known if (position := parse_capture_id(text))]
        after = {node: at_us for at_us, node in sorted(positions)}
        question = self._build_query(one, limit=limit, after=after)
        loop = asyncio.get_running_loop()
        until = loop.time() + wait_s
        follower = Follower()
        self._followers.add(follower)
        try:
            result = await self._query_all_nodes(question)
            while not result.captures and (remaining_s := until - loop.time()) > 0:
                await follower.wait(min(remaining_s, PEER_POLL_INTERVAL_S))
                result = await self._query_all_nodes(question)
        finally:
            self._followers.discard(follower)
        result.captures.sort(key=lambda capture: capture.at_us)
        return CaptureList(result.captures[:limit], result.missing)

    async def get_capture(self, one: Resource, identity: str) -> Capture | None:
        """Return a captured request by ID, including its body, from whichever node has it.

        Raises:
            httpx.HTTPError: the node that stores the capture does not respond.
        """
        position = parse_capture_id(identity)
        if position is None:
            return None
        at_us, node = position
        question = self._build_query(one, at_us=at_us)
        if node == self.node:
            captures = await self.query_local(question)
        else:
            urls = dict(self._other_nodes())
            captures = await self._query_node(urls[node], question) if node in urls else []
        return captures[0] if captures else None

    async def query_local(self, question: CaptureQuery) -> list[Capture]:
        """Return the captured requests stored on this node that match a query."""
        store = self.store
        if question.at_us:
            capture = await asyncio.to_thread(store.get_capture, question.bin, question.at_us)
            return [capture] if capture and capture.at_us >= question.since_us else []
        if question.after is None:
            return await asyncio.to_thread(
                store.latest, question.bin, question.limit, question.since_us
            )
        after = max(question.after.get(self.node, 0), question.since_us - 1)
        return await asyncio.to_thread(store.after, question.bin, after, question.limit)

    def _build_query(self, request_bin: Resource, **fields: Any) -> CaptureQuery:
        since_us = self._retained_since(request_bin)
        return CaptureQuery(
            bin=f"{request_bin.namespace}/{request_bin.name}", since_us=since_us, **fields
        )

    async def _query_all_nodes(self, question: CaptureQuery) -> CaptureList:
        other_nodes = self._other_nodes()
        local_captures, *responses = await asyncio.gather(
            self.query_local(question),
            *(self._query_node(url, question) for _, url in other_nodes),
            return_exceptions=True,
        )
        if isinstance(local_captures, BaseException):
            raise local_captures
        captures, missing = [*local_captures], []
        for (node, _), response in zip(other_nodes, responses, strict=True):
            if isinstance(response, BaseException):
                missing.append(node)
            else:
                captures += response
        return CaptureList(captures, missing)

    async def _query_node(self, url: str, question: CaptureQuery) -> list[Capture]:
        data = await call_node(
            url,
            self._tokens,
            "POST",
            PATH,
            msgspec.to_builtins(question),
            within_s=BODY_TIMEOUT_S if question.at_us else LIST_TIMEOUT_S,
        )
        return msgspec.convert(data, list[Capture])

    def _other_nodes(self) -> list[tuple[str, str]]:
        """Return the name and URL of each other node."""
        if self._peers is None:
            return []
        return [(node.node, url) for node, url in self._peers.members()]

    # ---- called in the writer thread -----------------------------------------------------------

    def _wake(self) -> None:
        for follower in [*self._followers]:
            follower.wake()

    def _retained_since(self, request_bin: Resource) -> Instant:
        """Return the earliest time for which a request bin's captured requests are retained."""
        oldest = self._clock.now_us() - parse_duration(self.spec(request_bin).keep_for)
        return max(oldest, request_bin.created_us, int(request_bin.own.get(SINCE, 0)))

    def _limits(self) -> Mapping[str, BinRetention] | None:
        if not self._is_known():
            return None
        return {
            f"{request_bin.namespace}/{request_bin.name}": BinRetention(
                self.spec(request_bin).keep, self._retained_since(request_bin)
            )
            for request_bin in self._view.resources(BIN)
        }
