"""Verifies this node's audit log, reports the result, and signs the log when leader.

Signed tree heads and alarms are in the replicated state, so they survive restarts, leader changes
and any edit of a node's history file.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Final

import duckdb
import structlog
from msgspec import structs

from app.features.audit.status import AuditStatus, cluster_status
from app.node.datadir import AUDIT_ALARM
from app.node.keyring import Keyring
from engine.core.alarms import Alarm, AlarmCode
from engine.core.clock import Clock, rfc3339
from engine.core.errors import ChronosError, NotReady
from engine.core.system.files import flush_file
from engine.history.audit.tree import AuditTree, AuditTreeSnapshot
from engine.history.storage.schema import AUDIT
from engine.history.store import History
from engine.proof.head import AuditHead
from engine.proof.record import count_records
from engine.raft.store import Store
from engine.state.messages import Accepted
from engine.state.messages.audit import CONTRADICTION, AuditCheck, ReportAuditCheck, SignAudit
from engine.state.messages.cluster import Barrier

if TYPE_CHECKING:
    from engine.history.audit.scan import AuditScan
    from engine.proof.amendments import Blank

log = structlog.get_logger(__name__)

CHECK_INTERVAL_S: Final = 10.0
UNCHANGED_INTERVAL_US: Final = 60_000_000
"""The time between two checks while nothing that they compare has changed."""
SIGN_INTERVAL_US: Final = 300_000_000
"""Minimum time between two signatures of the audit log, in microseconds."""
CATCH_UP_S: Final = 5.0


class AuditVerifier:
    """Background task that verifies this node's audit log and, on the leader, signs it.

    Attributes:
        before_check: called in a thread before each periodic check.

    Args:
        node: this node's ID.
        tree: the Merkle tree over the records of `history`.
        keyring: holds the cluster's signing key.
        epoch: returns the epoch of this node's leadership, or 0 on a follower.
        node_count: returns the number of voters in the cluster.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        clock: Clock,
        *,
        history: History,
        tree: AuditTree,
        keyring: Keyring,
        epoch: Callable[[], int],
        node_count: Callable[[], int] = lambda: 1,
    ):
        self.before_check: Callable[[], None] = lambda: None
        self._node = node
        self._store = store
        self._clock = clock
        self._history = history
        self._tree = tree
        self._keyring = keyring
        self._epoch = epoch
        self._node_count = node_count
        self._lock = threading.Lock()
        self._scan: AuditScan | None = None
        self._scanned: AuditScan | None = None
        self._imports = 0
        # An alarm is saved in this file until the cluster has recorded it. That can take long
        # without a majority.
        self._file = history.data_dir / AUDIT_ALARM
        self._unreported = self._file.read_text(errors="replace") if self._file.exists() else ""

    def alarms(self) -> Iterator[Alarm]:
        """Yield the unresolved audit alarms of all nodes."""
        alarms = {self._node: self._unreported}
        alarms |= {
            node: check.alarm
            for node, check in self._store.view.audit_checks().items()
            if check.alarm
        }
        for node, alarm in sorted(alarms.items()):
            if alarm:
                yield (
                    Alarm(
                        AlarmCode.AUDIT_LOG_ALTERED,
                        f"the audit log of {node} was altered: {alarm}; run "
                        "chronosctl access audit verify on that node, repair its log by rebuilding "
                        "the node or restoring a backup, and then run chronosctl access audit "
                        "resolve",
                        node,
                    )
                )

    def status(self, *, is_thorough: bool = False) -> AuditStatus:
        """Return whether the audit log of the whole cluster passes verification. Blocks.

        For a long log, the result of the latest complete scan is used, unless `is_thorough`
        requests a new scan.
        """
        try:
            inspected = self._inspect(is_thorough=is_thorough)
        except duckdb.Error as error:
            log.warning("the audit log could not be checked", error=str(error))
            inspected = None
        view = self._store.view
        checks = {node: view.audit_checks().get(node) for node in self._other_nodes()}
        checks[self._node] = inspected[0] if inspected else None
        unproven = len({blank.record for blank in self._scanned.unproven}) if self._scanned else 0
        now_ms = self._clock.now_us() // 1000
        return cluster_status(
            [alarm.message for alarm in self.alarms()],
            checks,
            self._node_count(),
            view.audit_head,
            now_ms,
            unproven,
        )

    def unproven_blanks(self) -> list[Blank]:
        """Rescan the audit log for data that an earlier release may have erased. Blocks.

        Raises:
            NotReady: this node cannot check its audit log now.
        """
        if self._inspect(is_thorough=True) is None:
            raise NotReady("this node's history has not caught up with the Raft log; try again")
        return self._scanned.unproven if self._scanned else []

    def can_continue_signing(self) -> bool:
        """Return whether any node's audit log may still extend the latest signed tree head."""
        checks = self._store.view.audit_checks()
        return any(
            node not in checks or CONTRADICTION not in checks[node].findings
            for node in (self._node, *self._other_nodes())
        )

    async def run(self) -> None:
        """Verify and sign the audit log periodically, until cancelled."""
        verified, due_us = None, 0
        while True:
            await asyncio.sleep(CHECK_INTERVAL_S)
            try:
                await asyncio.to_thread(self.before_check)
                inputs, now_us = self._inputs(), self._clock.monotonic_us()
                if inputs != verified or now_us >= due_us:
                    is_complete = await self.verify() and self._scan is None
                    verified = inputs if is_complete else None
                    due_us = now_us + UNCHANGED_INTERVAL_US
            except (ChronosError, duckdb.Error) as error:
                log.warning("the audit log could not be checked", error=str(error))

    def _inputs(self) -> object:
        """Return a value that changes with the records, the nodes' reports or the leader."""
        view, progress = self._store.view, self._history.progress
        records = progress.last_indexes[AUDIT.name], progress.revision, self._history.writer.imports
        return records, view.audit_head, dict(view.audit_checks()), self._epoch()

    async def verify(self) -> bool:
        """Verify the audit log, report the result and, on the leader, sign new records.

        Returns False if there is no result yet.
        """
        if (imports := self._history.writer.imports) != self._imports:
            # Rows imported from a peer may reflect an erasure that this node's log has not reached
            # yet.
            await self._store.propose(Barrier(), actor=self._node)
            self._imports, self._scan = imports, None
        inspected = await asyncio.to_thread(self._inspect)
        if inspected is None:
            return False
        check, grown = inspected
        await self._report(check, grown)
        may_sign = CONTRADICTION not in check.findings and not self._has_new_findings(check)
        if may_sign and self._epoch() and self._is_due(grown):
            await self._sign(grown)
        return True

    # ---- checking ----------------------------------------------------------------------------

    def _inspect(self, *, is_thorough: bool = False) -> tuple[AuditCheck, AuditTreeSnapshot] | None:
        """Verify the next part of the audit log.

        Returns None until this node has caught up and completed one full scan.
        """
        view, history = self._store.view, self._history
        with self._lock:
            head, reports = view.audit_head, view.audit_checks()
            applied = view.applied_index
            if not history.wait_for(applied, CATCH_UP_S) or history.watermark > view.applied_index:
                return None
            grown = self._tree.now()
            if not grown.size and head is None:
                return AuditCheck(node=self._node, alarm=self._unreported), grown
            scan = self._advance(grown, is_thorough=is_thorough)
            if scan is None:
                return None
            problems = list(scan.named)
            if scan.count > len(problems):
                problems.append(f"and {scan.count - len(problems):,} more that audit verify lists")
            findings = [scan.digest] if scan.count else []
            if contradiction := _contradiction(grown, head):
                problems.append(contradiction)
                findings.append(CONTRADICTION)
            elif outvoted := self._no_majority_reason(grown, reports):
                problems.append(outvoted)
                findings.append("outvoted")
            check = AuditCheck(
                node=self._node,
                size=grown.size,
                root=_root(grown, grown.size),
                problem=", ".join([*problems, *scan.restarts]),
                findings=tuple(findings),
            )
            self._raise_alarm(check)
            return structs.replace(check, alarm=self._unreported), grown

    def _advance(self, grown: AuditTreeSnapshot, *, is_thorough: bool) -> AuditScan | None:
        """Continue the current scan of the audit log, and return the latest complete scan."""
        # imported lazily: an empty audit log needs no scan
        from engine.history.audit.scan import AuditScan

        scan = AuditScan(self._history) if is_thorough or self._scan is None else self._scan
        self._scan = None  # if this scan raises an exception, the next one starts over
        is_complete = scan.step(grown)
        while is_thorough and not is_complete:
            is_complete = scan.step(grown)
        if self._history.writer.imports != self._imports:
            return None
        if is_complete:
            self._scanned = scan
        else:
            self._scan = scan
        return self._scanned

    def _no_majority_reason(self, grown: AuditTreeSnapshot, reports: dict[str, AuditCheck]) -> str:
        """Return why no majority can confirm this node's audit records, or "" if one can."""
        differing = [
            node
            for node in self._other_nodes()
            if (report := reports.get(node))
            and report.size <= grown.size
            and _root(grown, report.size) != report.root
        ]
        if self._node_count() - len(differing) > self._node_count() // 2:
            return ""
        return f"its records differ from those of {', '.join(differing)}"

    def _has_new_findings(self, check: AuditCheck) -> bool:
        reported = self._store.view.audit_checks().get(self._node)
        return not set(check.findings).issubset(reported.accepted if reported else ())

    def _raise_alarm(self, check: AuditCheck) -> None:
        reported = self._store.view.audit_checks().get(self._node)
        is_open = reported and reported.alarm and reported.findings == check.findings
        if self._unreported or is_open or not self._has_new_findings(check):
            return
        self._unreported = check.problem
        log.error("the audit log was altered", problem=check.problem)
        try:
            with self._file.open("w") as file:
                file.write(check.problem)
                file.flush()
                flush_file(file.fileno())
        except OSError as error:
            log.warning("the audit alarm could not be saved locally", error=str(error))

    async def _report(self, check: AuditCheck, grown: AuditTreeSnapshot) -> None:
        """Report a check to the cluster if its result changed or a signature depends on it."""
        view = self._store.view
        reported = view.audit_checks().get(self._node, AuditCheck(node=self._node))
        signed = view.audit_head.size if view.audit_head else 0
        is_news = (
            check.alarm
            or (check.problem, check.findings) != (reported.problem, reported.findings)
            or await asyncio.to_thread(_root, grown, reported.size) != reported.root
            or (reported.size < check.size and (reported.size < signed or self._is_due(grown)))
        )
        if not is_news:
            return
        result = await self._store.propose(ReportAuditCheck(check=check), actor=self._node)
        if check.alarm and isinstance(result, Accepted):
            self._file.unlink(missing_ok=True)
            self._unreported = ""

    # ---- signing -----------------------------------------------------------------------------

    def _is_due(self, grown: AuditTreeSnapshot) -> bool:
        head = self._store.view.audit_head
        age_us = self._clock.now_us() - head.at_ms * 1000 if head else SIGN_INTERVAL_US
        return _has_unsigned_records(grown.size, head) and not 0 <= age_us < SIGN_INTERVAL_US

    def _confirmed_count(self, grown: AuditTreeSnapshot) -> int:
        """Return how many of this node's audit records a majority of nodes have confirmed."""
        reports = self._store.view.audit_checks()
        sizes = [grown.size] + [
            report.size
            for node in self._other_nodes()
            if (report := reports.get(node)) and _root(grown, report.size) == report.root
        ]
        needed = self._node_count() // 2
        return sorted(sizes, reverse=True)[needed] if len(sizes) > needed else 0

    async def _sign(self, grown: AuditTreeSnapshot) -> None:
        size = await asyncio.to_thread(self._confirmed_count, grown)
        if not _has_unsigned_records(size, self._store.view.audit_head):
            return
        await self._keyring.ready()
        # Another leader may have signed since the check. From here on, the epoch guards against
        # that.
        epoch, latest = self._epoch(), self._store.view.audit_head
        if await asyncio.to_thread(_contradiction, grown, latest):
            return
        root = await asyncio.to_thread(_root, grown, size)
        head = AuditHead(size=size, root=root, at_ms=self._clock.now_us() // 1000)
        key, signature = self._keyring.sign(head.message)
        head = structs.replace(head, key=key.hex(), signature=signature.hex())
        await self._store.propose(SignAudit(epoch=epoch, head=head), actor=self._node)

    def _other_nodes(self) -> list[str]:
        members = self._store.view.voter_ids() if self._node_count() > 1 else []
        return [node for node in members if node != self._node]


def _has_unsigned_records(size: int, head: AuditHead | None) -> bool:
    """Return whether any audit record is unsigned, besides the one that logs the last signing."""
    return size > (head.size + 1 if head else 0)


def _root(grown: AuditTreeSnapshot, size: int) -> str:
    """Return the Merkle root of the first `size` records, or "" if `size` is out of range."""
    return grown.root(size).hex() if 0 < size <= grown.size else ""


def _contradiction(grown: AuditTreeSnapshot, head: AuditHead | None) -> str:
    """Describe how the audit tree contradicts a signed head, or return "" if it does not."""
    if head is None or _root(grown, head.size) == head.root:
        return ""
    when = rfc3339(head.at_ms * 1000)
    if grown.size < head.size:
        return (
            f"it lacks {count_records(head.size - grown.size)} that the signature of {when} covers"
        )
    return f"its records are not those that were signed at {when}"
