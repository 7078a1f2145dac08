"""Imports protocols outside the dispatch thread, because a client library can take seconds."""

from __future__ import annotations

import threading
from collections.abc import Callable

import structlog

from engine.dispatch.dispatcher import Dispatcher, dispatchers
from engine.dispatch.reactor import Reactor

log = structlog.get_logger(__name__)


class Dispatchers(dict[str, Dispatcher]):
    """The dispatcher of each protocol, which is created when it is first looked up."""

    def __init__(self, create: Callable[[str], Dispatcher]):
        self._create = create

    def __missing__(self, protocol: str) -> Dispatcher:
        dispatcher = self[protocol] = self._create(protocol)
        return dispatcher


class ProtocolLoader:
    """Imports each protocol once, in a thread of its own. Use it in the reactor's thread."""

    def __init__(self, reactor: Reactor):
        self._reactor = reactor
        self._seen: set[str] = set()
        self._loading: dict[str, list[Callable[[], None]]] = {}

    def load(self, protocol: str) -> bool:
        """Start importing a protocol if necessary, and return whether the import has ended."""
        if protocol not in self._seen:
            self._seen.add(protocol)
            if dispatchers.needs_import(protocol):
                threading.Thread(target=self._import, args=(protocol,), daemon=True).start()
                self._loading[protocol] = []
        return protocol not in self._loading

    def call_when_loaded(self, protocol: str, action: Callable[[], None]) -> None:
        """Run `action` when the import that `load` started has succeeded or failed."""
        self._loading[protocol].append(action)

    def _import(self, protocol: str) -> None:
        try:
            dispatchers.get(protocol)
        except Exception as error:  # each attempt then fails with the same error
            log.warning("protocol cannot be loaded", name=protocol, error=str(error))
        self._reactor.order(lambda: self._finish(protocol))

    def _finish(self, protocol: str) -> None:
        for action in self._loading.pop(protocol):
            action()
