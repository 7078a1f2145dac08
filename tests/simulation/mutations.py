"""`python -m tests.simulation.mutations`: mutation testing for the simulations.

Each mutant is the product with one safeguard patched out in this process. Seeds are run until one
detects it, and a table shows the seed and the violated invariant. The exit code is 1 if a mutant
survives.
"""

from __future__ import annotations

import argparse
import contextlib
import random
import sys
from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from types import SimpleNamespace
from typing import Any
from unittest import mock

from msgspec.structs import replace

from app.features.backfills import planning as backfill_planning
from app.features.notifications import collector, planning, routing
from app.features.work import candidates, ordering, out_of_date
from app.features.workflows import past_work, resume, reuse
from app.writes import executions as execution_writes
from app.writes import schedule_edits
from engine.dispatch.guards.guard import Guard
from engine.dispatch.watchdog import Watchdog
from engine.federation import handoff, peer, region_choice, reports, turns
from engine.model.jobs.job import Guarantee
from engine.model.jobs.requirements import Verdict
from engine.model.runs.context import RunContext
from engine.model.runs.execution import Status
from engine.model.runs.outcome import Outcome
from engine.raft.cluster_time import ClusterTime
from engine.raft.pysync.append import Append
from engine.raft.pysync.clocks import Clocks
from engine.raft.pysync.journal import Journal
from engine.raft.pysync.library import LEADER, SyncObj
from engine.raft.pysync.votes import Votes
from engine.raft.replica import Replica
from engine.scheduler import planner
from engine.scheduler.time_correction import LogTimeCorrector
from engine.state import admission, dependencies, machine, repair_progress, slots, spent, view
from engine.state.calendar_edits import CalendarEdit
from engine.state.messages import Accepted
from engine.state.messages.backfills import BeginBackfill
from engine.state.messages.executions import LoseAttempts, RecoverExecutions, StartExecutions
from engine.state.rules import (
    attempts,
    backfills,
    calendars,
    endings,
    executions,
    job_edits,
    jobs,
    redrives,
    requested_runs,
    runs,
)
from engine.state.rules import workers as worker_rules
from engine.state.rules.registry import DECIDES
from engine.state.view import runs as run_view
from tests.simulation.raft_sim.world import Disk
from tests.simulation.runner import WORLDS
from tests.simulation.targets import SimDispatcher

SEEDS_MAX = 400
Patch = Callable[[contextlib.ExitStack], None]


@dataclass(frozen=True, slots=True)
class Mutant:
    """A safeguard that `patch` removes.

    Attributes:
        world: the simulation in `WORLDS` that must detect it.
        signs: texts of which the violation must contain one. If empty, any violation counts.
        costly: whether it is too slow for the regular test run.
    """

    name: str
    what: str
    patch: Patch
    world: str = "cluster"
    signs: tuple[str, ...] = ()
    costly: bool = False


@dataclass(frozen=True, slots=True)
class Detection:
    """The seed that detected a mutant, and the violation."""

    seed: int
    fault: str

    def repeat(self, mutant: Mutant) -> str:
        """Return the command that reproduces the detection."""
        return f"python -m tests.simulation.mutations {mutant.name} --seed {self.seed}"


def detect_mutant(mutant: Mutant, seeds: range = range(SEEDS_MAX)) -> Detection | None:
    """Return the first seed that detects the mutant with an expected violation, or None."""
    with contextlib.ExitStack() as stack:
        mutant.patch(stack)
        for seed in seeds:
            violation = WORLDS[mutant.world](seed)
            if violation and (not mutant.signs or any(sign in violation for sign in mutant.signs)):
                return Detection(seed, violation)
    return None


def _swap(stack: contextlib.ExitStack, owner: Any, name: str, value: Any) -> None:
    stack.enter_context(mock.patch.object(owner, name, value))


# ---- cluster logic ------------------------------------------------------------------------------


def _no_fence(stack: contextlib.ExitStack) -> None:
    for kind in (StartExecutions, RecoverExecutions, LoseAttempts, BeginBackfill):

        def unfenced(state: Any, command: Any, context: Any, decide: Any = DECIDES[kind]) -> Any:
            return decide(state, replace(command, epoch=state.epoch), context)

        stack.enter_context(mock.patch.dict(DECIDES, {kind: unfenced}))


def _any_claim(stack: contextlib.ExitStack) -> None:
    for module in (endings, executions):
        _swap(stack, module, "claimable", lambda state, job, _generation, _at: state.jobs.get(job))


def _no_memory(stack: contextlib.ExitStack) -> None:
    _swap(stack, machine, "_remember", lambda *_: None)


def _no_line(stack: contextlib.ExitStack) -> None:
    _swap(stack, planner, "runs_backlog_serially", lambda _spec: False)


def _one_version(stack: contextlib.ExitStack) -> None:
    _swap(stack, job_edits, "is_version_in_use", lambda _state, _job: False)


def _disabled_waits(stack: contextlib.ExitStack) -> None:
    for module in (jobs, job_edits):
        _swap(stack, module, "cancel_pending_scheduled_runs", lambda _state, _job, _context: ())


def _early_watermark(stack: contextlib.ExitStack) -> None:
    def snapshot(self: Any, original: Any = Replica.snapshot) -> list[bytes]:
        applied = self.view.applied_index
        with mock.patch.object(self, "_watermark", return_value=applied):
            return list(original(self))

    _swap(stack, Replica, "snapshot", snapshot)


def _no_lease(stack: contextlib.ExitStack) -> None:
    def make(self: Any, *args: Any, made: Any = SimDispatcher.__init__, **named: Any) -> None:
        made(self, *args, **named | {"may_send": lambda: True})

    _swap(stack, SimDispatcher, "__init__", make)


def _no_recovery(stack: contextlib.ExitStack) -> None:
    def recover(_state: Any, _command: Any, _context: Any) -> Iterator[Any]:
        yield from ()
        return Accepted(value=0)

    stack.enter_context(mock.patch.dict(DECIDES, {RecoverExecutions: recover}))


def _no_watchdog(stack: contextlib.ExitStack) -> None:
    async def look(_self: Any, _epoch: int) -> None:
        pass

    _swap(stack, Watchdog, "check_attempts", look)


def _sent_again(stack: contextlib.ExitStack) -> None:
    lax = SimpleNamespace(AT_MOST_ONCE=None, EFFECT_ONCE=Guarantee.EFFECT_ONCE)
    _swap(stack, attempts, "Guarantee", lax)


def _unasked(stack: contextlib.ExitStack) -> None:
    lax = SimpleNamespace(AT_MOST_ONCE=Guarantee.AT_MOST_ONCE, EFFECT_ONCE=None)
    _swap(stack, attempts, "Guarantee", lax)


def _edits_leave_due(stack: contextlib.ExitStack) -> None:
    for module in (jobs, job_edits, calendars):
        _swap(stack, module, "reject_undecided_fire", lambda _state, _job, _skip, _at: None)


def _dice(stack: contextlib.ExitStack) -> None:
    dice = random.Random(1)
    _swap(stack, attempts, "retry_wait_us", lambda *_: dice.randrange(1_000_000))


def _wrong_time(stack: contextlib.ExitStack) -> None:
    async def look(_self: Any, _epoch: int) -> None:
        pass

    _swap(stack, LogTimeCorrector, "correct_time", look)


def _no_places(stack: contextlib.ExitStack) -> None:
    _swap(stack, admission, "is_bounded", lambda _state, _job: False)


def _no_turns(stack: contextlib.ExitStack) -> None:
    _swap(stack, admission, "_waits_for_turn", lambda *_: False)


def _endless_line(stack: contextlib.ExitStack) -> None:
    _swap(stack, run_view, "startable_queued_runs", lambda _state, _most: [])


def _kept_by_the_dead(stack: contextlib.ExitStack) -> None:
    _swap(stack, worker_rules, "runs_by_worker", lambda _executions: defaultdict(list))
    _swap(stack, worker_rules, "lease_expiry_reason", lambda _execution, _at: "")


def _queued_cancelled(stack: contextlib.ExitStack) -> None:
    _swap(stack, SimDispatcher, "cancel", lambda _self, _execution_id: None)


# ---- the Raft layer -----------------------------------------------------------------------------


def _no_flush(stack: contextlib.ExitStack) -> None:
    _swap(stack, Disk, "flush", lambda _self, _fd: None)


def _early_ack(stack: contextlib.ExitStack) -> None:
    def tick(self: Any, seconds: float = 0.0) -> None:
        SyncObj._onTick(self, seconds)
        acks, self._acks = self._acks, []
        for node, message in acks:
            self._SyncObj__transport.send(node, message)

    _swap(stack, Append, "_onTick", tick)


def _forgotten_vote(stack: contextlib.ExitStack) -> None:
    def remember(self: Any, term: int, voted_for: str | None) -> None:
        self._term, self._vote = term, voted_for or ""

    _swap(stack, Journal, "setCurrentTerm", remember)


def _lost_disk_votes(stack: contextlib.ExitStack) -> None:
    _swap(stack, Journal, "blank", False)  # hides the loss of the disk


def _believed_lease(stack: contextlib.ExitStack) -> None:
    _swap(stack, Votes, "lease_ok", lambda self: self._SyncObj__raftState == LEADER)


def _count_as_the_library(self: Any, node: Any, message: Any) -> None:
    if message["term"] == self.raftCurrentTerm and node in self._SyncObj__raftMatchIndex:
        SyncObj._SyncObj__onMessageReceived(self, node, message)


def _chasing_resets(stack: contextlib.ExitStack) -> None:
    _swap(stack, Append, "_on_append_response", _count_as_the_library)


def _cut_what_matches(stack: contextlib.ExitStack) -> None:
    # Entries are only re-sent by the library's handling of resets, so the fix for R13 hides R1.
    # Removing only that fix makes nodes stall (see above), but never truncates the log.
    def take(self: Any, node: Any, message: Any) -> None:
        SyncObj._SyncObj__onMessageReceived(self, node, message)

    _swap(stack, Append, "_on_append_entries", take)
    _swap(stack, Append, "_on_append_response", _count_as_the_library)


def _commit_by_snapshot(stack: contextlib.ExitStack) -> None:
    stock = Append._SyncObj__onMessageReceived  # type: ignore[attr-defined]  # the library's name

    def receive(self: Any, node: Any, message: Any) -> None:
        if message.get("serialized") and message["term"] >= self.raftCurrentTerm:
            self._echo = (message["seq"], message["t"])
            SyncObj._SyncObj__onMessageReceived(self, node, message)
        else:
            stock(self, node, message)

    _swap(stack, Append, "_SyncObj__onMessageReceived", receive)


def _own_clock(stack: contextlib.ExitStack) -> None:
    _swap(stack, ClusterTime, "now_us", lambda self: self._clock.now_us())


def _wrong_clock_leads(stack: contextlib.ExitStack) -> None:
    _swap(stack, Clocks, "_hand_over_for_clock", lambda _self: None)


# ---- mixes of features --------------------------------------------------------------------------


def _workflows_take_slots(stack: contextlib.ExitStack) -> None:
    _swap(stack, slots, "takes_slot", lambda *_: True)


def _no_deadlock_detection(stack: contextlib.ExitStack) -> None:
    _swap(stack, view.View, "deadlock", lambda _view: None)


def _no_wait_alarms(stack: contextlib.ExitStack) -> None:
    _swap(stack, view.View, "long_waits", lambda *_: {})


def _breaker_holds_all(stack: contextlib.ExitStack) -> None:
    _swap(stack, Guard, "has_failed", lambda *_: True)


def _first_recovery_resolves(stack: contextlib.ExitStack) -> None:
    def is_over(incident: Any, now: int, original: Any = planning._is_over) -> bool:
        recovered = {key: job for key, job in incident.affected.items() if job.recovered_us}
        return original(replace(incident, affected=recovered or incident.affected), now)

    _swap(stack, planning, "_is_over", is_over)


def _no_incident_updates(stack: contextlib.ExitStack) -> None:
    _swap(stack, routing.Outbox, "_is_update_due", lambda *_: False)


def _snapshot_hides_failures(stack: contextlib.ExitStack) -> None:
    _swap(stack, collector.AlertCollector, "recall", lambda *_: None)


def _resume_without(field: str) -> Patch:
    def without(*arguments: Any, original: Any = resume.Checkpoint.without) -> Any:
        return replace(original(*arguments), **{field: {}})

    return lambda stack: _swap(stack, resume.Checkpoint, "without", without)


def _compensated_steps_reused(stack: contextlib.ExitStack) -> None:
    _swap(stack, past_work.PastWork, "had_effect", lambda *_: False)


def _ambiguous_steps_resumed(stack: contextlib.ExitStack) -> None:
    _swap(stack, resume.StepRisks, "of_ambiguous_ends", lambda *_: [])


_RARELY_FOUND = ("deadlock", "wait-alarm", "unannounced", "recall", "compensated", "ambiguous")


def _mix(name: str, what: str, patch: Patch, sign: str) -> Mutant:
    return Mutant(name, what, patch, "mixes", (f"Broken: {sign}",), costly=name in _RARELY_FOUND)


# ---- repairs ------------------------------------------------------------------------------------


def _repeats_run_for_now(stack: contextlib.ExitStack) -> None:
    def new_run(state: Any, job: Any, identity: str, context: Any, **fields: Any) -> Any:
        return runs.new_run(state, job, identity, replace(context, fire_us=state.now), **fields)

    for module in (redrives, requested_runs):
        _swap(stack, module, "new_run", new_run)


def _repeats_lose_inputs(stack: contextlib.ExitStack) -> None:
    def for_repeat(*arguments: Any, original: Any = RunContext.for_repeat) -> Any:
        return replace(original(*arguments), inputs={})

    _swap(stack, RunContext, "for_repeat", for_repeat)


def _backfills_ignore_repairs(stack: contextlib.ExitStack) -> None:
    def read_work(*arguments: Any, original: Any = backfill_planning.read_work) -> Any:
        failure = {"outcome": Outcome.FAILED, "status": Status.FAILED}
        return [
            replace(work, **failure) if work.is_repeated else work for work in original(*arguments)
        ]

    _swap(stack, backfill_planning, "read_work", read_work)
    _swap(stack, backfills, "outcome_for_backfill", lambda *_: None)


def _resumes_ignore_repairs(stack: contextlib.ExitStack) -> None:
    _swap(stack, past_work.PastWork, "add_repair", lambda *_: None)


def _edit(name: str, what: str, owner: Any, check: str, sign: str) -> Mutant:
    """Return a mutant in which one of a resume's checks never finds anything."""

    def patch(stack: contextlib.ExitStack) -> None:
        _swap(stack, owner, check, lambda *_: "")

    return Mutant(name, what, patch, "edits", (f"Broken: {sign}",))


def _deletion_hides_losses(stack: contextlib.ExitStack) -> None:
    _swap(stack, routing, "job_in", lambda view, _incident, job_id: view.job(job_id))


def _failed_jobs_vanish(stack: contextlib.ExitStack) -> None:
    _swap(stack, spent, "REPAIR_PERIOD_US", 0)
    _deletion_hides_losses(stack)


def _waiting_runs_ignore_pauses(stack: contextlib.ExitStack) -> None:
    _swap(stack, admission, "_pause", lambda *_: None)


def _repair(name: str, what: str, patch: Patch, sign: str) -> Mutant:
    return Mutant(name, what, patch, "repairs", (f"Broken: {sign}",))


# ---- chains --------------------------------------------------------------------------------------


def _any_manual_run_stands_in(stack: contextlib.ExitStack) -> None:
    _swap(stack, execution_writes, "deviation_of", lambda *_: None)


def _no_calendar_comparison(stack: contextlib.ExitStack) -> None:
    _swap(stack, CalendarEdit, "_compare", lambda _self: ((), []))


def _repairs_ignore_order(stack: contextlib.ExitStack) -> None:
    _swap(stack, repair_progress, "judge_repair", lambda *_: Verdict())


def _repairs_ignore_open_runs(stack: contextlib.ExitStack) -> None:
    _swap(stack, repair_progress, "open_run", lambda *_: None)


def _only_latest_upstream(stack: contextlib.ExitStack) -> None:
    original = dependencies.required_work

    def latest_only(*arguments, **options):
        return original(*arguments, **options)[-1:]

    _swap(stack, dependencies, "required_work", latest_only)


def _no_previous_work(stack: contextlib.ExitStack) -> None:
    _swap(stack, dependencies, "previous_work", lambda *_: [])


def _chain(name: str, what: str, patch: Patch, sign: str) -> Mutant:
    return Mutant(name, what, patch, "chains", (sign,))


def _no_repair_turns(stack: contextlib.ExitStack) -> None:
    _swap(stack, ordering, "_with_turns", lambda items, _ancestors: items)


def _no_period_handover(stack: contextlib.ExitStack) -> None:
    _swap(stack, schedule_edits, "_period_handover", lambda *_, **__: None)


def _nothing_out_of_date(stack: contextlib.ExitStack) -> None:
    def selected(*arguments: Any, is_stale: bool, original: Any = candidates._is_selected) -> bool:
        return original(*arguments, is_stale=False)

    _swap(stack, out_of_date, "_judge", lambda *_: {})
    _swap(stack, candidates, "_is_selected", selected)


def _day(name: str, what: str, patch: Patch, sign: str) -> Mutant:
    return Mutant(name, what, patch, "days", (sign,))


# ---- regions ------------------------------------------------------------------------------------


def _anywhere(stack: contextlib.ExitStack) -> None:
    def allowed(placement: Any, members: Any, original: Any = region_choice._allowed) -> Any:
        return original(replace(placement, countries=None), members)

    _swap(stack, region_choice, "_allowed", allowed)
    _swap(stack, region_choice, "_ranked", region_choice._ranked.__wrapped__)


def _unheard(stack: contextlib.ExitStack) -> None:
    _swap(stack, region_choice, "_penalty", lambda *_: 0)


def _early_take_over(stack: contextlib.ExitStack) -> None:
    _swap(stack, peer, "LOST_US", 2_000_000)
    _swap(stack, peer.Peer, "promise", _forgetful(peer.Peer.promise))


def _forgetful(promise: Any) -> Any:
    """Wrap `promise` so that it omits the leases that were granted."""

    async def promised(*arguments: Any) -> Any:
        return replace(await promise(*arguments), leases={})

    return promised


def _lone_region(stack: contextlib.ExitStack) -> None:
    _swap(stack, peer.Peer, "holds", property(lambda self: self.register.is_settled))


def _no_cut(stack: contextlib.ExitStack) -> None:
    _swap(stack, turns, "unconfirmed_before", lambda *_: None)


def _unconfirmed(stack: contextlib.ExitStack) -> None:
    _swap(stack, handoff.SharedJob, "_problem", lambda *_: "")


def _assumed_progress(stack: contextlib.ExitStack) -> None:
    _swap(stack, reports.Progress, "until_us", lambda self, _: self.through_us + 5_000_000)


MUTANTS = (
    Mutant("epoch-fence", "what an older leader proposes is accepted", _no_fence),
    Mutant("claim", "a claim is no compare-and-set", _any_claim),
    Mutant("request-ids", "answers to requests are not remembered", _no_memory),
    Mutant("watermark", "a snapshot leaves out facts that the history lacks", _early_watermark),
    Mutant("lease", "an attempt is sent whether the lease holds or not", _no_lease),
    Mutant("recovery", "a new leader leaves the attempts of the old as they are", _no_recovery),
    Mutant("watchdog", "what a living dispatcher lost is left as it is", _no_watchdog),
    Mutant("at-most-once", "an attempt in doubt is sent again", _sent_again),
    Mutant("effect-once", "an attempt in doubt is sent again unasked", _unasked),
    Mutant("superseded", "an edit may leave what is due undecided", _edits_leave_due),
    Mutant("line", "missed fire times overlap instead of waiting", _no_line),
    Mutant("versions", "a run is told as of another version than sent it", _one_version),
    Mutant("disabled", "a disabled job is tried again", _disabled_waits),
    Mutant("determinism", "each node draws the wait of a retry by itself", _dice),
    Mutant(
        "wrong-time",
        "the log stays ahead after a clock was",
        _wrong_time,
        signs=("ahead of the time", "jobs wait for"),
    ),
    Mutant("places", "a run begins whether it has its permits or not", _no_places),
    Mutant("turn", "a fire time overlaps a backfill", _no_turns, signs=("starts before",)),
    Mutant("in-line", "nobody looks whether a place is free again", _endless_line),
    Mutant("cancel", "what is cancelled and waits is sent", _queued_cancelled),
    Mutant("worker", "a worker that died keeps what it ran", _kept_by_the_dead),
    _mix("quota-deadlock", "workflow runs take quota slots", _workflows_take_slots, "progress"),
    _mix("deadlock", "cycles of waiting runs stay", _no_deadlock_detection, "progress"),
    _mix("wait-alarm", "long waits raise no alarm", _no_wait_alarms, "progress"),
    _mix("breaker-victim", "a breaker holds back healthy jobs", _breaker_holds_all, "isolation"),
    _mix("early-resolve", "one recovery resolves an incident", _first_recovery_resolves, "alerts"),
    _mix("unannounced", "jobs join an incident silently", _no_incident_updates, "alerts"),
    _mix("recall", "failures in a snapshot go unreported", _snapshot_hides_failures, "alerts"),
    _mix("fan-out", "a resume repeats all fan-out entries", _resume_without("entries"), "repeat"),
    _mix("sub-workflow", "a resume repeats sub-workflows", _resume_without("sub_runs"), "repeat"),
    _mix("compensated", "a resume reuses compensated steps", _compensated_steps_reused, "success"),
    _mix("ambiguous", "a resume repeats at_most_once steps", _ambiguous_steps_resumed, "repeat"),
    _repair("fire-time", "a repeat gets the current time", _repeats_run_for_now, "same work"),
    _repair("inputs", "a repeat gets the default inputs", _repeats_lose_inputs, "same work"),
    _repair("backfill", "a backfill repeats repaired work", _backfills_ignore_repairs, "repeat"),
    _repair("job-step", "a resume repeats a repaired step", _resumes_ignore_repairs, "repeat"),
    _repair("self-delete", "a failed job deletes itself silently", _failed_jobs_vanish, "loss"),
    _repair("deleted", "a deleted job's loss is not reported", _deletion_hides_losses, "loss"),
    _repair("pause", "waiting runs start during a pause", _waiting_runs_ignore_pauses, "pause"),
    _chain("stand-in", "other inputs release dependents", _any_manual_run_stands_in, "order:"),
    _chain("moved-lost", "a calendar edit loses work", _no_calendar_comparison, "never decides"),
    _chain("moved-twice", "a calendar edit repeats work", _no_calendar_comparison, "decided twice"),
    _chain("repair-order", "a repair ignores dependencies", _repairs_ignore_order, "order:"),
    _chain("repair-open", "a repair repeats running work", _repairs_ignore_open_runs, "repeat:"),
    _chain("every-fire", "every_fire_time has no effect", _only_latest_upstream, "order:"),
    _chain("previous", "wait_for_previous has no effect", _no_previous_work, "order:"),
    _day("repair-turns", "the days of a repair overlap", _no_repair_turns, "overlap:"),
    _day("handover", "a schedule edit loses a period", _no_period_handover, "no scheduled run"),
    _day("out-of-date", "work on a replaced result stays", _nothing_out_of_date, "built on"),
    _edit("inserted", "a resume ignores new edges", reuse, "structure_change", "stale"),
    _edit("values", "a resume ignores changed values", reuse, "changed_value", "stale"),
    _edit("defaults", "computed defaults stay", resume, "default_reads_change", "stale"),
    _edit("renamed", "a renamed step pays again", resume.StepRisks, "of_removed_steps", "consent"),
    Mutant("fsync", "a flush does nothing", _no_flush, "raft"),
    Mutant("early-ack", "entries are acknowledged before the flush", _early_ack, "raft"),
    Mutant("vote", "term and vote are not written down", _forgotten_vote, "raft", costly=True),
    Mutant("blank", "a node votes after its disk was lost", _lost_disk_votes, "raft"),
    Mutant(
        "raft-lease", "who leads believes in its lease", _believed_lease, "raft", ("two leases",)
    ),
    Mutant("clock", "a node believes its own clock", _own_clock, "raft", ("goes by a time",)),
    Mutant(
        "laid-down",
        "who leads keeps on with a wrong clock",
        _wrong_clock_leads,
        "raft",
        ("stuck after healing",),
    ),
    Mutant("resets", "resets chase each other (R13)", _chasing_resets, "raft", ("stuck",)),
    Mutant(
        "cut",
        "what matches is cut (R1)",
        _cut_what_matches,
        "raft",
        ("had applied", "lost", "diverged", "is committed"),
    ),
    Mutant(
        "snapshot-piece",
        "a piece of a snapshot commits (R17)",
        _commit_by_snapshot,
        "raft",
        costly=True,
    ),
    Mutant("take-over", "a region is replaced before it stopped", _early_take_over, "owning"),
    Mutant("region-lease", "a region that is cut off runs jobs", _lone_region, "owning"),
    Mutant("decided", "who takes over runs what was run", _no_cut, "owning", ("ran twice",)),
    Mutant("confirmed", "a job moves to a region that cannot run it", _unconfirmed, "handoffs"),
    Mutant("reported", "a run counts as handled without a report", _assumed_progress, "handoffs"),
    Mutant("residency", "jobs leave their countries", _anywhere, "placing"),
    Mutant("away", "a region that is away keeps its jobs", _unheard, "placing"),
)


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.simulation.mutations")
    parser.add_argument("names", nargs="*", metavar="NAME", help="mutants; default: all")
    parser.add_argument("--seed", type=int, help="only this one")
    options = parser.parse_args(arguments)
    seeds = range(SEEDS_MAX) if options.seed is None else range(options.seed, options.seed + 1)
    lives = 0
    print("| taken out | so that | found by | says |\n| --- | --- | --- | --- |")  # noqa: T201
    for mutant in MUTANTS:
        if options.names and mutant.name not in options.names:
            continue
        detection = detect_mutant(mutant, seeds)
        lives += detection is None
        command, says = (
            (detection.repeat(mutant), detection.fault[:90]) if detection else ("nobody", "")
        )
        print(f"| {mutant.name} | {mutant.what} | `{command}` | {says} |", flush=True)  # noqa: T201
    return 1 if lives else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
