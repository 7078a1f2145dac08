"""Node health: whether the node can serve requests, and the alarms that it reports."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any, Final

from app.config.node import Config
from app.node.disk_space import describe_low_disk
from engine.core.alarms import Alarm, AlarmCode
from engine.core.clock import SECOND_US, Clock, rfc3339
from engine.core.durations import format_duration
from engine.core.english import counted
from engine.core.ids import Instant
from engine.core.memory_budget import BUDGET, SHARE_USED
from engine.core.system.files import flush_data, flush_file
from engine.guard.namespace_set import EVERYWHERE, NamespaceSet
from engine.history.store import History
from engine.raft.cluster_time import agree
from engine.raft.pysync.node import RaftNode
from engine.raft.pysync.status import RaftStatus
from engine.scheduler.time_correction import BEHIND_US
from engine.state.view import View
from engine.state.worker_registry import Worker
from engine.state.workers import runs_by_worker

STALL_THRESHOLD_S: Final = 5.0
"""Seconds without progress after which a node counts as stalled.

Raft ticks every 20 ms, so a gap this long indicates a hung disk rather than a busy machine.
"""

COMMIT_STALL_S: Final = 10.0
PROBE_INTERVAL_S: Final = 2.0
PROBE_BYTES: Final = 4 << 20
REQUIRED_DISK_PROBES: Final = 3
"""Consecutive test writes that must succeed before a node trusts a failed disk again."""
WAIT_ALARMS_MAX: Final = 20
WORKER_ALARMS_MAX: Final = 20
ALARM_SCAN_RUNS_PER_S: Final = 5_000
"""How many open runs per second, on average, are scanned for alarms."""
ALARM_SCAN_JOBS_PER_S: Final = 25_000


@dataclass(frozen=True, slots=True)
class HealthProblem:
    """The reason why a node cannot serve requests, with an error code, a hint and its alarm."""

    code: str
    reason: str
    hint: str
    alarm: AlarmCode = AlarmCode.OTHER


def find_health_problem(raft: RaftNode, node_id: str) -> HealthProblem | None:
    """Return the most serious problem that stops a node from serving, or None if healthy."""
    status = raft.status()
    # The node's own problems come first, because they would also explain a missing leader.
    if raft.disk_failed:
        reason = f"{node_id} cannot write to its disk: {raft.error}"
        cure = "free up space or repair the disk"
        if raft.lacks_descriptors:
            cure = "raise the node's open file limit, or stop whatever holds the files open"
        hint = f"{cure}; the node restarts by itself once writes succeed again"
        return HealthProblem("STORE_ERROR", reason, hint, AlarmCode.DISK_FAILED)
    if raft.error:
        return HealthProblem(
            "STORE_ERROR",
            f"{node_id} stopped: {raft.error}",
            "check the node's log, then restart it",
            AlarmCode.NODE_STOPPED,
        )
    if raft.flushing_s() > STALL_THRESHOLD_S:
        reason = f"the disk of {node_id} has not completed a flush for {raft.flushing_s():.0f} s"
        return HealthProblem(
            "STORE_ERROR",
            reason,
            "check the disk; the node resumes once the disk responds",
            AlarmCode.DISK_HUNG,
        )
    if raft.silent_s() > STALL_THRESHOLD_S:
        reason = f"{node_id} has not processed the Raft log for {raft.silent_s():.0f} s"
        return HealthProblem(
            "STORE_ERROR", reason, "check the load on the node's machine", AlarmCode.NODE_STALLED
        )
    if status.slow_disk:
        reason = f"the disk of {node_id} is slow: the last flush took {status.flush_s:.1f} s"
        return HealthProblem(
            "STORE_ERROR",
            reason,
            "check which other processes write to the disk",
            AlarmCode.DISK_SLOW,
        )
    if status.obstacle:
        reason, _, hint = status.obstacle.partition(": ")
        return HealthProblem("NO_LEADER", f"{node_id} {reason}", hint, AlarmCode.NODE_EXCLUDED)
    # A new member looks like one that lost its data, except that it is not a voter yet.
    if status.rejoining and not status.is_voter:
        reason = f"{node_id} is joining the cluster"
        hint = "wait for it to catch up, and check that the nodes reach each other's Raft address"
        return HealthProblem("NO_LEADER", reason, hint, AlarmCode.NODE_JOINING)
    if status.unheard:
        reason = f"{node_id} lost its data and must first reach {', '.join(status.unheard)}"
        return HealthProblem(
            "NO_LEADER",
            reason,
            "start or remove those nodes: this node rejoins once all others have responded",
            AlarmCode.PEERS_NOT_REACHED,
        )
    if status.rejoining:
        reason = f"{node_id} lost its data and is copying it from the leader"
        return HealthProblem(
            "NO_LEADER",
            reason,
            "wait for the node to catch up; it does not vote until then",
            AlarmCode.NODE_REJOINING,
        )
    if status.leader is None:
        hint = (
            "try another node, or wait until a majority of the nodes is up; if they are lost "
            "permanently, stop this node and run chronos recover"
        )
        return HealthProblem("NO_LEADER", f"{node_id} knows no leader", hint, AlarmCode.NO_LEADER)
    if status.stalled_s > COMMIT_STALL_S:
        reason = f"{node_id} has seen no log entry committed for {status.stalled_s:.0f} s"
        return HealthProblem(
            "NO_LEADER",
            reason,
            "check the disks and logs of the other nodes",
            AlarmCode.COMMITS_STALLED,
        )
    return None


def raft_alarms(raft: RaftNode, node_id: str) -> Iterator[Alarm]:
    """Yield the problems of this node's part in Raft. A restart causes some of them briefly."""
    status, problem = raft.status(), find_health_problem(raft, node_id)
    if problem is not None:
        yield Alarm(problem.alarm, f"{problem.reason}: {problem.hint}", node_id)
    yield from _clock_alarm(node_id, status.clock_offset_us)
    yield from status.conflicts
    for stranger in status.strangers:
        yield Alarm(
            AlarmCode.UNKNOWN_PEER,
            f"{stranger} lists {node_id} as a peer, but is not a member of this cluster: stop "
            "it, or make cluster.raft.peers and the release the same on all nodes",
            stranger,
        )


def storage_alarms(raft: RaftNode, history: History, lost: str, node_id: str) -> Iterator[Alarm]:
    """Yield the problems of this node's disk and history, even if it can still serve.

    `lost` describes the log entries whose history rows no node can recover.
    """
    if error := raft.status().snapshot_fault:
        yield Alarm(
            AlarmCode.SNAPSHOT_FAILED,
            f"no snapshot can be written on {node_id}, so the log grows: {error}",
            node_id,
        )
    for path in (*raft.quarantined_files, *history.connection.quarantined_files):
        yield Alarm(
            AlarmCode.FILE_QUARANTINED,
            f"a damaged file was quarantined on {node_id}, and its data is restored from peers: "
            f"{path}",
            str(path),
        )
    if fatal_error := history.connection.fatal_error:
        yield Alarm(
            AlarmCode.HISTORY_UNAVAILABLE,
            f"the history is unavailable until {node_id} restarts: {fatal_error}",
            node_id,
        )
    elif history.writer.keeps_failing:
        yield (
            Alarm(
                AlarmCode.HISTORY_WRITES_FAILING,
                f"{node_id} cannot write its history and keeps retrying: check its disk, and see "
                "history.fault in its cluster status for the error",
                node_id,
            )
        )
    if details := describe_low_disk(history.data_dir):
        yield Alarm(
            AlarmCode.DISK_ALMOST_FULL,
            f"the disk of {node_id} is almost full: {details}. Delete files outside that "
            "directory or enlarge the disk, and then limit the history with a retention policy",
            node_id,
        )
    if history.retention_error:
        yield (
            Alarm(
                AlarmCode.RETENTION_BLOCKED,
                f"retention deletes nothing on {node_id} because legal holds cannot be evaluated: "
                "see that node's log for the reason",
                node_id,
            )
        )
    if lost:
        yield (
            Alarm(
                AlarmCode.HISTORY_LOST,
                f"the history lacks the entries {lost}, and no other node has them: restore a "
                "backup",
            )
        )


def alarm_fields(alarms: Sequence[Alarm]) -> dict[str, Any]:
    """Return the fields of a response that list alarms."""
    return {
        "alarms": [alarm.message for alarm in alarms],
        "alarm_details": [asdict(alarm) | {"manual": alarm.topic} for alarm in alarms],
    }


def peer_clock_alarms(raft: RaftStatus, view: View) -> Iterator[Alarm]:
    """Yield an alarm for each other member whose clock this node knows to be out of sync."""
    names = {node.raft_address: node.node for node in view.members()}
    for peer in raft.peers:
        yield from _clock_alarm(names.get(peer.address, peer.name), peer.clock_offset_us or 0)


def _clock_alarm(node_id: str, offset_us: int) -> Iterator[Alarm]:
    if not agree(offset_us):
        yield Alarm(
            AlarmCode.CLOCK_SKEW,
            f"the clock of {node_id} is {offset_us / 1e6:+.3f} s off the cluster's time: the node "
            "uses cluster time, but cannot be the leader until its clock is corrected",
            node_id,
        )


def time_alarm(now_us: Instant, reached_us: Instant) -> Iterator[Alarm]:
    """Yield an alarm if the latest time in the Raft log is ahead of the cluster's time."""
    if reached_us - now_us > BEHIND_US:
        yield (
            Alarm(
                AlarmCode.LOG_TIME_AHEAD,
                f"a clock was ahead, so schedules wait until {rfc3339(reached_us)}: the leader "
                "corrects this within a minute, or you can run chronosctl cluster set-time-back",
            )
        )


def missing_worker_alarms(view: View, now_us: Instant) -> Iterator[Alarm]:
    """Yield an alarm if runs are waiting for workers that are not connected.

    The alarm names no runs, because only callers who can read their jobs may see them.
    """
    runs = sum(missing.runs for missing in view.missed_workers(now_us))
    if runs:
        subject = counted(runs, "run waits", "runs wait")
        yield Alarm(
            AlarmCode.WORKER_MISSING,
            f"{subject} for a worker that is not connected: see chronosctl cluster worker list",
        )


def silent_worker_alarms(view: View) -> Iterator[Alarm]:
    """Yield an alarm for each unresponsive worker with runs that no other can take over."""
    silent = [worker.name for worker in view.workers() if worker.is_lost]
    runs = runs_by_worker(view.open_executions() if silent else ())
    for name in [name for name in silent if runs[name]][:WORKER_ALARMS_MAX]:
        count = counted(len(runs[name]), "run")
        yield (
            Alarm(
                AlarmCode.WORKER_SILENT,
                f"the worker {name} is not responding and still has {count}: restart the worker, "
                "or cancel its runs; see chronosctl cluster worker list",
                name,
            )
        )


def wait_alarms(
    view: View, now_us: Instant, limit_us: int, namespaces: NamespaceSet = EVERYWHERE
) -> Iterator[Alarm]:
    """Yield an alarm for each semaphore, quota or job that runs wait too long for."""
    waits = view.long_waits(now_us, limit_us, namespaces) if limit_us else {}
    for subject in sorted(waits)[:WAIT_ALARMS_MAX]:
        yield (
            Alarm(
                AlarmCode.LONG_WAIT,
                f"runs wait unusually long for {subject}: {waits[subject]} waiting for more than "
                f"{format_duration(limit_us)}; see chronosctl run list --status pending",
                subject,
            )
        )


def limit_alarms(view: View) -> Iterator[Alarm]:
    """Yield an alarm for each limit that a namespace has reached."""
    for reached in view.reached_limits():
        message = f"{reached}{';' if reached.cause else ':'} {reached.limit.hint}"
        yield Alarm(AlarmCode.LIMIT_REACHED, message, reached.limit.unit, reached.namespace)


def memory_alarms() -> Iterator[Alarm]:
    """Yield an alarm for each namespace whose new work this node refuses for lack of memory."""
    for namespace in BUDGET.full_namespaces():
        yield Alarm(AlarmCode.LIMIT_REACHED, SHARE_USED.format(namespace), "memory", namespace)


def absent_workers(view: View, now_us: Instant, delay_us: int) -> list[Worker]:
    """Return the workers that stopped or vanished more than `delay_us` ago."""
    gone = (*(worker for worker in view.workers() if worker.is_lost), *view.stopped_workers())
    return [worker for worker in gone if now_us - worker.heard_us > delay_us]


class RunAlarmCache:
    """Computes the alarms that need a scan of the open runs or jobs, less often the more there are.

    A result is reused for one second per `ALARM_SCAN_RUNS_PER_S` open runs, so it is never reused
    on a small cluster. Jobs are scanned only while a worker is absent. This class is thread-safe.
    """

    def __init__(self) -> None:
        self._cached: dict[NamespaceSet, tuple[int, list[Alarm]]] = {}
        """The alarms for each set of namespaces, and their expiry in monotonic microseconds."""

    def get(
        self, view: View, clock: Clock, config: Config, namespaces: NamespaceSet
    ) -> list[Alarm]:
        """Return the alarms about workers, and about long waits in these namespaces."""
        monotonic_us, now_us = clock.monotonic_us(), clock.now_us()
        cached = {key: entry for key, entry in self._cached.items() if entry[0] > monotonic_us}
        if namespaces not in cached:
            found = [
                *missing_worker_alarms(view, now_us),
                *silent_worker_alarms(view),
                *wait_alarms(view, now_us, config.scheduler.wait_alarm_us, namespaces),
            ]
            lifetime_s = len(view.open_executions()) // ALARM_SCAN_RUNS_PER_S
            if absent := absent_workers(view, now_us, config.cluster.absence_alarm_us):
                from app.node.worker_alarms import lost_worker_alarms  # not at start-up

                found += lost_worker_alarms(
                    view,
                    absent,
                    WORKER_ALARMS_MAX,
                    reports_stopped=config.cluster.stopped_worker_alarm,
                )
                lifetime_s += len(view.jobs()) // ALARM_SCAN_JOBS_PER_S
            cached[namespaces] = monotonic_us + lifetime_s * SECOND_US, found
            self._cached = cached
        return cached[namespaces][1]


def suspension_alarms(view: View) -> Iterator[Alarm]:
    """Yield an alarm if any jobs or resources are suspended.

    The alarm does not name them, because anyone may read it.
    """
    if count := len(view.suspensions()):
        yield Alarm(
            AlarmCode.RESOURCES_SUSPENDED,
            f"resources are suspended because their owners lack permissions: {count} affected; see "
            "chronosctl access owner list --suspended",
        )


async def wait_for_writable_disk(folder: Path) -> None:
    """Wait until several consecutive test writes to `folder` have succeeded."""
    well = 0
    while well < REQUIRED_DISK_PROBES:
        await asyncio.sleep(PROBE_INTERVAL_S)
        well = well + 1 if await asyncio.to_thread(_can_write_file, folder / "probe") else 0


def _can_write_file(probe: Path) -> bool:
    """Return whether a test file of a few megabytes can be written and flushed to disk."""
    try:
        with probe.open("wb") as file:
            file.write(bytes(PROBE_BYTES))
            file.flush()
            flush_data(file.fileno())  # as the journal does
            flush_file(file.fileno())
    except OSError:
        return False
    finally:
        with contextlib.suppress(OSError):
            probe.unlink(missing_ok=True)
    return True


def upgrade_alarms(view: View) -> Iterator[Alarm]:
    """Yield an alarm for each job whose behavior an upgrade has changed, until it is edited."""
    for job, changes in view.jobs_changed_by_upgrade():
        name = f"{job.namespace}/{job.name}"
        yield Alarm(
            AlarmCode.JOB_BEHAVIOR_CHANGED,
            f"{name} behaves differently since the upgrade: {'; '.join(changes)}. Check the job; "
            "any edit of it, even of its description, ends this alarm",
            name,
            job.namespace,
        )


def calendar_alarms(view: View, namespaces: NamespaceSet, now: Instant) -> Iterator[Alarm]:
    """Yield an alarm for each calendar whose holidays run out while an enabled job uses it."""
    for calendar in view.calendars():
        if (warning := calendar.expiry_warning(now)) and any(
            job.spec.calendar == calendar.name and job.enabled and job.namespace in namespaces
            for job in view.jobs()
        ):
            yield Alarm(
                AlarmCode.CALENDAR_EXPIRING,
                f"jobs may run on holidays, because {warning}",
                calendar.name,
            )
