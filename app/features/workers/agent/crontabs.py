"""Reports the crontabs of an adopted machine, and leaves their lines to cron while that runs."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from pathlib import Path
from typing import Final

import structlog

from app.features.imports.adoption.daemon import CronDaemon, mark_boot_as_seen
from app.features.imports.adoption.machine import MachineCrontabs, fingerprint, read_crontabs
from app.features.workers.agent.link import ClusterClient, Denied, NoNodeAvailable
from app.features.workers.exchange import AdoptedHost
from engine.core.clock import SECOND_US, Clock
from engine.dispatch.commands import Order

log = structlog.get_logger(__name__)

POLL_S: Final = 0.5
SETTLE_S: Final = 0.1
"""How long the files must be unchanged, so that one that is being written is not reported."""
REPEAT_US: Final = 600 * SECOND_US
REPEAT_WITH_PROBLEMS_US: Final = 60 * SECOND_US
"""How often unchanged crontabs are reported. A policy or a limit may have changed meanwhile."""
SYNC_S: Final = 50.0
"""How long a node may take to write the jobs of one report."""
RETRY_S: Final = 1.0


class CrontabWatcher:
    """Watches the crontabs and the cron of the worker's machine, while that is adopted.

    Attributes:
        adoption: the machine to report, according to the latest response to a claim.
    """

    def __init__(self, link: ClusterClient, clock: Clock, session: str):
        self._link, self._clock, self._session = link, clock, session
        self._daemons: dict[str, CronDaemon] = {}
        self.adoption: AdoptedHost | None = None

    def _daemon(self, root: str) -> CronDaemon:
        return self._daemons.setdefault(root, CronDaemon(Path(root)))

    def leaves_to_cron(self, order: Order) -> bool:
        """Return whether cron runs a fire time of an adopted line, so that the worker must not."""
        daemon = self._daemon(order.cron_root)
        if daemon.handles(order.scheduled_us, self._clock.now_us()):
            return True
        with suppress(OSError):  # only root can keep a later cron from repeating `@reboot`
            mark_boot_as_seen(daemon.root)
        return False

    async def run(self) -> None:
        """Report each change, until cancelled."""
        reported: object = None
        repeat_at_us = 0
        while True:
            await asyncio.sleep(POLL_S)
            if (adoption := self.adoption) is None:
                continue
            state = self._state(adoption)
            if state == reported and self._clock.monotonic_us() < repeat_at_us:
                continue
            crontabs = await asyncio.to_thread(read_crontabs, Path(adoption.root))
            await asyncio.sleep(SETTLE_S)
            if self._state(adoption) != state:
                continue
            try:
                has_problems = await self._report(adoption, crontabs)
            except (NoNodeAvailable, Denied) as error:
                log.warning("crontabs could not be reported, will retry", reason=str(error))
                await asyncio.sleep(RETRY_S)
                continue
            interval_us = REPEAT_WITH_PROBLEMS_US if has_problems else REPEAT_US
            reported, repeat_at_us = state, self._clock.monotonic_us() + interval_us

    def _state(self, adoption: AdoptedHost) -> object:
        daemon = self._daemon(adoption.root)
        return adoption, daemon.is_running(self._clock.now_us()), fingerprint(daemon.root)

    async def _report(self, adoption: AdoptedHost, crontabs: MachineCrontabs) -> bool:
        """Send the crontabs, and return whether some of their lines cannot run."""
        path = f"/api/v1/adoptions/{adoption.host}/report"
        report = {"session": self._session, "crontabs": crontabs}
        response = await self._link.call("POST", path, report, dict, patience_s=SYNC_S)
        return bool(response["problems"])
