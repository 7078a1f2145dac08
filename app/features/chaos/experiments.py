"""Runs chaos experiments on the leader: injects their faults and decides their results.

The progress of a trial (one execution of an experiment) is in the log, so the next leader continues
it. Its fault lasts only as long as a leader renews it. A verdict needs an observed effect of the
fault and the outcome of every run that was due during it; otherwise the result is `unknown`.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Final, NamedTuple

import structlog
from msgspec import structs

from app.features.chaos.fault_coordinator import FaultCoordinator
from app.features.chaos.queries import DueRuns, OpenRun, watched_jobs
from engine.core.alarms import Alarm, AlarmCode
from engine.core.clock import SECOND_US, Clock
from engine.core.containment import contained
from engine.core.durations import format_duration, parse_duration
from engine.core.errors import ChronosError
from engine.core.ids import Instant
from engine.core.waiting import wait_for_next_poll
from engine.dispatch.fault_injection import Fault
from engine.history.readable import Readable
from engine.model.faults import FAULTS, LEADER, RESTART
from engine.model.kinds.experiment import ExperimentSpec
from engine.model.resource import EXPERIMENT, Resource
from engine.model.trial import (
    BROKEN,
    HELD,
    NOTES_MAX,
    RUNS,
    STOPPED,
    UNKNOWN,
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

POLL_INTERVAL_S: Final = 1.0
RENEW_US: Final = 2 * SECOND_US
HISTORY_WAIT_S: Final = 0.1
GRACE_US: Final = 10 * SECOND_US
"""How late a scheduled trial may start, and how long a node gets to report a fault's effect."""
WAIT_US: Final = 600 * SECOND_US
"""Time after the fault to wait for a verdict, unless the experiment's duration is longer."""
NAMES_LISTED_MAX: Final = 5
EARLY_END_RUNS_MIN: Final = 20
"""A trial ends early only if at least this many runs were due."""
TOOK_EFFECT: Final = "the fault took effect: "
"""Prefix of the note from which later leaders know that the fault's effect was observed."""
WAITING: Final = "the fault has ended; waiting for "


class _Cutoff(NamedTuple):
    """The time and log index at which a chaos experiment stopped waiting for runs to finish."""

    at_us: Instant
    log_index: int
    open_runs: list[OpenRun]


@dataclass
class _Progress:
    """What only the leader of `epoch` knows about a running chaos experiment."""

    epoch: int
    version: int
    cutoff: _Cutoff | None = None


class _Observation(NamedTuple):
    """The observed effect of an injected fault, or why none is known.

    `is_silent` means that the node did not respond.
    """

    has_effect: bool
    text: str
    is_silent: bool = False


class ExperimentRunner:
    """Advances all chaos experiments once a second while this node is the leader.

    Args:
        node: this node's ID, recorded as the actor of its commands.
        history: this node's history.
        epoch: returns the epoch of this node's leadership.
        clock: the cluster clock.
        inject_faults: applies faults to this node's attempts for a few seconds.
        has_affected: returns whether the trial with this name and start has affected an attempt
            here.
        orders: injects faults into nodes.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        history: Readable,
        *,
        epoch: Callable[[], int],
        clock: Clock,
        inject_faults: Callable[[Sequence[Fault]], None],
        has_affected: Callable[[str, Instant], bool],
        orders: FaultCoordinator,
    ):
        self._node = node
        self._store = store
        self._history = history
        self._epoch = epoch
        self._clock = clock
        self._inject_faults = inject_faults
        self._has_affected = has_affected
        self._orders = orders
        self._is_injecting = False
        self._renewed_us = 0
        self._progress: dict[str, _Progress] = {}

    async def run(self) -> None:
        """Advance all chaos experiments once a second, until cancelled."""
        while True:
            try:
                await self.advance_trials()
            except ChronosError as error:
                log.warning("experiments could not be advanced", error=str(error))
            await wait_for_next_poll(POLL_INTERVAL_S)

    async def advance_trials(self) -> None:
        """Start due chaos experiments, advance running ones, and renew their injected faults."""
        experiments = {
            experiment_name(experiment): experiment
            for experiment in self._store.view.resources(EXPERIMENT)
        }
        self._progress = {
            key: progress for key, progress in self._progress.items() if key in experiments
        }
        for name, experiment in experiments.items():
            trial = recorded = self._store.view.trial(name)
            with contained("experiment", name):
                trial = await (self._advance if recorded.verdict == RUNS else self._start)(
                    experiment, recorded
                )
            is_saved = trial != recorded and await self._save(experiment, trial)
            has_started = is_saved and trial.verdict == RUNS != recorded.verdict
            if has_started and FAULTS[spec_of(experiment).fault].once:
                await self._inject(experiment, trial)
            # Measuring many experiments must neither delay a fault nor let one expire.
            elif has_started or self._clock.monotonic_us() - self._renewed_us > RENEW_US:
                await self._renew_faults()
        await self._renew_faults()

    async def _renew_faults(self) -> None:
        active_faults = [*self._faults()]
        if active_faults or self._is_injecting:
            self._inject_faults(active_faults)
        self._is_injecting = bool(active_faults)
        await self._renew_node_fault()
        self._renewed_us = self._clock.monotonic_us()

    async def _save(self, experiment: Resource, trial: Trial) -> bool:
        command = NoteTrial(
            epoch=self._epoch(), experiment=experiment_name(experiment), trial=trial
        )
        return bool(accepted(await self._store.propose(command, actor=self._node)))

    async def _inject(self, experiment: Resource, trial: Trial) -> None:
        """Inject or renew a node's fault, and end the chaos experiment if that fails."""
        ended = None
        with contained("experiment", experiment_name(experiment)):
            if failure := await self._orders.inject(
                experiment_name(experiment), node_of(trial), spec_of(experiment)
            ):
                reason = f"the fault could not be injected: {failure}"
                ended = self._end_trial(
                    trial, await self._count_so_far(experiment, trial), UNKNOWN, reason
                )
        if ended is not None:
            await self._save(experiment, ended)

    async def _renew_node_fault(self) -> None:
        """Renew the fault that a chaos experiment is injecting into a node, and end all others."""
        node = ""
        for experiment, trial in [*self._active_trials()]:
            if FAULTS[spec_of(experiment).fault].on_node:
                node = node_of(trial)
                await self._inject(experiment, trial)
        await self._orders.take_back(keep=node)

    def _active_trials(self) -> Iterator[tuple[Resource, Trial]]:
        """Yield the chaos experiments that are injecting faults now, each with its progress."""
        now = self._clock.now_us()
        for experiment in self._store.view.resources(EXPERIMENT):
            trial = self._store.view.trial(experiment_name(experiment))
            is_halted = trial.halted_us > trial.begun_us  # its verdict may take longer
            is_on = trial.verdict == RUNS and now < trial.until_us and not is_halted
            with contained("experiment", experiment_name(experiment)):
                if is_on and not FAULTS[spec_of(experiment).fault].once:
                    yield experiment, trial

    def _faults(self) -> Iterator[Fault]:
        """Yield the active chaos experiment faults that apply to attempts rather than to nodes."""
        for experiment, trial in self._active_trials():
            spec = spec_of(experiment)
            if not FAULTS[spec.fault].on_node:
                delay_us = parse_duration(spec.delay or "0s")
                about = (experiment.namespace, spec.jobs, spec.percent, spec.status, delay_us)
                yield Fault(
                    experiment_name(experiment),
                    spec.fault,
                    *about,
                    range(trial.begun_us, trial.until_us),
                )

    async def _start(self, experiment: Resource, last: Trial) -> Trial:
        """Start a chaos experiment if due, after measuring an equally long baseline period."""
        view, spec, now = self._store.view, spec_of(experiment), self._clock.now_us()
        if not is_due(spec, last, now) or view.suspension(experiment.key):
            return last
        length_us = parse_duration(spec.duration)
        before = await self._count(experiment, now - length_us, now)
        jobs = watched_jobs(view, experiment.namespace, spec.jobs)
        trial = Trial(begun_us=now, verdict=RUNS, before=before)
        node = self._orders.chosen(spec) if FAULTS[spec.fault].on_node else ""
        if reason := _breach(spec, before):
            reason = f"the jobs were already unhealthy: {reason}"
        elif not jobs:
            reason = "there is no such job"
        elif FAULTS[spec.fault].on_node:
            reason = self._refusal(spec, node)
        if reason:
            return self._end_trial(trial, Measured(), STOPPED, f"not begun: {reason}")
        self._progress[experiment_name(experiment)] = _Progress(self._epoch(), experiment.version)
        peers = ", ".join(peer.node for peer in self._orders.peers_of(node, spec))
        template = FAULTS[spec.fault].description
        description = template.format(
            jobs=", ".join(spec.jobs[:NAMES_LISTED_MAX]), node=node, peers=peers
        )
        text = f"{description}, for {format_duration(length_us)}; watched jobs: {len(jobs)}"
        return structs.replace(trial, until_us=now + length_us, notes=(Note(now, text),))

    def _refusal(self, spec: ExperimentSpec, node: str) -> str:
        """Return why a fault may not be injected into a node now, or "" if it may."""
        if not node:
            return "there is no such node"
        if FAULTS[spec.fault].costs_node and not self._orders.has_majority_without(node):
            return f"without {node} too few nodes would be left"
        active = (
            experiment_name(running)
            for running, _ in self._active_trials()
            if FAULTS[spec_of(running).fault].on_node
        )
        blocker = next(active, "")
        return f"{blocker} is already injecting a fault into a node" if blocker else ""

    async def _advance(self, experiment: Resource, trial: Trial) -> Trial:
        """Return the next state of a running chaos experiment trial."""
        spec, progress = spec_of(experiment), self._progress.get(experiment_name(experiment))
        if progress is None or progress.epoch != self._epoch():
            progress = self._progress[experiment_name(experiment)] = _Progress(
                self._epoch(), experiment.version
            )
            if len(trial.notes) < NOTES_MAX - 3:  # leaves room for the notes that matter more
                trial = self._with_note(trial, f"{self._node} continues it as the new leader")
        if trial.halted_us > trial.begun_us:
            during = await self._count_so_far(experiment, trial)
            return self._end_trial(trial, during, STOPPED, "a user stopped it")
        if experiment.version != progress.version:
            during = await self._count_so_far(experiment, trial)
            return self._end_trial(trial, during, UNKNOWN, "the experiment was edited while it ran")
        observation = _Observation(True, "")
        if not _has_note(trial, TOOK_EFFECT):
            observation = await self._observe(experiment, trial)
            if observation.has_effect:
                trial = self._with_note(trial, TOOK_EFFECT + observation.text)
        if self._clock.now_us() >= trial.until_us:
            return await self._conclude(experiment, trial, progress, observation)
        during = await self._count_so_far(experiment, trial)
        if during.due >= EARLY_END_RUNS_MIN and (breach := _breach(spec, during)):
            verdict, reason = (
                (BROKEN, breach) if observation.has_effect else _no_effect(observation, breach)
            )
            return self._end_trial(trial, during, verdict, f"ended early: {reason}")
        if FAULTS[spec.fault].costs_node and not self._orders.has_majority_without(node_of(trial)):
            return self._end_trial(trial, during, STOPPED, "ended early: another node is missing")
        return trial

    async def _observe(self, experiment: Resource, trial: Trial) -> _Observation:
        """Check whether the fault that a chaos experiment injected has had an effect."""
        fault, node, now = spec_of(experiment).fault, node_of(trial), self._clock.now_us()
        if not FAULTS[fault].on_node:
            if self._has_affected(experiment_name(experiment), trial.begun_us):
                return _Observation(True, "it affected an attempt")
            return _Observation(False, "no attempt was affected")
        if fault == LEADER:
            if self._node != node and now < trial.until_us:
                return _Observation(True, f"{self._node} took over from {node}")
            return _Observation(False, "no other node became the leader in time")
        effects = await self._orders.effects(node)
        if effects is None:
            return _Observation(False, f"{node} does not respond", is_silent=True)
        if fault == RESTART:
            if now - effects.uptime_us > trial.begun_us:
                return _Observation(True, f"{node} restarted")
            return _Observation(False, f"{node} did not restart")
        if effects.ordered_us.get(experiment_name(experiment), 0) >= trial.begun_us:
            return _Observation(True, f"{node} reports that it was affected")
        return _Observation(False, f"{node} reports that it was not affected")

    async def _conclude(
        self, experiment: Resource, trial: Trial, progress: _Progress, observation: _Observation
    ) -> Trial:
        """Decide a chaos experiment's result once its fault has ended.

        First wait for open runs, the history and the affected node.
        """
        spec, now = spec_of(experiment), self._clock.now_us()
        deadline = trial.until_us + max(WAIT_US, trial.until_us - trial.begun_us)
        # Created again for each use, because the history names the jobs that were deleted.
        runs = partial(self._due_runs, experiment, trial.begun_us, trial.until_us)
        if progress.cutoff is None:
            open_runs = await asyncio.to_thread(lambda: runs().open())
            if open_runs and now < deadline:
                return self._with_waiting_note(trial, f"open runs: {_listed(open_runs)}")
            # The cutoff gives a slow history a fixed index to reach. The next call uses it, after
            # it has looked once more for the effect on the runs that have just ended.
            progress.cutoff = _Cutoff(now, self._store.view.applied_index, open_runs)
            if not observation.has_effect:
                return trial
        cutoff = progress.cutoff
        is_in_time = now < max(deadline, cutoff.at_us + GRACE_US)
        is_complete = await asyncio.to_thread(
            self._history.wait_for, cutoff.log_index, HISTORY_WAIT_S
        )
        if is_in_time and not is_complete:
            return trial
        may_restart = spec.fault == RESTART and now < trial.until_us + GRACE_US
        if is_in_time and not observation.has_effect and (observation.is_silent or may_restart):
            return self._with_waiting_note(trial, node_of(trial))
        during = await asyncio.to_thread(
            lambda: runs().count(cutoff.open_runs, is_complete=is_complete)
        )
        if not is_complete:
            reason = f"the history of {self._node} has not caught up, so runs may be missing"
            return self._end_trial(trial, during, UNKNOWN, reason)
        return self._end_trial(trial, during, *_result(spec, during, cutoff.open_runs, observation))

    def _due_runs(self, experiment: Resource, since: Instant, until: Instant) -> DueRuns:
        jobs = spec_of(experiment).jobs
        return DueRuns(self._store.view, self._history, experiment.namespace, jobs, since, until)

    async def _count(self, experiment: Resource, since: Instant, until: Instant) -> Measured:
        def count() -> Measured:
            runs = self._due_runs(experiment, since, until)
            return runs.count(runs.open())

        return await asyncio.to_thread(count)

    async def _count_so_far(self, experiment: Resource, trial: Trial) -> Measured:
        return await self._count(
            experiment, trial.begun_us, min(self._clock.now_us(), trial.until_us)
        )

    def _with_note(self, trial: Trial, text: str) -> Trial:
        return structs.replace(trial, notes=(*trial.notes, Note(self._clock.now_us(), text)))

    def _with_waiting_note(self, trial: Trial, subject: str) -> Trial:
        return trial if _has_note(trial, WAITING) else self._with_note(trial, WAITING + subject)

    def _end_trial(self, trial: Trial, during: Measured, verdict: str, reason: str) -> Trial:
        now = self._clock.now_us()
        return structs.replace(
            self._with_note(trial, reason),
            during=during,
            verdict=verdict,
            until_us=min(trial.until_us, now),
            ended_us=now,
        )


def experiment_name(experiment: Resource) -> str:
    """Return an experiment's `namespace/name`."""
    return experiment.key.partition("/")[2]


def spec_of(one: Resource) -> ExperimentSpec:
    """Return a chaos experiment's spec without validating it, as that was done on saving."""
    return ExperimentSpec.model_construct(None, **one.body)


def is_start_requested(trial: Trial) -> bool:
    """Return whether a user has requested a chaos experiment and has not stopped it since."""
    return trial.asked_us > max(trial.begun_us, trial.halted_us)


def is_due(spec: ExperimentSpec, trial: Trial, now: Instant) -> bool:
    """Return whether a chaos experiment should start now, on request or automatically."""
    if is_start_requested(trial):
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
    # A trial that was due while there was no leader is skipped: its time has passed.
    return last_us is not None and last_us > trial.begun_us and now - last_us < GRACE_US


def experiment_alarms(view: View) -> Iterator[Alarm]:
    """Yield alarms for automatic chaos experiments that last failed or had no verdict.

    An alarm lasts until the experiment starts again, or until a user stops or disables it.
    """
    for experiment in view.resources(EXPERIMENT):
        trial = view.trial(experiment_name(experiment))
        if trial.verdict in ("", RUNS, HELD) or trial.halted_us > trial.begun_us:
            continue
        spec = spec_of(experiment)
        is_automatic = spec.mode == "continuous" or (spec.mode == "scheduled" and spec.schedule)
        if spec.enabled and is_automatic:
            result = "is broken" if trial.verdict == BROKEN else "has no verdict"
            yield Alarm(
                AlarmCode.EXPERIMENT_FAILED,
                f"the experiment {experiment_name(experiment)} {result}: {trial.notes[-1].text}",
                experiment.name,
                experiment.namespace,
            )


def _result(
    spec: ExperimentSpec, during: Measured, open_runs: Sequence[OpenRun], observation: _Observation
) -> tuple[str, str]:
    """Return a chaos experiment's verdict and the reason, once its run history is complete."""
    breach = _breach(spec, during)
    if not during.due:
        return UNKNOWN, "no run was due during the fault"
    if not observation.has_effect:
        return _no_effect(observation, breach)
    if breach:
        return BROKEN, breach
    if open_runs:
        return UNKNOWN, f"{during.open} of {during.due} runs are still open: {_listed(open_runs)}"
    return HELD, f"{during.runs - during.failed} of {during.due} runs succeeded, within the limits"


def _no_effect(observation: _Observation, breach: str) -> tuple[str, str]:
    reason = f"the fault was not observed to take effect: {observation.text}"
    return UNKNOWN, f"{reason}; however, {breach}" if breach else reason


def _breach(spec: ExperimentSpec, measured: Measured) -> str:
    """Describe the chaos experiment limit exceeded even if all open runs succeed, or return ""."""
    if measured.missed:
        return f"{measured.missed} fire times were missed"
    if measured.unrecorded:
        return f"{measured.unrecorded} scheduled times have no record"
    if (measured.failed + measured.skipped) * 100 > spec.failed * measured.due:
        if not measured.skipped:
            return f"{measured.failed} of {measured.due} runs failed"
        skipped = f"{measured.skipped} of {measured.due} runs were skipped or cancelled"
        return f"{skipped}, and {measured.failed} failed"
    late_us = parse_duration(spec.lateness or "0s")
    if late_us and measured.late_us > late_us:
        return f"the slowest 1% of runs started at least {format_duration(measured.late_us)} late"
    return ""


def _has_note(trial: Trial, prefix: str) -> bool:
    return any(note.text.startswith(prefix) for note in trial.notes)


def _listed(runs: Sequence[OpenRun]) -> str:
    return ", ".join(map(str, runs[:NAMES_LISTED_MAX])) + (
        " and more" if len(runs) > NAMES_LISTED_MAX else ""
    )
