"""Writes Raft log entries to this node's history, first filling any gap from a snapshot.

A snapshot from a peer skips entries that this node never applied. Their rows are fetched from a
peer's history over HTTP. Later entries wait until then, so that the watermark never jumps over a
gap.
"""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from functools import partial

import duckdb
import structlog

from app.node.peers import PEER_HEADER, check_listener, peer_client_options
from engine.core.errors import CorruptData
from engine.core.lazy_imports import httpx
from engine.core.supervisor import supervised_thread
from engine.history.storage.transfer import SCHEMA
from engine.history.store import History
from engine.state.messages import Committed

log = structlog.get_logger(__name__)

RETRY_S = 0.5
TIMEOUT_S = 60.0

PeerUrls = Callable[[], list[str]]


class HistoryFeed:
    """Raft log subscriber that keeps this node's history complete.

    Args:
        peers: returns the base URLs of the other nodes' REST APIs, as far as they are known.
        tokens: the peer tokens to try. A peer requires one of them before it returns rows.
        erased: returns the recently erased names, like `View.erased_names`.

    Attributes:
        lost: the range of log entries in a gap that no node can fill, or "" if there is none.
        gap_end: the last log entry of the latest gap that is fetched from peers, or 0.
    """

    def __init__(
        self,
        history: History,
        *,
        peers: PeerUrls,
        tokens: Sequence[str] = ("",),
        erased: Callable[[], Mapping[str, str]] = dict,
    ):
        self._erased = erased
        self._history = history
        self.lost = ""
        self._peers = peers
        self._tokens = tokens
        self._lock = threading.Lock()
        self._waiting: deque[Committed] = deque()
        self._is_filling_gap = False
        self.gap_end = 0
        self._stopped = threading.Event()
        self._writing = threading.Lock()

    @property
    def is_filling_gap(self) -> bool:
        """Whether the history is waiting for rows from a peer to fill a gap."""
        return self._is_filling_gap

    def on_committed(self, committed: Committed) -> None:
        """Write a log entry to the history, or queue it while a gap is being filled."""
        with self._lock:
            if self._is_filling_gap:
                self._waiting.append(committed)
                return
        self._history.project(committed)

    def gap(self, held: int, through: int) -> None:
        """Fetch from a peer the history of the log entries (held, through], which were skipped."""
        if self._history.connection.is_single_node:
            self.lost = f"{held + 1} to {through}"
            log.critical("the history lacks entries, and no other node has them", lost=self.lost)
            return
        log.info("history lacks entries that a snapshot skipped", held=held, through=through)
        with self._lock:
            self.gap_end = max(self.gap_end, through)
            if self._is_filling_gap:
                return
            self._is_filling_gap = True
        supervised_thread("history-backfill", self._fill).start()

    def stop(self) -> None:
        """Finish the current write and stop. The next start detects the rest of the gap again.

        A thread that is still inside DuckDB or Arrow when Python exits aborts the process.
        """
        with self._writing:
            self._stopped.set()

    def _write(self, write: Callable[[], object]) -> None:
        """Write to the history, unless the node is stopping."""
        with self._writing:
            if not self._stopped.is_set():
                write()

    def _fill(self) -> None:
        began = self._history.progress.watermark
        while not self._stopped.is_set():
            if self._finish_if_filled():
                log.info("history filled from a peer", after=began, through=self.gap_end)
                self._reapply_erasures()
                return
            if not self._fetch():
                self._stopped.wait(RETRY_S)

    def _reapply_erasures(self) -> None:
        """Erase people's names from the history again, in case a skipped log entry erased one."""
        while (erased := self._erased()) and not self._stopped.is_set():
            try:
                self._write(partial(self._history.forget, erased))
            except duckdb.Error as error:
                log.warning("erasing names from the history failed; retrying", error=str(error))
                self._stopped.wait(RETRY_S)
            else:
                return

    def _finish_if_filled(self) -> bool:
        """Return whether the gap in the history is filled; if so, write the queued log entries."""
        with self._lock:
            if self._history.progress.watermark < self.gap_end:
                return False
            while self._waiting:
                self._history.project(self._waiting.popleft())
            self._is_filling_gap = False
            return True

    def _fetch(self) -> bool:
        """Import the next range of missing history rows from the first peer that has it."""
        for url in self._peers():
            try:
                response = self._request_range(url)
                response.raise_for_status()
                self._write(partial(self._history.import_range, response.content))
            except (httpx.HTTPError, CorruptData, duckdb.Error) as error:
                log.warning("fetching history from a peer failed", url=url, error=str(error))
            else:
                return True
        return False

    def _request_range(self, url: str) -> httpx.Response:
        """Request history rows from a peer, trying each token until one is accepted."""
        check_listener(url)
        for token in self._tokens:
            response = httpx.get(
                f"{url}/internal/history",
                params={
                    "after": self._history.progress.watermark,
                    "upto": self.gap_end,
                    "schema": SCHEMA,
                },
                headers={PEER_HEADER: token},
                timeout=TIMEOUT_S,
                **peer_client_options(url),
            )
            if response.status_code != httpx.codes.FORBIDDEN:
                break
        return response
