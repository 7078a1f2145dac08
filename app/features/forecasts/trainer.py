"""Leader task that trains models in a subprocess, and records their model cards.

It runs while this node owns scheduling. The time of the last training and any training requests are
in the replicated state, so a new leader continues where the previous one stopped.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Final

import msgspec
import structlog

from app.node.worker_process import WorkerProcess
from app.node.worker_tasks import TrainingRequest
from engine.core.clock import Clock
from engine.core.errors import ChronosError
from engine.core.ids import JobId
from engine.core.waiting import wait_for_next_poll
from engine.model.model_card import ModelCard, ModelKind
from engine.raft.store import Store
from engine.state.messages import Committed
from engine.state.messages.imports import ExecutionsImported
from engine.state.messages.models import RecordModels

TRAIN: Final = "app.features.forecasts.trainer_worker:train"
POLL_INTERVAL_S: Final = 2.0
FIRST_AFTER_S: Final = 60.0
IMPORT_QUIET_S: Final = 30.0
"""A history import arrives in parts, and counts as complete after this many idle seconds."""
TRAINING_S_MAX: Final = 3_600.0
RETRY_S: Final = 60.0
RETRY_S_MAX: Final = 3600.0
CLUSTER: Final = ""
"""The training request that stands for all models rather than one job's."""
log = structlog.get_logger(__name__)


class Trainer:
    """Trains forecasting models on request and periodically.

    Args:
        node: this node's ID, recorded as the actor of its commands.
        export_dir: the directory of the history's exported segments.
        interval_us: the time between two trainings of all models, in microseconds.
        refresh_export: has recent runs exported; called in a thread.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        clock: Clock,
        *,
        export_dir: Path,
        interval_us: int,
        refresh_export: Callable[[], None] = lambda: None,
    ):
        self._node = node
        self._store = store
        self._clock = clock
        self._export_dir = export_dir
        self._refresh_export = refresh_export
        self._interval_us = interval_us
        self._imported_us: int | None = None

    def on_committed(self, committed: Committed) -> None:
        """Record the time if a committed log entry imported run history. Thread-safe."""
        if ExecutionsImported in committed.event_types:
            self._imported_us = self._clock.monotonic_us()

    async def run(self) -> None:
        """Train the requested models, and all models periodically, until cancelled."""
        failures = 0
        rest_us = self._clock.monotonic_us() + int(FIRST_AFTER_S * 1e6)
        while True:
            await wait_for_next_poll(POLL_INTERVAL_S)
            requested = sorted(self._store.view.trainings())
            is_rested = self._clock.monotonic_us() >= rest_us
            if not requested and not (is_rested and self.is_due()):
                continue
            only = [] if CLUSTER in requested else requested
            if not only:
                self._imported_us = None
            try:
                async with asyncio.timeout(TRAINING_S_MAX):
                    await self._train(only, requested)
            except (ChronosError, OSError, ValueError, msgspec.MsgspecError) as error:
                log.warning("forecast model training failed", error=str(error))
                await asyncio.sleep(min(RETRY_S * 2 ** min(failures, 6), RETRY_S_MAX))
                failures += 1
            else:
                failures = 0

    def is_due(self) -> bool:
        """Return whether the models are missing, outdated, or older than a history import."""
        if self._imported_us is not None:
            return self._clock.monotonic_us() >= self._imported_us + IMPORT_QUIET_S * 1e6
        card = self._store.view.model(ModelKind.LOAD_RUNS.value)
        return card is None or card.trained_at <= self._clock.now_us() - self._interval_us

    async def _train(self, only: Sequence[JobId], requested: Sequence[JobId]) -> None:
        jobs = self._store.view.jobs()
        request = TrainingRequest(
            now_us=self._clock.now_us(),
            jobs=[job.id for job in jobs],
            zones={job.id: job.spec.timezone for job in jobs if job.spec.timezone != "UTC"},
            only=list(only),
            with_dependencies=frozenset(job.id for job in jobs if job.spec.dependencies),
        )
        await asyncio.to_thread(self._refresh_export)
        cards: Sequence[ModelCard] = ()
        async with WorkerProcess(
            TRAIN, ModelCard, self._export_dir, background=not requested
        ) as worker:
            async for next_cards in worker.request(request):
                if cards:
                    await self._propose(cards)
                cards = next_cards
        await self._propose(cards, requested)

    async def _propose(self, cards: Sequence[ModelCard], requested: Sequence[JobId] = ()) -> None:
        from analytics.models.withdrawal import mark_withdrawal  # not needed at startup

        latest = self._store.view.model
        marked = (mark_withdrawal(card, latest(card.kind.value, card.job_id)) for card in cards)
        command = RecordModels(models=tuple(marked), answers=tuple(requested))
        await self._store.propose(command, actor=self._node)
