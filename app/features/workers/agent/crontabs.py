"""Reports the crontabs of an adopted machine, and leaves their lines to cron while that runs."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from pathlib import Path
from typing import Final

import msgspec
import structlog

from app.features.imports.adoption.daemon import CronDaemon, mark_boot_as_seen
from app.features.imports.adoption.machine import MachineCrontabs, fingerprint, read_crontabs
from app.features.workers.agent.link import ClusterClient, Denied, NoNodeAvailable
from app.features.workers.exchange import AdoptedHost
from engine.core.clock import SECOND_US, Clock
from engine.core.files import write_atomically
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

    Args:
        record: stores the adoption, so that the next worker can report before it registers.
    """

    def __init__(self, link: ClusterClient, clock: Clock, record: Path | None):
        self._link, self._clock, self._record = link, clock, record
        self._daemons: dict[str, CronDaemon] = {}
        self._reporting = asyncio.Lock()
        self._reported: object = None
        self._repeat_at_us = 0
        self._adoption: AdoptedHost | None = None
        with suppress(OSError, msgspec.DecodeError):
            if record:
                self._adoption = msgspec.json.decode(record.read_bytes(), type=AdoptedHost)

    def follow(self, adoption: AdoptedHost | None) -> None:
        """Watch the machine that the cluster names, if any."""
        if adoption == self._adoption:
            return
        self._adoption = adoption
        with suppress(OSError):  # the next worker then reports a little later
            if self._record and adoption:
                write_atomically(self._record, msgspec.json.encode(adoption))
            elif self._record:
                self._record.unlink()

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
        while True:
            await asyncio.sleep(POLL_S)
            try:
                await self.report_changes()
            except NoNodeAvailable as error:
                log.warning("crontabs could not be reported, will retry", reason=str(error))
                await asyncio.sleep(RETRY_S)

    async def report_changes(self) -> None:
        """Report the crontabs, unless the cluster has them or they are being written.

        Raises:
            NoNodeAvailable: the report must be repeated.
        """
        async with self._reporting:
            if (adoption := self._adoption) is None:
                return
            state = self._state(adoption)
            if state == self._reported and self._clock.monotonic_us() < self._repeat_at_us:
                return
            crontabs = await asyncio.to_thread(read_crontabs, Path(adoption.root))
            await asyncio.sleep(SETTLE_S)
            if self._state(adoption) != state:
                return
            has_problems = await self._report(adoption, crontabs)
            interval_us = REPEAT_WITH_PROBLEMS_US if has_problems else REPEAT_US
            self._reported, self._repeat_at_us = state, self._clock.monotonic_us() + interval_us

    def _state(self, adoption: AdoptedHost) -> object:
        daemon = self._daemon(adoption.root)
        return adoption, daemon.is_running(self._clock.now_us()), fingerprint(daemon.root)

    async def _report(self, adoption: AdoptedHost, crontabs: MachineCrontabs) -> bool:
        """Send the crontabs, and return whether some of their lines cannot run."""
        path = f"/api/v1/adoptions/{adoption.host}/report"
        try:
            response = await self._link.call(
                "POST", path, {"crontabs": crontabs}, dict, patience_s=SYNC_S
            )
        except Denied as error:  # as when the machine was just given back to cron
            log.warning("the cluster rejected the crontabs", reason=str(error))
            return True
        return bool(response["problems"])
