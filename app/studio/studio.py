"""The bins of the cluster: taken in here, and found on every node.

A capture stays on the node that received it. Whoever asks any node hears of all, since that one
asks the others; it also says which of them did not answer.
"""

from __future__ import annotations

import asyncio
import hmac
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

import httpx
import msgspec
from pydantic import ValidationError

from app.keyring import Keyring, Locked
from app.limits.buckets import Limit
from app.live import Follower
from app.operate.leader_calls import ask_node
from app.peers import Peers
from app.studio.capture import Capture, identity_of
from app.studio.store import CaptureStore, Limits
from engine.core.clock import Clock
from engine.core.durations import parse_duration
from engine.core.ids import Instant
from engine.core.rates import parse_rate
from engine.model.hooks import SENDERS
from engine.model.kinds.bin import KEY, BinSpec, PlayedAnswer
from engine.model.resource import BIN, Resource, key_of
from engine.state.view import View

FOLDER: Final = "captures"
PATH: Final = "/internal/captures"
SINCE: Final = "since_us"
"""Where a bin keeps since when its captures are shown: those before were thrown away."""
LIST_S: Final = 2.0
BODY_S: Final = 30.0
"""So long a node may take to answer."""
PEERS_S: Final = 1.0
"""So often the other nodes are asked while somebody waits for captures."""


class Question(msgspec.Struct, frozen=True, kw_only=True):
    """What nodes ask each other of a bin: the newest, what follows a capture, or one.

    `after` has by node the latest capture that is known; of a node that is not in it, all is new.
    """

    bin: str
    since_us: Instant = 0
    limit: int = 1
    after: dict[str, Instant] | None = None
    at_us: Instant = 0


class Found(NamedTuple):
    """Captures, and the nodes that did not answer."""

    captures: list[Capture]
    missing: list[str]


class Studio:
    """See the module.

    Args:
        data_dir: of this node.
        node: the name of this one.
        clock: the cluster's time.
        view: where the bins are.
        keyring: opens their secrets.
        peers: know where the other nodes are.
        tokens: what members show each other, one of them.
        is_known: whether the state was read, so that a bin that is not there is gone.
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
        self._played: dict[str, tuple[int, int]] = {}
        self._rates: dict[str, tuple[str, Limit | None]] = {}
        self.store = CaptureStore(data_dir / FOLDER, node, clock, self._limits, self._wake)

    def spec(self, one: Resource) -> BinSpec:
        """What a bin says; of one that only a newer release understands, the defaults."""
        kept = self._specs.get(one.key)
        if kept is None or kept[0] is not one:
            try:
                spec = BinSpec.model_validate(one.body | {"secret": "-" if one.sealed else ""})
            except ValidationError:
                spec = BinSpec()
            kept = self._specs[one.key] = one, spec
        return kept[1]

    # ---- taking in -----------------------------------------------------------------------------

    def find(self, namespace: str, name: str, key: str) -> Resource | None:
        """The bin at an address; None where nothing is, or the key is another."""
        found = self._view.resource(key_of(BIN, namespace, name))
        known = str(found.own.get(KEY, "")) if found else ""
        return found if known and hmac.compare_digest(known.encode(), key.encode()) else None

    def lets_in(self, one: Resource) -> bool:
        """Whether a bin takes one more request now."""
        rate = self.spec(one).rate
        kept = self._rates.get(one.key)
        if kept is None or kept[0] != rate:
            parsed = parse_rate(rate)
            clock_us = self._clock.monotonic_us
            limit = Limit("bin", parsed, clock_us=clock_us) if parsed else None
            kept = self._rates[one.key] = rate, limit
        if kept[1] is None:
            return True
        bucket = kept[1].bucket(one.key)
        if bucket.here < 1:
            return False
        bucket.here -= 1
        return True

    def next_answer(self, one: Resource) -> PlayedAnswer:
        """What a bin answers now; each answer in its turn, and the last from then on."""
        answers = self.spec(one).answers or (PlayedAnswer(),)
        version, number = self._played.get(one.key, (one.version, 0))
        if version != one.version:
            number = 0
        self._played[one.key] = one.version, number + 1
        return answers[min(number, len(answers) - 1)]

    async def keep(self, one: Resource, capture: Capture) -> Capture:
        """Keep what came, with the verdict on its signature; it is on the disk by then.

        Raises:
            NotKept: it is not.
        """
        sender = self.spec(one).webhook
        if sender:
            is_signed = SENDERS[sender].is_signed(
                self.secret(one), capture.hook, self._clock.now_us()
            )
            capture = msgspec.structs.replace(capture, signed=is_signed)
        return await asyncio.wrap_future(self.store.put(capture))

    def secret(self, one: Resource) -> str:
        """By which a bin's sender signs; empty where none is known here."""
        try:
            sealed = one.sealed.get("secret", "")
            return self._keyring.open(sealed, f"{one.key}.secret") if sealed else ""
        except Locked:
            return ""

    # ---- finding -------------------------------------------------------------------------------

    async def latest(self, one: Resource, limit: int) -> Found:
        """The newest captures of a bin, on whatever node, the newest first."""
        found = await self._all(self._question(one, limit=limit))
        found.captures.sort(key=lambda capture: capture.at_us, reverse=True)
        return Found(found.captures[:limit], found.missing)

    async def after(
        self, one: Resource, known: Sequence[str], limit: int, wait_s: float = 0
    ) -> Found:
        """What came after the captures that somebody knows, one of each node, the oldest first.

        Where there is nothing, wait for so long.
        """
        places = [place for text in known if (place := identity_of(text))]
        after = {node: at_us for at_us, node in sorted(places)}
        question = self._question(one, limit=limit, after=after)
        loop = asyncio.get_running_loop()
        until = loop.time() + wait_s
        follower = Follower()
        self._followers.add(follower)
        try:
            found = await self._all(question)
            while not found.captures and (left := until - loop.time()) > 0:
                await follower.wait(min(left, PEERS_S))
                found = await self._all(question)
        finally:
            self._followers.discard(follower)
        found.captures.sort(key=lambda capture: capture.at_us)
        return Found(found.captures[:limit], found.missing)

    async def one(self, one: Resource, identity: str) -> Capture | None:
        """A capture by its id, with its body.

        Raises:
            httpx.HTTPError: the node that keeps it does not answer.
        """
        place = identity_of(identity)
        if place is None:
            return None
        at_us, node = place
        question = self._question(one, at_us=at_us)
        if node == self.node:
            found = await self.answer(question)
        else:
            urls = dict(self._others())
            found = await self._ask(urls[node], question) if node in urls else []
        return found[0] if found else None

    async def answer(self, question: Question) -> list[Capture]:
        """What this node keeps of that."""
        store = self.store
        if question.at_us:
            found = await asyncio.to_thread(store.one, question.bin, question.at_us)
            return [found] if found and found.at_us >= question.since_us else []
        if question.after is None:
            return await asyncio.to_thread(
                store.latest, question.bin, question.limit, question.since_us
            )
        after = max(question.after.get(self.node, 0), question.since_us - 1)
        return await asyncio.to_thread(store.after, question.bin, after, question.limit)

    def _question(self, one: Resource, **how: Any) -> Question:
        since_us = self._since(one)
        return Question(bin=f"{one.namespace}/{one.name}", since_us=since_us, **how)

    async def _all(self, question: Question) -> Found:
        others = self._others()
        own, *answers = await asyncio.gather(
            self.answer(question),
            *(self._ask(url, question) for _, url in others),
            return_exceptions=True,
        )
        if isinstance(own, BaseException):
            raise own
        captures, missing = [*own], []
        for (node, _), found in zip(others, answers, strict=True):
            if isinstance(found, BaseException):
                missing.append(node)
            else:
                captures += found
        return Found(captures, missing)

    async def _ask(self, url: str, question: Question) -> list[Capture]:
        try:
            data = await ask_node(
                url,
                self._tokens,
                "POST",
                PATH,
                msgspec.to_builtins(question),
                within_s=BODY_S if question.at_us else LIST_S,
            )
        except httpx.HTTPStatusError as error:
            if error.response.status_code < httpx.codes.INTERNAL_SERVER_ERROR:
                return []  # an older node, which has no bins
            raise
        return msgspec.convert(data, list[Capture])

    def _others(self) -> list[tuple[str, str]]:
        """The other nodes, by name and URL."""
        if self._peers is None:
            return []
        return [(node.node, url) for node, url in self._peers.members()]

    # ---- in the thread that writes -------------------------------------------------------------

    def _wake(self) -> None:
        for follower in [*self._followers]:
            follower.wake()

    def _since(self, one: Resource) -> Instant:
        """Since when the captures of a bin are kept."""
        oldest = self._clock.now_us() - parse_duration(self.spec(one).keep_for)
        return max(oldest, one.created_us, int(one.own.get(SINCE, 0)))

    def _limits(self) -> Mapping[str, Limits] | None:
        if not self._is_known():
            return None
        return {
            f"{one.namespace}/{one.name}": Limits(self.spec(one).keep, self._since(one))
            for one in self._view.resources(BIN)
        }
