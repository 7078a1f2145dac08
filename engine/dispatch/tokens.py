"""Tokens, each asked for once for all attempts that need it, and renewed before it is over."""

from __future__ import annotations

import queue
from collections.abc import Callable
from functools import partial
from typing import Final

import msgspec

from engine.core.clock import SECOND_US, Clock
from engine.core.errors import ChronosError
from engine.core.supervisor import supervised_thread
from engine.dispatch.grants import Token
from engine.dispatch.redactor import credentials_of, log_exception
from engine.model.connection import Connection
from engine.model.reach import Reach

THREADS_MAX: Final = 4
KEPT_MAX: Final = 10_000
AHEAD: Final = 0.2
"""The last fifth of a token's life is for its renewal,"""
AHEAD_S_MAX: Final = 300.0
"""but no more than this."""
AGAIN_US: Final = 10 * SECOND_US
"""So long after a renewal that failed another one is tried."""

Wanted = tuple[Connection, Reach | None]
"""Whose token, and what whoever needs it may call to get it."""
Ask = Callable[[Connection, Reach | None], Token]
"""Gives a token, and waits for it; a `ChronosError` says why there is none."""
Order = Callable[[Callable[[], None]], object]
"""Has a call made in the thread of whoever uses the tokens."""
Found = Callable[[str, str], None]
"""Takes a token, or none and why."""


class _Kept(msgspec.Struct):
    """A token; times are monotonic microseconds."""

    text: str
    renew_us: int
    ends_us: int


class Tokens:
    """Used in one thread, to which `order` hands calls; who waits for answers has others."""

    def __init__(self, order: Order, clock: Clock, ask: Ask):
        self._order = order
        self._clock = clock
        self._ask = ask
        self._known: dict[Wanted, _Kept] = {}
        self._asked: dict[Wanted, list[Found]] = {}
        self._questions: queue.SimpleQueue[Wanted | None] = queue.SimpleQueue()
        self._threads = 0

    def known(self, wanted: Wanted) -> str:
        """The token that is there and good; empty where there is none."""
        kept, now_us = self._known.get(wanted), self._clock.monotonic_us()
        if kept is None or now_us >= kept.ends_us:
            return ""
        if now_us >= kept.renew_us and wanted not in self._asked:
            self._question(wanted)
        return kept.text

    def find(self, wanted: Wanted, found: Found) -> None:
        """Ask for a token and call `found` with it, together with all others who wait for it."""
        if wanted not in self._asked:
            self._question(wanted)
        self._asked[wanted].append(found)

    def refuse(self, wanted: Wanted, text: str) -> None:
        """A server did not take a token: it is not used any more."""
        kept = self._known.get(wanted)
        if kept is not None and kept.text == text:  # else another came since
            del self._known[wanted]

    def close(self) -> None:
        """Let the threads end; what they find is not heard any more."""
        self._asked.clear()
        for _ in range(self._threads):
            self._questions.put(None)

    def _question(self, wanted: Wanted) -> None:
        self._asked[wanted] = []
        if self._threads < min(THREADS_MAX, len(self._asked)):
            self._threads += 1
            # A daemon: a server that does not answer must not hold up the exit.
            supervised_thread("tokens", self._run).start()
        self._questions.put(wanted)

    def _run(self) -> None:
        while (wanted := self._questions.get()) is not None:
            token, fault = None, ""
            try:
                token = self._ask(*wanted)
            except ChronosError as error:
                fault = str(error)
            except Exception as error:
                log_exception("a token was not got", error, credentials_of(wanted[0]))
                fault = type(error).__name__
            self._order(partial(self._answer, wanted, token, fault))

    def _answer(self, wanted: Wanted, token: Token | None, fault: str) -> None:
        waiting, now_us = self._asked.pop(wanted, None), self._clock.monotonic_us()
        if waiting is None:  # closed
            return
        if token is not None:
            if len(self._known) >= KEPT_MAX:
                self._known.clear()
            ahead_s = min(AHEAD * token.lasts_s, AHEAD_S_MAX)
            ends_us = now_us + int(token.lasts_s * SECOND_US)
            self._known[wanted] = _Kept(token.text, ends_us - int(ahead_s * SECOND_US), ends_us)
        elif (kept := self._known.get(wanted)) is not None:
            kept.renew_us = now_us + AGAIN_US
        for found in waiting:
            found(token.text if token else "", fault)
