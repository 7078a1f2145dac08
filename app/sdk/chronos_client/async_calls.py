"""The calls that are awaited, by what they are about.

Written by `python -m tests.kit.client_calls`; change what declares it.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Literal

from .asking import AsyncAsking, AsyncAsks
from .kinds import AsyncKind
from .pages import AsyncPages

if TYPE_CHECKING:
    from . import types


class AsyncAssistant(AsyncAsking):
    """Assistant: see the methods."""

    async def parse_sentence(
        self, document: types.Sentence, *, idempotency_key: str | None = None
    ) -> types.Parsed:
        """Draft the job that a sentence describes, and plan it; nothing is written."""
        found: types.Parsed = await self._asks(
            "POST", "/api/v1/assistant/parse", document=document, key=idempotency_key
        )
        return found

    async def parse_simply(
        self, document: types.Sentence, *, idempotency_key: str | None = None
    ) -> types.ParseResult:
        """The same in short: the schedule, and each part of the sentence as text."""
        found: types.ParseResult = await self._asks(
            "POST", "/api/v1/assistant/parse-simple", document=document, key=idempotency_key
        )
        return found

    async def plan_job(
        self, document: types.ToPlan, *, idempotency_key: str | None = None
    ) -> types.JobPlan:
        """Say what a new job, or a change of one, would do; nothing is written.

        The answer has what policies say, the next ten fire times and what the clocks do to them.
        To carry it out, send its `document`: `POST /api/v1/jobs` for a new job, otherwise `PATCH
        /api/v1/jobs/{job_id}` with its `version` as `If-Match`.
        """
        found: types.JobPlan = await self._asks(
            "POST", "/api/v1/assistant/plan", document=document, key=idempotency_key
        )
        return found

    async def ask_history(
        self, document: types.Question, *, idempotency_key: str | None = None
    ) -> types.Statement:
        """Write the SQL that answers a question about the past; `POST /api/v1/sql` runs it."""
        found: types.Statement = await self._asks(
            "POST", "/api/v1/assistant/query", document=document, key=idempotency_key
        )
        return found

    async def troubleshoot(
        self, document: types.Trouble, *, idempotency_key: str | None = None
    ) -> types.Repairs:
        """Say what would mend a job that fails, and how many of its failures speak for it.

        Without a job, what an error alone says. `change` is a merge patch: `POST
        /api/v1/assistant/plan` shows what it would do, and `PATCH /api/v1/jobs/{job_id}` carries
        it out.
        """
        found: types.Repairs = await self._asks(
            "POST", "/api/v1/assistant/troubleshoot", document=document, key=idempotency_key
        )
        return found

    async def suggest_fix(
        self, document: types.Problem, *, idempotency_key: str | None = None
    ) -> types.Repairs:
        """The same for a problem in somebody's own words: its job, status code and error are
        found.
        """
        found: types.Repairs = await self._asks(
            "POST", "/api/v1/assistant/suggest-fix", document=document, key=idempotency_key
        )
        return found

    async def explain_schedule(
        self, document: types.Schedule, *, idempotency_key: str | None = None
    ) -> types.ExplainedSchedule:
        """Put a schedule into words, with its next ten fire times and what clock changes do to
        it.
        """
        found: types.ExplainedSchedule = await self._asks(
            "POST", "/api/v1/assistant/explain-schedule", document=document, key=idempotency_key
        )
        return found

    async def validate_schedule(
        self, document: types.Schedule, *, idempotency_key: str | None = None
    ) -> types.CheckedSchedule:
        """Say whether a schedule is one: what it means, or what is wrong with it."""
        found: types.CheckedSchedule = await self._asks(
            "POST", "/api/v1/assistant/validate-schedule", document=document, key=idempotency_key
        )
        return found

    async def suggest_schedule(
        self, document: types.WorkToSchedule, *, idempotency_key: str | None = None
    ) -> types.Suggested:
        """Suggest schedules for what a job does, at minutes in which few other jobs start."""
        found: types.Suggested = await self._asks(
            "POST", "/api/v1/assistant/suggest-schedule", document=document, key=idempotency_key
        )
        return found


class AsyncAudit(AsyncAsking):
    """Audit: see the methods."""

    def list(
        self,
        *,
        limit: int | None = None,
        user_id: str | None = None,
        action: str | None = None,
        resource: str | None = None,
        namespace: str | None = None,
        ip_address: str | None = None,
        success: bool | None = None,
        start_time: str | None = None,
        end_time: str | None = None,
        q: str | None = None,
    ) -> AsyncPages[types.AuditRecord, types.AuditRecords]:
        """List what was done, refused or read, the latest first.

        Args:
            limit: At most so many rows.
            user_id: Who did it.
            action: Such as update_job.
            resource: What it was about: a job, by id or namespace/name; an execution.
            success: false: what was refused.
            start_time: RFC 3339; from then on.
            end_time: RFC 3339; before then.
            q: Words that all stand in it.
        """
        return AsyncPages(
            self._asks,
            "/api/v1/audit",
            {
                "limit": limit,
                "user_id": user_id,
                "action": action,
                "resource": resource,
                "namespace": namespace,
                "ip_address": ip_address,
                "success": success,
                "start_time": start_time,
                "end_time": end_time,
                "q": q,
            },
            "records",
        )

    async def show_head(self) -> types.AuditState:
        """Show how many records this node has, and what was signed last."""
        found: types.AuditState = await self._asks("GET", "/api/v1/audit/head")
        return found

    async def show_status(self, *, thorough: bool | None = None) -> types.AuditVerdict:
        """Show whether the audit log verifies on all nodes, and why.

        Args:
            thorough: Read all of this node's records first, however many there are.
        """
        found: types.AuditVerdict = await self._asks(
            "GET", "/api/v1/audit/status", {"thorough": thorough}
        )
        return found

    async def resolve_alarm(
        self, document: types.ResolveAuditAlarm, *, idempotency_key: str | None = None
    ) -> types.AuditVerdict:
        """Close the alarms about an altered audit log, which verifies again only if it is
        repaired.
        """
        found: types.AuditVerdict = await self._asks(
            "POST", "/api/v1/audit/resolve", document=document, key=idempotency_key
        )
        return found

    async def prove_inclusion(
        self, *, record: str | None = None, size: int | None = None
    ) -> types.InclusionProof:
        """Prove that a record stands in the tree.

        Args:
            record: The id of a record.
            size: In the tree of so many; else what was signed last.
        """
        found: types.InclusionProof = await self._asks(
            "GET", "/api/v1/audit/inclusion", {"record": record, "size": size}
        )
        return found

    async def prove_consistency(
        self, *, before: int | None = None, size: int | None = None
    ) -> types.ConsistencyProof:
        """Prove that nothing of an earlier tree was changed since.

        Args:
            before: The size of the earlier tree.
            size: Of the later one; else all.
        """
        found: types.ConsistencyProof = await self._asks(
            "GET", "/api/v1/audit/consistency", {"before": before, "size": size}
        )
        return found

    async def erase_person(
        self, document: types.ErasePerson, *, idempotency_key: str | None = None
    ) -> types.PersonErased:
        """Erase the name and addresses of a person who is no longer a user, and of their API
        keys.
        """
        found: types.PersonErased = await self._asks(
            "POST", "/api/v1/audit/erase", document=document, key=idempotency_key
        )
        return found


class AsyncAuth(AsyncAsking):
    """Auth: see the methods."""

    async def whoami(self) -> types.WhoAmI:
        """Show who calls, and where each permission holds."""
        found: types.WhoAmI = await self._asks("GET", "/api/v1/auth/whoami")
        return found

    async def can_i(
        self, *, permission: str | None = None, namespace: str | None = None
    ) -> types.CanI:
        """Tell whether the caller has a permission, and who could grant it.

        Args:
            permission: Such as job:delete.
            namespace: Where; in the whole cluster if none is named.
        """
        found: types.CanI = await self._asks(
            "GET", "/api/v1/auth/can-i", {"permission": permission, "namespace": namespace}
        )
        return found

    async def who_can(
        self, *, permission: str | None = None, namespace: str | None = None
    ) -> types.WhoCan:
        """List the people and keys that have a permission.

        Args:
            permission: Such as job:delete.
            namespace: Where; in the whole cluster if none is named.
        """
        found: types.WhoCan = await self._asks(
            "GET", "/api/v1/auth/who-can", {"permission": permission, "namespace": namespace}
        )
        return found

    async def log_in(
        self, document: types.Credentials, *, idempotency_key: str | None = None
    ) -> types.LoggedIn:
        """Begin a session of a local account; its `token` is shown like a key."""
        found: types.LoggedIn = await self._asks(
            "POST", "/api/v1/auth/login", document=document, key=idempotency_key
        )
        return found

    async def log_out(
        self, *, everywhere: bool | None = None, idempotency_key: str | None = None
    ) -> types.LoggedOut:
        """End the session that the call shows, or all of its person."""
        found: types.LoggedOut = await self._asks(
            "POST", "/api/v1/auth/logout", {"everywhere": everywhere}, key=idempotency_key
        )
        return found


class AsyncBackfills(AsyncAsking):
    """Backfills: see the methods."""

    async def list(self, *, job: str | None = None) -> types.Backfills:
        """List backfills, the newest first.

        Args:
            job: An id, or namespace/name.
        """
        found: types.Backfills = await self._asks("GET", "/api/v1/backfills", {"job": job})
        return found

    async def read(self, identity: str) -> types.Backfill:
        """Show how far a backfill is."""
        found: types.Backfill = await self._asks("GET", f"/api/v1/backfills/{identity}")
        return found

    async def cancel(self, identity: str, *, idempotency_key: str | None = None) -> types.Backfill:
        """Begin no more of a backfill; what runs goes on."""
        found: types.Backfill = await self._asks(
            "DELETE", f"/api/v1/backfills/{identity}", key=idempotency_key
        )
        return found


class AsyncBackups(AsyncKind["types.BackupRequest", "types.BackupRequestPatch", "types.Backup"]):
    """Backups: see the methods."""

    async def list_states(self) -> types.BackupStates:
        """Say how far each backup is."""
        found: types.BackupStates = await self._asks("GET", "/api/v1/backups/-/status")
        return found

    async def status(self, ref: str) -> types.BackupStatus:
        """Say how far a backup is."""
        found: types.BackupStatus = await self._asks("GET", f"/api/v1/backups/{ref}/-/status")
        return found

    async def run(self, ref: str, *, idempotency_key: str | None = None) -> types.BackupStatus:
        """Copy the state now, and compare the copy."""
        found: types.BackupStatus = await self._asks(
            "POST", f"/api/v1/backups/{ref}/-/run", key=idempotency_key
        )
        return found


class AsyncBalance(AsyncAsking):
    """Balance: see the methods."""

    async def read(
        self, *, switched_off: bool | None = None, namespace: str | None = None
    ) -> types.BalancePlan:
        """Show the coming week's herds before and after the moves that the jobs' windows allow.

        Args:
            switched_off: Count jobs that are switched off, too.
            namespace: Move jobs of this namespace only.
        """
        found: types.BalancePlan = await self._asks(
            "GET", "/api/v1/balance", {"switched_off": switched_off, "namespace": namespace}
        )
        return found

    async def apply(
        self, document: types.BalanceRequest, *, idempotency_key: str | None = None
    ) -> types.BalanceDone:
        """Move all jobs of the plan, or those given; jobs that changed meanwhile are left
        alone.
        """
        found: types.BalanceDone = await self._asks(
            "POST", "/api/v1/balance/apply", document=document, key=idempotency_key
        )
        return found

    async def undo(
        self, document: types.BalanceUndo, *, idempotency_key: str | None = None
    ) -> types.BalanceDone:
        """Take a batch of moves back; jobs that were edited since are left alone."""
        found: types.BalanceDone = await self._asks(
            "POST", "/api/v1/balance/undo", document=document, key=idempotency_key
        )
        return found


class AsyncBaselines(
    AsyncKind["types.BaselineRequest", "types.BaselineRequestPatch", "types.Baseline"]
):
    """Baselines: see the methods."""

    async def plan(self, ref: str) -> types.BaselinePlan:
        """Ask each selected cluster what a push of the baseline would change."""
        found: types.BaselinePlan = await self._asks("GET", f"/api/v1/baselines/{ref}/-/plan")
        return found

    async def push(
        self, ref: str, document: types.Push, *, idempotency_key: str | None = None
    ) -> types.BaselineStatus:
        """Enforce the current version of a baseline on the clusters that it selects now.

        A cluster that is unreachable receives it when it responds again.
        """
        found: types.BaselineStatus = await self._asks(
            "POST", f"/api/v1/baselines/{ref}/-/push", document=document, key=idempotency_key
        )
        return found

    async def status(self, ref: str) -> types.BaselineStatus:
        """Show whether each cluster matches the last push of a baseline."""
        found: types.BaselineStatus = await self._asks("GET", f"/api/v1/baselines/{ref}/-/status")
        return found


class AsyncBins(AsyncKind["types.BinRequest", "types.BinRequestPatch", "types.Bin"]):
    """Bins: see the methods."""

    async def list_captures(
        self,
        ref: str,
        *,
        limit: int | None = None,
        after: Sequence[str] | None = None,
        wait: str | None = None,
    ) -> types.Captures:
        """List what came to a bin, on whatever node: the newest first, or what followed.

        Args:
            limit: At most so many rows.
            after: Ids: only what came later, the oldest first; name the latest of each node.
            wait: So long an answer waits for one, up to 10m.
        """
        found: types.Captures = await self._asks(
            "GET", f"/api/v1/bins/{ref}/-/captures", {"limit": limit, "after": after, "wait": wait}
        )
        return found

    async def capture_job_request(
        self, ref: str, document: types.JobToAsk, *, idempotency_key: str | None = None
    ) -> types.CaptureDocument:
        """Put into a bin what a job would send now; nothing leaves the node, and secrets stay
        names.
        """
        found: types.CaptureDocument = await self._asks(
            "POST", f"/api/v1/bins/{ref}/-/captures", document=document, key=idempotency_key
        )
        return found

    async def clear(self, ref: str, *, idempotency_key: str | None = None) -> types.Bin:
        """Throw away what came to a bin so far, on all nodes."""
        found: types.Bin = await self._asks(
            "DELETE", f"/api/v1/bins/{ref}/-/captures", key=idempotency_key
        )
        return found

    async def read_capture(
        self, ref: str, capture: str, *, revealed: bool | None = None
    ) -> types.CaptureDocument:
        """Show a request that came to a bin.

        Args:
            revealed: Show credentials, which needs capture:reveal.
        """
        found: types.CaptureDocument = await self._asks(
            "GET", f"/api/v1/bins/{ref}/-/captures/{capture}", {"revealed": revealed}
        )
        return found

    async def compare_captures(
        self, ref: str, capture: str, *, other: str | None = None, revealed: bool | None = None
    ) -> types.CaptureDifferences:
        """Say where two requests differ: in line, headers and body.

        Args:
            other: The id of another capture of this bin.
            revealed: Show credentials, which needs capture:reveal.
        """
        found: types.CaptureDifferences = await self._asks(
            "GET",
            f"/api/v1/bins/{ref}/-/captures/{capture}/differences",
            {"other": other, "revealed": revealed},
        )
        return found

    async def turn_capture(
        self,
        ref: str,
        capture: str,
        form: Literal["job", "trigger", "curl", "pytest"],
        *,
        name: str | None = None,
        url: str | None = None,
        job: str | None = None,
    ) -> types.TurnedCapture:
        """Make a job, a trigger, a test or a command of a request; nothing is saved.

        Args:
            name: Of what is made; else that of the bin.
            url: What it calls; else the bin.
            job: What a trigger starts.
        """
        found: types.TurnedCapture = await self._asks(
            "GET",
            f"/api/v1/bins/{ref}/-/captures/{capture}/as/{form}",
            {"name": name, "url": url, "job": job},
        )
        return found

    async def diagnose_capture(
        self,
        ref: str,
        capture: str,
        document: types.DiagnosisRequest | None = None,
        *,
        idempotency_key: str | None = None,
    ) -> types.SignatureDiagnosis:
        """Say whether a request is signed as its sender does it, and else what is wrong."""
        found: types.SignatureDiagnosis = await self._asks(
            "POST",
            f"/api/v1/bins/{ref}/-/captures/{capture}/diagnosis",
            document=document,
            key=idempotency_key,
        )
        return found

    async def send_capture(
        self,
        ref: str,
        capture: str,
        document: types.SendRequest,
        *,
        idempotency_key: str | None = None,
    ) -> types.TestResponse:
        """Send a request again, as it came or changed, and signed anew where that is asked for."""
        found: types.TestResponse = await self._asks(
            "POST",
            f"/api/v1/bins/{ref}/-/captures/{capture}/send",
            document=document,
            key=idempotency_key,
        )
        return found

    async def renew_address(self, ref: str, *, idempotency_key: str | None = None) -> types.Bin:
        """Give a bin another address; at the old one nothing is taken any more."""
        found: types.Bin = await self._asks(
            "POST", f"/api/v1/bins/{ref}/-/renew", key=idempotency_key
        )
        return found


class AsyncBulk(AsyncAsking):
    """Bulk: see the methods."""

    async def list_batches(self) -> types.BulkBatches:
        """List the changes of many jobs that can be taken back, the newest first."""
        found: types.BulkBatches = await self._asks("GET", "/api/v1/bulk")
        return found

    async def act_on_many(
        self,
        document: types.BulkRequest,
        *,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.BulkDone:
        """Change, run, enable, disable, pause or delete jobs; with `dry_run` only say what it
        means.
        """
        found: types.BulkDone = await self._asks(
            "POST", "/api/v1/bulk", {"dry_run": dry_run}, document=document, key=idempotency_key
        )
        return found


class AsyncCalendars(AsyncAsking):
    """Calendars: see the methods."""

    async def list(self) -> types.BusinessCalendars:
        """List calendars by name, without what they close."""
        found: types.BusinessCalendars = await self._asks("GET", "/api/v1/calendars")
        return found

    async def create(
        self,
        document: types.CalendarRequest,
        *,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.BusinessCalendar:
        """Keep a new calendar; with `dry_run` only show what it would close (200)."""
        found: types.BusinessCalendar = await self._asks(
            "POST",
            "/api/v1/calendars",
            {"dry_run": dry_run},
            document=document,
            key=idempotency_key,
        )
        return found

    async def list_countries(self) -> types.Countries:
        """List the countries whose public holidays are known, and the codes of their parts."""
        found: types.Countries = await self._asks("GET", "/api/v1/calendars/countries")
        return found

    async def read(self, name: str) -> types.BusinessCalendar:
        """Show a calendar, what it closes, and which jobs observe it."""
        found: types.BusinessCalendar = await self._asks("GET", f"/api/v1/calendars/{name}")
        return found

    async def update(
        self,
        name: str,
        document: types.CalendarRequest,
        *,
        if_match: int | str | None = None,
        idempotency_key: str | None = None,
    ) -> types.BusinessCalendar:
        """Replace a calendar; the jobs that observe it fire by it from now on."""
        found: types.BusinessCalendar = await self._asks(
            "PUT",
            f"/api/v1/calendars/{name}",
            document=document,
            key=idempotency_key,
            if_match=if_match,
        )
        return found

    async def patch(
        self,
        name: str,
        document: types.CalendarRequestPatch,
        *,
        if_match: int | str | None = None,
        idempotency_key: str | None = None,
    ) -> types.BusinessCalendar:
        """Change some fields of a calendar and keep the rest: a merge patch (RFC 7396)."""
        found: types.BusinessCalendar = await self._asks(
            "PATCH",
            f"/api/v1/calendars/{name}",
            document=document,
            key=idempotency_key,
            if_match=if_match,
        )
        return found

    async def delete(
        self, name: str, *, idempotency_key: str | None = None
    ) -> types.BusinessCalendar:
        """Forget a calendar that no job observes."""
        found: types.BusinessCalendar = await self._asks(
            "DELETE", f"/api/v1/calendars/{name}", key=idempotency_key
        )
        return found


class AsyncCapacity(AsyncAsking):
    """Capacity: see the methods."""

    async def plan(
        self,
        *,
        scaler: str | None = None,
        namespace: Sequence[str] | None = None,
        tag: Sequence[str] | None = None,
        target: str | None = None,
        runs_per_worker: int | None = None,
        max_workers: int | None = None,
    ) -> types.CapacityPlan:
        """Say how many workers are needed in the next 24 hours, and for what.

        Args:
            scaler: By its name or namespace/name; else what follows.
            namespace: Only jobs of it; repeat for more.
            tag: key:value; jobs with one of these.
            target: Only jobs that call this.
            runs_per_worker: 1, if left out.
            max_workers: 100, if left out.
        """
        found: types.CapacityPlan = await self._asks(
            "GET",
            "/api/v1/capacity/plan",
            {
                "scaler": scaler,
                "namespace": namespace,
                "tag": tag,
                "target": target,
                "runs_per_worker": runs_per_worker,
                "max_workers": max_workers,
            },
        )
        return found

    async def backtest(
        self,
        *,
        days: int | None = None,
        scaler: str | None = None,
        namespace: Sequence[str] | None = None,
        tag: Sequence[str] | None = None,
        target: str | None = None,
        runs_per_worker: int | None = None,
        max_workers: int | None = None,
    ) -> types.CapacityBacktest:
        """Play the last days through: by the plan, and by the usual rule, which follows what
        runs.

        Args:
            days: So many whole days at most.
            scaler: By its name or namespace/name; else what follows.
            namespace: Only jobs of it; repeat for more.
            tag: key:value; jobs with one of these.
            target: Only jobs that call this.
            runs_per_worker: 1, if left out.
            max_workers: 100, if left out.
        """
        found: types.CapacityBacktest = await self._asks(
            "GET",
            "/api/v1/capacity/backtest",
            {
                "days": days,
                "scaler": scaler,
                "namespace": namespace,
                "tag": tag,
                "target": target,
                "runs_per_worker": runs_per_worker,
                "max_workers": max_workers,
            },
        )
        return found


class AsyncChannels(
    AsyncKind["types.ChannelRequest", "types.ChannelRequestPatch", "types.Channel"]
):
    """Channels: see the methods."""

    async def test(self, ref: str, *, idempotency_key: str | None = None) -> types.Sent:
        """Send a message to a channel now, and say what came of it."""
        found: types.Sent = await self._asks(
            "POST", f"/api/v1/channels/{ref}/-/test", key=idempotency_key
        )
        return found


class AsyncCluster(AsyncAsking):
    """Cluster: see the methods."""

    async def status(self) -> types.ClusterStatus:
        """Show this node, its peers, the log and what runs next."""
        found: types.ClusterStatus = await self._asks("GET", "/api/v1/cluster/status")
        return found

    async def set_time_back(self, *, idempotency_key: str | None = None) -> types.SetBack:
        """Have schedules go by the cluster's time at once, where a wrong clock had put them
        ahead.
        """
        found: types.SetBack = await self._asks(
            "POST", "/api/v1/cluster/set-time-back", key=idempotency_key
        )
        return found

    async def transfer_leadership(
        self, document: types.Transfer, *, idempotency_key: str | None = None
    ) -> types.Transferred:
        """Ask the leader to hand over, to a named node or to whichever is most current.

        This is best effort: nothing happens while the successor lacks the newest entry. Check
        `leader`, and repeat.
        """
        found: types.Transferred = await self._asks(
            "POST", "/api/v1/cluster/transfer", document=document, key=idempotency_key
        )
        return found

    async def release_node(
        self, document: types.Release, *, idempotency_key: str | None = None
    ) -> types.Released:
        """Have a node that was started with `--held` run jobs: what was missed, too, or from
        now on.
        """
        found: types.Released = await self._asks(
            "POST", "/api/v1/cluster/release", document=document, key=idempotency_key
        )
        return found


class AsyncComments(AsyncAsking):
    """Comments: see the methods."""

    async def list(self, *, about: str | None = None) -> types.Comments:
        """Show what people said of something, the oldest first.

        Args:
            about: job/ID, run/ID or finding/ID.
        """
        found: types.Comments = await self._asks("GET", "/api/v1/comments", {"about": about})
        return found

    async def add(
        self, document: types.NewComment, *, idempotency_key: str | None = None
    ) -> types.Said:
        """Say something, and call those who are mentioned as @NAME."""
        found: types.Said = await self._asks(
            "POST", "/api/v1/comments", document=document, key=idempotency_key
        )
        return found

    async def remove(
        self, comment_id: str, *, about: str | None = None, idempotency_key: str | None = None
    ) -> types.Comments:
        """Remove a comment: one's own, or any with `discussion:delete`.

        Args:
            about: job/ID, run/ID or finding/ID.
        """
        found: types.Comments = await self._asks(
            "DELETE", f"/api/v1/comments/{comment_id}", {"about": about}, key=idempotency_key
        )
        return found


class AsyncCompliance(AsyncAsking):
    """Compliance: see the methods."""

    async def list_frameworks(self) -> types.Frameworks:
        """List the frameworks, with the number of controls in each status."""
        found: types.Frameworks = await self._asks("GET", "/api/v1/compliance")
        return found

    async def read_framework(
        self, framework: str, *, format: str | None = None
    ) -> types.FrameworkReport:
        """Evaluate the controls of a framework, and return them with their evidence.

        Args:
            format: json, html, pdf, xlsx or csv.
        """
        found: types.FrameworkReport = await self._asks(
            "GET", f"/api/v1/compliance/{framework}", {"format": format}
        )
        return found


class AsyncConnections(
    AsyncKind["types.ConnectionRequest", "types.ConnectionRequestPatch", "types.Connection"]
):
    """Connections: see the methods."""

    async def test(
        self, ref: str, *, idempotency_key: str | None = None
    ) -> types.WorkingConnection:
        """Connect to a server from this node and log in there; a conflict says what is wrong.

        Only the server that the connection names is reached, and no job is sent to it.
        """
        found: types.WorkingConnection = await self._asks(
            "POST", f"/api/v1/connections/{ref}/-/test", key=idempotency_key
        )
        return found


class AsyncCost(AsyncAsking):
    """Cost: see the methods."""

    async def summary(
        self, *, period: str | None = None, timezone: str | None = None
    ) -> types.CostSummary:
        """Say what a period cost, and of what.

        Args:
            period: day, week, month, quarter or year, so far; or such as 2026-11 or 2026.
            timezone: Whose days count.
        """
        found: types.CostSummary = await self._asks(
            "GET", "/api/v1/cost/summary", {"period": period, "timezone": timezone}
        )
        return found

    async def reasons(
        self, *, period: str | None = None, timezone: str | None = None, limit: int | None = None
    ) -> types.CostReasons:
        """Say why a period is dearer, or cheaper, than as long a part of the one before.

        Args:
            period: day, week, month, quarter or year, so far; or such as 2026-11 or 2026.
            timezone: Whose days count.
            limit: At most so many.
        """
        found: types.CostReasons = await self._asks(
            "GET", "/api/v1/cost/reasons", {"period": period, "timezone": timezone, "limit": limit}
        )
        return found

    async def chargeback(
        self, *, group_by: str | None = None, period: str | None = None, timezone: str | None = None
    ) -> types.ChargebackReport:
        """Say what each group cost; together they are the whole.

        Args:
            group_by: job, team, namespace, target, rate, or tag:KEY.
            period: day, week, month, quarter or year, so far; or such as 2026-11 or 2026.
            timezone: Whose days count.
        """
        found: types.ChargebackReport = await self._asks(
            "GET",
            "/api/v1/cost/chargeback",
            {"group_by": group_by, "period": period, "timezone": timezone},
        )
        return found

    async def list_prices(self) -> types.PriceBooks:
        """List the services of the price books, with source and day of each price."""
        found: types.PriceBooks = await self._asks("GET", "/api/v1/cost/prices")
        return found

    async def list_budget_states(self) -> types.BudgetStates:
        """Say where each budget stands, and on which day it will be exceeded."""
        found: types.BudgetStates = await self._asks("GET", "/api/v1/cost/budgets")
        return found

    async def calibrate_rate(
        self,
        *,
        rate: str | None = None,
        billed: float | None = None,
        since: str | None = None,
        until: str | None = None,
    ) -> types.Calibration:
        """Compare a bill with what the runs of a rate cost by it; nothing is changed.

        Args:
            rate: Whose runs the bill is for.
            billed: Dollars.
            since: When the time begins that was billed.
            until: When it ends.
        """
        found: types.Calibration = await self._asks(
            "GET",
            "/api/v1/cost/calibration",
            {"rate": rate, "billed": billed, "since": since, "until": until},
        )
        return found

    async def list_savings(self) -> types.Savings:
        """Say what would save how much; each was tested on a later part of the past."""
        found: types.Savings = await self._asks("GET", "/api/v1/cost/savings")
        return found

    async def execution(self, execution_id: str) -> types.ExecutionCost:
        """Say what one execution cost that is over, and of what."""
        found: types.ExecutionCost = await self._asks(
            "GET", f"/api/v1/cost/executions/{execution_id}"
        )
        return found

    async def job(
        self, ref: str, *, period: str | None = None, timezone: str | None = None
    ) -> types.JobCost:
        """Say what a job cost in a period, and of what.

        Args:
            period: day, week, month, quarter or year, so far; or such as 2026-11 or 2026.
            timezone: Whose days count.
        """
        found: types.JobCost = await self._asks(
            "GET", f"/api/v1/cost/jobs/{ref}/report", {"period": period, "timezone": timezone}
        )
        return found

    async def list_alerts(self, *, unacknowledged: bool | None = None) -> types.CostAlerts:
        """List what was reported of budgets; these are incidents, and answered as such.

        Args:
            unacknowledged: Only those that nobody answered.
        """
        found: types.CostAlerts = await self._asks(
            "GET", "/api/v1/cost/alerts", {"unacknowledged": unacknowledged}
        )
        return found


class AsyncDemo(AsyncAsking):
    """Demo: see the methods."""

    async def load(
        self, *, history: str | None = None, idempotency_key: str | None = None
    ) -> types.DemoLoaded:
        """Create the demo jobs that are not there yet, all in the namespace `demo`.

        Args:
            history: Synthetic history too, so long: 1d to 90d, e.g. 90d.
        """
        found: types.DemoLoaded = await self._asks(
            "POST", "/api/v1/demo", {"history": history}, key=idempotency_key
        )
        return found

    async def clear(self, *, idempotency_key: str | None = None) -> types.DemoCleared:
        """Delete the jobs that carry the demo's label and no others; all history stays."""
        found: types.DemoCleared = await self._asks("DELETE", "/api/v1/demo", key=idempotency_key)
        return found


class AsyncDepots(AsyncKind["types.DepotRequest", "types.DepotRequestPatch", "types.Depot"]):
    """Depots: see the methods."""

    async def list_states(self) -> types.DepotStates:
        """Say what each depot has."""
        found: types.DepotStates = await self._asks("GET", "/api/v1/depots/-/status")
        return found

    async def status(self, ref: str) -> types.DepotStatus:
        """Say what a depot has."""
        found: types.DepotStatus = await self._asks("GET", f"/api/v1/depots/{ref}/-/status")
        return found


class AsyncEvents(AsyncAsking):
    """Events: see the methods."""

    async def send(
        self,
        document: Any,
        *,
        namespace: str | None = None,
        source: str | None = None,
        type: str | None = None,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.ReceivedEvents:
        """Send events, which start the jobs of the triggers that they pass.

        CloudEvents in binary, structured or batched form; or any JSON, which is the event's `data`
        unless it has `type` and `data` itself. Each starts a thing once, however often it is sent.

        Args:
            namespace: Only the triggers there.
            source: Of events that say none.
            type: Likewise.
            dry_run: Say what would come of it.
        """
        found: types.ReceivedEvents = await self._asks(
            "POST",
            "/api/v1/events",
            {"namespace": namespace, "source": source, "type": type, "dry_run": dry_run},
            document=document,
            key=idempotency_key,
        )
        return found

    async def recent(
        self,
        *,
        after: str | None = None,
        limit: int | None = None,
        kind: Sequence[str] | None = None,
        namespace: str | None = None,
        q: str | None = None,
    ) -> types.Events:
        """Show the newest events that this node remembers, newest first.

        Args:
            after: An event's id: what follows it, as `Last-Event-ID` does.
            limit: The newest so many.
            kind: One or several, repeated or with commas.
            q: Found in the job's name or in the text.
        """
        found: types.Events = await self._asks(
            "GET",
            "/api/v1/events/recent",
            {"after": after, "limit": limit, "kind": kind, "namespace": namespace, "q": q},
        )
        return found


class AsyncExceptions(
    AsyncKind["types.ExceptionRequest", "types.ExceptionRequestPatch", "types.PolicyException"]
):
    """Exceptions: see the methods."""

    async def approve(
        self, ref: str, *, idempotency_key: str | None = None
    ) -> types.PolicyException:
        """Have an exception hold until its end; who asked for it, or owns it, may not."""
        found: types.PolicyException = await self._asks(
            "POST", f"/api/v1/exceptions/{ref}/-/approve", key=idempotency_key
        )
        return found


class AsyncExecutions(AsyncAsking):
    """Executions: see the methods."""

    def list(
        self,
        *,
        status: Sequence[str] | None = None,
        job_id: str | None = None,
        namespace: str | None = None,
        since: str | None = None,
        until: str | None = None,
        q: str | None = None,
        limit: int | None = None,
    ) -> AsyncPages[types.Execution, types.Executions]:
        """List executions, newest first; those under way come before those that ended.

        Args:
            status: One or several, repeated or with commas.
            job_id: A job's id, or namespace/name.
            since: RFC 3339; ended or due since then.
            until: RFC 3339; ended or due before then.
            q: Words in the job's name, the reason, the error or the id.
            limit: At most so many rows.
        """
        return AsyncPages(
            self._asks,
            "/api/v1/executions",
            {
                "status": status,
                "job_id": job_id,
                "namespace": namespace,
                "since": since,
                "until": until,
                "q": q,
                "limit": limit,
            },
            "executions",
        )

    async def read(self, execution_id: str) -> types.ExecutionDetail:
        """Show an execution with its attempts and their recorded steps."""
        found: types.ExecutionDetail = await self._asks("GET", f"/api/v1/executions/{execution_id}")
        return found

    async def read_output(
        self, execution_id: str, *, after: str | None = None, wait: str | None = None
    ) -> types.Output:
        """Show what a command has written so far, while it runs and a while longer.

        Only the node that runs it knows; `response` of the execution holds what is kept of it.

        Args:
            after: `next` of the answer before.
            wait: Wait so long for more, at most 10m.
        """
        found: types.Output = await self._asks(
            "GET", f"/api/v1/executions/{execution_id}/output", {"after": after, "wait": wait}
        )
        return found

    async def cancel(
        self, execution_id: str, *, idempotency_key: str | None = None
    ) -> types.CancelledExecution:
        """End an open execution as cancelled.

        A running command is terminated first. If its node or worker does not confirm that within a
        few seconds, the execution is returned as still running, and is cancelled shortly
        afterwards.
        """
        found: types.CancelledExecution = await self._asks(
            "POST", f"/api/v1/executions/{execution_id}/cancel", key=idempotency_key
        )
        return found

    async def read_recording(
        self, execution_id: str, *, first: int | None = None, limit: int | None = None
    ) -> types.ReplayRecording:
        """Show an execution as one line of steps, each with the state after it.

        Args:
            first: The number of the first step to show.
            limit: At most so many steps; else all.
        """
        found: types.ReplayRecording = await self._asks(
            "GET", f"/api/v1/executions/{execution_id}/replay", {"first": first, "limit": limit}
        )
        return found

    async def replay(
        self,
        execution_id: str,
        document: types.ReplayRequest | None = None,
        *,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.Replayed:
        """Run a finished execution's job again, as it is or with a change.

        With `dry_run` only show what would be sent, and how it differs from what was.
        """
        found: types.Replayed = await self._asks(
            "POST",
            f"/api/v1/executions/{execution_id}/replay",
            {"dry_run": dry_run},
            document=document,
            key=idempotency_key,
        )
        return found

    async def compare(self, execution_id: str, other: str) -> types.ExecutionsCompared:
        """Show two executions side by side, with the first difference named."""
        found: types.ExecutionsCompared = await self._asks(
            "GET", f"/api/v1/executions/{execution_id}/compare/{other}"
        )
        return found

    async def download_written_report(
        self, execution_id: str, *, format: str | None = None, table: str | None = None
    ) -> types.ReportDocument:
        """The report that an execution wrote, in any format: of the same runs, on every node.

        Args:
            format: One of `formats`.
            table: For csv and parquet: this table alone; else a zip of all.
        """
        found: types.ReportDocument = await self._asks(
            "GET", f"/api/v1/executions/{execution_id}/report", {"format": format, "table": table}
        )
        return found


class AsyncExperiments(
    AsyncKind["types.ExperimentRequest", "types.ExperimentRequestPatch", "types.Experiment"]
):
    """Experiments: see the methods."""

    async def list_states(self) -> types.ExperimentStates:
        """Say how each experiment went last."""
        found: types.ExperimentStates = await self._asks("GET", "/api/v1/experiments/-/status")
        return found

    async def stop_all(self, *, idempotency_key: str | None = None) -> types.ExperimentStates:
        """End all experiments at once."""
        found: types.ExperimentStates = await self._asks(
            "POST", "/api/v1/experiments/-/stop-all", key=idempotency_key
        )
        return found

    async def status(self, ref: str) -> types.ExperimentStatus:
        """Say how an experiment went last."""
        found: types.ExperimentStatus = await self._asks(
            "GET", f"/api/v1/experiments/{ref}/-/status"
        )
        return found

    async def timeline(self, ref: str) -> types.ExperimentTimeline:
        """Show how late and how well runs went over time, and when something was broken."""
        found: types.ExperimentTimeline = await self._asks(
            "GET", f"/api/v1/experiments/{ref}/-/timeline"
        )
        return found

    async def run(self, ref: str, *, idempotency_key: str | None = None) -> types.ExperimentStatus:
        """Begin an experiment."""
        found: types.ExperimentStatus = await self._asks(
            "POST", f"/api/v1/experiments/{ref}/-/run", key=idempotency_key
        )
        return found

    async def stop(self, ref: str, *, idempotency_key: str | None = None) -> types.ExperimentStatus:
        """End an experiment at once."""
        found: types.ExperimentStatus = await self._asks(
            "POST", f"/api/v1/experiments/{ref}/-/stop", key=idempotency_key
        )
        return found


class AsyncFindings(AsyncAsking):
    """Findings: see the methods."""

    def list(
        self, *, state: str | None = None, job_id: str | None = None, limit: int | None = None
    ) -> AsyncPages[types.Finding, types.Findings]:
        """List the findings that are not forgotten, the latest first.

        Args:
            state: open, acknowledged, muted or resolved; several by commas.
            job_id: A job's id, or namespace/name.
            limit: At most so many rows.
        """
        return AsyncPages(
            self._asks,
            "/api/v1/findings",
            {"state": state, "job_id": job_id, "limit": limit},
            "findings",
        )

    async def read(self, finding_id: str) -> types.Finding:
        """Show a finding."""
        found: types.Finding = await self._asks("GET", f"/api/v1/findings/{finding_id}")
        return found

    async def judge(
        self,
        finding_id: str,
        action: Literal["acknowledge", "mute", "resolve", "reopen"],
        *,
        note: str | None = None,
        idempotency_key: str | None = None,
    ) -> types.Finding:
        """Say what becomes of a finding; a muted one stays out of the way until it ends.

        Args:
            note: Why; kept with the finding.
        """
        found: types.Finding = await self._asks(
            "POST", f"/api/v1/findings/{finding_id}/{action}", {"note": note}, key=idempotency_key
        )
        return found


class AsyncFleet(AsyncAsking):
    """Fleet: see the methods."""

    async def show(self) -> types.Fleet:
        """Show each cluster of the fleet, first what is wrong."""
        found: types.Fleet = await self._asks("GET", "/api/v1/fleet")
        return found

    async def upgrade_order(self, *, version: str | None = None) -> types.UpgradeOrder:
        """Say which clusters may be upgraded now, and what the others wait for.

        Args:
            version: The target version. Defaults to this node's version.
        """
        found: types.UpgradeOrder = await self._asks(
            "GET", "/api/v1/fleet/order", {"version": version}
        )
        return found


class AsyncForecasts(AsyncAsking):
    """Forecasts: see the methods."""

    async def load(self, *, horizon: str | None = None) -> types.LoadForecast:
        """Tell the load of the coming hours of all jobs together, beside the last seven days.

        Args:
            horizon: How far to look ahead: 1h to 14d; of a job, 7d.
        """
        found: types.LoadForecast = await self._asks(
            "GET", "/api/v1/forecasts/load", {"horizon": horizon}
        )
        return found

    async def batch(
        self,
        *,
        tag: Sequence[str] | None = None,
        namespace: str | None = None,
        job: Sequence[str] | None = None,
        hours: str | None = None,
        timezone: str | None = None,
        since: str | None = None,
        until: str | None = None,
        by: str | None = None,
        disabled: bool | None = None,
        all_day: bool | None = None,
    ) -> types.BatchForecast:
        """Tell when the jobs that fire in a span will be over, and which of them decides.

        Args:
            tag: key:value; repeat for all of.
            namespace: Only jobs of it.
            job: Only this job; repeat for more.
            hours: The night under way or the next, such as 20:00-06:00.
            timezone: Of `hours`, an IANA name.
            since: RFC 3339; else now.
            until: RFC 3339; else 12 h after since.
            by: A deadline, RFC 3339.
            disabled: Take in jobs that are off, as if on.
            all_day: Take in jobs that run all day long; named ones always are.
        """
        found: types.BatchForecast = await self._asks(
            "GET",
            "/api/v1/forecasts/batch",
            {
                "tag": tag,
                "namespace": namespace,
                "job": job,
                "hours": hours,
                "timezone": timezone,
                "since": since,
                "until": until,
                "by": by,
                "disabled": disabled,
                "all_day": all_day,
            },
        )
        return found


class AsyncImports(AsyncAsking):
    """Imports: see the methods."""

    async def list_systems(self) -> types.ImportSystems:
        """List the systems that jobs come from, and how each exports them."""
        found: types.ImportSystems = await self._asks("GET", "/api/v1/imports")
        return found

    async def jobs(
        self,
        system: str,
        document: str,
        *,
        namespace: str | None = None,
        timezone: str | None = None,
        encoding: str | None = None,
        name: str | None = None,
        enabled: bool | None = None,
        overwrite: bool | None = None,
        dry_run: bool | None = None,
        here: bool | None = None,
        host: str | None = None,
        connection: str | None = None,
        user: str | None = None,
        idempotency_key: str | None = None,
    ) -> types.ImportReport:
        """Make jobs of what another system exports, all in one step.

        What is a job already gets what changed there since the last import. With `dry_run` nothing
        is written.

        Args:
            timezone: Of schedules that name none.
            encoding: Of text that is not Unicode.
            name: Of the file, for what is said of it.
            enabled: Let the jobs fire at once.
            overwrite: Take from the file also what people changed here.
            here: Commands run on the node that leads.
            host: Commands run by the worker with the label `host=...`.
            connection: To the cluster or cloud; or to a host with SSH, for commands.
            user: As whom commands run that name nobody.
        """
        found: types.ImportReport = await self._asks(
            "POST",
            f"/api/v1/imports/{system}",
            {
                "namespace": namespace,
                "timezone": timezone,
                "encoding": encoding,
                "name": name,
                "enabled": enabled,
                "overwrite": overwrite,
                "dry_run": dry_run,
                "here": here,
                "host": host,
                "connection": connection,
                "user": user,
            },
            document=document,
            key=idempotency_key,
        )
        return found


class AsyncIncidents(AsyncAsking):
    """Incidents: see the methods."""

    async def list(
        self, *, state: str | None = None, job_id: str | None = None, limit: int | None = None
    ) -> types.Incidents:
        """List incidents, the latest first.

        Args:
            state: open, acknowledged or resolved; with commas.
            job_id: An id, or namespace/name.
            limit: At most so many rows.
        """
        found: types.Incidents = await self._asks(
            "GET", "/api/v1/incidents", {"state": state, "job_id": job_id, "limit": limit}
        )
        return found

    async def read(self, incident_id: str) -> types.Incident:
        """Show an incident."""
        found: types.Incident = await self._asks("GET", f"/api/v1/incidents/{incident_id}")
        return found

    async def answer(
        self,
        incident_id: str,
        action: Literal["acknowledge", "resolve"],
        *,
        note: str | None = None,
        idempotency_key: str | None = None,
    ) -> types.Incident:
        """Say that somebody has seen it, so that nobody else is called; or that it is over.

        Args:
            note: Kept with the incident.
        """
        found: types.Incident = await self._asks(
            "POST", f"/api/v1/incidents/{incident_id}/{action}", {"note": note}, key=idempotency_key
        )
        return found


class AsyncJobs(AsyncAsking):
    """Jobs: see the methods."""

    async def apply(
        self,
        document: types.ApplyRequest,
        *,
        dry_run: bool | None = None,
        detail: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.Applied:
        """Create or update up to 1,000 jobs by their names; all are checked before any is
        written.

        With `dry_run` nothing is written; with `detail`, too, those that change are shown before
        and after.
        """
        found: types.Applied = await self._asks(
            "POST",
            "/api/v1/jobs/apply",
            {"dry_run": dry_run, "detail": detail},
            document=document,
            key=idempotency_key,
        )
        return found

    def list_executions(
        self, ref: str, *, status: Sequence[str] | None = None, limit: int | None = None
    ) -> AsyncPages[types.Execution, types.Executions]:
        """List the executions of a job, newest first.

        Args:
            limit: At most so many rows.
        """
        return AsyncPages(
            self._asks,
            f"/api/v1/jobs/{ref}/executions",
            {"status": status, "limit": limit},
            "executions",
        )

    async def read_execution(self, ref: str, execution_id: str) -> types.ExecutionDetail:
        """Show an execution of a job with its attempts and their recorded steps."""
        found: types.ExecutionDetail = await self._asks(
            "GET", f"/api/v1/jobs/{ref}/executions/{execution_id}"
        )
        return found

    async def trigger(
        self,
        ref: str,
        document: types.RunInputs | None = None,
        *,
        wait: str | None = None,
        version: int | None = None,
        idempotency_key: str | None = None,
    ) -> types.ExecutionDetail | types.Execution:
        """Run a job now; with `wait` answer 200 once it ended, 202 if it has not by then.

        `inputs` are what its request, or the steps of a workflow, take as `${{ inputs.NAME }}`.

        Args:
            wait: Wait so long for its end, at most 10m; then 200.
            version: Of two in use: 0 is the one before.
        """
        found: types.ExecutionDetail | types.Execution = await self._asks(
            "POST",
            f"/api/v1/jobs/{ref}/trigger",
            {"wait": wait, "version": version},
            document=document,
            key=idempotency_key,
        )
        return found

    async def replay_execution(
        self,
        ref: str,
        execution_id: str,
        document: types.ReplayRequest | None = None,
        *,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.Replayed:
        """Run a finished execution's job again, as it is or with a change.

        With `dry_run` only show what would be sent, and how it differs from what was.
        """
        found: types.Replayed = await self._asks(
            "POST",
            f"/api/v1/jobs/{ref}/executions/{execution_id}/replay",
            {"dry_run": dry_run},
            document=document,
            key=idempotency_key,
        )
        return found

    async def list_versions(self, ref: str) -> types.JobVersions:
        """List the versions of a job, newest first."""
        found: types.JobVersions = await self._asks("GET", f"/api/v1/jobs/{ref}/versions")
        return found

    async def read_version(self, ref: str, number: int) -> types.JobVersion:
        """Show one version of a job."""
        found: types.JobVersion = await self._asks("GET", f"/api/v1/jobs/{ref}/versions/{number}")
        return found

    async def roll_back(
        self, ref: str, number: int, *, idempotency_key: str | None = None
    ) -> types.RolledBack:
        """Make an earlier version the newest; secrets stay as they are stored now."""
        found: types.RolledBack = await self._asks(
            "POST", f"/api/v1/jobs/{ref}/rollback/{number}", key=idempotency_key
        )
        return found

    async def start_canary(
        self, ref: str, document: types.CanaryRequest, *, idempotency_key: str | None = None
    ) -> types.Job:
        """Try a new version of a job on a share of its fires; the present one goes on with the
        rest.
        """
        found: types.Job = await self._asks(
            "POST", f"/api/v1/jobs/{ref}/canary", document=document, key=idempotency_key
        )
        return found

    async def read_canary(self, ref: str) -> types.Canary:
        """Compare both versions by their runs since the new one began."""
        found: types.Canary = await self._asks("GET", f"/api/v1/jobs/{ref}/canary")
        return found

    async def raise_canary(
        self,
        ref: str,
        document: types.CanaryMove | None = None,
        *,
        idempotency_key: str | None = None,
    ) -> types.Job:
        """Give the new version its next share, without waiting until its rule does."""
        found: types.Job = await self._asks(
            "POST", f"/api/v1/jobs/{ref}/canary/next", document=document, key=idempotency_key
        )
        return found

    async def promote_canary(
        self,
        ref: str,
        document: types.CanaryMove | None = None,
        *,
        idempotency_key: str | None = None,
    ) -> types.Job:
        """Give all runs to the new version."""
        found: types.Job = await self._asks(
            "POST", f"/api/v1/jobs/{ref}/canary/promote", document=document, key=idempotency_key
        )
        return found

    async def roll_back_canary(
        self,
        ref: str,
        document: types.CanaryMove | None = None,
        *,
        idempotency_key: str | None = None,
    ) -> types.Job:
        """Give all runs to the version before again, which becomes the newest."""
        found: types.Job = await self._asks(
            "POST", f"/api/v1/jobs/{ref}/canary/rollback", document=document, key=idempotency_key
        )
        return found

    async def anomalies(
        self, ref: str, *, detector: str | None = None, runs: int | None = None
    ) -> types.Anomalies:
        """Judge a job's latest runs by one detector: the band, the runs, what left it, and
        deploys.

        Args:
            detector: A detector's name; else the best.
        """
        found: types.Anomalies = await self._asks(
            "GET", f"/api/v1/jobs/{ref}/anomalies", {"detector": detector, "runs": runs}
        )
        return found

    async def start_backfill(
        self,
        ref: str,
        document: types.BackfillRequest,
        *,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.BackfillPreview | types.Backfill:
        """Run past fire times of a job, a few at a time; with `dry_run` only tell what that
        means.
        """
        found: types.BackfillPreview | types.Backfill = await self._asks(
            "POST",
            f"/api/v1/jobs/{ref}/backfill",
            {"dry_run": dry_run},
            document=document,
            key=idempotency_key,
        )
        return found

    async def read_statistics(self, ref: str) -> types.JobStatistics:
        """Tell what all scheduled runs of a job came to, by hour of its week, and where it is
        going.
        """
        found: types.JobStatistics = await self._asks("GET", f"/api/v1/jobs/{ref}/statistics")
        return found

    async def forecast(self, ref: str, *, horizon: str | None = None) -> types.JobForecast:
        """Tell a job's load of the coming hours, and how long its coming runs take
        (milliseconds).

        Args:
            horizon: How far to look ahead: 1h to 14d; of a job, 7d.
        """
        found: types.JobForecast = await self._asks(
            "GET", f"/api/v1/jobs/{ref}/forecast", {"horizon": horizon}
        )
        return found

    async def risk(self, ref: str) -> types.JobRisks:
        """Tell how likely a job's next run fails, or is slow or late, and why."""
        found: types.JobRisks = await self._asks("GET", f"/api/v1/jobs/{ref}/risk")
        return found

    async def recommendations(self, ref: str) -> types.Recommendations:
        """Say what a job's past advises; with too few runs, that there are too few."""
        found: types.Recommendations = await self._asks(
            "GET", f"/api/v1/jobs/{ref}/recommendations"
        )
        return found

    async def preview_recommendations(self, ref: str) -> types.WhatIf:
        """Show the last 30 days with the suggested schedule: which fires move, what load, what
        risk.
        """
        found: types.WhatIf = await self._asks("GET", f"/api/v1/jobs/{ref}/recommendations/preview")
        return found

    async def apply_recommendations(
        self,
        ref: str,
        *,
        part: Literal["all", "schedule", "retry"] | None = None,
        note: str | None = None,
        if_match: int | str | None = None,
        idempotency_key: str | None = None,
    ) -> types.AppliedAdvice:
        """Follow the advice in a new version of the job; a rollback undoes it.

        Args:
            part: What of the advice to follow.
            note: Why; kept with the version.
        """
        found: types.AppliedAdvice = await self._asks(
            "POST",
            f"/api/v1/jobs/{ref}/recommendations/apply",
            {"part": part, "note": note},
            key=idempotency_key,
            if_match=if_match,
        )
        return found

    async def upgrade(
        self, ref: str, document: types.UpgradeRequest, *, idempotency_key: str | None = None
    ) -> types.TemplateUpgrade:
        """Move a job to another version of its template, or to other values; local edits are
        kept.

        With `dry_run` it only says what would change, and which fields both sides changed.
        Without, it is refused while such a conflict is not decided in `resolve`, such as
        `{"timeout": "mine", "*": "theirs"}`.

        `base` is the old version, filled, `mine` the job, and `theirs` the new version, filled.
        `needs` names variables whose values must be given in `values` first.
        """
        found: types.TemplateUpgrade = await self._asks(
            "POST", f"/api/v1/jobs/{ref}/template/upgrade", document=document, key=idempotency_key
        )
        return found

    def list(
        self,
        *,
        namespace: str | None = None,
        enabled: bool | None = None,
        tag: Sequence[str] | None = None,
        q: str | None = None,
        sort: Literal[
            "name",
            "-name",
            "next_run",
            "-next_run",
            "last_run",
            "-last_run",
            "created_at",
            "-created_at",
        ]
        | None = None,
        recent: int | None = None,
        limit: int | None = None,
    ) -> AsyncPages[types.ListedJob, types.Jobs]:
        """List jobs, filtered and sorted; by namespace and name unless `sort` says otherwise.

        Args:
            tag: `key:value`, or `key`; all must hold.
            q: Found in name, description, URL or tags.
            recent: Add `words` and so many `recent_runs` to each job.
            limit: At most so many rows.
        """
        return AsyncPages(
            self._asks,
            "/api/v1/jobs",
            {
                "namespace": namespace,
                "enabled": enabled,
                "tag": tag,
                "q": q,
                "sort": sort,
                "recent": recent,
                "limit": limit,
            },
            "jobs",
        )

    async def create(
        self,
        document: types.JobDocument,
        *,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.EditedJob | types.Job:
        """Create a job; with `dry_run` only check it and show what it would be (200)."""
        found: types.EditedJob | types.Job = await self._asks(
            "POST", "/api/v1/jobs", {"dry_run": dry_run}, document=document, key=idempotency_key
        )
        return found

    async def create_batch(
        self,
        document: types.Batch,
        *,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.Created:
        """Create up to 10,000 jobs, all or none; faults are named `jobs[3].schedule`."""
        found: types.Created = await self._asks(
            "POST",
            "/api/v1/jobs/batch",
            {"dry_run": dry_run},
            document=document,
            key=idempotency_key,
        )
        return found

    async def next_fires(
        self, ref: str, *, count: int | None = None, past: int | None = None
    ) -> types.NextFires:
        """Tell the coming fire times of a job, whether it is enabled or not.

        Args:
            past: So many that passed, too.
        """
        found: types.NextFires = await self._asks(
            "GET", f"/api/v1/jobs/{ref}/next", {"count": count, "past": past}
        )
        return found

    async def explain(self, ref: str, *, at: str | None = None) -> types.Why:
        """Tell why a job ran at a moment or did not, from recorded facts; or whether it will.

        Args:
            at: The moment, RFC 3339; the latest fire time.
        """
        found: types.Why = await self._asks("GET", f"/api/v1/jobs/{ref}/why", {"at": at})
        return found

    async def stats(self, ref: str, *, window: str | None = None) -> types.JobStats:
        """Tell how a job went in a window that ends now."""
        found: types.JobStats = await self._asks(
            "GET", f"/api/v1/jobs/{ref}/stats", {"window": window}
        )
        return found

    async def enable(self, ref: str, *, idempotency_key: str | None = None) -> types.Job:
        """Let a job fire by its schedule; does nothing to an enabled one."""
        found: types.Job = await self._asks(
            "POST", f"/api/v1/jobs/{ref}/enable", key=idempotency_key
        )
        return found

    async def disable(self, ref: str, *, idempotency_key: str | None = None) -> types.Job:
        """Stop a job from firing; what runs ends, what waits for a retry is cancelled."""
        found: types.Job = await self._asks(
            "POST", f"/api/v1/jobs/{ref}/disable", key=idempotency_key
        )
        return found

    async def read(self, ref: str) -> types.Job:
        """Show a job by id or `namespace/name`."""
        found: types.Job = await self._asks("GET", f"/api/v1/jobs/{ref}")
        return found

    async def delete(
        self, ref: str, *, if_match: int | str | None = None, idempotency_key: str | None = None
    ) -> types.Job:
        """Delete a job and cancel what it has open; its history stays."""
        found: types.Job = await self._asks(
            "DELETE", f"/api/v1/jobs/{ref}", key=idempotency_key, if_match=if_match
        )
        return found

    async def update(
        self,
        ref: str,
        document: types.JobDocument,
        *,
        comment: str | None = None,
        dry_run: bool | None = None,
        if_match: int | str | None = None,
        idempotency_key: str | None = None,
    ) -> types.EditedJob:
        """Replace a job; what the document leaves out returns to its default.

        With `dry_run` only check it: the version of the answer is the present one if nothing would
        change, `next` are the fires to come, and `effect` what changes in the next 24 hours.

        Args:
            comment: Kept with the version.
        """
        found: types.EditedJob = await self._asks(
            "PUT",
            f"/api/v1/jobs/{ref}",
            {"comment": comment, "dry_run": dry_run},
            document=document,
            key=idempotency_key,
            if_match=if_match,
        )
        return found

    async def patch(
        self,
        ref: str,
        document: types.JobDocumentPatch,
        *,
        comment: str | None = None,
        dry_run: bool | None = None,
        if_match: int | str | None = None,
        idempotency_key: str | None = None,
    ) -> types.EditedJob:
        """Change some fields of a job and keep the rest: a merge patch (RFC 7396), null resets
        a field.

        `dry_run` as with `PUT`.

        Args:
            comment: Kept with the version.
        """
        found: types.EditedJob = await self._asks(
            "PATCH",
            f"/api/v1/jobs/{ref}",
            {"comment": comment, "dry_run": dry_run},
            document=document,
            key=idempotency_key,
            if_match=if_match,
        )
        return found


class AsyncKeys(AsyncKind["types.KeyRequest", "types.KeyRequestPatch", "types.KeySecret"]):
    """Keys: see the methods."""

    async def rotate(
        self, name: str, *, overlap: str | None = None, idempotency_key: str | None = None
    ) -> types.KeySecret:
        """Give a key another text, shown once; the old one works on for the overlap.

        Args:
            overlap: So long the old text works, too; 0s ends it now.
        """
        found: types.KeySecret = await self._asks(
            "POST", f"/api/v1/keys/{name}/-/rotate", {"overlap": overlap}, key=idempotency_key
        )
        return found


class AsyncModels(AsyncAsking):
    """Models: see the methods."""

    def list(
        self,
        *,
        kind: str | None = None,
        verdict: str | None = None,
        job: str | None = None,
        limit: int | None = None,
    ) -> AsyncPages[types.ModelCard, types.Models]:
        """List the latest card of each kind and job, those trained last first.

        Args:
            kind: What it foretells; several by commas.
            verdict: What its test led to; likewise.
            job: A job's id, or namespace/name.
            limit: At most so many rows.
        """
        return AsyncPages(
            self._asks,
            "/api/v1/models",
            {"kind": kind, "verdict": verdict, "job": job, "limit": limit},
            "models",
        )

    async def read(self, model_id: str) -> types.ModelDetail:
        """Show a card with its numbers and the versions beside it."""
        found: types.ModelDetail = await self._asks("GET", f"/api/v1/models/{model_id}")
        return found

    async def train(
        self, document: types.Training, *, idempotency_key: str | None = None
    ) -> types.TrainingAsked:
        """Ask the leader to train now: a job's models, or all; look at the cards for what came."""
        found: types.TrainingAsked = await self._asks(
            "POST", "/api/v1/models/train", document=document, key=idempotency_key
        )
        return found


class AsyncNamespaces(
    AsyncKind["types.NamespaceRequest", "types.NamespaceRequestPatch", "types.Namespace"]
):
    """Namespaces: see the methods."""

    async def use_of(self) -> types.NamespacesUse:
        """Say of each namespace what it uses of its quotas, and how many of its runs wait."""
        found: types.NamespacesUse = await self._asks("GET", "/api/v1/namespaces/-/usage")
        return found


class AsyncOwners(AsyncAsking):
    """Owners: see the methods."""

    async def list_owned_resources(
        self, *, owner: str | None = None, suspended: bool | None = None
    ) -> types.OwnedResources:
        """List the jobs and resources that act with their owner's permissions.

        Args:
            owner: Only those of this owner.
            suspended: Only those that are suspended.
        """
        found: types.OwnedResources = await self._asks(
            "GET", "/api/v1/owners", {"owner": owner, "suspended": suspended}
        )
        return found

    async def transfer_ownership(
        self, document: types.TransferRequest, *, idempotency_key: str | None = None
    ) -> types.OwnedResources:
        """Give jobs and resources to a new owner, who must have their permissions, and resume
        them.
        """
        found: types.OwnedResources = await self._asks(
            "POST", "/api/v1/owners/-/transfer", document=document, key=idempotency_key
        )
        return found


class AsyncPauses(AsyncAsking):
    """Pauses: see the methods."""

    async def list(self, *, past: bool | None = None) -> types.Pauses:
        """List the pauses that hold or are planned, the latest first; with `past` those over,
        too.
        """
        found: types.Pauses = await self._asks("GET", "/api/v1/pauses", {"past": past})
        return found

    async def jobs(
        self, document: types.PauseRequest, *, idempotency_key: str | None = None
    ) -> types.Pause:
        """Hold back a job, the jobs with a tag, a namespace or all, now or from a later moment
        on.
        """
        found: types.Pause = await self._asks(
            "POST", "/api/v1/pauses", document=document, key=idempotency_key
        )
        return found

    async def end(self, identity: str, *, idempotency_key: str | None = None) -> types.Pause:
        """End a pause; one that has not begun is taken back. The answer is as it was before."""
        found: types.Pause = await self._asks(
            "DELETE", f"/api/v1/pauses/{identity}", key=idempotency_key
        )
        return found


class AsyncPlugins(AsyncKind["types.PluginRequest", "types.PluginRequestPatch", "types.Plugin"]):
    """Plugins: see the methods."""

    async def list_states(self) -> types.PluginStates:
        """Say how plugins do on all nodes, and what each costs in time."""
        found: types.PluginStates = await self._asks("GET", "/api/v1/plugins/-/status")
        return found

    async def send_module(
        self, document: str, *, idempotency_key: str | None = None
    ) -> types.PluginModule:
        """Keep a module on the nodes; a plugin then names it by its SHA-256.

        The same bytes can be sent again. 503 says that it is still being compiled, too.
        """
        found: types.PluginModule = await self._asks(
            "POST", "/api/v1/plugins/-/modules", document=document, key=idempotency_key
        )
        return found


class AsyncPolicies(AsyncKind["types.PolicyRequest", "types.PolicyRequestPatch", "types.Policy"]):
    """Policies: see the methods."""

    async def preview(
        self, document: types.PolicyRequest, *, idempotency_key: str | None = None
    ) -> types.PolicyPreview:
        """Say what a policy would do to what exists, and which of its rules are odd; saves
        nothing.

        It looks at 50,000 jobs at most.
        """
        found: types.PolicyPreview = await self._asks(
            "POST", "/api/v1/policies/-/preview", document=document, key=idempotency_key
        )
        return found

    async def list_library(self) -> types.PolicyShelf:
        """List the policies that come with this build, as documents to save."""
        found: types.PolicyShelf = await self._asks("GET", "/api/v1/policies/-/library")
        return found


class AsyncQueries(AsyncAsking):
    """Queries: see the methods."""

    async def list(self, *, q: str | None = None, namespace: str | None = None) -> types.Queries:
        """List saved queries: the cluster's own, then the built-in ones.

        Args:
            q: Words in name, title or description.
            namespace: Own queries of this namespace.
        """
        found: types.Queries = await self._asks(
            "GET", "/api/v1/queries", {"q": q, "namespace": namespace}
        )
        return found

    async def create(
        self, document: types.QueryRequest, *, idempotency_key: str | None = None
    ) -> types.Query:
        """Save a new query."""
        found: types.Query = await self._asks(
            "POST", "/api/v1/queries", document=document, key=idempotency_key
        )
        return found

    async def read(self, name: str) -> types.Query:
        """Show a saved query."""
        found: types.Query = await self._asks("GET", f"/api/v1/queries/{name}")
        return found

    async def update(
        self,
        name: str,
        document: types.QueryRequest,
        *,
        if_match: int | str | None = None,
        idempotency_key: str | None = None,
    ) -> types.Query:
        """Edit a saved query; `If-Match`, else `version` in the body, is the version that was
        read.
        """
        found: types.Query = await self._asks(
            "PUT",
            f"/api/v1/queries/{name}",
            document=document,
            key=idempotency_key,
            if_match=if_match,
        )
        return found

    async def patch(
        self,
        name: str,
        document: types.QueryRequestPatch,
        *,
        if_match: int | str | None = None,
        idempotency_key: str | None = None,
    ) -> types.Query:
        """Change some fields of a saved query and keep the rest: a merge patch (RFC 7396)."""
        found: types.Query = await self._asks(
            "PATCH",
            f"/api/v1/queries/{name}",
            document=document,
            key=idempotency_key,
            if_match=if_match,
        )
        return found

    async def delete(
        self, name: str, *, if_match: int | str | None = None, idempotency_key: str | None = None
    ) -> types.QueryDeleted:
        """Delete a saved query."""
        found: types.QueryDeleted = await self._asks(
            "DELETE", f"/api/v1/queries/{name}", key=idempotency_key, if_match=if_match
        )
        return found

    async def run(
        self, name: str, document: types.QueryRun, *, idempotency_key: str | None = None
    ) -> types.SqlRows:
        """Run a saved query; `Accept` chooses the form of the rows, as with ad hoc SQL."""
        found: types.SqlRows = await self._asks(
            "POST", f"/api/v1/queries/{name}/run", document=document, key=idempotency_key
        )
        return found


class AsyncRedrives(AsyncAsking):
    """Redrives: see the methods."""

    async def start(
        self,
        document: types.RedriveRequest,
        *,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.Redrive:
        """Send dead letters again, so many a minute; with `dry_run` only say how many and how
        long.
        """
        found: types.Redrive = await self._asks(
            "POST", "/api/v1/redrives", {"dry_run": dry_run}, document=document, key=idempotency_key
        )
        return found

    async def list(self) -> types.Redrives:
        """List redrives, the newest first."""
        found: types.Redrives = await self._asks("GET", "/api/v1/redrives")
        return found

    async def cancel(self, identity: str, *, idempotency_key: str | None = None) -> types.Redrive:
        """Begin no more of a redrive; what was begun goes on."""
        found: types.Redrive = await self._asks(
            "DELETE", f"/api/v1/redrives/{identity}", key=idempotency_key
        )
        return found


class AsyncRegions(AsyncKind["types.RegionRequest", "types.RegionRequestPatch", "types.Region"]):
    """Regions: see the methods."""

    async def states(self) -> types.RegionStates:
        """Say how each region is, and how many jobs it runs."""
        found: types.RegionStates = await self._asks("GET", "/api/v1/regions/-/status")
        return found

    async def placed_jobs(
        self,
        *,
        job: str | None = None,
        q: str | None = None,
        region: str | None = None,
        owner: str | None = None,
        limit: int | None = None,
    ) -> types.PlacedJobs:
        """Say in which regions jobs run, and why there.

        Args:
            job: Only this one, as namespace/name.
            q: Found in namespace/name.
            region: Only those that run there; `-` for those that run nowhere.
            owner: Only those of that region, wherever they run.
        """
        found: types.PlacedJobs = await self._asks(
            "GET",
            "/api/v1/regions/-/jobs",
            {"job": job, "q": q, "region": region, "owner": owner, "limit": limit},
        )
        return found

    async def edits(self, *, after: int | None = None) -> types.RegionEdits:
        """Tell another region what was edited here, or has come here from others.

        Args:
            after: `upto` of the answer before.
        """
        found: types.RegionEdits = await self._asks(
            "GET", "/api/v1/regions/-/edits", {"after": after}
        )
        return found

    async def shared_documents(
        self, document: types.Things, *, idempotency_key: str | None = None
    ) -> types.SharedDocuments:
        """Give another region documents that it lacks; it asks again for those left out."""
        found: types.SharedDocuments = await self._asks(
            "POST", "/api/v1/regions/-/documents", document=document, key=idempotency_key
        )
        return found

    async def conflicts(self, *, limit: int | None = None) -> types.RegionConflicts:
        """Show edits that were made at once in several regions, and what came of them."""
        found: types.RegionConflicts = await self._asks(
            "GET", "/api/v1/regions/-/conflicts", {"limit": limit}
        )
        return found

    async def decide_conflict(
        self, document: types.Decision, *, idempotency_key: str | None = None
    ) -> types.DecidedConflict:
        """Let a document be as it is, or as an overruled edit had it; in all regions."""
        found: types.DecidedConflict = await self._asks(
            "POST", "/api/v1/regions/-/conflicts", document=document, key=idempotency_key
        )
        return found


class AsyncReports(AsyncAsking):
    """Reports: see the methods."""

    async def list(self) -> types.ReportKinds:
        """List the kinds of reports, the formats, and the parameters."""
        found: types.ReportKinds = await self._asks("GET", "/api/v1/reports")
        return found

    async def list_written(
        self, *, job: str | None = None, limit: int | None = None
    ) -> types.WrittenReports:
        """List the reports that jobs wrote on schedule, newest first.

        Args:
            job: Only of this report job.
            limit: At most so many rows.
        """
        found: types.WrittenReports = await self._asks(
            "GET", "/api/v1/reports/written", {"job": job, "limit": limit}
        )
        return found

    async def write(
        self,
        kind: str,
        *,
        format: str | None = None,
        from_: str | None = None,
        to: str | None = None,
        zone: str | None = None,
        namespace: str | None = None,
        tag: Sequence[str] | None = None,
        job: str | None = None,
        slo: float | None = None,
        table: str | None = None,
    ) -> types.ReportDocument:
        """Write one report over this node's history, some seconds behind it at most.

        Args:
            format: One of `formats`.
            from_: RFC 3339; else seven days before `to`.
            to: RFC 3339; else now.
            zone: IANA zone on whose clock days and hours are; UTC by default.
            tag: `key:value`, or `key`; all must hold.
            job: Only runs of this job, by id or `namespace/name`.
            slo: Share of runs that should succeed, above 0 and below 1; 0.99 by default.
            table: For csv and parquet: this table alone; else a zip of all.
        """
        found: types.ReportDocument = await self._asks(
            "GET",
            f"/api/v1/reports/{kind}",
            {
                "format": format,
                "from": from_,
                "to": to,
                "zone": zone,
                "namespace": namespace,
                "tag": tag,
                "job": job,
                "slo": slo,
                "table": table,
            },
        )
        return found


class AsyncRepositories(
    AsyncKind["types.RepositoryRequest", "types.RepositoryRequestPatch", "types.Repository"]
):
    """Repositories: see the methods."""

    async def list_states(self) -> types.RepositoryStates:
        """Say how far the cluster is with each repository."""
        found: types.RepositoryStates = await self._asks("GET", "/api/v1/repositories/-/status")
        return found

    async def status(self, ref: str) -> types.RepositoryStatus:
        """Say how far the cluster is with a repository, and what differs from it."""
        found: types.RepositoryStatus = await self._asks(
            "GET", f"/api/v1/repositories/{ref}/-/status"
        )
        return found

    async def plan(self, ref: str, *, branch: str | None = None) -> types.RepositoryPlan:
        """Say what the latest commit would do, and do nothing.

        Args:
            branch: What another branch would change once it is merged, or a ref such as
                refs/pull/7/head.
        """
        found: types.RepositoryPlan = await self._asks(
            "GET", f"/api/v1/repositories/{ref}/-/plan", {"branch": branch}
        )
        return found

    async def promote_branch(
        self, ref: str, document: types.Promote, *, idempotency_key: str | None = None
    ) -> types.Promotion:
        """Bring another branch to that of a repository, by a pull request or merged at once."""
        found: types.Promotion = await self._asks(
            "POST", f"/api/v1/repositories/{ref}/-/promote", document=document, key=idempotency_key
        )
        return found

    async def sync(
        self, ref: str, document: types.Sync, *, idempotency_key: str | None = None
    ) -> types.RepositoryStatus:
        """Look at a repository now, and remove what somebody has agreed to."""
        found: types.RepositoryStatus = await self._asks(
            "POST", f"/api/v1/repositories/{ref}/-/sync", document=document, key=idempotency_key
        )
        return found


class AsyncScalers(AsyncKind["types.ScalerRequest", "types.ScalerRequestPatch", "types.Scaler"]):
    """Scalers: see the methods."""

    async def list_states(self) -> types.ScalerStates:
        """Say how many workers each scaler asks for."""
        found: types.ScalerStates = await self._asks("GET", "/api/v1/scalers/-/status")
        return found

    async def status(self, ref: str) -> types.ScalerStatus:
        """Say how many workers a scaler asks for."""
        found: types.ScalerStatus = await self._asks("GET", f"/api/v1/scalers/{ref}/-/status")
        return found


class AsyncSecrets(AsyncKind["types.SecretRequest", "types.SecretRequestPatch", "types.Secret"]):
    """Secrets: see the methods."""

    async def move(
        self,
        document: types.JobsToMove,
        *,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.MovedSecretList:
        """Keep the secrets that stand in jobs apart, and have the jobs name them."""
        found: types.MovedSecretList = await self._asks(
            "POST",
            "/api/v1/secrets/-/move",
            {"dry_run": dry_run},
            document=document,
            key=idempotency_key,
        )
        return found


class AsyncSemaphores(
    AsyncKind["types.SemaphoreRequest", "types.SemaphoreRequestPatch", "types.Semaphore"]
):
    """Semaphores: see the methods."""

    async def use_of(self) -> types.SemaphoresUse:
        """Say of each semaphore which runs have a permit and which wait for one."""
        found: types.SemaphoresUse = await self._asks("GET", "/api/v1/semaphores/-/usage")
        return found


class AsyncSql(AsyncAsking):
    """Sql: see the methods."""

    async def run(
        self, document: types.SqlQuestion, *, idempotency_key: str | None = None
    ) -> types.SqlRows:
        """Run one read-only statement, or show its plan; `Accept` chooses the form of the rows.

        It is JSON, `text/csv`, `application/vnd.apache.arrow.stream` or
        `application/vnd.apache.parquet`. `as_of`, or the header `X-Chronos-As-Of`, is the time of
        the export that the rows show.
        """
        found: types.SqlRows = await self._asks(
            "POST", "/api/v1/sql", document=document, key=idempotency_key
        )
        return found

    async def describe_tables(self, *, facts: bool | None = None) -> types.SqlSchema:
        """Describe every table and column that SQL can rely on.

        Args:
            facts: Also how many rows there are, of what time, and samples.
        """
        found: types.SqlSchema = await self._asks("GET", "/api/v1/sql/schema", {"facts": facts})
        return found

    async def list_running(self) -> types.SqlRunning:
        """List the queries that this node is answering, the oldest first."""
        found: types.SqlRunning = await self._asks("GET", "/api/v1/sql/running")
        return found

    async def cancel(
        self, query_id: str, *, idempotency_key: str | None = None
    ) -> types.SqlCancelled:
        """Kill the process of a running query at once; ask the node that runs it."""
        found: types.SqlCancelled = await self._asks(
            "DELETE", f"/api/v1/sql/{query_id}", key=idempotency_key
        )
        return found


class AsyncSubscriptions(
    AsyncKind["types.SubscriptionRequest", "types.SubscriptionRequestPatch", "types.Subscription"]
):
    """Subscriptions: see the methods."""

    async def list_states(self) -> types.SubscriptionStates:
        """Say how far events were delivered to each subscription."""
        found: types.SubscriptionStates = await self._asks("GET", "/api/v1/subscriptions/-/status")
        return found

    async def status(self, ref: str, *, limit: int | None = None) -> types.SubscriptionStatus:
        """Say how far events were delivered, and which were given up.

        Args:
            limit: At most so many rows.
        """
        found: types.SubscriptionStatus = await self._asks(
            "GET", f"/api/v1/subscriptions/{ref}/-/status", {"limit": limit}
        )
        return found

    async def resend_events(
        self, ref: str, document: types.Resend, *, idempotency_key: str | None = None
    ) -> types.SubscriptionStatus:
        """Deliver events once more: all since a time, or those that were given up."""
        found: types.SubscriptionStatus = await self._asks(
            "POST", f"/api/v1/subscriptions/{ref}/-/resend", document=document, key=idempotency_key
        )
        return found


class AsyncTargets(AsyncKind["types.TargetRequest", "types.TargetRequestPatch", "types.Target"]):
    """Targets: see the methods."""

    async def use_of(self, *, target: str | None = None) -> types.TargetsUse:
        """Say of each target that was called lately how it does, and how many runs wait for it.

        Args:
            target: Only this one, with all jobs that call it.
        """
        found: types.TargetsUse = await self._asks(
            "GET", "/api/v1/targets/-/usage", {"target": target}
        )
        return found

    async def switch(
        self,
        action: Literal["open", "close"],
        document: types.SwitchRequest,
        *,
        idempotency_key: str | None = None,
    ) -> types.Switched:
        """Send no runs to a target for a while: they wait. Or send all, whatever comes of it."""
        found: types.Switched = await self._asks(
            "POST", f"/api/v1/targets/-/{action}", document=document, key=idempotency_key
        )
        return found


class AsyncTemplates(AsyncAsking):
    """Templates: see the methods."""

    async def list(
        self,
        *,
        q: str | None = None,
        category: str | None = None,
        tag: str | None = None,
        namespace: str | None = None,
    ) -> types.Templates:
        """List templates: built-in ones, and own ones of a namespace or of all.

        Args:
            q: Words in name, title, tags or description.
            namespace: Own templates of this namespace; they come before built-in ones.
        """
        found: types.Templates = await self._asks(
            "GET",
            "/api/v1/templates",
            {"q": q, "category": category, "tag": tag, "namespace": namespace},
        )
        return found

    async def publish(
        self,
        document: types.TemplateDocument,
        *,
        namespace: str | None = None,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.TemplateDetail:
        """Publish a template, or a later version of one, as a namespace's own; YAML or JSON.

        With `dry_run` it is only checked (200).

        Args:
            namespace: Own templates of this namespace; they come before built-in ones.
        """
        found: types.TemplateDetail = await self._asks(
            "POST",
            "/api/v1/templates",
            {"namespace": namespace, "dry_run": dry_run},
            document=document,
            key=idempotency_key,
        )
        return found

    async def list_instances(
        self, *, template: str | None = None, namespace: str | None = None
    ) -> types.TemplateInstances:
        """List the jobs that were made from templates, and whether a later version waits for
        them.

        Args:
            template: `category/name`.
        """
        found: types.TemplateInstances = await self._asks(
            "GET", "/api/v1/templates/instances", {"template": template, "namespace": namespace}
        )
        return found

    async def read(
        self, category: str, name: str, *, namespace: str | None = None, version: str | None = None
    ) -> types.TemplateDetail:
        """Show a template with its variables, its job and its earlier versions.

        Args:
            namespace: Own templates of this namespace; they come before built-in ones.
            version: A version of the template; the newest if left out.
        """
        found: types.TemplateDetail = await self._asks(
            "GET",
            f"/api/v1/templates/{category}/{name}",
            {"namespace": namespace, "version": version},
        )
        return found

    async def withdraw(
        self,
        category: str,
        name: str,
        *,
        namespace: str | None = None,
        version: str | None = None,
        idempotency_key: str | None = None,
    ) -> types.TemplateWithdrawn:
        """Withdraw an own template, or one version of it; jobs that were made from it stay.

        Args:
            version: One version; all if left out.
        """
        found: types.TemplateWithdrawn = await self._asks(
            "DELETE",
            f"/api/v1/templates/{category}/{name}",
            {"namespace": namespace, "version": version},
            key=idempotency_key,
        )
        return found

    async def preview(
        self,
        category: str,
        name: str,
        document: types.TemplateRequest,
        *,
        namespace: str | None = None,
        idempotency_key: str | None = None,
    ) -> types.TemplatePreview:
        """Show the job that the values would make, and when it would run; nothing is created.

        Args:
            namespace: Own templates of this namespace; they come before built-in ones.
        """
        found: types.TemplatePreview = await self._asks(
            "POST",
            f"/api/v1/templates/{category}/{name}/preview",
            {"namespace": namespace},
            document=document,
            key=idempotency_key,
        )
        return found

    async def install(
        self,
        category: str,
        name: str,
        document: types.TemplateRequest,
        *,
        namespace: str | None = None,
        idempotency_key: str | None = None,
    ) -> types.Job:
        """Create the job that the values make; it remembers the template in its tags.

        Args:
            namespace: Own templates of this namespace; they come before built-in ones.
        """
        found: types.Job = await self._asks(
            "POST",
            f"/api/v1/templates/{category}/{name}/install",
            {"namespace": namespace},
            document=document,
            key=idempotency_key,
        )
        return found


class AsyncTriggers(
    AsyncKind["types.TriggerRequest", "types.TriggerRequestPatch", "types.Trigger"]
):
    """Triggers: see the methods."""

    async def list_sources(self) -> types.TriggerSources:
        """Say how the servers do that triggers read, and to which triggers nothing comes any
        more.
        """
        found: types.TriggerSources = await self._asks("GET", "/api/v1/triggers/-/sources")
        return found

    async def list_events(self, ref: str, *, limit: int | None = None) -> types.TriggerEvents:
        """List the latest events that a trigger took, or looked at and left: one a second of
        these.

        Args:
            limit: At most so many rows.
        """
        found: types.TriggerEvents = await self._asks(
            "GET", f"/api/v1/triggers/{ref}/-/events", {"limit": limit}
        )
        return found


class AsyncUsers(AsyncKind["types.UserRequest", "types.UserRequestPatch", "types.User"]):
    """Users: see the methods."""

    async def set_password(
        self, name: str, document: types.NewPassword, *, idempotency_key: str | None = None
    ) -> types.LoggedIn:
        """Give a person a password, which ends their sessions; oneself, with the old one.

        Who changes their own gets a new session.
        """
        found: types.LoggedIn = await self._asks(
            "PUT", f"/api/v1/users/{name}/-/password", document=document, key=idempotency_key
        )
        return found


class AsyncVaults(AsyncKind["types.VaultRequest", "types.VaultRequestPatch", "types.Vault"]):
    """Vaults: see the methods."""

    async def ask(self, *, name: str | None = None) -> types.VaultAnswers:
        """Have this node log in to all vaults at once, or to one, and read nothing there."""
        found: types.VaultAnswers = await self._asks(
            "GET", "/api/v1/vaults/-/answers", {"name": name}
        )
        return found


class AsyncWorkflows(AsyncAsking):
    """Workflows: see the methods."""

    async def plan(
        self,
        document: types.WorkflowDocument,
        *,
        begins: str | None = None,
        by: str | None = None,
        idempotency_key: str | None = None,
    ) -> types.WorkflowPlan:
        """Tell when each step will run, the critical path, and what it takes to be done in
        time.

        Nothing runs. Steps take as long as they usually do in the workflow of this name.

        Args:
            begins: RFC 3339; else its next fire time, or now.
            by: A deadline: RFC 3339, or 06:00 on the workflow's clock.
        """
        found: types.WorkflowPlan = await self._asks(
            "POST",
            "/api/v1/workflows/plan",
            {"begins": begins, "by": by},
            document=document,
            key=idempotency_key,
        )
        return found

    async def list(
        self, *, namespace: str | None = None, q: str | None = None, limit: int | None = None
    ) -> types.Workflows:
        """List workflows by namespace and name.

        Args:
            q: Words in the name.
            limit: At most so many rows.
        """
        found: types.Workflows = await self._asks(
            "GET", "/api/v1/workflows", {"namespace": namespace, "q": q, "limit": limit}
        )
        return found

    async def create(
        self,
        document: types.WorkflowDocument,
        *,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.Workflow:
        """Create a workflow; with `dry_run` only check it (200)."""
        found: types.Workflow = await self._asks(
            "POST",
            "/api/v1/workflows",
            {"dry_run": dry_run},
            document=document,
            key=idempotency_key,
        )
        return found

    async def update(
        self,
        ref: str,
        document: types.WorkflowDocument,
        *,
        comment: str | None = None,
        dry_run: bool | None = None,
        if_match: int | str | None = None,
        idempotency_key: str | None = None,
    ) -> types.Workflow:
        """Replace a workflow; runs that are under way end by the version that they began with.

        Args:
            comment: Kept with the version.
        """
        found: types.Workflow = await self._asks(
            "PUT",
            f"/api/v1/workflows/{ref}",
            {"comment": comment, "dry_run": dry_run},
            document=document,
            key=idempotency_key,
            if_match=if_match,
        )
        return found

    async def patch(
        self,
        ref: str,
        document: types.WorkflowDocumentPatch,
        *,
        comment: str | None = None,
        dry_run: bool | None = None,
        if_match: int | str | None = None,
        idempotency_key: str | None = None,
    ) -> types.Workflow:
        """Change some fields of a workflow: a merge patch (RFC 7396), also of single nodes.

        Args:
            comment: Kept with the version.
        """
        found: types.Workflow = await self._asks(
            "PATCH",
            f"/api/v1/workflows/{ref}",
            {"comment": comment, "dry_run": dry_run},
            document=document,
            key=idempotency_key,
            if_match=if_match,
        )
        return found

    async def read(self, ref: str) -> types.Workflow:
        """Show a workflow."""
        found: types.Workflow = await self._asks("GET", f"/api/v1/workflows/{ref}")
        return found

    async def delete(self, ref: str, *, idempotency_key: str | None = None) -> types.Workflow:
        """Delete a workflow and cancel its runs; their history stays."""
        found: types.Workflow = await self._asks(
            "DELETE", f"/api/v1/workflows/{ref}", key=idempotency_key
        )
        return found

    async def trigger(
        self,
        ref: str,
        document: types.RunInputs | None = None,
        *,
        idempotency_key: str | None = None,
    ) -> types.WorkflowRun:
        """Run a workflow now, with these inputs."""
        found: types.WorkflowRun = await self._asks(
            "POST", f"/api/v1/workflows/{ref}/trigger", document=document, key=idempotency_key
        )
        return found

    def list_runs(
        self, ref: str, *, status: Sequence[str] | None = None, limit: int | None = None
    ) -> AsyncPages[types.WorkflowRun, types.WorkflowRuns]:
        """List the runs of a workflow, newest first.

        Args:
            limit: At most so many rows.
        """
        return AsyncPages(
            self._asks, f"/api/v1/workflows/{ref}/runs", {"status": status, "limit": limit}, "runs"
        )

    async def read_run(self, ref: str, run: str) -> types.WorkflowRun:
        """Show a run and where each of its steps stands."""
        found: types.WorkflowRun = await self._asks("GET", f"/api/v1/workflows/{ref}/runs/{run}")
        return found

    async def cancel_run(
        self, ref: str, run: str, *, idempotency_key: str | None = None
    ) -> types.WorkflowRun:
        """Cancel a run and its steps.

        If the workflow has a `cleanup_timeout`, the run stays open until its cleanup steps have
        ended. Cancelling it again stops those, too.
        """
        found: types.WorkflowRun = await self._asks(
            "POST", f"/api/v1/workflows/{ref}/runs/{run}/cancel", key=idempotency_key
        )
        return found

    async def restart_run(
        self,
        ref: str,
        run: str,
        document: types.Restart | None = None,
        *,
        idempotency_key: str | None = None,
    ) -> types.WorkflowRun:
        """Resume a finished run as a new run of the workflow as it is now.

        Steps and fan-out entries that succeeded are reused, also inside sub-workflows, unless they
        were compensated or follow a step in `from`. A second resume of the same run needs `force`.
        """
        found: types.WorkflowRun = await self._asks(
            "POST",
            f"/api/v1/workflows/{ref}/runs/{run}/restart",
            document=document,
            key=idempotency_key,
        )
        return found

    async def approve_step(
        self,
        ref: str,
        run: str,
        node: str,
        document: types.StepAnswer | None = None,
        *,
        idempotency_key: str | None = None,
    ) -> types.WorkflowRun:
        """Have a run go on that waits for somebody's approval."""
        found: types.WorkflowRun = await self._asks(
            "POST",
            f"/api/v1/workflows/{ref}/runs/{run}/nodes/{node}/approve",
            document=document,
            key=idempotency_key,
        )
        return found

    async def reject_step(
        self,
        ref: str,
        run: str,
        node: str,
        document: types.StepAnswer | None = None,
        *,
        idempotency_key: str | None = None,
    ) -> types.WorkflowRun:
        """Have a step fail that waits for somebody's approval."""
        found: types.WorkflowRun = await self._asks(
            "POST",
            f"/api/v1/workflows/{ref}/runs/{run}/nodes/{node}/reject",
            document=document,
            key=idempotency_key,
        )
        return found


class AsyncCalls(AsyncAsking):
    """All calls: what stands alone, and a group for each thing."""

    def __init__(self, asks: AsyncAsks):
        super().__init__(asks)
        self.assistant = AsyncAssistant(asks)
        self.attestations = AsyncKind[
            "types.AttestationRequest", "types.AttestationRequestPatch", "types.Attestation"
        ](asks, "attestations")
        self.audit = AsyncAudit(asks)
        self.auth = AsyncAuth(asks)
        self.backfills = AsyncBackfills(asks)
        self.backups = AsyncBackups(asks, "backups")
        self.balance = AsyncBalance(asks)
        self.baselines = AsyncBaselines(asks, "baselines")
        self.bins = AsyncBins(asks, "bins")
        self.budgets = AsyncKind["types.BudgetRequest", "types.BudgetRequestPatch", "types.Budget"](
            asks, "budgets"
        )
        self.bulk = AsyncBulk(asks)
        self.calendars = AsyncCalendars(asks)
        self.capacity = AsyncCapacity(asks)
        self.channels = AsyncChannels(asks, "channels")
        self.chats = AsyncKind["types.ChatRequest", "types.ChatRequestPatch", "types.Chat"](
            asks, "chats"
        )
        self.cluster = AsyncCluster(asks)
        self.clusters = AsyncKind[
            "types.ClusterRequest", "types.ClusterRequestPatch", "types.Cluster"
        ](asks, "clusters")
        self.comments = AsyncComments(asks)
        self.compliance = AsyncCompliance(asks)
        self.connections = AsyncConnections(asks, "connections")
        self.cost = AsyncCost(asks)
        self.demo = AsyncDemo(asks)
        self.depots = AsyncDepots(asks, "depots")
        self.discussions = AsyncKind[
            "types.DiscussionRequest", "types.DiscussionRequestPatch", "types.Discussion"
        ](asks, "discussions")
        self.events = AsyncEvents(asks)
        self.exceptions = AsyncExceptions(asks, "exceptions")
        self.executions = AsyncExecutions(asks)
        self.experiments = AsyncExperiments(asks, "experiments")
        self.findings = AsyncFindings(asks)
        self.fleet = AsyncFleet(asks)
        self.forecasts = AsyncForecasts(asks)
        self.holds = AsyncKind["types.HoldRequest", "types.HoldRequestPatch", "types.Hold"](
            asks, "holds"
        )
        self.imports = AsyncImports(asks)
        self.incidents = AsyncIncidents(asks)
        self.jobs = AsyncJobs(asks)
        self.keys = AsyncKeys(asks, "keys")
        self.models = AsyncModels(asks)
        self.namespaces = AsyncNamespaces(asks, "namespaces")
        self.owners = AsyncOwners(asks)
        self.pauses = AsyncPauses(asks)
        self.placements = AsyncKind[
            "types.PlacementRequest", "types.PlacementRequestPatch", "types.Placement"
        ](asks, "placements")
        self.plugins = AsyncPlugins(asks, "plugins")
        self.policies = AsyncPolicies(asks, "policies")
        self.queries = AsyncQueries(asks)
        self.rates = AsyncKind["types.RateRequest", "types.RateRequestPatch", "types.Rate"](
            asks, "rates"
        )
        self.redrives = AsyncRedrives(asks)
        self.regions = AsyncRegions(asks, "regions")
        self.reports = AsyncReports(asks)
        self.repositories = AsyncRepositories(asks, "repositories")
        self.roles = AsyncKind["types.RoleRequest", "types.RoleRequestPatch", "types.Role"](
            asks, "roles"
        )
        self.rotas = AsyncKind["types.RotaRequest", "types.RotaRequestPatch", "types.Rota"](
            asks, "rotas"
        )
        self.rules = AsyncKind["types.RuleRequest", "types.RuleRequestPatch", "types.Rule"](
            asks, "rules"
        )
        self.scalers = AsyncScalers(asks, "scalers")
        self.schemas = AsyncKind["types.SchemaRequest", "types.SchemaRequestPatch", "types.Schema"](
            asks, "schemas"
        )
        self.secrets = AsyncSecrets(asks, "secrets")
        self.semaphores = AsyncSemaphores(asks, "semaphores")
        self.sql = AsyncSql(asks)
        self.subscriptions = AsyncSubscriptions(asks, "subscriptions")
        self.targets = AsyncTargets(asks, "targets")
        self.teams = AsyncKind["types.TeamRequest", "types.TeamRequestPatch", "types.Team"](
            asks, "teams"
        )
        self.templates = AsyncTemplates(asks)
        self.triggers = AsyncTriggers(asks, "triggers")
        self.users = AsyncUsers(asks, "users")
        self.vaults = AsyncVaults(asks, "vaults")
        self.workflows = AsyncWorkflows(asks)

    async def health(self) -> types.Health:
        """Say whether this node can serve: it knows a leader and follows the log.

        A failing background task sets `degraded`. It changes neither the HTTP status nor `status`,
        because the node restarts the task itself and can still serve.
        """
        found: types.Health = await self._asks("GET", "/health")
        return found

    async def apply_documents(
        self,
        document: types.DocumentsToApply,
        *,
        dry_run: bool | None = None,
        detail: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.AppliedDocuments:
        """Create or update up to 1,000 things by their names; all are checked before any is
        written.

        Those that are no jobs are written first, all or none. With `dry_run` nothing is written;
        with `detail`, too, those that change are shown before and after.
        """
        found: types.AppliedDocuments = await self._asks(
            "POST",
            "/api/v1/apply",
            {"dry_run": dry_run, "detail": detail},
            document=document,
            key=idempotency_key,
        )
        return found

    async def evaluate_replay(
        self, document: types.ReplayQuestion, *, idempotency_key: str | None = None
    ) -> types.ReplayPlace:
        """Move a walk and tell where it stands; nothing is kept here.

        A `session` may have 100,000 steps and 64 MiB. Later the `recording` that the answer names
        will do; where that is `NOT_FOUND`, send the session again.
        """
        found: types.ReplayPlace = await self._asks(
            "POST", "/api/v1/replay/evaluate", document=document, key=idempotency_key
        )
        return found

    async def list_dead_letters(
        self,
        *,
        target: str | None = None,
        namespace: str | None = None,
        job: str | None = None,
        since: str | None = None,
        until: str | None = None,
        recovered: bool | None = None,
        limit: int | None = None,
    ) -> types.DeadLetters:
        """List runs that failed for good and were not run again, the newest first, and by
        target.

        Args:
            target: Host and port, or a connection.
            job: An id, or namespace/name.
            since: RFC 3339; ended since then. A week ago.
            until: RFC 3339; ended before then.
            recovered: Only those whose jobs have gone well since, or have not.
            limit: At most so many rows.
        """
        found: types.DeadLetters = await self._asks(
            "GET",
            "/api/v1/dead-letters",
            {
                "target": target,
                "namespace": namespace,
                "job": job,
                "since": since,
                "until": until,
                "recovered": recovered,
                "limit": limit,
            },
        )
        return found

    async def search(self, *, q: str | None = None, limit: int | None = None) -> types.Found:
        """Find jobs, runs, findings, templates, pages of the manual and actions, the best
        first.

        Nothing is done: an action leads to where it is confirmed.

        Args:
            q: Words and filters, such as `failing nightly backups of team shop`, or an execution's
                id or its beginning.
        """
        found: types.Found = await self._asks("GET", "/api/v1/search", {"q": q, "limit": limit})
        return found

    async def read_manual(self, name: str) -> types.ManualPage:
        """Show a page of the manual, as Markdown."""
        found: types.ManualPage = await self._asks("GET", f"/api/v1/manual/{name}")
        return found

    async def list_groups(self, *, limit: int | None = None) -> types.Groups:
        """List the namespaces and the tags that jobs have, the largest groups first.

        Args:
            limit: Of each kind.
        """
        found: types.Groups = await self._asks("GET", "/api/v1/groups", {"limit": limit})
        return found

    async def list_missed(
        self, *, since: str | None = None, job: str | None = None
    ) -> types.Missed:
        """List the fire times that nobody could decide in time and that were not made up for.

        Args:
            since: RFC 3339; recorded since. A week ago.
            job: An id, or namespace/name.
        """
        found: types.Missed = await self._asks(
            "GET", "/api/v1/missed", {"since": since, "job": job}
        )
        return found

    def list_risks(
        self,
        *,
        outcome: str | None = None,
        enabled: bool | None = None,
        namespace: str | None = None,
        limit: int | None = None,
    ) -> AsyncPages[types.JobRisk, types.Risks]:
        """Rank the next runs of all jobs by their risk; of a job that is off, as if it were on.

        Args:
            outcome: fails or slow; else both.
            enabled: Only jobs that are, or are not.
            namespace: Only jobs of it.
            limit: At most so many rows.
        """
        return AsyncPages(
            self._asks,
            "/api/v1/risks",
            {"outcome": outcome, "enabled": enabled, "namespace": namespace, "limit": limit},
            "risks",
        )

    async def preview_schedule(
        self,
        *,
        schedule: str | None = None,
        timezone: str | None = None,
        dialect: str | None = None,
        dst: str | None = None,
        starts_at: str | None = None,
        ends_at: str | None = None,
        calendar: str | None = None,
        on_closed: str | None = None,
        window: str | None = None,
        window_start: str | None = None,
        job: str | None = None,
        count: int | None = None,
    ) -> types.Preview:
        """Put a schedule into words, with its coming fires and what the next clock change does
        to it.

        With `job`, what is drawn is drawn for that job, and `effect` tells what the edit would
        change in the next 24 hours.

        Args:
            job: The job that it is for, by id or name.
        """
        found: types.Preview = await self._asks(
            "GET",
            "/api/v1/schedules/preview",
            {
                "schedule": schedule,
                "timezone": timezone,
                "dialect": dialect,
                "dst": dst,
                "starts_at": starts_at,
                "ends_at": ends_at,
                "calendar": calendar,
                "on_closed": on_closed,
                "window": window,
                "window_start": window_start,
                "job": job,
                "count": count,
            },
        )
        return found

    async def overview(
        self, *, window: str | None = None, timeline: bool | None = None
    ) -> types.Overview:
        """Summarise a window that ends now: 15m, 1h, 6h, 24h, or any duration from 1m to 31d.

        Args:
            timeline: The latest runs of the busiest jobs; else an empty list.
        """
        found: types.Overview = await self._asks(
            "GET", "/api/v1/overview", {"window": window, "timeline": timeline}
        )
        return found

    async def timeline(
        self,
        *,
        since: str | None = None,
        until: str | None = None,
        by: str | None = None,
        namespace: str | None = None,
        tag: Sequence[str] | None = None,
        q: str | None = None,
        status: Sequence[str] | None = None,
        lanes: int | None = None,
    ) -> types.Timeline:
        """Draw a window: runs that overlap it, merged where a lane has many, and coming fires.

        It covers at most 366 days, and has at most 40 lanes, those with failures first, and 600
        marks. In a busy lane a mark stands for all `runs` that began within `cell_s` seconds, with
        the status and id of the gravest.

        Args:
            since: RFC 3339; else an hour before `until`.
            until: RFC 3339; else now. May be ahead.
            by: What a lane is: `job`, `namespace`, or `tag:<key>`.
            tag: `key:value`, or `key`; all must hold.
            q: Found in namespace/name of the job.
            status: One or several, repeated or with commas; `planned` is one, too.
            lanes: At most so many.
        """
        found: types.Timeline = await self._asks(
            "GET",
            "/api/v1/timeline",
            {
                "since": since,
                "until": until,
                "by": by,
                "namespace": namespace,
                "tag": tag,
                "q": q,
                "status": status,
                "lanes": lanes,
            },
        )
        return found

    async def read_year(
        self,
        *,
        year: int | None = None,
        zone: str | None = None,
        job_id: str | None = None,
        namespace: str | None = None,
    ) -> types.Calendar:
        """Count what ran by day of a year and by hour of the week, on the clock of a zone.

        Args:
            year: Else this one.
            zone: The wall clock that days follow.
            job_id: A job's id, or namespace/name.
        """
        found: types.Calendar = await self._asks(
            "GET",
            "/api/v1/calendar",
            {"year": year, "zone": zone, "job_id": job_id, "namespace": namespace},
        )
        return found

    async def list_workers(self) -> types.Workers:
        """List the workers, and the labels for which runs wait in vain."""
        found: types.Workers = await self._asks("GET", "/api/v1/workers")
        return found

    async def import_history(
        self, document: types.HistoryImport, *, idempotency_key: str | None = None
    ) -> types.HistoryImported:
        """Take a batch of executions into the history; the good ones, each once for the label.

        There may be 5,000 at a time, of 4 MB. `completed_at` is required; `refusals` lists faulty
        rows. 409 means that somebody else is importing under the same label: repeat.
        """
        found: types.HistoryImported = await self._asks(
            "POST", "/api/v1/history/import", document=document, key=idempotency_key
        )
        return found

    async def send_test_request(
        self, document: types.TestRequest, *, idempotency_key: str | None = None
    ) -> types.TestResponse:
        """Send a request as a job of a namespace would, and show what comes back."""
        found: types.TestResponse = await self._asks(
            "POST", "/api/v1/webhooks/test", document=document, key=idempotency_key
        )
        return found

    async def list_kinds(self) -> types.Kinds:
        """List the kinds, each with the JSON Schema of its own fields.

        Those that only newer nodes know are `unknown`: their things are kept, and shown there.
        """
        found: types.Kinds = await self._asks("GET", "/api/v1/kinds")
        return found

    async def list_protocols(self) -> types.Protocols:
        """List the protocols that jobs can name beside HTTP and reports, with their options'
        schema.
        """
        found: types.Protocols = await self._asks("GET", "/api/v1/protocols")
        return found
