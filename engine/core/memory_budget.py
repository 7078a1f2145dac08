"""The node's one memory budget, which the values of open runs and all transient work share.

The budget measures what the node uses instead of assuming the worst, so it only refuses what would
not fit. It is consulted before a command is proposed, and never by the state machine.
"""

from __future__ import annotations

import asyncio
import threading
import time
from collections import Counter
from collections.abc import AsyncIterator, Callable, Hashable, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager
from dataclasses import dataclass, field
from functools import cached_property
from typing import Final, NamedTuple

from engine.core import limits
from engine.core.limits.limit import BYTES, MIB, Limit, LimitExceeded, Scope
from engine.core.system.memory import (
    cgroup_memory,
    machine_memory,
    process_memory,
    usable_processors,
)

USABLE: Final = 0.95
"""The rest of the limit is for program code, small helpers and growth between two measurements."""
GUARANTEED_BYTES: Final = MIB
"""A namespace may always hold this much, so that its ordinary runs start on a full node."""
LARGE_BYTES: Final = 64 << 10
HEADROOM_MB: Final = 2000
"""The most that the largest namespaces must leave free, which is what the history may need."""
GROWTH_BYTES_PER_S: Final = 2048 * MIB
"""How fast processes can allocate memory. The less is free, the more often they are measured."""
BYTES_PER_PROCESS: Final = 4096 * MIB
"""How much memory a node needs to run one more process of each kind at the same time."""
MEASURE_S: Final = 0.02
RETRY_S: Final = 0.25
ALARM_S: Final = 60.0
SHARE_USED: Final = (
    "the namespace {} has used its share of the node's memory: wait for its open runs to end, "
    "cancel some, or pass large values by reference"
)


class Workload(NamedTuple):
    """A kind of transient work.

    Attributes:
        size: the bytes that it reserves. A process that outgrows them is charged what it uses.
        takes_turns_in: for work that occupies a processor, whether it waits for that of the whole
            node or only of its team. An export runs at its reader's pace, so no other team waits.
    """

    name: str
    size: int
    takes_turns_in: Scope | None = None


QUERY: Final = Workload("query", 64 * MIB, Scope.NODE)
EXPORT: Final = Workload("export", 64 * MIB, Scope.NAMESPACE)
REPORT_QUERY: Final = QUERY._replace(name="report query")
TABLE_PROFILE: Final = QUERY._replace(name="table profile")
RENDERING: Final = QUERY._replace(name="report")
REPORT_JOB: Final = Workload("report job", 16 * MIB)
LOG_READER: Final = Workload("log", 8 * MIB)


@dataclass(eq=False, slots=True)
class Reservation:
    """The claim of one piece of work. Callers who may read the same namespaces are one team."""

    team: Hashable
    workload: Workload
    granted: threading.Event = field(default_factory=threading.Event)
    pid: int = 0
    is_evicted: bool = False


class MemoryBudget:
    """Admits new values and transient work. This class is thread-safe.

    Nothing is measured under the lock, because the API's event loop also takes it.

    Attributes:
        setting: the configured limit in bytes, or 0.
        held: returns the bytes of the values of open runs and waiting events, by namespace.
        workers: the function that kills each worker process, busy or idle, by process ID.
        helpers: the IDs of other child processes, which are measured but never killed.
    """

    def __init__(self, setting: int = 0, measure: Callable[[int | str], int] = process_memory):
        self.setting = setting
        self.held: Callable[[], Mapping[str, int]] = dict
        self.workers: dict[int, Callable[[], None]] = {}
        self.helpers: set[int] = set()
        self._measure = measure
        self._size_at_fork = 0
        self._sizes: dict[int, int] = {}
        self._is_monitoring = False
        self._lock = threading.Lock()
        self._waiting: list[Reservation] = []
        self._running: list[Reservation] = []
        self._refused_at: dict[str, float] = {}

    @cached_property
    def _container(self) -> int:
        return min((limit for limit, _ in cgroup_memory()), default=1 << 63)

    @cached_property
    def _default_size(self) -> int:
        return min(self._container, machine_memory())

    @property
    def size(self) -> int:
        """The memory that the node and its worker processes may use, in bytes."""
        return self.setting or self._default_size

    @cached_property
    def parallelism(self) -> int:
        """How many processes of one kind the container can run without slowing each other down.

        More would reach their time limits. Half of the processors are left for running jobs.
        """
        return max(2, min(usable_processors() // 2, self.size // BYTES_PER_PROCESS))

    def database_mb(self, wanted_mb: int) -> int:
        """Return how far one DuckDB database may grow. The machine's size does not lower that."""
        quarter_mb = (self.setting or self._container) // 4_000_000
        return min(wanted_mb, max(128, wanted_mb // 8, quarter_mb))

    def snapshot_started(self) -> None:
        """Note that a forked child shares this process's memory, which freeing does not return."""
        self._size_at_fork = self._measure("self")
        # Every page that this process changes meanwhile is copied, and no measurement shows that.
        self._evict(spare_bytes=self._size_at_fork)

    def snapshot_ended(self) -> None:
        """Note that the child has exited."""
        self._size_at_fork = 0

    def refusal(self, namespace: str, size: int) -> str:
        """Return why a namespace may not start work with `size` bytes of values, or ""."""
        if self._is_over_share(namespace, size):
            self._refused_at[namespace] = time.monotonic()
            return SHARE_USED.format(namespace)
        if size > LARGE_BYTES:  # idle workers make room for large values
            self._evict()
        return ""

    def full_namespaces(self) -> list[str]:
        """Return the namespaces that are over their share, or were recently refused."""
        since = time.monotonic() - ALARM_S
        refused = {name for name, at in self._refused_at.copy().items() if at > since}
        return sorted(refused | {name for name in self.held() if self._is_over_share(name, 0)})

    def _is_over_share(self, namespace: str, size: int) -> bool:
        held = Counter(self.held()) + Counter({namespace: size})
        if held[namespace] <= GUARANTEED_BYTES:
            return False
        # A snapshot or a restart needs a second copy of all values. The namespaces that hold the
        # most must also leave room for the history to store them, which others can use meanwhile.
        total = held.total()
        needed = self._measure("self") + size + total
        is_large = held[namespace] * len(held) >= total
        headroom = min(total, self.database_mb(HEADROOM_MB) * 1_000_000)
        is_full = needed > self.size * USABLE
        if is_large:
            return is_full or needed + headroom > self.size
        return is_full and size > LARGE_BYTES

    @contextmanager
    def reserve(self, team: Hashable, workload: Workload, wait_s: float) -> Iterator[Reservation]:
        """Wait for a team's turn and for memory, and hold the memory while the block runs.

        Raises:
            LimitExceeded: the work could not start in time, or too many queries already wait.
        """
        deadline = time.monotonic() + wait_s
        with self._queued(Reservation(team, workload)) as reservation:
            while not self._is_granted(reservation, deadline):
                reservation.granted.wait(RETRY_S)
            yield reservation

    @asynccontextmanager
    async def reserve_async(
        self, team: Hashable, workload: Workload, wait_s: float
    ) -> AsyncIterator[None]:
        """Like `reserve`, for an event loop."""
        deadline = time.monotonic() + wait_s
        with self._queued(Reservation(team, workload)) as reservation:
            while not self._is_granted(reservation, deadline):  # noqa: ASYNC110  # it measures
                await asyncio.sleep(RETRY_S)
            yield

    @contextmanager
    def watch(self, reservation: Reservation, pid: int) -> Iterator[None]:
        """Charge one of the `workers` to a reservation while the block runs.

        Raises:
            LimitExceeded: the block failed because the process was killed to free memory.
        """
        with self._lock:
            reservation.pid = pid
            reservation.is_evicted = pid not in self.workers  # killed while it was still idle
            if not self._is_monitoring:
                threading.Thread(target=self._monitor, name="memory-budget", daemon=True).start()
                self._is_monitoring = True
        try:
            yield
        except Exception as error:
            if reservation.is_evicted:
                raise LimitExceeded(self._limit(), reservation.workload.name) from error
            raise
        finally:
            reservation.pid = 0

    def _monitor(self) -> None:
        pause_s = MEASURE_S
        while True:
            time.sleep(min(max(pause_s, MEASURE_S), RETRY_S))
            pause_s = self._evict() / GROWTH_BYTES_PER_S
            with self._lock:
                self._is_monitoring = any(work.pid for work in self._running)
                if not self._is_monitoring:
                    return

    @contextmanager
    def _queued(self, new: Reservation) -> Iterator[Reservation]:
        with self._lock:
            if new.workload in (QUERY, EXPORT):
                ahead = _counts(self._waiting)[new.workload, new.team]
                limits.WAITING_QUERIES.check(ahead + 1, "sql")
            self._waiting.append(new)
        try:
            yield new
        finally:
            with self._lock:
                (self._running if new.granted.is_set() else self._waiting).remove(new)
            self._grant()

    def _is_granted(self, reservation: Reservation, deadline: float) -> bool:
        self._grant()
        with self._lock:
            if reservation.granted.is_set() or time.monotonic() < deadline:
                return reservation.granted.is_set()
            if self._lacks_processor(reservation, _counts(self._running)):
                subject, hint = "this kind of work on this node", "try again in a moment"
                limit = Limit(
                    self.parallelism, "processes", subject, Scope.NODE, hint, "RATE_LIMITED"
                )
                raise LimitExceeded(limit, "sql")
        raise LimitExceeded(self._limit(), reservation.workload.name)

    def _grant(self) -> None:
        """Start all waiting work that may start. A team that is served goes to the back."""
        available = self._available()
        with self._lock:
            while chosen := self._next(available):
                self._waiting.remove(chosen)
                self._waiting.sort(key=lambda other: other.team == chosen.team)
                self._running.append(chosen)
                chosen.granted.set()

    def _next(self, available: float) -> Reservation | None:
        counts = _counts(self._running)
        ready = [work for work in self._waiting if not self._lacks_processor(work, counts)]
        if not ready:
            return None
        usage = self._usage()
        free = available - usage.total()
        for work in sorted(ready, key=lambda work: counts[work.workload, work.team]):
            size, share = work.workload.size, usage.total() / len({*usage, work.team})
            # In the last two cases, `_evict` makes room if the work really needs it.
            if size <= free or usage[work.team] + size <= share or not counts[work.workload, None]:
                return work
        return None

    def _lacks_processor(
        self, work: Reservation, counts: Counter[tuple[Workload, Hashable]]
    ) -> bool:
        scope = work.workload.takes_turns_in
        team = work.team if scope is Scope.NAMESPACE else None
        return scope is not None and counts[work.workload, team] >= self.parallelism

    def _usage(self) -> Counter[Hashable]:
        usage = Counter[Hashable]()
        for work in self._running:
            usage[work.team] += max(work.workload.size, self._sizes.get(work.pid, 0))
        return usage

    def _available(self) -> float:
        """Return the bytes for transient work, beside the node's own process and a snapshot."""
        own = max(self._measure("self"), self._size_at_fork)
        return self.size * USABLE - own - sum(self.held().values())

    def _evict(self, *, spare_bytes: int = 0) -> float:
        """Kill workers until the rest fit: idle ones, then the largest of the largest team.

        Idle ones are also killed until `spare_bytes` are free. Return the bytes that are free.
        """
        workers = self.workers.copy()
        measured = {pid: self._measure(pid) for pid in workers}
        available = self._available() - sum(map(self._measure, self.helpers - {*workers}))
        with self._lock:
            self._sizes = sizes = {pid: measured[pid] for pid in workers if pid in self.workers}
            while sizes and sum(sizes.values()) + spare_bytes > available:
                usage, busy = self._usage(), {work.pid: work for work in self._running}
                _, _, pid = max(
                    (usage[busy[pid].team] if pid in busy else float("inf"), size, pid)
                    for pid, size in sizes.items()
                )
                if pid in busy and sum(sizes.values()) <= available:
                    break  # running work fits, and is not stopped for the sake of a margin
                if pid in busy:
                    busy[pid].is_evicted, busy[pid].pid = True, 0
                del sizes[pid]
                self.workers.pop(pid, None)
                workers[pid]()
            return available - sum(sizes.values())

    def _limit(self) -> Limit:
        size, hint = self.size // MIB * MIB, "try again in a moment, or process less data"
        return Limit(size, BYTES, "the memory of this node", Scope.NODE, hint, "RATE_LIMITED")


def _counts(reservations: list[Reservation]) -> Counter[tuple[Workload, Hashable]]:
    """Count reservations by workload and team. The team None stands for all teams."""
    return Counter((work.workload, team) for work in reservations for team in (work.team, None))


BUDGET: Final = MemoryBudget()
"""The budget of this process. A node sets its `setting` and `held` when it starts."""
