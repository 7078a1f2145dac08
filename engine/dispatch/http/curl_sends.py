"""Applies the rule in `resending.py` to libcurl.

libcurl resends a request up to five times if a reused connection closes without a response, and has
no option to turn that off. It does call back before each send, and the callback can abort.

Only libcurl's log distinguishes such a closure from a refusal by the target, and the log adds a
quarter to a request's cost. But a pooled request is resent in both cases if they happen soon
enough. So its log is turned on only once it has waited for half of `CROSSING_US_MAX`.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Final

from engine.core.clock import Clock
from engine.dispatch.dispatcher import MaySend
from engine.dispatch.http.resending import STALE_US, may_resend

_LOG_TEXT: Final = 0
"""The kind of debug information that is libcurl's own text, and not data from the target."""
_REFUSAL: Final = re.compile(
    rb"REFUSED_STREAM|HTTP/2 stream \d+ refused|(Downgrades to HTTP/1|Got HTTP failure 417)"
)
"""libcurl reports only in its log that a target has declined to process a request."""


@dataclass(slots=True)
class SendGuard:
    """Counts the sends of one request, and blocks those that are not allowed.

    Attributes:
        is_pooled: whether the request may share a connection with others. libcurl resends it after
            a closure only if it did.
        may_send: confirms the lease of an attempt that began long ago, at `begun_us`.
        is_stale: whether the transfer was aborted for lack of that lease.
        is_blocked: whether the transfer was aborted to prevent a send.
        needs_restart: whether that send is allowed, but only on a new connection.
        is_adapted: whether libcurl changed the request as the target demanded. A restart would
            undo that.
        restarted_after_us: how long the attempt had run when its transfer was restarted.
    """

    clock: Clock
    is_pooled: bool
    may_send: MaySend
    begun_us: int
    is_stale: bool = False
    count: int = 0
    is_blocked: bool = False
    needs_restart: bool = False
    is_adapted: bool = False
    restarted_after_us: int = 0
    _sent_us: int = 0
    _opened_us: int = 0
    _was_refused: bool = False

    def on_socket(self) -> None:
        """Note that libcurl is opening a connection for the next send."""
        self._opened_us = self._opened_us or self.clock.monotonic_us()

    def on_log(self, kind: int, text: bytes) -> None:
        """Note a refusal by the target, such as REFUSED_STREAM or GOAWAY in HTTP/2."""
        if kind == _LOG_TEXT and (refusal := _REFUSAL.match(text)):
            self._was_refused, self.is_adapted = True, bool(refusal[1])

    def on_closed(self) -> None:
        """Note that a reused connection closed in a way after which libcurl does not resend."""
        self.is_blocked = self.needs_restart = may_resend(
            was_resent=self.count > 1,
            was_reused=self.is_pooled,
            waited_us=self.clock.monotonic_us() - self._sent_us,
        )

    def allows_send(self) -> bool:
        """Return whether libcurl may send the request now, and count the send if so."""
        now_us = self.clock.monotonic_us()
        if now_us - self.begun_us > STALE_US and not self.may_send():
            self.is_stale = True
            return False
        if self.count and not self.needs_restart:
            # A restart undoes an adaptation that was not logged, so the target demands it again.
            sends_max = 3 if self.is_adapted and self.restarted_after_us else 2
            is_allowed = may_resend(
                was_resent=self.count >= sends_max,
                was_reused=self.is_pooled,
                waited_us=(self._opened_us or now_us) - self._sent_us,
                was_refused=self._was_refused,
            )
            if not is_allowed or not (self._opened_us or self.is_adapted):
                self.is_blocked, self.needs_restart = True, is_allowed
                return False
        self.count += 1
        self.needs_restart = False
        self._sent_us, self._opened_us = now_us, 0
        return True
