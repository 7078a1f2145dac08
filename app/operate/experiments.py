"""Carries out experiments while this node leads: faults, measures, and a verdict.

How far an experiment is stands in the log, so the next leader goes on with it. Its faults do not:
they last as long as this looks after them.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator, Sequence
from fnmatch import fnmatchcase
from typing import Final

import structlog
from msgspec import structs

from app.operate.orders import Orders
from engine.core.clock import SECOND_US, Clock
from engine.core.containment import contained
from engine.core.durations import format_duration, parse_duration
from engine.core.errors import ChronosError
from engine.core.ids import Instant
from engine.dispatch.disturbing import Fault
from engine.history.readable import Readable
from engine.history.trials import measured
from engine.model.faults import FAULTS, FaultKind
from engine.model.job import Job
from engine.model.kinds.experiment import ExperimentSpec
from engine.model.resource import EXPERIMENT, Resource
from engine.model.trial import (
    BROKEN,
    HELD,
    NOTES_MAX,
    RUNS,
    STOPPED,
    Measured,
    Note,
    Trial,
    node_of,
)
from engine.raft.store import Store, accepted
from engine.state.messages.experiments import NoteTrial
from engine.state.view import View
from engine.timing.parse import parse_schedule

log = structlog.get_logger(__name__)

LOOK_S: Final = 1.0
SETTLE_US: Final = 10 * SECOND_US
"""Runs get so long to end behind the faults, before there is a verdict."""
SHOWN: Final = 5
FEW: Final = 20
"""Of fewer runs no share is judged before the end."""


class Experiments:
    """See the module.

    Args:
        node: this node's id, the actor of its notes.
        history: this node's, which has how the runs went.
        epoch: under which this node leads.
        clock: the cluster's time.
        disturb: has the attempts of this node meet faults for some seconds.
        orders: have nodes meet them.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        history: Readable,
        *,
        epoch: Callable[[], int],
        clock: Clock,
        disturb: Callable[[Sequence[Fault]], None],
        orders: Orders,
    ):
        self._node = node
        self._store = store
        self._history = history
        self._epoch = epoch
        self._clock = clock
        self._disturb = disturb
        self._orders = orders
        self._disturbs = False

    async def run(self) -> None:
        """Look until cancelled."""
        while True:
            try:
                await self.look()
            except ChronosError as error:
                log.warning("experiments are not looked after", error=str(error))
            await asyncio.sleep(LOOK_S)

    async def look(self) -> None:
        """Begin what is due, end what is over, and give the faults of all others again."""
        for one in self._store.view.resources(EXPERIMENT):
            name = _name(one)
            now = known = self._store.view.trial(name)
            with contained("experiment", name):
                now = await self._next(one, known)
            if now != known:
                command = NoteTrial(epoch=self._epoch(), experiment=name, trial=now)
                is_noted = accepted(await self._store.propose(command, actor=self._node))
                has_begun = now.verdict == RUNS != known.verdict
                if is_noted and has_begun and FAULTS[spec_of(one).fault].once:
                    with contained("experiment", name):
                        await self._orders.give(name, node_of(now), spec_of(one))
        await self._disturb_nodes()
        faults = [*self._faults()]
        if faults or self._disturbs:
            self._disturb(faults)
        self._disturbs = bool(faults)

    async def _disturb_nodes(self) -> None:
        """Have the faults of nodes last, and no others."""
        node = ""
        for one, trial in self._disturbing():
            if FAULTS[spec_of(one).fault].on_node:
                node = node_of(trial)
                with contained("experiment", _name(one)):
                    await self._orders.give(_name(one), node, spec_of(one))
        await self._orders.take_back(keep=node)

    def _disturbing(self) -> Iterator[tuple[Resource, Trial]]:
        """The experiments whose faults act now."""
        now = self._clock.now_us()
        for one in self._store.view.resources(EXPERIMENT):
            trial = self._store.view.trial(_name(one))
            is_halted = trial.halted_us > trial.begun_us  # its verdict may take longer
            is_on = trial.verdict == RUNS and now < trial.until_us and not is_halted
            with contained("experiment", _name(one)):
                if is_on and not FAULTS[spec_of(one).fault].once:
                    yield one, trial

    def _faults(self) -> Iterator[Fault]:
        """What befalls attempts."""
        for one, _ in self._disturbing():
            spec = spec_of(one)
            if not FAULTS[spec.fault].on_node:
                delay_us = parse_duration(spec.delay or "0s")
                about = (one.namespace, spec.jobs, spec.percent, spec.status, delay_us)
                yield Fault(_name(one), spec.fault, *about)

    async def _next(self, one: Resource, trial: Trial) -> Trial:
        """How an experiment is by now."""
        now, spec = self._clock.now_us(), spec_of(one)
        if trial.verdict != RUNS:
            begins = is_due(spec, trial, now) and not self._store.view.suspension(one.key)
            return await self._begun(one, spec, now) if begins else trial
        jobs = [job.id for job in watched_jobs(self._store.view, one)]
        during = await asyncio.to_thread(measured, self._history, jobs, trial.begun_us, now)
        reason = _broken(spec, during)
        if trial.halted_us > trial.begun_us:
            return _ended(trial, during, STOPPED, now, "somebody ended it")
        if trial.until_us > now:
            if reason and during.runs >= FEW:
                return _ended(trial, during, BROKEN, now, f"ended early: {reason}")
            if FAULTS[spec.fault].costs_node and not self._orders.spares(node_of(trial)):
                return _ended(trial, during, STOPPED, now, "ended early: another node is missing")
            return trial
        if now < trial.until_us + SETTLE_US or not await self._is_written():
            return trial
        if not during.runs:
            return _ended(trial, during, STOPPED, now, "no run was due, so nothing is known")
        words = reason or "what had to hold, held"
        return _ended(trial, during, BROKEN if reason else HELD, now, words)

    async def _is_written(self) -> bool:
        """Whether the history has what the log has: a disk may have been disturbed."""
        index = self._store.view.applied_index
        return await asyncio.to_thread(self._history.wait_for, index, LOOK_S)

    async def _begun(self, one: Resource, spec: ExperimentSpec, now: Instant) -> Trial:
        """Measure as long a time before, and begin."""
        length_us = parse_duration(spec.duration)
        jobs = [job.id for job in watched_jobs(self._store.view, one)]
        before = await asyncio.to_thread(measured, self._history, jobs, now - length_us, now)
        known = Trial(begun_us=now, verdict=RUNS, before=before)
        kind = FAULTS[spec.fault]
        node = self._orders.chosen(spec) if kind.on_node else ""
        if reason := _broken(spec, before):
            reason = f"it was so before: {reason}"
        elif not jobs:
            reason = "there is no such job"
        elif kind.on_node:
            reason = self._refused(kind, node)
        if reason:
            return _ended(known, Measured(), STOPPED, now, f"not begun: {reason}")
        peers = ", ".join(peer.node for peer in self._orders.peers_of(node, spec))
        what = kind.words.format(jobs=", ".join(spec.jobs[:SHOWN]), node=node, peers=peers)
        words = f"{what}, for {format_duration(length_us)}; watched jobs: {len(jobs)}"
        return structs.replace(known, until_us=now + length_us, notes=(Note(now, words),))

    def _refused(self, kind: FaultKind, node: str) -> str:
        """Why a node is not disturbed now; "" where it may be."""
        if not node:
            return "there is no such node"
        if kind.costs_node and not self._orders.spares(node):
            return f"without {node} too few nodes would be left"
        others = (_name(one) for one, _ in self._disturbing() if FAULTS[spec_of(one).fault].on_node)
        other = next(others, "")
        return f"{other} disturbs a node already" if other else ""


def watched_jobs(view: View, one: Resource) -> list[Job]:
    """The jobs whose runs are measured."""
    return [
        job
        for job in view.jobs()
        if job.namespace == one.namespace
        and any(fnmatchcase(job.name, pattern) for pattern in spec_of(one).jobs)
    ]


def _name(one: Resource) -> str:
    return one.key.partition("/")[2]


def spec_of(one: Resource) -> ExperimentSpec:
    """What an experiment says, which was checked when it was written."""
    return ExperimentSpec.model_construct(None, **one.body)


def is_asked(trial: Trial) -> bool:
    """Whether somebody wants it to begin, and did not think better of it."""
    return trial.asked_us > max(trial.begun_us, trial.halted_us)


def is_due(spec: ExperimentSpec, trial: Trial, now: Instant) -> bool:
    """Whether somebody asked, or it comes again."""
    if is_asked(trial):
        return True
    is_endless = spec.mode == "continuous"
    if not spec.enabled or spec.mode == "manual" or not (spec.schedule or is_endless):
        return False
    if is_endless:
        is_over = trial.verdict == BROKEN or trial.halted_us > trial.begun_us
        if is_over or now < trial.ended_us + parse_duration(spec.duration):
            return False
    if not spec.schedule:
        return True
    last_us = parse_schedule(spec.schedule, spec.timezone).last_before(now + 1)
    # One that was due while nobody led is left out: its hour is over.
    return last_us is not None and last_us > trial.begun_us and now - last_us < SETTLE_US


def _broken(spec: ExperimentSpec, found: Measured) -> str:
    """What does not hold; "" where all does."""
    if found.missed:
        return f"{found.missed} fire times were missed"
    if found.failed * 100 > spec.failed * found.runs:
        return f"{found.failed} of {found.runs} runs failed"
    late_us = parse_duration(spec.lateness or "0s")
    if late_us and found.late_us > late_us:
        return f"one run in a hundred began {format_duration(found.late_us)} late"
    return ""


def _ended(trial: Trial, during: Measured, verdict: str, now: Instant, words: str) -> Trial:
    notes = (*trial.notes, Note(now, words))[-NOTES_MAX:]
    until_us = min(trial.until_us, now)
    return structs.replace(
        trial, during=during, verdict=verdict, until_us=until_us, ended_us=now, notes=notes
    )
