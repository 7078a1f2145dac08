"""The methods of the asynchronous client, grouped by resource.

Generated from the OpenAPI document by `make generate`. Do not edit.
"""

# ruff: noqa: ASYNC109

from __future__ import annotations

from collections.abc import Sequence
from datetime import timedelta
from typing import TYPE_CHECKING, Any, Literal

from .asking import AsyncAsking, AsyncAsks
from .kinds import AsyncKind
from .pages import AsyncPages
from .values import job_ref

if TYPE_CHECKING:
    from . import types


class AsyncAdoptions(AsyncAsking):
    """The methods of `client.adoptions`."""

    async def report_crontabs(
        self, host: str, document: types.CrontabReport, *, idempotency_key: str | None = None
    ) -> types.CrontabReportTaken:
        """Report the crontabs of an adopted machine. Only its worker's key may do this.

        A worker reports before it registers, because that starts the `@reboot` lines.
        """
        result: types.CrontabReportTaken = await self._asks(
            "POST", f"/api/v1/adoptions/{host}/report", document=document, key=idempotency_key
        )
        return result

    async def list(self) -> types.AdoptedMachines:
        """List the machines whose crontabs are watched."""
        result: types.AdoptedMachines = await self._asks("GET", "/api/v1/adoptions")
        return result

    async def adopt_machine(
        self,
        host: str,
        document: types.AdoptionRequest,
        *,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.AdoptionResult:
        """Have the worker with this label `host` watch its machine's crontabs and its cron.

        With `follow`, each line gets an enabled job, and from then on that worker's reports
        create, update and disable those jobs. `chronosctl cron adopt` also stops cron.
        """
        result: types.AdoptionResult = await self._asks(
            "PUT",
            f"/api/v1/adoptions/{host}",
            {"dry_run": dry_run},
            document=document,
            key=idempotency_key,
        )
        return result

    async def release_machine(
        self, host: str, *, idempotency_key: str | None = None
    ) -> types.MachineReleased:
        """Stop watching a machine, and disable the jobs that follow its crontabs.

        `chronosctl cron restore` also disables copied lines, and starts cron.
        """
        result: types.MachineReleased = await self._asks(
            "DELETE", f"/api/v1/adoptions/{host}", key=idempotency_key
        )
        return result


class AsyncAssistant(AsyncAsking):
    """The methods of `client.assistant`."""

    async def explain_schedule(
        self, document: types.Schedule, *, idempotency_key: str | None = None
    ) -> types.ExplainedSchedule:
        """Describe a schedule in words, with its next ten fire times and daylight saving
        effects.
        """
        result: types.ExplainedSchedule = await self._asks(
            "POST", "/api/v1/assistant/explain-schedule", document=document, key=idempotency_key
        )
        return result

    async def parse_sentence(
        self, document: types.Sentence, *, idempotency_key: str | None = None
    ) -> types.Parsed:
        """Draft and plan the job that a natural-language sentence describes. Nothing is
        written.
        """
        result: types.Parsed = await self._asks(
            "POST", "/api/v1/assistant/parse", document=document, key=idempotency_key
        )
        return result

    async def parse_simply(
        self, document: types.Sentence, *, idempotency_key: str | None = None
    ) -> types.ParseResult:
        """Parse a sentence into a schedule and the other job fields, each as plain text.

        This is a simplified form of `POST /api/v1/assistant/parse`.
        """
        result: types.ParseResult = await self._asks(
            "POST", "/api/v1/assistant/parse-simple", document=document, key=idempotency_key
        )
        return result

    async def plan_job(
        self, document: types.JobPlanRequest, *, idempotency_key: str | None = None
    ) -> types.JobPlan:
        """Preview what creating or changing a job would do. Nothing is written.

        The response includes policy results, the next ten fire times and the effect of daylight
        saving changes. To apply the plan, send its `document` to `POST /api/v1/jobs` for a new
        job, or to `PATCH /api/v1/jobs/{job_id}` with its `version` as `If-Match`.
        """
        result: types.JobPlan = await self._asks(
            "POST", "/api/v1/assistant/plan", document=document, key=idempotency_key
        )
        return result

    async def ask_history(
        self, document: types.Question, *, idempotency_key: str | None = None
    ) -> types.Statement:
        """Translate a question about run history into SQL. Run it with `POST /api/v1/sql`."""
        result: types.Statement = await self._asks(
            "POST", "/api/v1/assistant/query", document=document, key=idempotency_key
        )
        return result

    async def suggest_fix(
        self, document: types.Problem, *, idempotency_key: str | None = None
    ) -> types.Repairs:
        """Suggest fixes for a problem described in free text.

        The job name, status code and error are extracted from the text.
        """
        result: types.Repairs = await self._asks(
            "POST", "/api/v1/assistant/suggest-fix", document=document, key=idempotency_key
        )
        return result

    async def suggest_schedule(
        self, document: types.WorkToSchedule, *, idempotency_key: str | None = None
    ) -> types.Suggested:
        """Suggest schedules for a described task, at minutes when few other jobs start."""
        result: types.Suggested = await self._asks(
            "POST", "/api/v1/assistant/suggest-schedule", document=document, key=idempotency_key
        )
        return result

    async def troubleshoot(
        self, document: types.TroubleshootRequest, *, idempotency_key: str | None = None
    ) -> types.Repairs:
        """Suggest fixes for a failing job, each with the number of failures that support it.

        Without a job, the suggestions are based on the error alone. `change` is a merge patch:
        preview it with `POST /api/v1/assistant/plan`, and apply it with `PATCH
        /api/v1/jobs/{job_id}`.
        """
        result: types.Repairs = await self._asks(
            "POST", "/api/v1/assistant/troubleshoot", document=document, key=idempotency_key
        )
        return result

    async def validate_schedule(
        self, document: types.Schedule, *, idempotency_key: str | None = None
    ) -> types.CheckedSchedule:
        """Validate a schedule, and explain what it means or what is wrong with it."""
        result: types.CheckedSchedule = await self._asks(
            "POST", "/api/v1/assistant/validate-schedule", document=document, key=idempotency_key
        )
        return result


class AsyncAudit(AsyncAsking):
    """The methods of `client.audit`."""

    async def prove_consistency(
        self, *, before: int | None = None, size: int | None = None
    ) -> types.ConsistencyProof:
        """Return a Merkle proof that an earlier state of the audit log has not been altered.

        Args:
            before: Size of the earlier tree.
            size: Size of the later tree. Defaults to all records.
        """
        result: types.ConsistencyProof = await self._asks(
            "GET", "/api/v1/audit/consistency", {"before": before, "size": size}
        )
        return result

    async def erase_person(
        self, document: types.ErasePerson, *, idempotency_key: str | None = None
    ) -> types.PersonErased:
        """Erase a former user's name and addresses, and those of their API keys, from the
        audit.

        The name is also replaced in logs and other output, except those of held runs. Unless runs
        are chosen, that covers the namespaces in which the person acted or had a role, or all
        namespaces for an email address or the name of a key.
        """
        result: types.PersonErased = await self._asks(
            "POST", "/api/v1/audit/erase", document=document, key=idempotency_key
        )
        return result

    async def show_head(self) -> types.AuditState:
        """Show the size and root hash of this node's audit log, and the latest signed head."""
        result: types.AuditState = await self._asks("GET", "/api/v1/audit/head")
        return result

    async def prove_inclusion(
        self, *, record: str | None = None, size: int | None = None
    ) -> types.InclusionProof:
        """Return a Merkle proof that a record is included in the audit log.

        Args:
            record: ID of the audit record to prove.
            size: Size of the tree to prove against. Defaults to the latest signed size.
        """
        result: types.InclusionProof = await self._asks(
            "GET", "/api/v1/audit/inclusion", {"record": record, "size": size}
        )
        return result

    async def redact_text(
        self, document: types.RedactText, *, idempotency_key: str | None = None
    ) -> types.TextRedacted:
        """Replace a text with *** in the logs and other output of chosen runs, except held
        ones.
        """
        result: types.TextRedacted = await self._asks(
            "POST", "/api/v1/audit/redact", document=document, key=idempotency_key
        )
        return result

    async def resolve_alarm(
        self, document: types.ResolveAuditAlarm, *, idempotency_key: str | None = None
    ) -> types.AuditVerdict:
        """Close the alarms about an altered audit log. Verification fails until it is repaired."""
        result: types.AuditVerdict = await self._asks(
            "POST", "/api/v1/audit/resolve", document=document, key=idempotency_key
        )
        return result

    async def show_status(self, *, thorough: bool | None = None) -> types.AuditVerdict:
        """Show whether the audit log passes verification on all nodes, and the reason.

        Args:
            thorough: Re-read all of this node's audit records before responding, however many
                there are.
        """
        result: types.AuditVerdict = await self._asks(
            "GET", "/api/v1/audit/status", {"thorough": thorough}
        )
        return result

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
        """List audit records of changes, refusals and reads, newest first.

        Args:
            limit: Maximum number of rows to return.
            user_id: Only records of actions by this user or API key.
            action: Only records of this action, such as update_job.
            resource: Only records about this resource: a job's ID or namespace/name, or an
                execution ID.
            success: Set to false for refused actions only, or true for successful ones only.
            start_time: Only records at or after this time (RFC 3339).
            end_time: Only records before this time (RFC 3339).
            q: Only records that contain all of these words.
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


class AsyncAuth(AsyncAsking):
    """The methods of `client.auth`."""

    async def can_i(
        self, *, permission: str | None = None, namespace: str | None = None
    ) -> types.CanI:
        """Check whether the caller has a permission and, if not, list who can grant it.

        Args:
            permission: The permission to check, such as job:delete.
            namespace: The namespace to check. If omitted, the permission is checked for the whole
                cluster.
        """
        result: types.CanI = await self._asks(
            "GET", "/api/v1/auth/can-i", {"permission": permission, "namespace": namespace}
        )
        return result

    async def log_in(
        self, document: types.Credentials, *, idempotency_key: str | None = None
    ) -> types.LoggedIn:
        """Log in with a local account. Send the returned `token` in the same way as an API key."""
        result: types.LoggedIn = await self._asks(
            "POST", "/api/v1/auth/login", document=document, key=idempotency_key
        )
        return result

    async def log_out(
        self, *, everywhere: bool | None = None, idempotency_key: str | None = None
    ) -> types.LoggedOut:
        """End the current session, or all of the user's sessions if `everywhere` is set."""
        result: types.LoggedOut = await self._asks(
            "POST", "/api/v1/auth/logout", {"everywhere": everywhere}, key=idempotency_key
        )
        return result

    async def who_can(
        self, *, permission: str | None = None, namespace: str | None = None
    ) -> types.WhoCan:
        """List the users and API keys that have a permission.

        Args:
            permission: The permission to check, such as job:delete.
            namespace: The namespace to check. If omitted, the permission is checked for the whole
                cluster.
        """
        result: types.WhoCan = await self._asks(
            "GET", "/api/v1/auth/who-can", {"permission": permission, "namespace": namespace}
        )
        return result

    async def whoami(self) -> types.WhoAmI:
        """Show the caller's name and the namespaces in which they have each permission."""
        result: types.WhoAmI = await self._asks("GET", "/api/v1/auth/whoami")
        return result


class AsyncBackfills(AsyncAsking):
    """The methods of `client.backfills`."""

    async def list(self, *, job: str | None = None) -> types.Backfills:
        """List backfills, newest first.

        Args:
            job: Only backfills of this job, given by ID or namespace/name.
        """
        result: types.Backfills = await self._asks("GET", "/api/v1/backfills", {"job": job})
        return result

    async def read(self, identity: str) -> types.Backfill:
        """Show a backfill's progress."""
        result: types.Backfill = await self._asks("GET", f"/api/v1/backfills/{identity}")
        return result

    async def cancel(self, identity: str, *, idempotency_key: str | None = None) -> types.Backfill:
        """Cancel a backfill. No more runs are started, and runs in progress continue."""
        result: types.Backfill = await self._asks(
            "DELETE", f"/api/v1/backfills/{identity}", key=idempotency_key
        )
        return result


class AsyncBackups(AsyncKind["types.BackupRequest", "types.BackupRequestPatch", "types.Backup"]):
    """The methods of `client.backups`."""

    async def list_folders(self) -> types.BackupFolders:
        """List the directories in which this node may store backups and cold storage."""
        result: types.BackupFolders = await self._asks("GET", "/api/v1/backups/-/folders")
        return result

    async def list_states(self) -> types.BackupStates:
        """Show the status of all backups."""
        result: types.BackupStates = await self._asks("GET", "/api/v1/backups/-/status")
        return result

    async def create_recovery_key(
        self, ref: str, *, replace: bool | None = None, idempotency_key: str | None = None
    ) -> types.NewRecoveryKey:
        """Create the key with which a restore decrypts the backup's secrets. It is shown only
        once.

        Args:
            replace: Replace the key that the backup has.
        """
        result: types.NewRecoveryKey = await self._asks(
            "POST",
            f"/api/v1/backups/{ref}/-/recovery-key",
            {"replace": replace},
            key=idempotency_key,
        )
        return result

    async def run(self, ref: str, *, idempotency_key: str | None = None) -> types.BackupStatus:
        """Back up the cluster state now, and verify the copy."""
        result: types.BackupStatus = await self._asks(
            "POST", f"/api/v1/backups/{ref}/-/run", key=idempotency_key
        )
        return result

    async def status(self, ref: str) -> types.BackupStatus:
        """Show the status of a backup, including the period that can be restored from it."""
        result: types.BackupStatus = await self._asks("GET", f"/api/v1/backups/{ref}/-/status")
        return result

    async def take_over(
        self, ref: str, *, idempotency_key: str | None = None
    ) -> types.BackupStatus:
        """Make this cluster the owner of the location. Its former owner stops writing to it."""
        result: types.BackupStatus = await self._asks(
            "POST", f"/api/v1/backups/{ref}/-/take-over", key=idempotency_key
        )
        return result


class AsyncBalance(AsyncAsking):
    """The methods of `client.balance`."""

    async def apply(
        self, document: types.BalanceRequest, *, idempotency_key: str | None = None
    ) -> types.BalanceDone:
        """Apply the planned start times to all jobs or the given ones, skipping edited jobs."""
        result: types.BalanceDone = await self._asks(
            "POST", "/api/v1/balance/apply", document=document, key=idempotency_key
        )
        return result

    async def undo(
        self, document: types.BalanceUndo, *, idempotency_key: str | None = None
    ) -> types.BalanceDone:
        """Undo a batch of start time changes. Jobs that were edited since then are skipped."""
        result: types.BalanceDone = await self._asks(
            "POST", "/api/v1/balance/undo", document=document, key=idempotency_key
        )
        return result

    async def read(
        self, *, switched_off: bool | None = None, namespace: str | None = None
    ) -> types.BalancePlan:
        """Show next week's start peaks, and the moves within start windows that would reduce
        them.

        Args:
            switched_off: Include disabled jobs.
            namespace: Only move jobs in this namespace.
        """
        result: types.BalancePlan = await self._asks(
            "GET", "/api/v1/balance", {"switched_off": switched_off, "namespace": namespace}
        )
        return result


class AsyncBaselines(
    AsyncKind["types.BaselineRequest", "types.BaselineRequestPatch", "types.Baseline"]
):
    """The methods of `client.baselines`."""

    async def plan(self, ref: str) -> types.BaselinePlan:
        """Show what pushing a baseline would change on each of the clusters that it selects."""
        result: types.BaselinePlan = await self._asks("GET", f"/api/v1/baselines/{ref}/-/plan")
        return result

    async def push(
        self, ref: str, document: types.Push, *, idempotency_key: str | None = None
    ) -> types.BaselineStatus:
        """Enforce the current version of a baseline on the clusters that it selects now.

        A cluster that is unreachable receives it when it responds again.
        """
        result: types.BaselineStatus = await self._asks(
            "POST", f"/api/v1/baselines/{ref}/-/push", document=document, key=idempotency_key
        )
        return result

    async def status(self, ref: str) -> types.BaselineStatus:
        """Show whether each cluster matches the last push of a baseline."""
        result: types.BaselineStatus = await self._asks("GET", f"/api/v1/baselines/{ref}/-/status")
        return result


class AsyncBins(AsyncKind["types.BinRequest", "types.BinRequestPatch", "types.Bin"]):
    """The methods of `client.bins`."""

    async def diagnose_capture(
        self,
        ref: str,
        capture: str,
        document: types.DiagnosisRequest | None = None,
        *,
        idempotency_key: str | None = None,
    ) -> types.SignatureDiagnosis:
        """Verify a captured request's webhook signature, and explain what is wrong if it fails."""
        result: types.SignatureDiagnosis = await self._asks(
            "POST",
            f"/api/v1/bins/{ref}/-/captures/{capture}/diagnosis",
            document=document,
            key=idempotency_key,
        )
        return result

    async def compare_captures(
        self, ref: str, capture: str, *, other: str | None = None, revealed: bool | None = None
    ) -> types.CaptureDifferences:
        """Compare two captured requests by request line, headers and body.

        Args:
            other: ID of another captured request in the same bin.
            revealed: Show credentials instead of redacting them. Requires capture:reveal.
        """
        result: types.CaptureDifferences = await self._asks(
            "GET",
            f"/api/v1/bins/{ref}/-/captures/{capture}/differences",
            {"other": other, "revealed": revealed},
        )
        return result

    async def send_capture(
        self,
        ref: str,
        capture: str,
        document: types.SendRequest,
        *,
        idempotency_key: str | None = None,
    ) -> types.TestResponse:
        """Resend a captured request, optionally with changes and a new signature."""
        result: types.TestResponse = await self._asks(
            "POST",
            f"/api/v1/bins/{ref}/-/captures/{capture}/send",
            document=document,
            key=idempotency_key,
        )
        return result

    async def convert_capture(
        self,
        ref: str,
        capture: str,
        form: Literal["job", "trigger", "curl", "pytest"],
        *,
        name: str | None = None,
        url: str | None = None,
        job: str | None = None,
    ) -> types.ConvertedCapture:
        """Convert a captured request to a job, trigger, curl command or test. Nothing is saved.

        Args:
            name: Name of the generated job, trigger or test. Defaults to the bin's name.
            url: URL that the generated request calls. Defaults to the bin's URL.
            job: Job that a generated trigger starts.
        """
        result: types.ConvertedCapture = await self._asks(
            "GET",
            f"/api/v1/bins/{ref}/-/captures/{capture}/as/{form}",
            {"name": name, "url": url, "job": job},
        )
        return result

    async def list_captures(
        self,
        ref: str,
        *,
        limit: int | None = None,
        after: Sequence[str] | None = None,
        wait: str | timedelta | None = None,
    ) -> types.Captures:
        """List the requests that a bin captured on any node, newest first or after given IDs.

        Args:
            limit: Maximum number of rows to return.
            after: Only requests captured after these capture IDs, oldest first. Give the latest ID
                from each node.
            wait: How long to wait for a new request to arrive, up to 10m.
        """
        result: types.Captures = await self._asks(
            "GET", f"/api/v1/bins/{ref}/-/captures", {"limit": limit, "after": after, "wait": wait}
        )
        return result

    async def capture_job_request(
        self, ref: str, document: types.JobCaptureRequest, *, idempotency_key: str | None = None
    ) -> types.CaptureDocument:
        """Store in a request bin the request that a job would send now.

        Nothing leaves the node, and secret references are not resolved.
        """
        result: types.CaptureDocument = await self._asks(
            "POST", f"/api/v1/bins/{ref}/-/captures", document=document, key=idempotency_key
        )
        return result

    async def clear(self, ref: str, *, idempotency_key: str | None = None) -> types.Bin:
        """Delete all requests that a bin has captured so far, on all nodes."""
        result: types.Bin = await self._asks(
            "DELETE", f"/api/v1/bins/{ref}/-/captures", key=idempotency_key
        )
        return result

    async def renew_address(self, ref: str, *, idempotency_key: str | None = None) -> types.Bin:
        """Give a request bin a new URL. The old URL stops accepting requests."""
        result: types.Bin = await self._asks(
            "POST", f"/api/v1/bins/{ref}/-/renew", key=idempotency_key
        )
        return result

    async def read_capture(
        self, ref: str, capture: str, *, revealed: bool | None = None
    ) -> types.CaptureDocument:
        """Show a request that a request bin captured.

        Args:
            revealed: Show credentials instead of redacting them. Requires capture:reveal.
        """
        result: types.CaptureDocument = await self._asks(
            "GET", f"/api/v1/bins/{ref}/-/captures/{capture}", {"revealed": revealed}
        )
        return result


class AsyncBulk(AsyncAsking):
    """The methods of `client.bulk`."""

    async def list_batches(self) -> types.BulkBatches:
        """List the bulk changes that can be undone, newest first."""
        result: types.BulkBatches = await self._asks("GET", "/api/v1/bulk")
        return result

    async def apply(
        self,
        document: types.BulkRequest,
        *,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.BulkDone:
        """Apply one action to many jobs. `dry_run` only previews it.

        The actions are change, replace, run, enable, disable, pause, resume, delete and undo.
        """
        result: types.BulkDone = await self._asks(
            "POST", "/api/v1/bulk", {"dry_run": dry_run}, document=document, key=idempotency_key
        )
        return result


class AsyncCalendars(AsyncAsking):
    """The methods of `client.calendars`."""

    async def list_countries(self) -> types.Countries:
        """List the countries whose public holidays are available, with their subdivision codes."""
        result: types.Countries = await self._asks("GET", "/api/v1/calendars/countries")
        return result

    async def list(self) -> types.BusinessCalendars:
        """List business calendars by name, without their closed periods."""
        result: types.BusinessCalendars = await self._asks("GET", "/api/v1/calendars")
        return result

    async def create(
        self,
        document: types.CalendarRequest,
        *,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.BusinessCalendar:
        """Create a business calendar. With `dry_run`, only show its closed periods (200).

        The dry run of an existing calendar also warns about the jobs that saving it would affect.
        """
        result: types.BusinessCalendar = await self._asks(
            "POST",
            "/api/v1/calendars",
            {"dry_run": dry_run},
            document=document,
            key=idempotency_key,
        )
        return result

    async def read(self, name: str) -> types.BusinessCalendar:
        """Show a business calendar, its closed periods and the jobs that use it."""
        result: types.BusinessCalendar = await self._asks("GET", f"/api/v1/calendars/{name}")
        return result

    async def update(
        self,
        name: str,
        document: types.CalendarRequest,
        *,
        if_match: int | str | None = None,
        idempotency_key: str | None = None,
    ) -> types.BusinessCalendar:
        """Replace a business calendar. The jobs that use it follow the new version from now on."""
        result: types.BusinessCalendar = await self._asks(
            "PUT",
            f"/api/v1/calendars/{name}",
            document=document,
            key=idempotency_key,
            if_match=if_match,
        )
        return result

    async def patch(
        self,
        name: str,
        document: types.CalendarRequestPatch,
        *,
        if_match: int | str | None = None,
        idempotency_key: str | None = None,
    ) -> types.BusinessCalendar:
        """Update some fields of a business calendar with a merge patch (RFC 7396)."""
        result: types.BusinessCalendar = await self._asks(
            "PATCH",
            f"/api/v1/calendars/{name}",
            document=document,
            key=idempotency_key,
            if_match=if_match,
        )
        return result

    async def delete(
        self, name: str, *, idempotency_key: str | None = None
    ) -> types.BusinessCalendar:
        """Delete a business calendar that no job uses."""
        result: types.BusinessCalendar = await self._asks(
            "DELETE", f"/api/v1/calendars/{name}", key=idempotency_key
        )
        return result


class AsyncCapacity(AsyncAsking):
    """The methods of `client.capacity`."""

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
        """Simulate recent days to compare planned autoscaling with reactive autoscaling.

        Args:
            days: Maximum number of full days to simulate.
            scaler: Name or namespace/name of an autoscaler (a `scaler` resource). If omitted, the
                other parameters are used.
            namespace: Only jobs in this namespace. Repeat for several namespaces.
            tag: Only jobs with this tag, as key:value. Repeat to match any of several tags.
            target: Only jobs that call this target.
            runs_per_worker: Number of runs that one worker handles at once. Defaults to 1.
            max_workers: Maximum number of workers. Defaults to 100.
        """
        result: types.CapacityBacktest = await self._asks(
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
        return result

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
        """Forecast how many workers are needed in the next 24 hours, and for which jobs.

        Args:
            scaler: Name or namespace/name of an autoscaler (a `scaler` resource). If omitted, the
                other parameters are used.
            namespace: Only jobs in this namespace. Repeat for several namespaces.
            tag: Only jobs with this tag, as key:value. Repeat to match any of several tags.
            target: Only jobs that call this target.
            runs_per_worker: Number of runs that one worker handles at once. Defaults to 1.
            max_workers: Maximum number of workers. Defaults to 100.
        """
        result: types.CapacityPlan = await self._asks(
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
        return result


class AsyncChannels(
    AsyncKind["types.ChannelRequest", "types.ChannelRequestPatch", "types.Channel"]
):
    """The methods of `client.channels`."""

    async def test_unsaved(
        self, document: types.UnsavedChannel, *, idempotency_key: str | None = None
    ) -> types.Sent:
        """Send a test message to a notification channel without saving the channel.

        The caller needs the permissions both to save the channel and to test it.
        """
        result: types.Sent = await self._asks(
            "POST", "/api/v1/channels/-/test", document=document, key=idempotency_key
        )
        return result

    async def test(self, ref: str, *, idempotency_key: str | None = None) -> types.Sent:
        """Send a test message to a notification channel, and report whether it was delivered."""
        result: types.Sent = await self._asks(
            "POST", f"/api/v1/channels/{ref}/-/test", key=idempotency_key
        )
        return result


class AsyncCluster(AsyncAsking):
    """The methods of `client.cluster`."""

    async def get_secret_rotation(self) -> types.RaftSecretRotation:
        """Return the progress of the rotation of the Raft secret."""
        result: types.RaftSecretRotation = await self._asks(
            "GET", "/api/v1/cluster/secret/rotation"
        )
        return result

    async def rotate_secret(
        self, *, idempotency_key: str | None = None
    ) -> types.RaftSecretRotation:
        """Begin to replace the Raft secret, unless that is in progress. All nodes must be up."""
        result: types.RaftSecretRotation = await self._asks(
            "POST", "/api/v1/cluster/secret/rotation", key=idempotency_key
        )
        return result

    async def release_node(
        self, document: types.Release, *, idempotency_key: str | None = None
    ) -> types.Released:
        """Release a standby node, started with `--standby`, so that it begins to run jobs.

        By default it catches up on missed runs. With `from_now`, it skips them and cancels open
        runs.
        """
        result: types.Released = await self._asks(
            "POST", "/api/v1/cluster/release", document=document, key=idempotency_key
        )
        return result

    async def get_restart_readiness(self) -> types.RestartReadiness:
        """Ask every node whether it is ready for a restart, or back from one."""
        result: types.RestartReadiness = await self._asks("GET", "/api/v1/cluster/restart")
        return result

    async def restart_node(
        self, document: types.NodeRestart, *, idempotency_key: str | None = None
    ) -> types.AcceptedRestart:
        """Restart a node, which first hands over leadership and finishes its runs.

        This is refused while another node is not ready, or if the node's configuration is invalid.
        """
        result: types.AcceptedRestart = await self._asks(
            "POST", "/api/v1/cluster/restart", document=document, key=idempotency_key
        )
        return result

    async def set_time_back(self, *, idempotency_key: str | None = None) -> types.TimeCorrection:
        """Reset schedules to the current time after a wrong clock moved them into the future."""
        result: types.TimeCorrection = await self._asks(
            "POST", "/api/v1/cluster/set-time-back", key=idempotency_key
        )
        return result

    async def list_settings(self) -> types.ClusterSettingList:
        """List the cluster-wide settings, and the values that the nodes run with."""
        result: types.ClusterSettingList = await self._asks("GET", "/api/v1/cluster/settings")
        return result

    async def change_settings(
        self, document: types.ClusterSettingsChange, *, idempotency_key: str | None = None
    ) -> types.ClusterSettingList:
        """Set or unset cluster-wide settings. They include logins, so this requires every
        permission.

        Each node applies them at its next start, unless its own configuration overrides them.
        """
        result: types.ClusterSettingList = await self._asks(
            "PATCH", "/api/v1/cluster/settings", document=document, key=idempotency_key
        )
        return result

    async def status(self) -> types.ClusterStatus:
        """Show the status of this node, its peers and the Raft log, and the next runs."""
        result: types.ClusterStatus = await self._asks("GET", "/api/v1/cluster/status")
        return result

    async def list_join_tokens(self) -> types.JoinTokens:
        """List the join tokens that have not expired."""
        result: types.JoinTokens = await self._asks("GET", "/api/v1/cluster/tokens")
        return result

    async def create_join_token(
        self, document: types.JoinTokenRequest, *, idempotency_key: str | None = None
    ) -> types.JoinToken:
        """Create a join token. A node can read all data, so a node token requires every
        permission.
        """
        result: types.JoinToken = await self._asks(
            "POST", "/api/v1/cluster/tokens", document=document, key=idempotency_key
        )
        return result

    async def transfer_leadership(
        self, document: types.Transfer, *, idempotency_key: str | None = None
    ) -> types.Transferred:
        """Transfer leadership to the named node, or to the most up-to-date one.

        This is best effort: nothing happens while the successor lacks the newest log entry. Check
        `leader` in the response, and repeat if necessary.
        """
        result: types.Transferred = await self._asks(
            "POST", "/api/v1/cluster/transfer", document=document, key=idempotency_key
        )
        return result

    async def remove_member(
        self, node: str, *, drain: bool | None = None, idempotency_key: str | None = None
    ) -> types.RemainingMembers:
        """Remove a node, given by its ID or Raft address. A leader hands over leadership first.

        This is refused if the remaining nodes would have no quorum, or while they fetch its files.
        The node gets five seconds to finish its requests and statements. Any that remain are lost,
        unless `drain` is set.

        Args:
            drain: Respond with 409 while the node is still finishing runs.
        """
        result: types.RemainingMembers = await self._asks(
            "DELETE", f"/api/v1/cluster/members/{node}", {"drain": drain}, key=idempotency_key
        )
        return result

    async def revoke_join_token(
        self, name: str, *, idempotency_key: str | None = None
    ) -> types.JoinToken:
        """Revoke a join token. Machines that have already joined with it are not affected."""
        result: types.JoinToken = await self._asks(
            "DELETE", f"/api/v1/cluster/tokens/{name}", key=idempotency_key
        )
        return result


class AsyncComments(AsyncAsking):
    """The methods of `client.comments`."""

    async def list(self, *, about: str | None = None) -> types.Comments:
        """List the comments on a job, run or anomaly, oldest first.

        Args:
            about: What is commented on: job/ID, run/ID, or finding/ID for an anomaly.
        """
        result: types.Comments = await self._asks("GET", "/api/v1/comments", {"about": about})
        return result

    async def add(
        self, document: types.NewComment, *, idempotency_key: str | None = None
    ) -> types.CommentAdded:
        """Add a comment, and notify the users who are mentioned as @NAME."""
        result: types.CommentAdded = await self._asks(
            "POST", "/api/v1/comments", document=document, key=idempotency_key
        )
        return result

    async def remove(
        self, comment_id: str, *, about: str | None = None, idempotency_key: str | None = None
    ) -> types.Comments:
        """Delete one of your own comments, or any comment if you have `discussion:delete`.

        Args:
            about: What is commented on: job/ID, run/ID, or finding/ID for an anomaly.
        """
        result: types.Comments = await self._asks(
            "DELETE", f"/api/v1/comments/{comment_id}", {"about": about}, key=idempotency_key
        )
        return result


class AsyncCompliance(AsyncAsking):
    """The methods of `client.compliance`."""

    async def list_frameworks(self) -> types.Frameworks:
        """List the compliance frameworks, with the number of controls in each status."""
        result: types.Frameworks = await self._asks("GET", "/api/v1/compliance")
        return result

    async def read_framework(
        self, framework: str, *, format: str | None = None
    ) -> types.FrameworkReport:
        """Evaluate the controls of a compliance framework, and return them with their evidence.

        Args:
            format: Output format: json, html, pdf, xlsx or csv.
        """
        result: types.FrameworkReport = await self._asks(
            "GET", f"/api/v1/compliance/{framework}", {"format": format}
        )
        return result


class AsyncConnections(
    AsyncKind["types.ConnectionRequest", "types.ConnectionRequestPatch", "types.Connection"]
):
    """The methods of `client.connections`."""

    async def test(
        self, ref: str, *, idempotency_key: str | None = None
    ) -> types.WorkingConnection:
        """Test a connection by connecting and logging in to its server from this node.

        A failure is returned as 409 with the reason. Only the connection's own server is
        contacted, and no job is sent to it.
        """
        result: types.WorkingConnection = await self._asks(
            "POST", f"/api/v1/connections/{ref}/-/test", key=idempotency_key
        )
        return result


class AsyncCost(AsyncAsking):
    """The methods of `client.cost`."""

    async def job(
        self, ref: str, *, period: str | None = None, timezone: str | None = None
    ) -> types.JobCost:
        """Show a job's cost in a period and its breakdown.

        Args:
            period: The period: day, week, month, quarter or year for the current one so far, a
                date such as 2026-11 or 2026, or a range of days such as 2026-11-03..2026-11-09.
            timezone: IANA time zone that defines days and periods.
        """
        result: types.JobCost = await self._asks(
            "GET", f"/api/v1/cost/jobs/{ref}/report", {"period": period, "timezone": timezone}
        )
        return result

    async def list_alerts(self, *, unacknowledged: bool | None = None) -> types.CostAlerts:
        """List budget alerts. They are incidents, and are acknowledged like any other incident.

        Args:
            unacknowledged: Only alerts that have not been acknowledged.
        """
        result: types.CostAlerts = await self._asks(
            "GET", "/api/v1/cost/alerts", {"unacknowledged": unacknowledged}
        )
        return result

    async def list_budget_states(self) -> types.BudgetStates:
        """Show each budget's spending, and the day on which it is forecast to be exceeded."""
        result: types.BudgetStates = await self._asks("GET", "/api/v1/cost/budgets")
        return result

    async def calibrate_rate(
        self,
        *,
        rate: str | None = None,
        billed: float | None = None,
        since: str | None = None,
        until: str | None = None,
    ) -> types.Calibration:
        """Compare a cloud bill with the cost computed from a price (`rate`). Nothing is
        changed.

        Args:
            rate: Name of the `rate` resource whose runs the bill covers.
            billed: Billed amount, in dollars.
            since: Start of the billed period (RFC 3339).
            until: End of the billed period (RFC 3339).
        """
        result: types.Calibration = await self._asks(
            "GET",
            "/api/v1/cost/calibration",
            {"rate": rate, "billed": billed, "since": since, "until": until},
        )
        return result

    async def chargeback(
        self,
        *,
        group_by: str | None = None,
        period: str | None = None,
        timezone: str | None = None,
        namespace: str | None = None,
    ) -> types.ChargebackReport:
        """Show a period's cost by group. The groups add up to the total.

        Args:
            group_by: How to group costs: job, team, namespace, target, rate or tag:KEY.
            period: The period: day, week, month, quarter or year for the current one so far, a
                date such as 2026-11 or 2026, or a range of days such as 2026-11-03..2026-11-09.
            timezone: IANA time zone that defines days and periods.
            namespace: Only the runs of this namespace. Idle machines are then left out.
        """
        result: types.ChargebackReport = await self._asks(
            "GET",
            "/api/v1/cost/chargeback",
            {"group_by": group_by, "period": period, "timezone": timezone, "namespace": namespace},
        )
        return result

    async def list_prices(self) -> types.PriceBooks:
        """List the cloud services in the price books, with the source and date of each price."""
        result: types.PriceBooks = await self._asks("GET", "/api/v1/cost/prices")
        return result

    async def reasons(
        self,
        *,
        period: str | None = None,
        timezone: str | None = None,
        limit: int | None = None,
        namespace: str | None = None,
    ) -> types.CostReasons:
        """Explain why a period cost more or less than the same part of the previous period.

        Args:
            period: The period: day, week, month, quarter or year for the current one so far, a
                date such as 2026-11 or 2026, or a range of days such as 2026-11-03..2026-11-09.
            timezone: IANA time zone that defines days and periods.
            limit: Maximum number of reasons to return.
            namespace: Only the runs of this namespace. Idle machines are then left out.
        """
        result: types.CostReasons = await self._asks(
            "GET",
            "/api/v1/cost/reasons",
            {"period": period, "timezone": timezone, "limit": limit, "namespace": namespace},
        )
        return result

    async def list_savings(self) -> types.Savings:
        """List suggested cost savings. Each was backtested on later runs."""
        result: types.Savings = await self._asks("GET", "/api/v1/cost/savings")
        return result

    async def summary(
        self,
        *,
        period: str | None = None,
        timezone: str | None = None,
        namespace: str | None = None,
    ) -> types.CostSummary:
        """Show the total cost of a period and its breakdown.

        Args:
            period: The period: day, week, month, quarter or year for the current one so far, a
                date such as 2026-11 or 2026, or a range of days such as 2026-11-03..2026-11-09.
            timezone: IANA time zone that defines days and periods.
            namespace: Only the runs of this namespace. Idle machines are then left out.
        """
        result: types.CostSummary = await self._asks(
            "GET",
            "/api/v1/cost/summary",
            {"period": period, "timezone": timezone, "namespace": namespace},
        )
        return result

    async def execution(self, execution_id: str) -> types.ExecutionCost:
        """Show the cost of a finished run and its breakdown."""
        result: types.ExecutionCost = await self._asks(
            "GET", f"/api/v1/cost/executions/{execution_id}"
        )
        return result


class AsyncDemo(AsyncAsking):
    """The methods of `client.demo`."""

    async def load(
        self,
        *,
        history: str | None = None,
        company: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.DemoLoaded:
        """Create the demo jobs that do not exist yet, in the namespace `demo`.

        With `company`, create the missing jobs and resources of the demo company, in three
        namespaces of its own.

        Args:
            history: Also load this much synthetic history, from 1d to 90d.
            company: Instead of the example jobs, load a fictional company that uses every main
                feature. Its history covers 90 days unless `history` is given.
        """
        result: types.DemoLoaded = await self._asks(
            "POST", "/api/v1/demo", {"history": history, "company": company}, key=idempotency_key
        )
        return result

    async def clear(self, *, idempotency_key: str | None = None) -> types.DemoCleared:
        """Delete the jobs that have the demo tag, and the resources of the demo company.

        With `admin:cluster`, this also deletes the runs of those jobs. Nothing else is deleted.
        """
        result: types.DemoCleared = await self._asks("DELETE", "/api/v1/demo", key=idempotency_key)
        return result


class AsyncDepots(AsyncKind["types.DepotRequest", "types.DepotRequestPatch", "types.Depot"]):
    """The methods of `client.depots`."""

    async def list_states(self) -> types.DepotStates:
        """Show the status of all cold storage locations."""
        result: types.DepotStates = await self._asks("GET", "/api/v1/depots/-/status")
        return result

    async def status(self, ref: str) -> types.DepotStatus:
        """Show the contents of a cold storage location (`depot`), as known to the responding
        node.
        """
        result: types.DepotStatus = await self._asks("GET", f"/api/v1/depots/{ref}/-/status")
        return result

    async def take_over(self, ref: str, *, idempotency_key: str | None = None) -> types.DepotStatus:
        """Make this cluster the owner of the location. Its former owner stops writing to it."""
        result: types.DepotStatus = await self._asks(
            "POST", f"/api/v1/depots/{ref}/-/take-over", key=idempotency_key
        )
        return result


class AsyncEvents(AsyncAsking):
    """The methods of `client.events`."""

    async def recent(
        self,
        *,
        after: str | None = None,
        limit: int | None = None,
        kind: Sequence[str] | None = None,
        namespace: str | None = None,
        q: str | None = None,
    ) -> types.Events:
        """List the most recent events in this node's buffer, newest first.

        Args:
            after: Only events after the event with this ID, like `Last-Event-ID`.
            limit: Maximum number of events to return. The newest are kept.
            kind: Only events of these kinds. Repeat the parameter or separate kinds with commas.
            q: Only events with these words in the job name or the text.
        """
        result: types.Events = await self._asks(
            "GET",
            "/api/v1/events/recent",
            {"after": after, "limit": limit, "kind": kind, "namespace": namespace, "q": q},
        )
        return result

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
        """Send events, which start the jobs of all matching triggers.

        The body can be CloudEvents in binary, structured or batched mode. Any other JSON becomes
        the `data` of an event, unless it has `type` and `data` fields of its own. Sending the same
        event again does not start its jobs again.

        Args:
            namespace: Deliver the events only to triggers in this namespace.
            source: Default `source` for events that do not specify one.
            type: Default `type` for events that do not specify one.
            dry_run: Show what the events would trigger, without starting anything.
        """
        result: types.ReceivedEvents = await self._asks(
            "POST",
            "/api/v1/events",
            {"namespace": namespace, "source": source, "type": type, "dry_run": dry_run},
            document=document,
            key=idempotency_key,
        )
        return result


class AsyncExceptions(
    AsyncKind["types.ExceptionRequest", "types.ExceptionRequestPatch", "types.PolicyException"]
):
    """The methods of `client.exceptions`."""

    async def approve(
        self, ref: str, *, idempotency_key: str | None = None
    ) -> types.PolicyException:
        """Approve a policy exception, which then applies until it expires.

        The user who requested or owns the exception cannot approve it.
        """
        result: types.PolicyException = await self._asks(
            "POST", f"/api/v1/exceptions/{ref}/-/approve", key=idempotency_key
        )
        return result


class AsyncExecutions(AsyncAsking):
    """The methods of `client.executions`."""

    async def read_run_stack(self, execution_id: str) -> types.Stack:
        """Return the frames and variables with which a run's Python code failed."""
        result: types.Stack = await self._asks(
            "GET", f"/api/v1/executions/{execution_id}/files/stack"
        )
        return result

    async def preview_run_table(
        self, execution_id: str, *, name: str | None = None, limit: int | None = None
    ) -> types.TablePreview:
        """Return the first rows of a Parquet or CSV file of a run.

        Args:
            name: The file's name, as it is listed.
            limit: The number of rows.
        """
        result: types.TablePreview = await self._asks(
            "GET", f"/api/v1/executions/{execution_id}/files/table", {"name": name, "limit": limit}
        )
        return result

    async def list_upstream_files(self, execution_id: str) -> types.UpstreamFiles:
        """List the files that a repeat of a run would get in `CHRONOS_UPSTREAM`."""
        result: types.UpstreamFiles = await self._asks(
            "GET", f"/api/v1/executions/{execution_id}/files/upstream"
        )
        return result

    async def read_log_bytes(
        self,
        execution_id: str,
        *,
        attempt: int | None = None,
        offset: int | None = None,
        wait: str | timedelta | None = None,
    ) -> types.LogBytes:
        """Read up to 4 MiB of an attempt's log. To follow it, ask for the next offset with
        `wait`.

        Args:
            attempt: The attempt. By default, the latest that has begun.
            offset: The first byte, from 0.
            wait: How long to wait for more output, at most 10m.
        """
        result: types.LogBytes = await self._asks(
            "GET",
            f"/api/v1/executions/{execution_id}/logs/bytes",
            {"attempt": attempt, "offset": offset, "wait": wait},
        )
        return result

    async def read_new_lines(
        self, execution_id: str, *, attempt: int | None = None
    ) -> types.NewLines:
        """List the lines of a log that the three successful runs before it did not have.

        Lines that differ only in times, numbers, paths and IDs count as equal.

        Args:
            attempt: The attempt. By default, the latest that has begun.
        """
        result: types.NewLines = await self._asks(
            "GET", f"/api/v1/executions/{execution_id}/logs/new-lines", {"attempt": attempt}
        )
        return result

    async def cancel(
        self, execution_id: str, *, idempotency_key: str | None = None
    ) -> types.CancelledExecution:
        """Cancel an open run.

        Running work, such as a command or container, is terminated first. If that is not confirmed
        within a few seconds, the run is returned as still running, and ends later.
        """
        result: types.CancelledExecution = await self._asks(
            "POST", f"/api/v1/executions/{execution_id}/cancel", key=idempotency_key
        )
        return result

    async def read_run_changes(
        self, execution_id: str, *, other: str | None = None
    ) -> types.RunChanges:
        """Show what has changed since the last success before a run, and what has not.

        Args:
            other: Another run of the job, to compare with instead.
        """
        result: types.RunChanges = await self._asks(
            "GET", f"/api/v1/executions/{execution_id}/changes", {"other": other}
        )
        return result

    async def list_run_files(
        self, execution_id: str, *, hidden: bool | None = None
    ) -> types.RunFiles:
        """List the files that a run has left in `CHRONOS_FILES`, or those of a workflow's
        steps.

        Args:
            hidden: Include the files in `.chronos`, which are meant for Chronos.
        """
        result: types.RunFiles = await self._asks(
            "GET", f"/api/v1/executions/{execution_id}/files", {"hidden": hidden}
        )
        return result

    async def read_log_lines(
        self,
        execution_id: str,
        *,
        attempt: int | None = None,
        start: int | None = None,
        limit: int | None = None,
        pattern: str | None = None,
    ) -> types.LogLines:
        """Read or search the lines of an attempt's log, with their times and streams.

        A search returns after two seconds. Continue it from `next_start` until that is null.

        Args:
            attempt: The attempt. By default, the latest that has begun.
            start: The first line, from 1. -10 means the last ten lines.
            limit: The most lines to return.
            pattern: Only matching lines. A regular expression (RE2). Begin it with `(?i)` to
                ignore case.
        """
        result: types.LogLines = await self._asks(
            "GET",
            f"/api/v1/executions/{execution_id}/logs",
            {"attempt": attempt, "start": start, "limit": limit, "pattern": pattern},
        )
        return result

    async def mark_done(
        self,
        execution_id: str,
        document: types.MarkDoneRequest,
        *,
        idempotency_key: str | None = None,
    ) -> types.ExecutionDetail:
        """Declare the work of an unsuccessful run to be done, without sending anything.

        The run keeps its status. The response is a new run that succeeded without an attempt.
        """
        result: types.ExecutionDetail = await self._asks(
            "POST",
            f"/api/v1/executions/{execution_id}/mark-done",
            document=document,
            key=idempotency_key,
        )
        return result

    async def read_output(
        self, execution_id: str, *, after: str | None = None, wait: str | timedelta | None = None
    ) -> types.Output:
        """Show the latest 64 KiB of a command's output. `/logs` has all of it.

        Args:
            after: The `next` value from the previous response.
            wait: How long to wait for more output, at most 10m.
        """
        result: types.Output = await self._asks(
            "GET", f"/api/v1/executions/{execution_id}/output", {"after": after, "wait": wait}
        )
        return result

    async def replay(
        self,
        execution_id: str,
        document: types.ReplayRequest | None = None,
        *,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.Replayed:
        """Run the job of a finished run again, either unchanged or with a modified request.

        With `dry_run`, nothing runs: the response shows the request that would be sent and how it
        differs from the original.
        """
        result: types.Replayed = await self._asks(
            "POST",
            f"/api/v1/executions/{execution_id}/replay",
            {"dry_run": dry_run},
            document=document,
            key=idempotency_key,
        )
        return result

    async def read_recording(
        self, execution_id: str, *, first: int | None = None, limit: int | None = None
    ) -> types.ReplayRecording:
        """Show a run as a sequence of steps, each with the run's state after that step.

        Args:
            first: Number of the first step to return.
            limit: Maximum number of steps to return. By default, all steps are returned.
        """
        result: types.ReplayRecording = await self._asks(
            "GET", f"/api/v1/executions/{execution_id}/replay", {"first": first, "limit": limit}
        )
        return result

    async def download_written_report(
        self, execution_id: str, *, format: str | None = None, table: str | None = None
    ) -> types.ReportDocument:
        """Download the report that a run of a report job generated, in any format.

        The report covers the same runs whichever node serves the request.

        Args:
            format: Output format: one of the `formats` that GET /api/v1/reports lists.
            table: For csv and parquet, the single table to return. By default, all tables are
                returned in a zip file.
        """
        result: types.ReportDocument = await self._asks(
            "GET", f"/api/v1/executions/{execution_id}/report", {"format": format, "table": table}
        )
        return result

    async def read_work(self, execution_id: str) -> types.Work:
        """Show the present outcome of a run's work, which a later repeat may have decided."""
        result: types.Work = await self._asks("GET", f"/api/v1/executions/{execution_id}/work")
        return result

    async def compare(self, execution_id: str, other: str) -> types.ExecutionsCompared:
        """Align the recorded steps of two runs, and find the first one that differs."""
        result: types.ExecutionsCompared = await self._asks(
            "GET", f"/api/v1/executions/{execution_id}/compare/{other}"
        )
        return result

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
        outcome: Literal["succeeded", "failed", "missed", "skipped"] | None = None,
        ids: str | None = None,
        steps: bool | None = None,
        sort: Literal[
            "duration",
            "-duration",
            "lateness",
            "-lateness",
            "scheduled_time",
            "-scheduled_time",
            "job_name",
            "-job_name",
            "attempts",
            "-attempts",
            "completed_at",
            "-completed_at",
        ]
        | None = None,
        tag: Sequence[str] | None = None,
    ) -> AsyncPages[types.Execution, types.Executions]:
        """List runs, newest first. Open runs come before finished ones.

        Args:
            status: Only runs with these statuses. Repeat the parameter or separate statuses with
                commas.
            job_id: Only runs of this job, given by ID or namespace/name.
            since: Only runs that ended or were due since this time (RFC 3339).
            until: Only runs that ended or were due before this time (RFC 3339).
            q: Only runs with these words in the job name, reason, error or ID, or in the output of
                a failed run.
            limit: Maximum number of rows to return.
            outcome: Only finished runs with this outcome.
            ids: Only these runs, separated by commas.
            steps: Include the inline steps of workflows.
            sort: The order of finished runs. A minus sign means descending.
            tag: Only runs whose job had all these tags, as `key:value` or `key`.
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
                "outcome": outcome,
                "ids": ids,
                "steps": steps,
                "sort": sort,
                "tag": tag,
            },
            "executions",
        )

    async def read(self, execution_id: str) -> types.ExecutionDetail:
        """Show a run with its attempts and their recorded steps."""
        result: types.ExecutionDetail = await self._asks(
            "GET", f"/api/v1/executions/{execution_id}"
        )
        return result


class AsyncExperiments(
    AsyncKind["types.ExperimentRequest", "types.ExperimentRequestPatch", "types.Experiment"]
):
    """The methods of `client.experiments`."""

    async def list_states(self) -> types.ExperimentStates:
        """Show the status of all chaos experiments."""
        result: types.ExperimentStates = await self._asks("GET", "/api/v1/experiments/-/status")
        return result

    async def stop_all(self, *, idempotency_key: str | None = None) -> types.ExperimentStates:
        """Stop all chaos experiments immediately."""
        result: types.ExperimentStates = await self._asks(
            "POST", "/api/v1/experiments/-/stop-all", key=idempotency_key
        )
        return result

    async def run(self, ref: str, *, idempotency_key: str | None = None) -> types.ExperimentStatus:
        """Start a chaos experiment."""
        result: types.ExperimentStatus = await self._asks(
            "POST", f"/api/v1/experiments/{ref}/-/run", key=idempotency_key
        )
        return result

    async def status(self, ref: str) -> types.ExperimentStatus:
        """Show the status of a chaos experiment's latest run."""
        result: types.ExperimentStatus = await self._asks(
            "GET", f"/api/v1/experiments/{ref}/-/status"
        )
        return result

    async def stop(self, ref: str, *, idempotency_key: str | None = None) -> types.ExperimentStatus:
        """Stop a chaos experiment immediately."""
        result: types.ExperimentStatus = await self._asks(
            "POST", f"/api/v1/experiments/{ref}/-/stop", key=idempotency_key
        )
        return result

    async def timeline(self, ref: str) -> types.ExperimentTimeline:
        """Show run delays and failures over a chaos experiment, and when its fault was active."""
        result: types.ExperimentTimeline = await self._asks(
            "GET", f"/api/v1/experiments/{ref}/-/timeline"
        )
        return result


class AsyncExplore(AsyncAsking):
    """The methods of `client.explore`."""

    async def list_anomaly_trends(
        self, document: types.AnomalyTrendsRequest, *, idempotency_key: str | None = None
    ) -> types.Trends:
        """Summarize the measure of each anomaly over time. One without a measure is left out.

        The runs of the last minute may be missing.
        """
        result: types.Trends = await self._asks(
            "POST", "/api/v1/explore/anomalies", document=document, key=idempotency_key
        )
        return result

    async def draw_chart(
        self, document: types.ChartRequest, *, idempotency_key: str | None = None
    ) -> types.RunChart:
        """Aggregate the runs of a view to the points of its chart."""
        result: types.RunChart = await self._asks(
            "POST", "/api/v1/explore/chart", document=document, key=idempotency_key
        )
        return result

    async def find_metrics(
        self, document: types.ChartRequest, *, idempotency_key: str | None = None
    ) -> types.ReportedMetrics:
        """List up to 1,000 metrics, text outputs and inputs each of a view's jobs in its
        period.
        """
        result: types.ReportedMetrics = await self._asks(
            "POST", "/api/v1/explore/metrics", document=document, key=idempotency_key
        )
        return result

    async def compare_selection(
        self, document: types.SelectionRequest, *, idempotency_key: str | None = None
    ) -> types.SelectedRuns:
        """List the runs in a part of a chart, and rank how they differ from the chart's other
        runs.
        """
        result: types.SelectedRuns = await self._asks(
            "POST", "/api/v1/explore/selection", document=document, key=idempotency_key
        )
        return result

    async def list_job_trends(
        self, document: types.ChartRequest, *, idempotency_key: str | None = None
    ) -> types.JobTrends:
        """Summarize a view's measure over time for each of its `top` jobs, ranked by change."""
        result: types.JobTrends = await self._asks(
            "POST", "/api/v1/explore/trends", document=document, key=idempotency_key
        )
        return result


class AsyncFindings(AsyncAsking):
    """The methods of `client.findings`."""

    async def anomaly_analysis(self, *, namespace: str | None = None) -> types.AnomalyAnalysis:
        """Show how many jobs anomaly detection has examined.

        Args:
            namespace: Only the jobs in this namespace.
        """
        result: types.AnomalyAnalysis = await self._asks(
            "GET", "/api/v1/findings/-/analysis", {"namespace": namespace}
        )
        return result

    async def anomaly_precision(self, *, namespace: str | None = None) -> types.AnomalyPrecision:
        """Show how many anomalies of the last 30 days were false positives, by job and
        detector.

        Args:
            namespace: Only anomalies of jobs in this namespace.
        """
        result: types.AnomalyPrecision = await self._asks(
            "GET", "/api/v1/findings/-/precision", {"namespace": namespace}
        )
        return result

    async def give_feedback(
        self,
        finding_id: str,
        document: types.AnomalyFeedback,
        *,
        idempotency_key: str | None = None,
    ) -> types.Finding:
        """Resolve an anomaly as a false positive or as expected, so that similar ones are not
        reported.

        To undo this, reopen the anomaly.
        """
        result: types.Finding = await self._asks(
            "POST",
            f"/api/v1/findings/{finding_id}/feedback",
            document=document,
            key=idempotency_key,
        )
        return result

    async def list_anomaly_runs(self, finding_id: str) -> types.AnomalyRuns:
        """List the runs that an anomaly is about, such as its failed runs or its outliers."""
        result: types.AnomalyRuns = await self._asks("GET", f"/api/v1/findings/{finding_id}/runs")
        return result

    def list(
        self,
        *,
        state: str | None = None,
        job_id: str | None = None,
        limit: int | None = None,
        type: Literal["slowdown", "speedup", "failures", "irregular", "outlier", "metric", "table"]
        | None = None,
        sort: Literal["newest", "longest", "harm"] | None = None,
        namespace: str | None = None,
        feedback: Literal["false_positive", "expected"] | None = None,
        grouped: bool | None = None,
    ) -> AsyncPages[types.Finding, types.Findings]:
        """List the retained anomalies, by default the newest first.

        Args:
            state: Only anomalies in these states, separated by commas: open, acknowledged, muted
                or resolved.
            job_id: Only anomalies of this job, given by ID or namespace/name.
            limit: Maximum number of rows to return.
            type: Only anomalies of this type.
            sort: `longest` lists long-lasting anomalies first, and `harm` the most harmful. Both
                list resolved ones last.
            namespace: Only anomalies of jobs in this namespace.
            feedback: Only anomalies with this feedback.
            grouped: List a group of anomalies as one, unless `job_id` or `feedback` is given. By
                default, only jobs that fail together are listed as one. If true, single slow runs
                are left out too, unless `type` or `feedback` is given.
        """
        return AsyncPages(
            self._asks,
            "/api/v1/findings",
            {
                "state": state,
                "job_id": job_id,
                "limit": limit,
                "type": type,
                "sort": sort,
                "namespace": namespace,
                "feedback": feedback,
                "grouped": grouped,
            },
            "findings",
        )

    async def read(self, finding_id: str) -> types.Finding:
        """Show an anomaly."""
        result: types.Finding = await self._asks("GET", f"/api/v1/findings/{finding_id}")
        return result

    async def update_status(
        self,
        finding_id: str,
        action: Literal["acknowledge", "mute", "resolve", "reopen"],
        *,
        note: str | None = None,
        idempotency_key: str | None = None,
    ) -> types.Finding:
        """Acknowledge, mute, resolve or reopen an anomaly. A muted one stays hidden until it
        ends.

        Every action except `resolve` removes the anomaly's feedback.

        Args:
            note: A note on the reason, stored with the anomaly.
        """
        result: types.Finding = await self._asks(
            "POST", f"/api/v1/findings/{finding_id}/{action}", {"note": note}, key=idempotency_key
        )
        return result


class AsyncFleet(AsyncAsking):
    """The methods of `client.fleet`."""

    async def upgrade_order(self, *, version: str | None = None) -> types.UpgradeOrder:
        """Show which clusters can be upgraded now, and what the others are waiting for.

        Args:
            version: The target version. Defaults to this node's version.
        """
        result: types.UpgradeOrder = await self._asks(
            "GET", "/api/v1/fleet/order", {"version": version}
        )
        return result

    async def show(self) -> types.Fleet:
        """Show the status of each cluster in the fleet, starting with those that have problems."""
        result: types.Fleet = await self._asks("GET", "/api/v1/fleet")
        return result


class AsyncForecasts(AsyncAsking):
    """The methods of `client.forecasts`."""

    async def load_accuracy(
        self, *, kind: Literal["load_runs", "load_busy"] | None = None, days: int | None = None
    ) -> types.ForecastAccuracy:
        """Compare past forecasts of the cluster's hourly load with the actual load.

        Args:
            kind: Runs or busy seconds per hour.
            days: The number of past days to compare.
        """
        result: types.ForecastAccuracy = await self._asks(
            "GET", "/api/v1/forecasts/accuracy", {"kind": kind, "days": days}
        )
        return result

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
        """Forecast when the jobs that fire in a time window finish, and which finishes last.

        If the window has begun, finished runs count with their real end.

        Args:
            tag: Only jobs with this tag, as key:value. Repeat to require several tags.
            namespace: Only jobs in this namespace.
            job: Only this job. Repeat to select several jobs.
            hours: Daily time window, such as 20:00-06:00. Its current or next occurrence is used.
            timezone: IANA time zone of `hours`.
            since: Start of the window (RFC 3339). Defaults to now.
            until: End of the window (RFC 3339). Defaults to 12 hours after `since`.
            by: Deadline (RFC 3339) for which to estimate the chance that all jobs finish in time.
            disabled: Include disabled jobs, as if they were enabled.
            all_day: Include jobs that run all day. Jobs selected by name are always included.
        """
        result: types.BatchForecast = await self._asks(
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
        return result

    async def load(self, *, horizon: str | None = None) -> types.LoadForecast:
        """Forecast the cluster's hourly load, and show the last seven days for comparison.

        Args:
            horizon: How far ahead to forecast: 1h to 14d for the cluster, or up to 7d for a job.
        """
        result: types.LoadForecast = await self._asks(
            "GET", "/api/v1/forecasts/load", {"horizon": horizon}
        )
        return result


class AsyncImports(AsyncAsking):
    """The methods of `client.imports`."""

    async def list_systems(self) -> types.ImportSystems:
        """List the systems that jobs can be imported from, and how to export from each."""
        result: types.ImportSystems = await self._asks("GET", "/api/v1/imports")
        return result

    async def jobs(
        self,
        system: str,
        document: bytes | str,
        *,
        namespace: str | None = None,
        timezone: str | None = None,
        encoding: str | None = None,
        name: str | None = None,
        branch: str | None = None,
        enabled: bool | None = None,
        overwrite: bool | None = None,
        dry_run: bool | None = None,
        here: bool | None = None,
        host: str | None = None,
        connection: str | None = None,
        user: str | None = None,
        kind: Literal["system", "user"] | None = None,
        direct: bool | None = None,
        url_template: str | None = None,
        method: str | None = None,
        timeout: str | None = None,
        window: str | None = None,
        default_timezone: str | None = None,
        cronie: bool | None = None,
        upgrade: bool | None = None,
        path: str | None = None,
        idempotency_key: str | None = None,
    ) -> types.ImportReport:
        """Import jobs from another scheduler's export, all in one step.

        Jobs that were imported before receive the changes made in the source since the last
        import. With `dry_run`, nothing is written.

        Args:
            timezone: Time zone for schedules that do not specify one.
            encoding: Character encoding of the file, if it is not Unicode.
            name: Name or path of the file. For a crontab, it is part of the origin.
            branch: For GitHub Actions, the repository's default branch, if not `main`.
            enabled: Enable the imported jobs immediately.
            overwrite: Overwrite fields with the file's values, even if users changed them in
                Chronos.
            here: Run imported commands on the leader node.
            host: Run imported commands on the worker with the label `host=...`.
            connection: The connection that imported jobs use: to a cluster or cloud, or to an SSH
                host for commands.
            user: The user to run commands as, if the source does not specify one.
            kind: For crontabs: `system` if each line has a user before its command, or else
                `user`. By default, a file's path determines it.
            direct: For crontabs: turn single curl or wget commands into HTTP jobs. If it is left
                out, they are turned only if the caller or the node may not run commands.
            url_template: For crontabs: a URL that jobs call instead of running commands.
            method: For crontabs: the HTTP method of those calls.
            timeout: For crontabs: the timeout of each job.
            window: For crontabs: how long after its fire time each job may start.
            default_timezone: For crontabs: like `timezone`, but jobs from an earlier import keep
                their zone.
            cronie: For crontabs: read folders as cronie does.
            upgrade: For crontabs: give all jobs `as_cron`, `mail_output` and no `max_wait`.
            path: For crontabs: the `PATH` that the machine's cron gives to lines without one. With
                `cronie`, they also get `USER`. If it is left out, existing jobs keep both.
        """
        result: types.ImportReport = await self._asks(
            "POST",
            f"/api/v1/imports/{system}",
            {
                "namespace": namespace,
                "timezone": timezone,
                "encoding": encoding,
                "name": name,
                "branch": branch,
                "enabled": enabled,
                "overwrite": overwrite,
                "dry_run": dry_run,
                "here": here,
                "host": host,
                "connection": connection,
                "user": user,
                "kind": kind,
                "direct": direct,
                "url_template": url_template,
                "method": method,
                "timeout": timeout,
                "window": window,
                "default_timezone": default_timezone,
                "cronie": cronie,
                "upgrade": upgrade,
                "path": path,
            },
            document=document.encode() if isinstance(document, str) else document,
            key=idempotency_key,
        )
        return result


class AsyncIncidents(AsyncAsking):
    """The methods of `client.incidents`."""

    async def snooze(
        self, incident_id: str, *, duration: str | None = None, idempotency_key: str | None = None
    ) -> types.Incident:
        """Hold back an incident's updates, reminders and escalations for a while.

        Args:
            duration: How long, such as 2h, and at most 30d. 0s ends a snooze.
        """
        result: types.Incident = await self._asks(
            "POST",
            f"/api/v1/incidents/{incident_id}/snooze",
            {"duration": duration},
            key=idempotency_key,
        )
        return result

    async def list(
        self,
        *,
        state: str | None = None,
        job_id: str | None = None,
        namespace: str | None = None,
        limit: int | None = None,
    ) -> types.Incidents:
        """List incidents, newest first.

        Args:
            state: Only incidents in these states, separated by commas: open, acknowledged or
                resolved.
            job_id: Only incidents that involve this job, given by ID or namespace/name.
            namespace: Only incidents that involve a job in this namespace, or no job at all.
            limit: Maximum number of rows to return.
        """
        result: types.Incidents = await self._asks(
            "GET",
            "/api/v1/incidents",
            {"state": state, "job_id": job_id, "namespace": namespace, "limit": limit},
        )
        return result

    async def read(self, incident_id: str) -> types.Incident:
        """Show an incident, the changes just before it, and the notifications sent for it."""
        result: types.Incident = await self._asks("GET", f"/api/v1/incidents/{incident_id}")
        return result

    async def update_status(
        self,
        incident_id: str,
        action: Literal["acknowledge", "resolve"],
        *,
        note: str | None = None,
        idempotency_key: str | None = None,
    ) -> types.Incident:
        """Acknowledge an incident, so that nobody else is paged, or resolve it.

        Args:
            note: A note to store with the incident.
        """
        result: types.Incident = await self._asks(
            "POST", f"/api/v1/incidents/{incident_id}/{action}", {"note": note}, key=idempotency_key
        )
        return result


class AsyncJobs(AsyncAsking):
    """The methods of `client.jobs`."""

    async def raise_canary(
        self,
        ref: str,
        document: types.CanaryMove | None = None,
        *,
        idempotency_key: str | None = None,
    ) -> types.Job:
        """Advance a canary to its next percentage of runs, without waiting for its conditions."""
        result: types.Job = await self._asks(
            "POST",
            f"/api/v1/jobs/{job_ref(ref)}/canary/next",
            document=document,
            key=idempotency_key,
        )
        return result

    async def promote_canary(
        self,
        ref: str,
        document: types.CanaryMove | None = None,
        *,
        idempotency_key: str | None = None,
    ) -> types.Job:
        """Promote a canary, so that the new version of the job handles all runs."""
        result: types.Job = await self._asks(
            "POST",
            f"/api/v1/jobs/{job_ref(ref)}/canary/promote",
            document=document,
            key=idempotency_key,
        )
        return result

    async def roll_back_canary(
        self,
        ref: str,
        document: types.CanaryMove | None = None,
        *,
        idempotency_key: str | None = None,
    ) -> types.Job:
        """Roll back a canary. The previous version becomes the newest and handles all runs."""
        result: types.Job = await self._asks(
            "POST",
            f"/api/v1/jobs/{job_ref(ref)}/canary/rollback",
            document=document,
            key=idempotency_key,
        )
        return result

    async def read_code_changes(
        self, ref: str, *, from_version: int | None = None, to_version: int | None = None
    ) -> types.CodeChanges:
        """Compare the files and the packages of two versions of a job.

        Args:
            from_version: The version to compare with.
            to_version: The version. By default, the current one.
        """
        result: types.CodeChanges = await self._asks(
            "GET",
            f"/api/v1/jobs/{job_ref(ref)}/code/changes",
            {"from_version": from_version, "to_version": to_version},
        )
        return result

    async def apply_recommendations(
        self,
        ref: str,
        *,
        part: Literal["all", "schedule", "retry", "timeout"] | None = None,
        note: str | None = None,
        if_match: int | str | None = None,
        idempotency_key: str | None = None,
    ) -> types.AppliedAdvice:
        """Apply the recommendations as a new version of the job.

        Roll back to the previous version to undo the change. Neither repeats or skips a run. For a
        job that is managed in Git, the new version is drift, like any other edit.

        Args:
            part: Which recommendation to apply. `all` means schedule and retry.
            note: Reason for the change, stored with the new job version.
        """
        result: types.AppliedAdvice = await self._asks(
            "POST",
            f"/api/v1/jobs/{job_ref(ref)}/recommendations/apply",
            {"part": part, "note": note},
            key=idempotency_key,
            if_match=if_match,
        )
        return result

    async def dismiss_recommendation(
        self,
        ref: str,
        *,
        part: Literal["schedule", "retry", "timeout", "overlap", "version"] | None = None,
        undo: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.RankedRecommendation:
        """Hide a recommendation for all users, until the setting that it concerns changes.

        Args:
            part: Which recommendation to dismiss.
            undo: Show the recommendation again.
        """
        result: types.RankedRecommendation = await self._asks(
            "POST",
            f"/api/v1/jobs/{job_ref(ref)}/recommendations/dismiss",
            {"part": part, "undo": undo},
            key=idempotency_key,
        )
        return result

    async def preview_recommendations(self, ref: str) -> types.WhatIf:
        """Simulate a job's last 30 days with the recommended schedule.

        The response shows which fire times would move, and the expected load and risk of failure.
        """
        result: types.WhatIf = await self._asks(
            "GET", f"/api/v1/jobs/{job_ref(ref)}/recommendations/preview"
        )
        return result

    async def start_trial(
        self,
        ref: str,
        document: types.TrialRequest | None = None,
        *,
        if_match: int | str | None = None,
        idempotency_key: str | None = None,
    ) -> types.Job:
        """Try another time for half of a job's runs, then keep it if it is better or undo it.

        A trial is a canary. Follow it, or end it early, under `/api/v1/jobs/{ref}/canary`.
        """
        result: types.Job = await self._asks(
            "POST",
            f"/api/v1/jobs/{job_ref(ref)}/recommendations/trial",
            document=document,
            key=idempotency_key,
            if_match=if_match,
        )
        return result

    async def upgrade(
        self, ref: str, document: types.UpgradeRequest, *, idempotency_key: str | None = None
    ) -> types.TemplateUpgrade:
        """Upgrade a job to another version of its template or to other values.

        Local edits to the job are preserved. With `dry_run`, the response only shows what would
        change and which fields both sides changed. Otherwise the request is refused until every
        such conflict is decided in `resolve`, such as `{"timeout": "mine", "*": "theirs"}`.

        `base` is the old template version with its values filled in, `mine` is the current job,
        and `theirs` is the new version with its values filled in. `needs` lists the variables that
        must first be given in `values`.
        """
        result: types.TemplateUpgrade = await self._asks(
            "POST",
            f"/api/v1/jobs/{job_ref(ref)}/template/upgrade",
            document=document,
            key=idempotency_key,
        )
        return result

    async def replay_execution(
        self,
        ref: str,
        execution_id: str,
        document: types.ReplayRequest | None = None,
        *,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.Replayed:
        """Run the job of a finished run again, either unchanged or with a modified request.

        With `dry_run`, nothing runs: the response shows the request that would be sent and how it
        differs from the original.
        """
        result: types.Replayed = await self._asks(
            "POST",
            f"/api/v1/jobs/{job_ref(ref)}/executions/{execution_id}/replay",
            {"dry_run": dry_run},
            document=document,
            key=idempotency_key,
        )
        return result

    async def apply(
        self,
        document: types.ApplyRequest,
        *,
        dry_run: bool | None = None,
        detail: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.Applied:
        """Create or update up to 1,000 jobs by name. All are validated before any is written.

        With `dry_run`, nothing is written. If `detail` is also set, each changed job is shown
        before and after the change.
        """
        result: types.Applied = await self._asks(
            "POST",
            "/api/v1/jobs/apply",
            {"dry_run": dry_run, "detail": detail},
            document=document,
            key=idempotency_key,
        )
        return result

    async def create_batch(
        self,
        document: types.Batch,
        *,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.Created:
        """Create up to 10,000 jobs atomically. Errors name fields like `jobs[3].schedule`."""
        result: types.Created = await self._asks(
            "POST",
            "/api/v1/jobs/batch",
            {"dry_run": dry_run},
            document=document,
            key=idempotency_key,
        )
        return result

    async def accuracy(self, ref: str, *, days: int | None = None) -> types.ForecastAccuracy:
        """Compare past forecasts of a job's durations with its successful runs, in
        milliseconds.

        Args:
            days: The number of past days to compare.
        """
        result: types.ForecastAccuracy = await self._asks(
            "GET", f"/api/v1/jobs/{job_ref(ref)}/accuracy", {"days": days}
        )
        return result

    async def anomalies(
        self,
        ref: str,
        *,
        detector: str | None = None,
        runs: int | None = None,
        metric: str | None = None,
        until: str | None = None,
    ) -> types.Anomalies:
        """Score a job's latest runs with one anomaly detector.

        The response has each run's value and expected range, which runs were outside it, and the
        job's version changes.

        Args:
            detector: Name of the detector. Defaults to `duration_outlier`.
            metric: Score this metric, `cpu_ms` or `peak_memory_bytes`, not the duration.
            until: Score the latest runs before this time (RFC 3339).
        """
        result: types.Anomalies = await self._asks(
            "GET",
            f"/api/v1/jobs/{job_ref(ref)}/anomalies",
            {"detector": detector, "runs": runs, "metric": metric, "until": until},
        )
        return result

    async def approve(
        self, ref: str, *, if_match: int | str | None = None, idempotency_key: str | None = None
    ) -> types.Job:
        """Approve a job's version without enabling the job. `If-Match` names the reviewed
        version.
        """
        result: types.Job = await self._asks(
            "POST", f"/api/v1/jobs/{job_ref(ref)}/approve", key=idempotency_key, if_match=if_match
        )
        return result

    async def start_backfill(
        self,
        ref: str,
        document: types.BackfillRequest,
        *,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.BackfillPreview | types.Backfill:
        """Start a backfill that runs a job's past fire times, a few at a time.

        With `dry_run`, only preview the backfill.
        """
        result: types.BackfillPreview | types.Backfill = await self._asks(
            "POST",
            f"/api/v1/jobs/{job_ref(ref)}/backfill",
            {"dry_run": dry_run},
            document=document,
            key=idempotency_key,
        )
        return result

    async def start_canary(
        self, ref: str, document: types.CanaryRequest, *, idempotency_key: str | None = None
    ) -> types.Job:
        """Start a canary: run a new version of a job for a share of its fire times.

        The current version handles the rest.
        """
        result: types.Job = await self._asks(
            "POST", f"/api/v1/jobs/{job_ref(ref)}/canary", document=document, key=idempotency_key
        )
        return result

    async def read_canary(self, ref: str) -> types.Canary:
        """Compare a job's canary with its previous version, using the runs since it started."""
        result: types.Canary = await self._asks("GET", f"/api/v1/jobs/{job_ref(ref)}/canary")
        return result

    async def read_code(self, ref: str, *, version: int | None = None) -> types.JobCode:
        """List the files and the locked packages of a job's code.

        Args:
            version: The version. By default, the current one.
        """
        result: types.JobCode = await self._asks(
            "GET", f"/api/v1/jobs/{job_ref(ref)}/code", {"version": version}
        )
        return result

    async def read_copies(self, ref: str) -> types.BackupCopies:
        """Show a backup job's last verified copy, and the command that restores it.

        Both fields are null unless the job or one of its steps reports the output
        `backup_verified`. The output `backup_last_copy` names the last verified copy that still
        exists, or is `none`.
        """
        result: types.BackupCopies = await self._asks("GET", f"/api/v1/jobs/{job_ref(ref)}/copies")
        return result

    async def disable(self, ref: str, *, idempotency_key: str | None = None) -> types.Job:
        """Disable a job. Running attempts finish, and runs waiting for a retry are cancelled."""
        result: types.Job = await self._asks(
            "POST", f"/api/v1/jobs/{job_ref(ref)}/disable", key=idempotency_key
        )
        return result

    async def enable(self, ref: str, *, idempotency_key: str | None = None) -> types.Job:
        """Enable a job, so that it runs on its schedule. This also approves its version."""
        result: types.Job = await self._asks(
            "POST", f"/api/v1/jobs/{job_ref(ref)}/enable", key=idempotency_key
        )
        return result

    def list_executions(
        self, ref: str, *, status: Sequence[str] | None = None, limit: int | None = None
    ) -> AsyncPages[types.Execution, types.Executions]:
        """List a job's runs, newest first.

        Args:
            limit: Maximum number of rows to return.
        """
        return AsyncPages(
            self._asks,
            f"/api/v1/jobs/{job_ref(ref)}/executions",
            {"status": status, "limit": limit},
            "executions",
        )

    async def read_working_folder(
        self, ref: str, *, run: str | None = None, before: bool | None = None
    ) -> types.WorkingFolder:
        """List the files that runs have created, changed or deleted in a job's working folder.

        Args:
            run: One of the job's latest failed runs, instead of its latest success.
            before: With `run`, leave out the changes of the attempts that failed.
        """
        result: types.WorkingFolder = await self._asks(
            "GET", f"/api/v1/jobs/{job_ref(ref)}/folder", {"run": run, "before": before}
        )
        return result

    async def clear_working_folder(
        self, ref: str, *, name: str | None = None, idempotency_key: str | None = None
    ) -> types.ClearedFolder:
        """Delete what runs have left in a job's working folder. Its next run starts with its
        code.

        Args:
            name: Delete only this file.
        """
        result: types.ClearedFolder = await self._asks(
            "DELETE", f"/api/v1/jobs/{job_ref(ref)}/folder", {"name": name}, key=idempotency_key
        )
        return result

    async def forecast(self, ref: str, *, horizon: str | None = None) -> types.JobForecast:
        """Forecast a job's hourly load and the duration of its upcoming runs, in milliseconds.

        Args:
            horizon: How far ahead to forecast: 1h to 14d for the cluster, or up to 7d for a job.
        """
        result: types.JobForecast = await self._asks(
            "GET", f"/api/v1/jobs/{job_ref(ref)}/forecast", {"horizon": horizon}
        )
        return result

    def search_logs(
        self,
        ref: str,
        *,
        pattern: str | None = None,
        since: str | None = None,
        until: str | None = None,
    ) -> AsyncPages[types.LogMatch, types.LogMatches]:
        """Search the logs of a job's runs, 20 runs at a time, for up to 100 lines of each log.

        Args:
            pattern: A regular expression (RE2). Begin it with `(?i)` to ignore case.
            since: Only runs that ended or were due since this time (RFC 3339).
            until: Only runs that ended or were due before this time (RFC 3339).
        """
        return AsyncPages(
            self._asks,
            f"/api/v1/jobs/{job_ref(ref)}/logs",
            {"pattern": pattern, "since": since, "until": until},
            "matches",
        )

    async def list_metrics(
        self,
        ref: str,
        *,
        since: str | None = None,
        until: str | None = None,
        runs: int | None = None,
    ) -> types.MetricHistories:
        """List a job's metrics, CPU time and peak memory, each with a summary and its latest
        values.

        Args:
            since: Only runs that ended since this time (RFC 3339).
            until: Only runs that ended before this time (RFC 3339).
            runs: Values of each metric.
        """
        result: types.MetricHistories = await self._asks(
            "GET",
            f"/api/v1/jobs/{job_ref(ref)}/metrics",
            {"since": since, "until": until, "runs": runs},
        )
        return result

    async def next_fires(
        self, ref: str, *, count: int | None = None, past: int | None = None
    ) -> types.NextFires:
        """List a job's upcoming fire times, even if the job is disabled.

        Args:
            past: Number of past fire times to include.
        """
        result: types.NextFires = await self._asks(
            "GET", f"/api/v1/jobs/{job_ref(ref)}/next", {"count": count, "past": past}
        )
        return result

    async def recommendations(self, ref: str) -> types.Recommendations:
        """Return the recommendations for a job, and its results by hour of the day.

        If the job has too few runs for a recommendation, the response says so.
        """
        result: types.Recommendations = await self._asks(
            "GET", f"/api/v1/jobs/{job_ref(ref)}/recommendations"
        )
        return result

    async def restore(self, ref: str, *, idempotency_key: str | None = None) -> types.Job:
        """Restore a deleted job with its ID, runs and versions.

        For 30 days, it returns with its pauses and credentials, and runs from its next fire time
        if it was enabled. Later, it returns disabled. A heartbeat gets a new ping URL.
        """
        result: types.Job = await self._asks(
            "POST", f"/api/v1/jobs/{job_ref(ref)}/restore", key=idempotency_key
        )
        return result

    async def list_results(self, ref: str, *, limit: int | None = None) -> types.JobResults:
        """List the runs whose files stand for a job's periods, newest first.

        Args:
            limit: How many of the latest runs to look at.
        """
        result: types.JobResults = await self._asks(
            "GET", f"/api/v1/jobs/{job_ref(ref)}/results", {"limit": limit}
        )
        return result

    async def risk(self, ref: str) -> types.JobRisks:
        """Show the probability that a job's next run fails or is slow or late, with the
        reasons.
        """
        result: types.JobRisks = await self._asks("GET", f"/api/v1/jobs/{job_ref(ref)}/risk")
        return result

    async def read_statistics(
        self, ref: str, *, since: str | None = None, until: str | None = None
    ) -> types.JobStatistics:
        """Show statistics of a job's runs: totals, by hour of the week, and trend.

        Args:
            since: Only runs that ended since this time (RFC 3339).
            until: Only runs that ended before this time (RFC 3339).
        """
        result: types.JobStatistics = await self._asks(
            "GET", f"/api/v1/jobs/{job_ref(ref)}/statistics", {"since": since, "until": until}
        )
        return result

    async def stats(self, ref: str, *, window: str | None = None) -> types.JobStats:
        """Show a job's run statistics for a time window that ends now."""
        result: types.JobStats = await self._asks(
            "GET", f"/api/v1/jobs/{job_ref(ref)}/stats", {"window": window}
        )
        return result

    async def read_template(self, ref: str) -> types.JobTemplate:
        """Show the template, the version and the values of a job."""
        result: types.JobTemplate = await self._asks("GET", f"/api/v1/jobs/{job_ref(ref)}/template")
        return result

    async def trigger(
        self,
        ref: str,
        document: types.RunInputs | None = None,
        *,
        wait: str | timedelta | None = None,
        version: int | None = None,
        idempotency_key: str | None = None,
    ) -> types.ExecutionDetail | types.Execution:
        """Run a job now.

        With `wait`, respond with 200 once the run has finished, or with 202 if it has not finished
        in time. The job's request or workflow steps can use `inputs` as `${{ inputs.NAME }}`.

        Args:
            wait: How long to wait for the run to finish, at most 10m. If it does, the status is
                200.
            version: The job version to run during a canary. 0 means the previous version.
        """
        result: types.ExecutionDetail | types.Execution = await self._asks(
            "POST",
            f"/api/v1/jobs/{job_ref(ref)}/trigger",
            {"wait": wait, "version": version},
            document=document,
            key=idempotency_key,
        )
        return result

    async def list_versions(self, ref: str) -> types.JobVersions:
        """List the versions of a job, newest first."""
        result: types.JobVersions = await self._asks("GET", f"/api/v1/jobs/{job_ref(ref)}/versions")
        return result

    async def explain(self, ref: str, *, at: str | None = None) -> types.Why:
        """Explain from recorded facts why a job did or did not run at a time, or whether it
        will.

        Args:
            at: The time to explain (RFC 3339). Defaults to the job's latest fire time.
        """
        result: types.Why = await self._asks("GET", f"/api/v1/jobs/{job_ref(ref)}/why", {"at": at})
        return result

    async def read_execution(self, ref: str, execution_id: str) -> types.ExecutionDetail:
        """Show one of a job's runs with its attempts and their recorded steps."""
        result: types.ExecutionDetail = await self._asks(
            "GET", f"/api/v1/jobs/{job_ref(ref)}/executions/{execution_id}"
        )
        return result

    async def roll_back(
        self, ref: str, number: int, *, idempotency_key: str | None = None
    ) -> types.RolledBack:
        """Restore an earlier version of a job as its newest version.

        Credentials keep their current values, and `kept` lists their fields.
        """
        result: types.RolledBack = await self._asks(
            "POST", f"/api/v1/jobs/{job_ref(ref)}/rollback/{number}", key=idempotency_key
        )
        return result

    async def read_version(self, ref: str, number: int) -> types.JobVersion:
        """Show one version of a job."""
        result: types.JobVersion = await self._asks(
            "GET", f"/api/v1/jobs/{job_ref(ref)}/versions/{number}"
        )
        return result

    def list(
        self,
        *,
        namespace: str | None = None,
        enabled: bool | None = None,
        failing: bool | None = None,
        tag: Sequence[str] | None = None,
        q: str | None = None,
        sort: Literal[
            "name",
            "-name",
            "health",
            "-health",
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
        health: Literal[
            "healthy", "failing", "missed", "waiting_for_approval", "paused", "disabled"
        ]
        | None = None,
        host: str | None = None,
        compact: bool | None = None,
        workflow: bool | None = None,
        summary: bool | None = None,
    ) -> AsyncPages[types.ListedJob, types.Jobs]:
        """List jobs with optional filters. The default order is by namespace and name.

        `sort=health` lists failing jobs first and disabled jobs last.

        Args:
            failing: Only jobs whose health is failing or missed. If false, only the other jobs.
            tag: Only jobs with this tag, as `key:value` or `key`. Repeat to require several tags.
            q: Only jobs with these words in their name, description, URL or tags.
            recent: Add this many `recent_runs`, and the schedule description `words`, to each job.
            limit: Maximum number of rows to return.
            health: Only jobs in this state.
            host: Only commands for workers with this label `host`.
            compact: Add the field `compact` to each job.
            workflow: Only workflows. If false, only the other jobs.
            summary: Add the field `health_counts`.
        """
        return AsyncPages(
            self._asks,
            "/api/v1/jobs",
            {
                "namespace": namespace,
                "enabled": enabled,
                "failing": failing,
                "tag": tag,
                "q": q,
                "sort": sort,
                "recent": recent,
                "limit": limit,
                "health": health,
                "host": host,
                "compact": compact,
                "workflow": workflow,
                "summary": summary,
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
        """Create a job. With `dry_run`, only validate it and show the result (200)."""
        result: types.EditedJob | types.Job = await self._asks(
            "POST", "/api/v1/jobs", {"dry_run": dry_run}, document=document, key=idempotency_key
        )
        return result

    async def read(self, ref: str) -> types.Job:
        """Show a job, given by ID or `namespace/name`."""
        result: types.Job = await self._asks("GET", f"/api/v1/jobs/{job_ref(ref)}")
        return result

    async def delete(
        self, ref: str, *, if_match: int | str | None = None, idempotency_key: str | None = None
    ) -> types.Job:
        """Delete a job and cancel its open runs. Its history is kept."""
        result: types.Job = await self._asks(
            "DELETE", f"/api/v1/jobs/{job_ref(ref)}", key=idempotency_key, if_match=if_match
        )
        return result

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
        """Replace a job. Fields that the document omits are reset to their defaults.

        With `dry_run`, the document is only validated. The response then has the current version
        number if nothing would change, the upcoming fire times in `next`, and the changes within
        the next 24 hours in `effect`.

        Args:
            comment: A comment to store with the new job version.
        """
        result: types.EditedJob = await self._asks(
            "PUT",
            f"/api/v1/jobs/{job_ref(ref)}",
            {"comment": comment, "dry_run": dry_run},
            document=document,
            key=idempotency_key,
            if_match=if_match,
        )
        return result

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
        """Update some fields of a job with a merge patch (RFC 7396). Null resets a field.

        `dry_run` works as it does for `PUT`.

        Args:
            comment: A comment to store with the new job version.
        """
        result: types.EditedJob = await self._asks(
            "PATCH",
            f"/api/v1/jobs/{job_ref(ref)}",
            {"comment": comment, "dry_run": dry_run},
            document=document,
            key=idempotency_key,
            if_match=if_match,
        )
        return result


class AsyncKeys(AsyncKind["types.KeyRequest", "types.KeyRequestPatch", "types.Key"]):
    """The methods of `client.keys`."""

    async def create(
        self,
        document: types.KeyRequest,
        *,
        comment: str | None = None,
        idempotency_key: str | None = None,
    ) -> types.KeySecret:
        """Create an API key. Its `secret` is returned only once.

        Users without `admin:users` can only create keys for themselves, which never have more
        permissions than they do. If another owner has the name, such a key is stored as
        `OWNER.NAME`.
        """
        result: types.KeySecret = await self._asks(
            "POST", "/api/v1/keys", {"comment": comment}, document=document, key=idempotency_key
        )
        return result

    async def rotate(
        self, name: str, *, overlap: str | None = None, idempotency_key: str | None = None
    ) -> types.KeySecret:
        """Rotate an API key's secret and return the new one once.

        The old secret remains valid for the `overlap` period.

        Args:
            overlap: How long the old secret remains valid. 0s revokes it immediately.
        """
        result: types.KeySecret = await self._asks(
            "POST", f"/api/v1/keys/{name}/-/rotate", {"overlap": overlap}, key=idempotency_key
        )
        return result


class AsyncModels(AsyncAsking):
    """The methods of `client.models`."""

    async def train(
        self, document: types.Training, *, idempotency_key: str | None = None
    ) -> types.PendingTraining:
        """Request immediate training of one job's models, or of all models.

        The leader trains them in the background, and the results appear in the model cards.
        """
        result: types.PendingTraining = await self._asks(
            "POST", "/api/v1/models/train", document=document, key=idempotency_key
        )
        return result

    def list(
        self,
        *,
        kind: str | None = None,
        verdict: str | None = None,
        job: str | None = None,
        limit: int | None = None,
    ) -> AsyncPages[types.ModelCard, types.Models]:
        """List the latest model card for each kind and job, most recently trained first.

        Args:
            kind: Only models of these kinds, separated by commas.
            verdict: Only models with these backtest verdicts, separated by commas.
            job: Only models of this job, given by ID or namespace/name.
            limit: Maximum number of rows to return.
        """
        return AsyncPages(
            self._asks,
            "/api/v1/models",
            {"kind": kind, "verdict": verdict, "job": job, "limit": limit},
            "models",
        )

    async def read(self, model_id: str) -> types.ModelDetail:
        """Show a model card with its parameters and the other versions of the model."""
        result: types.ModelDetail = await self._asks("GET", f"/api/v1/models/{model_id}")
        return result


class AsyncNamespaces(
    AsyncKind["types.NamespaceRequest", "types.NamespaceRequestPatch", "types.Namespace"]
):
    """The methods of `client.namespaces`."""

    async def usage(self) -> types.NamespacesUse:
        """Show each namespace's quota usage and its number of waiting runs."""
        result: types.NamespacesUse = await self._asks("GET", "/api/v1/namespaces/-/usage")
        return result


class AsyncNight(AsyncAsking):
    """The methods of `client.night`."""

    async def apply(
        self, document: types.NightMoves, *, idempotency_key: str | None = None
    ) -> types.BalanceDone:
        """Apply all of a plan's moves, or none. The response has the ID of their `batch`."""
        result: types.BalanceDone = await self._asks(
            "POST", "/api/v1/night/apply", document=document, key=idempotency_key
        )
        return result

    async def plan(
        self, document: types.NightRequest, *, idempotency_key: str | None = None
    ) -> types.PlannedNight:
        """Choose start times that lower the peak load, and replay recent nights with them."""
        result: types.PlannedNight = await self._asks(
            "POST", "/api/v1/night/plan", document=document, key=idempotency_key
        )
        return result

    async def undo(self, batch: str, *, idempotency_key: str | None = None) -> types.BalanceDone:
        """Give the jobs of an applied plan their former times, except for those rescheduled
        since.
        """
        result: types.BalanceDone = await self._asks(
            "POST", f"/api/v1/night/{batch}/undo", key=idempotency_key
        )
        return result

    async def list_plans(self) -> types.AppliedPlans:
        """List the applied plans that can still be undone, the latest first."""
        result: types.AppliedPlans = await self._asks("GET", "/api/v1/night")
        return result

    async def read(self, batch: str) -> types.NightOutcome:
        """Compare the real peak after a plan was applied with the predicted one."""
        result: types.NightOutcome = await self._asks("GET", f"/api/v1/night/{batch}")
        return result


class AsyncOwners(AsyncAsking):
    """The methods of `client.owners`."""

    async def transfer_ownership(
        self, document: types.TransferRequest, *, idempotency_key: str | None = None
    ) -> types.OwnedResources:
        """Transfer jobs and resources to a new owner, and resume any that are suspended.

        The new owner must have the permissions that they use.
        """
        result: types.OwnedResources = await self._asks(
            "POST", "/api/v1/owners/-/transfer", document=document, key=idempotency_key
        )
        return result

    async def list_owned_resources(
        self, *, owner: str | None = None, suspended: bool | None = None
    ) -> types.OwnedResources:
        """List the jobs and resources that act with their owner's permissions.

        Args:
            owner: Only jobs and resources of this owner.
            suspended: Only jobs and resources that are suspended.
        """
        result: types.OwnedResources = await self._asks(
            "GET", "/api/v1/owners", {"owner": owner, "suspended": suspended}
        )
        return result


class AsyncPauses(AsyncAsking):
    """The methods of `client.pauses`."""

    async def list(self, *, past: bool | None = None) -> types.Pauses:
        """List active and planned pauses, newest first.

        Set `past` to include pauses that have ended.
        """
        result: types.Pauses = await self._asks("GET", "/api/v1/pauses", {"past": past})
        return result

    async def create(
        self, document: types.PauseRequest, *, idempotency_key: str | None = None
    ) -> types.Pause:
        """Pause one job, all jobs with a tag, a namespace, or every job.

        The pause starts now or at a later time.
        """
        result: types.Pause = await self._asks(
            "POST", "/api/v1/pauses", document=document, key=idempotency_key
        )
        return result

    async def end(self, identity: str, *, idempotency_key: str | None = None) -> types.Pause:
        """End a pause, or cancel it if it has not started yet.

        The response shows the pause as it was before this request.
        """
        result: types.Pause = await self._asks(
            "DELETE", f"/api/v1/pauses/{identity}", key=idempotency_key
        )
        return result


class AsyncPlugins(AsyncKind["types.PluginRequest", "types.PluginRequestPatch", "types.Plugin"]):
    """The methods of `client.plugins`."""

    async def upload_module(
        self, document: bytes | str, *, idempotency_key: str | None = None
    ) -> types.PluginModule:
        """Upload a WebAssembly module to the nodes, so that a plugin can use it by SHA-256.

        Uploading the same bytes again is safe. A 503 response can also mean that the module is
        still being compiled.
        """
        result: types.PluginModule = await self._asks(
            "POST",
            "/api/v1/plugins/-/modules",
            document=document.encode() if isinstance(document, str) else document,
            key=idempotency_key,
        )
        return result

    async def list_states(self) -> types.PluginStates:
        """Show the status of each plugin on all nodes, and how much time it takes."""
        result: types.PluginStates = await self._asks("GET", "/api/v1/plugins/-/status")
        return result


class AsyncPolicies(AsyncKind["types.PolicyRequest", "types.PolicyRequestPatch", "types.Policy"]):
    """The methods of `client.policies`."""

    async def list_library(self) -> types.PolicyLibrary:
        """List the policies bundled with Chronos, as documents that are ready to save."""
        result: types.PolicyLibrary = await self._asks("GET", "/api/v1/policies/-/library")
        return result

    async def preview(
        self, document: types.PolicyRequest, *, idempotency_key: str | None = None
    ) -> types.PolicyPreview:
        """Preview a policy's effect on existing jobs or resources, without saving it.

        The response also points out rules that look mistaken. At most 50,000 jobs are checked.
        """
        result: types.PolicyPreview = await self._asks(
            "POST", "/api/v1/policies/-/preview", document=document, key=idempotency_key
        )
        return result


class AsyncQueries(AsyncAsking):
    """The methods of `client.queries`."""

    async def list_versions(self, ref: str) -> types.ResourceVersions:
        """List the versions of a resource since it was last created, newest first. This also
        works for a deleted resource.
        """
        result: types.ResourceVersions = await self._asks(
            "GET", f"/api/v1/queries/{ref}/-/versions"
        )
        return result

    async def roll_back(
        self, ref: str, number: int, *, idempotency_key: str | None = None
    ) -> types.RolledBackResource:
        """Restore an earlier version of a resource as its newest version. Secrets keep their
        current values.
        """
        result: types.RolledBackResource = await self._asks(
            "POST", f"/api/v1/queries/{ref}/-/rollback/{number}", key=idempotency_key
        )
        return result

    async def read_version(self, ref: str, number: int) -> types.ResourceVersion:
        """Show an earlier version of a resource, with its secrets redacted."""
        result: types.ResourceVersion = await self._asks(
            "GET", f"/api/v1/queries/{ref}/-/versions/{number}"
        )
        return result

    async def run(
        self, name: str, document: types.QueryRun, *, idempotency_key: str | None = None
    ) -> types.SqlRows:
        """Run a saved query.

        The `Accept` header selects the format of the rows, as it does for ad hoc SQL.
        """
        result: types.SqlRows = await self._asks(
            "POST", f"/api/v1/queries/{name}/run", document=document, key=idempotency_key
        )
        return result

    async def list(self, *, q: str | None = None, namespace: str | None = None) -> types.Queries:
        """List saved queries, with user-defined queries before the built-in ones.

        Args:
            q: Only queries whose name, title or description contains all of these words.
            namespace: Only user-defined queries in this namespace.
        """
        result: types.Queries = await self._asks(
            "GET", "/api/v1/queries", {"q": q, "namespace": namespace}
        )
        return result

    async def create(
        self,
        document: types.QueryRequest,
        *,
        comment: str | None = None,
        idempotency_key: str | None = None,
    ) -> types.Query:
        """Save a new query.

        Args:
            comment: A comment to store with the new job version.
        """
        result: types.Query = await self._asks(
            "POST", "/api/v1/queries", {"comment": comment}, document=document, key=idempotency_key
        )
        return result

    async def read(self, name: str) -> types.Query:
        """Show a saved query, given as `namespace/name`.

        A name alone means the built-in query, or else the oldest one of that name.
        """
        result: types.Query = await self._asks("GET", f"/api/v1/queries/{name}")
        return result

    async def update(
        self,
        name: str,
        document: types.QueryRequest,
        *,
        comment: str | None = None,
        if_match: int | str | None = None,
        idempotency_key: str | None = None,
    ) -> types.Query:
        """Replace a saved query.

        To detect concurrent edits, send the version that you read in the `If-Match` header or,
        failing that, as `version` in the body.

        Args:
            comment: A comment to store with the new job version.
        """
        result: types.Query = await self._asks(
            "PUT",
            f"/api/v1/queries/{name}",
            {"comment": comment},
            document=document,
            key=idempotency_key,
            if_match=if_match,
        )
        return result

    async def patch(
        self,
        name: str,
        document: types.QueryRequestPatch,
        *,
        comment: str | None = None,
        if_match: int | str | None = None,
        idempotency_key: str | None = None,
    ) -> types.Query:
        """Update some fields of a saved query with a JSON merge patch (RFC 7396).

        Args:
            comment: A comment to store with the new job version.
        """
        result: types.Query = await self._asks(
            "PATCH",
            f"/api/v1/queries/{name}",
            {"comment": comment},
            document=document,
            key=idempotency_key,
            if_match=if_match,
        )
        return result

    async def delete(
        self,
        name: str,
        *,
        comment: str | None = None,
        if_match: int | str | None = None,
        idempotency_key: str | None = None,
    ) -> types.QueryDeleted:
        """Delete a saved query.

        Args:
            comment: A comment to store with the new job version.
        """
        result: types.QueryDeleted = await self._asks(
            "DELETE",
            f"/api/v1/queries/{name}",
            {"comment": comment},
            key=idempotency_key,
            if_match=if_match,
        )
        return result


class AsyncRedrives(AsyncAsking):
    """The methods of `client.redrives`."""

    async def start(
        self,
        document: types.RedriveRequest,
        *,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.Redrive:
        """Start a redrive, which reruns dead letters at a limited rate per minute.

        With `dry_run`, only report how many runs there are and how long they would take.
        """
        result: types.Redrive = await self._asks(
            "POST", "/api/v1/redrives", {"dry_run": dry_run}, document=document, key=idempotency_key
        )
        return result

    async def list(self) -> types.Redrives:
        """List redrives, newest first."""
        result: types.Redrives = await self._asks("GET", "/api/v1/redrives")
        return result

    async def cancel(self, identity: str, *, idempotency_key: str | None = None) -> types.Redrive:
        """Cancel a redrive. No more runs are started, and runs in progress continue."""
        result: types.Redrive = await self._asks(
            "DELETE", f"/api/v1/redrives/{identity}", key=idempotency_key
        )
        return result


class AsyncRegions(AsyncKind["types.RegionRequest", "types.RegionRequestPatch", "types.Region"]):
    """The methods of `client.regions`."""

    async def conflicts(
        self, *, limit: int | None = None, offset: int | None = None
    ) -> types.RegionConflicts:
        """List conflicts between concurrent edits in different regions, with their outcomes."""
        result: types.RegionConflicts = await self._asks(
            "GET", "/api/v1/regions/-/conflicts", {"limit": limit, "offset": offset}
        )
        return result

    async def decide_conflict(
        self, document: types.Decision, *, idempotency_key: str | None = None
    ) -> types.DecidedConflict:
        """Resolve an edit conflict in all regions.

        Either keep the current document (`present`) or apply the edit that was overruled (`edit`).
        """
        result: types.DecidedConflict = await self._asks(
            "POST", "/api/v1/regions/-/conflicts", document=document, key=idempotency_key
        )
        return result

    async def shared_documents(
        self, document: types.SharedDocumentsRequest, *, idempotency_key: str | None = None
    ) -> types.SharedDocuments:
        """Return shared documents that another region is missing.

        The response may omit some; the calling region then requests those again.
        """
        result: types.SharedDocuments = await self._asks(
            "POST", "/api/v1/regions/-/documents", document=document, key=idempotency_key
        )
        return result

    async def edits(self, *, after: int | None = None) -> types.RegionEdits:
        """List the edits made in this region or received from others, for replication.

        Args:
            after: Cursor: the `upto` value of the previous response.
        """
        result: types.RegionEdits = await self._asks(
            "GET", "/api/v1/regions/-/edits", {"after": after}
        )
        return result

    async def placed_jobs(
        self,
        *,
        job: str | None = None,
        q: str | None = None,
        region: str | None = None,
        owner: str | None = None,
        namespace: str | None = None,
        limit: int | None = None,
        offset: int | None = None,
    ) -> types.PlacedJobs:
        """List the region in which each job runs, and the reason for that placement.

        Args:
            job: Only this job, by ID or namespace/name.
            q: Only jobs whose namespace/name contains this text.
            region: Only jobs that run in this region. Use `-` for jobs that run in no region.
            owner: Only jobs owned by this region, wherever they currently run.
            namespace: Only jobs in this namespace.
        """
        result: types.PlacedJobs = await self._asks(
            "GET",
            "/api/v1/regions/-/jobs",
            {
                "job": job,
                "q": q,
                "region": region,
                "owner": owner,
                "namespace": namespace,
                "limit": limit,
                "offset": offset,
            },
        )
        return result

    async def states(self) -> types.RegionStates:
        """Show the status of each region and the number of jobs that it runs."""
        result: types.RegionStates = await self._asks("GET", "/api/v1/regions/-/status")
        return result


class AsyncRepairs(AsyncAsking):
    """The methods of `client.repairs`."""

    async def start(
        self,
        document: types.RepairRequest,
        *,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.RepairDetail:
        """Repair work in the order of its dependencies, or mark it as done or as wrong.

        With `dry_run`, or if there is nothing to repair, the response only has the plan.
        """
        result: types.RepairDetail = await self._asks(
            "POST", "/api/v1/repairs", {"dry_run": dry_run}, document=document, key=idempotency_key
        )
        return result

    async def list(self) -> types.RepairList:
        """List the running and recent repairs, newest first."""
        result: types.RepairList = await self._asks("GET", "/api/v1/repairs")
        return result

    async def read(self, identity: str) -> types.RepairDetail:
        """Show the progress of a repair."""
        result: types.RepairDetail = await self._asks("GET", f"/api/v1/repairs/{identity}")
        return result

    async def cancel(
        self, identity: str, *, idempotency_key: str | None = None
    ) -> types.RepairDetail:
        """Cancel a repair. No more runs are started, and runs in progress continue."""
        result: types.RepairDetail = await self._asks(
            "DELETE", f"/api/v1/repairs/{identity}", key=idempotency_key
        )
        return result


class AsyncReports(AsyncAsking):
    """The methods of `client.reports`."""

    async def list_written(
        self,
        *,
        job: str | None = None,
        namespace: str | None = None,
        limit: int | None = None,
        offset: int | None = None,
    ) -> types.WrittenReports:
        """List the reports generated by scheduled report jobs, newest first.

        Args:
            job: Only reports generated by this job.
            namespace: Only reports generated by jobs in this namespace.
            limit: Maximum number of rows to return.
            offset: Number of rows to skip. Prefer `cursor`, which is not affected by added or
                deleted rows.
        """
        result: types.WrittenReports = await self._asks(
            "GET",
            "/api/v1/reports/written",
            {"job": job, "namespace": namespace, "limit": limit, "offset": offset},
        )
        return result

    async def list(self) -> types.ReportKinds:
        """List the available report types, output formats and parameters."""
        result: types.ReportKinds = await self._asks("GET", "/api/v1/reports")
        return result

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
        period: str | None = None,
    ) -> types.ReportDocument:
        """Generate a report from this node's run history, which lags by a few seconds at most.

        `kind` is a built-in report or query, or a user's report or saved query as
        `namespace/name`.

        Args:
            format: Output format: one of the `formats` that GET /api/v1/reports lists.
            from_: Start of the report period (RFC 3339). Defaults to seven days before `to`.
            to: End of the report period (RFC 3339). Defaults to now, or to midnight for weekly as
                html, pdf or xlsx.
            zone: IANA time zone in which days and hours are counted. Defaults to UTC.
            tag: Only runs with this tag, as `key:value` or `key`. If repeated, all tags must
                match.
            job: Only runs of this job, given by ID or as `namespace/name`.
            slo: Target fraction of successful runs, above 0 and below 1. Defaults to 0.99.
            table: For csv and parquet, the single table to return. By default, all tables are
                returned in a zip file.
            period: A calendar period instead of `from` and `to`: previous-week, previous-month,
                previous-quarter, previous-year.
        """
        result: types.ReportDocument = await self._asks(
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
                "period": period,
            },
        )
        return result


class AsyncRepositories(
    AsyncKind["types.RepositoryRequest", "types.RepositoryRequestPatch", "types.Repository"]
):
    """The methods of `client.repositories`."""

    async def preview(
        self, document: types.UnsavedRepository, *, idempotency_key: str | None = None
    ) -> types.RepositoryPlan:
        """Connect to a repository and show what syncing it would change, without saving it."""
        result: types.RepositoryPlan = await self._asks(
            "POST", "/api/v1/repositories/-/preview", document=document, key=idempotency_key
        )
        return result

    async def list_states(self) -> types.RepositoryStates:
        """Show the sync status of all Git repositories."""
        result: types.RepositoryStates = await self._asks("GET", "/api/v1/repositories/-/status")
        return result

    async def plan(self, ref: str, *, branch: str | None = None) -> types.RepositoryPlan:
        """Show what syncing a repository's latest commit would change, without applying it.

        Args:
            branch: Branch to plan as if it were merged, or a ref such as refs/pull/7/head.
        """
        result: types.RepositoryPlan = await self._asks(
            "GET", f"/api/v1/repositories/{ref}/-/plan", {"branch": branch}
        )
        return result

    async def promote_branch(
        self, ref: str, document: types.Promote, *, idempotency_key: str | None = None
    ) -> types.Promotion:
        """Promote another branch into the repository's branch, by pull request or direct merge."""
        result: types.Promotion = await self._asks(
            "POST", f"/api/v1/repositories/{ref}/-/promote", document=document, key=idempotency_key
        )
        return result

    async def status(self, ref: str) -> types.RepositoryStatus:
        """Show the sync status of a Git repository."""
        result: types.RepositoryStatus = await self._asks(
            "GET", f"/api/v1/repositories/{ref}/-/status"
        )
        return result

    async def sync(
        self, ref: str, document: types.Sync, *, idempotency_key: str | None = None
    ) -> types.RepositoryStatus:
        """Sync a Git repository now, and carry out the deletions that a user has confirmed."""
        result: types.RepositoryStatus = await self._asks(
            "POST", f"/api/v1/repositories/{ref}/-/sync", document=document, key=idempotency_key
        )
        return result


class AsyncRetention(AsyncAsking):
    """The methods of `client.retention`."""

    async def prune_history(self, *, idempotency_key: str | None = None) -> types.HistoryPruned:
        """Apply the retention policy on all nodes now, and shrink their history files."""
        result: types.HistoryPruned = await self._asks(
            "POST", "/api/v1/retention/prune", key=idempotency_key
        )
        return result

    async def delete_import(
        self,
        label: str,
        *,
        namespace: str | None = None,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.ImportDeleted:
        """Delete the runs that were imported under a label, on all nodes and in cold storage.

        This needs `admin:cluster`, or the role `namespace:admin` in `namespace`, which defaults to
        your only namespace, or else to all. Runs on legal hold are deleted when their hold is.

        Args:
            dry_run: Only count the runs.
        """
        result: types.ImportDeleted = await self._asks(
            "DELETE",
            f"/api/v1/retention/imports/{label}",
            {"namespace": namespace, "dry_run": dry_run},
            key=idempotency_key,
        )
        return result


class AsyncRules(AsyncKind["types.RuleRequest", "types.RuleRequestPatch", "types.Rule"]):
    """The methods of `client.rules`."""

    async def list_recipients(self, *, job: str | None = None) -> types.Recipients:
        """List the channels that alert rules notify when a job fails.

        An on-call schedule counts as the channel that is on call now. Quiet hours and escalations
        are not considered.

        Args:
            job: The job, by ID or as namespace/name.
        """
        result: types.Recipients = await self._asks(
            "GET", "/api/v1/rules/-/recipients", {"job": job}
        )
        return result


class AsyncScalers(AsyncKind["types.ScalerRequest", "types.ScalerRequestPatch", "types.Scaler"]):
    """The methods of `client.scalers`."""

    async def list_states(self) -> types.ScalerStates:
        """Show the status of all autoscalers."""
        result: types.ScalerStates = await self._asks("GET", "/api/v1/scalers/-/status")
        return result

    async def status(self, ref: str) -> types.ScalerStatus:
        """Show the number of workers that an autoscaler requests."""
        result: types.ScalerStatus = await self._asks("GET", f"/api/v1/scalers/{ref}/-/status")
        return result


class AsyncSecrets(AsyncKind["types.SecretRequest", "types.SecretRequestPatch", "types.Secret"]):
    """The methods of `client.secrets`."""

    async def move(
        self,
        document: types.JobsToMove,
        *,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.MovedSecretList:
        """Move inline secrets from jobs to the secret store, replacing them with references."""
        result: types.MovedSecretList = await self._asks(
            "POST",
            "/api/v1/secrets/-/move",
            {"dry_run": dry_run},
            document=document,
            key=idempotency_key,
        )
        return result

    async def rotate_encryption_key(
        self, *, idempotency_key: str | None = None
    ) -> types.EncryptionKeyRotation:
        """Encrypt all secrets and passwords with a new key, and retire the old one.

        Login sessions, acknowledgement links and callback tokens become invalid.
        """
        result: types.EncryptionKeyRotation = await self._asks(
            "POST", "/api/v1/secrets/-/rotate-key", key=idempotency_key
        )
        return result


class AsyncSemaphores(
    AsyncKind["types.SemaphoreRequest", "types.SemaphoreRequestPatch", "types.Semaphore"]
):
    """The methods of `client.semaphores`."""

    async def usage(self) -> types.SemaphoresUse:
        """Show which runs hold a permit of each semaphore, and which are waiting for one."""
        result: types.SemaphoresUse = await self._asks("GET", "/api/v1/semaphores/-/usage")
        return result


class AsyncSql(AsyncAsking):
    """The methods of `client.sql`."""

    async def draw(
        self, document: types.SqlChartRequest, *, idempotency_key: str | None = None
    ) -> types.SqlCharts:
        """Run one read-only SQL statement, and return the points of a chart of its whole
        result.

        More than 10,000 rows are summarized, and each chart's `note` says how.
        """
        result: types.SqlCharts = await self._asks(
            "POST", "/api/v1/sql/chart", document=document, key=idempotency_key
        )
        return result

    async def list_running(self) -> types.SqlRunning:
        """List the SQL queries that are running on this node, oldest first."""
        result: types.SqlRunning = await self._asks("GET", "/api/v1/sql/running")
        return result

    async def describe_tables(self, *, facts: bool | None = None) -> types.SqlSchema:
        """Describe the stable tables and columns that SQL queries can use.

        Args:
            facts: Also return each table's row count, time range and sample values.
        """
        result: types.SqlSchema = await self._asks("GET", "/api/v1/sql/schema", {"facts": facts})
        return result

    async def run(
        self, document: types.SqlRequest, *, idempotency_key: str | None = None
    ) -> types.SqlRows:
        """Run one read-only SQL statement, or show its query plan.

        The `Accept` header selects the result format: JSON, `text/csv`,
        `application/vnd.apache.arrow.stream` or `application/vnd.apache.parquet`. Queries read an
        export of the history. `as_of`, or the `X-Chronos-As-Of` header, gives the time of that
        export.

        Without a `limit`, CSV, Arrow and Parquet are streamed and have all rows. If the query
        fails midway, the connection is closed before the response is complete.
        """
        result: types.SqlRows = await self._asks(
            "POST", "/api/v1/sql", document=document, key=idempotency_key
        )
        return result

    async def cancel(
        self, query_id: str, *, idempotency_key: str | None = None
    ) -> types.SqlCancelled:
        """Cancel a running SQL query by killing its process.

        Send this request to the node that is running the query.
        """
        result: types.SqlCancelled = await self._asks(
            "DELETE", f"/api/v1/sql/{query_id}", key=idempotency_key
        )
        return result


class AsyncSubscriptions(
    AsyncKind["types.SubscriptionRequest", "types.SubscriptionRequestPatch", "types.Subscription"]
):
    """The methods of `client.subscriptions`."""

    async def list_states(self) -> types.SubscriptionStates:
        """Show the delivery status of all event subscriptions."""
        result: types.SubscriptionStates = await self._asks("GET", "/api/v1/subscriptions/-/status")
        return result

    async def resend_events(
        self, ref: str, document: types.Resend, *, idempotency_key: str | None = None
    ) -> types.SubscriptionStatus:
        """Redeliver a subscription's events: all since a given time, or only the failed ones."""
        result: types.SubscriptionStatus = await self._asks(
            "POST", f"/api/v1/subscriptions/{ref}/-/resend", document=document, key=idempotency_key
        )
        return result

    async def status(self, ref: str, *, limit: int | None = None) -> types.SubscriptionStatus:
        """Show a subscription's delivery status and the events that could not be delivered.

        Args:
            limit: Maximum number of rows to return.
        """
        result: types.SubscriptionStatus = await self._asks(
            "GET", f"/api/v1/subscriptions/{ref}/-/status", {"limit": limit}
        )
        return result


class AsyncTargets(AsyncKind["types.TargetRequest", "types.TargetRequestPatch", "types.Target"]):
    """The methods of `client.targets`."""

    async def usage(
        self, *, target: str | None = None, namespace: str | None = None
    ) -> types.TargetsUse:
        """Show the health and number of waiting runs of each recently called target.

        Args:
            target: Show only this target, with all of the jobs that call it.
            namespace: Show only the targets that a job in this namespace calls.
        """
        result: types.TargetsUse = await self._asks(
            "GET", "/api/v1/targets/-/usage", {"target": target, "namespace": namespace}
        )
        return result

    async def switch(
        self,
        action: Literal["open", "close"],
        document: types.SwitchRequest,
        *,
        idempotency_key: str | None = None,
    ) -> types.Switched:
        """Open or close a target's circuit breaker manually, for a limited time.

        While it is open, runs for the target wait. While it is closed, all runs are sent even if
        they fail.
        """
        result: types.Switched = await self._asks(
            "POST", f"/api/v1/targets/-/{action}", document=document, key=idempotency_key
        )
        return result


class AsyncTemplates(AsyncAsking):
    """The methods of `client.templates`."""

    async def list_instances(
        self, *, template: str | None = None, namespace: str | None = None
    ) -> types.TemplateInstances:
        """List the jobs created from templates, and whether each can be upgraded.

        Args:
            template: Only jobs from this template, given as `category/name`.
        """
        result: types.TemplateInstances = await self._asks(
            "GET", "/api/v1/templates/instances", {"template": template, "namespace": namespace}
        )
        return result

    async def check(
        self,
        category: str,
        name: str,
        document: types.TemplateRequest,
        *,
        namespace: str | None = None,
        wait: str | timedelta | None = None,
        idempotency_key: str | None = None,
    ) -> types.TemplateCheck:
        """Test a template's requirements on the machine that would run its job.

        The check runs as a temporary job, and needs the permissions to create and run that job.
        The status is 409 if the template has no check, or if no machine can run it.

        Args:
            namespace: Namespace whose custom templates to use. They take precedence over built-in
                templates.
            wait: The check's timeout, at most 10m.
        """
        result: types.TemplateCheck = await self._asks(
            "POST",
            f"/api/v1/templates/{category}/{name}/check",
            {"namespace": namespace, "wait": wait},
            document=document,
            key=idempotency_key,
        )
        return result

    async def install(
        self,
        category: str,
        name: str,
        document: types.TemplateRequest,
        *,
        namespace: str | None = None,
        idempotency_key: str | None = None,
    ) -> types.Job:
        """Create a job from a template and the given values.

        The job's tags record which template it came from.

        Args:
            namespace: Namespace whose custom templates to use. They take precedence over built-in
                templates.
        """
        result: types.Job = await self._asks(
            "POST",
            f"/api/v1/templates/{category}/{name}/install",
            {"namespace": namespace},
            document=document,
            key=idempotency_key,
        )
        return result

    async def preview(
        self,
        category: str,
        name: str,
        document: types.TemplateRequest,
        *,
        namespace: str | None = None,
        idempotency_key: str | None = None,
    ) -> types.TemplatePreview:
        """Preview the job that a template would create from the given values.

        The response includes the job's next fire times. Nothing is created.

        Args:
            namespace: Namespace whose custom templates to use. They take precedence over built-in
                templates.
        """
        result: types.TemplatePreview = await self._asks(
            "POST",
            f"/api/v1/templates/{category}/{name}/preview",
            {"namespace": namespace},
            document=document,
            key=idempotency_key,
        )
        return result

    async def list(
        self,
        *,
        q: str | None = None,
        category: str | None = None,
        tag: str | None = None,
        namespace: str | None = None,
    ) -> types.Templates:
        """List all templates, or those that one namespace can use.

        Args:
            q: Words to search for in the template's name, title, tags or description.
            namespace: Namespace whose custom templates to use. They take precedence over built-in
                templates.
        """
        result: types.Templates = await self._asks(
            "GET",
            "/api/v1/templates",
            {"q": q, "category": category, "tag": tag, "namespace": namespace},
        )
        return result

    async def publish(
        self,
        document: types.TemplateDocument,
        *,
        namespace: str | None = None,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.TemplateDetail:
        """Publish a custom template, or a new version of one, in a namespace.

        The body is YAML or JSON. With `dry_run`, the template is only validated and the status is
        200.

        Args:
            namespace: Namespace whose custom templates to use. They take precedence over built-in
                templates.
        """
        result: types.TemplateDetail = await self._asks(
            "POST",
            "/api/v1/templates",
            {"namespace": namespace, "dry_run": dry_run},
            document=document,
            key=idempotency_key,
        )
        return result

    async def read(
        self, category: str, name: str, *, namespace: str | None = None, version: str | None = None
    ) -> types.TemplateDetail:
        """Show a template with its variables, its job definition and its earlier versions.

        Args:
            namespace: Namespace whose custom templates to use. They take precedence over built-in
                templates.
            version: Version of the template. Defaults to the newest.
        """
        result: types.TemplateDetail = await self._asks(
            "GET",
            f"/api/v1/templates/{category}/{name}",
            {"namespace": namespace, "version": version},
        )
        return result

    async def withdraw(
        self,
        category: str,
        name: str,
        *,
        namespace: str | None = None,
        version: str | None = None,
        idempotency_key: str | None = None,
    ) -> types.TemplateWithdrawn:
        """Withdraw a custom template, or one version of it.

        Jobs that were created from the template are not affected.

        Args:
            version: The version to withdraw. By default, all versions are withdrawn.
        """
        result: types.TemplateWithdrawn = await self._asks(
            "DELETE",
            f"/api/v1/templates/{category}/{name}",
            {"namespace": namespace, "version": version},
            key=idempotency_key,
        )
        return result


class AsyncTriggers(
    AsyncKind["types.TriggerRequest", "types.TriggerRequestPatch", "types.Trigger"]
):
    """The methods of `client.triggers`."""

    async def list_event_log(
        self, *, namespace: str | None = None, limit: int | None = None
    ) -> types.EventLog:
        """List the latest events of all triggers that the caller may read.

        An event is listed once for each trigger that accepted or ignored it.

        Args:
            namespace: Only the events of triggers in this namespace.
            limit: Maximum number of rows to return.
        """
        result: types.EventLog = await self._asks(
            "GET", "/api/v1/triggers/-/events", {"namespace": namespace, "limit": limit}
        )
        return result

    async def list_sources(self) -> types.TriggerSources:
        """Show the status of the servers that triggers read, and which triggers have gone
        silent.
        """
        result: types.TriggerSources = await self._asks("GET", "/api/v1/triggers/-/sources")
        return result

    async def list_events(self, ref: str, *, limit: int | None = None) -> types.TriggerEvents:
        """List the latest events that a trigger accepted or ignored.

        At most one ignored event per second is recorded.

        Args:
            limit: Maximum number of rows to return.
        """
        result: types.TriggerEvents = await self._asks(
            "GET", f"/api/v1/triggers/{ref}/-/events", {"limit": limit}
        )
        return result


class AsyncUsers(AsyncKind["types.UserRequest", "types.UserRequestPatch", "types.User"]):
    """The methods of `client.users`."""

    async def set_password(
        self, name: str, document: types.NewPassword, *, idempotency_key: str | None = None
    ) -> types.LoggedIn:
        """Set a user's password, which ends all of that user's sessions.

        Users who change their own password must send the old one, and receive a new session.
        """
        result: types.LoggedIn = await self._asks(
            "PUT", f"/api/v1/users/{name}/-/password", document=document, key=idempotency_key
        )
        return result


class AsyncVaults(AsyncKind["types.VaultRequest", "types.VaultRequestPatch", "types.Vault"]):
    """The methods of `client.vaults`."""

    async def test(self, *, name: str | None = None) -> types.VaultTestResults:
        """Test that this node can log in to one vault, or to all vaults in parallel.

        No secrets are read.
        """
        result: types.VaultTestResults = await self._asks(
            "GET", "/api/v1/vaults/-/answers", {"name": name}
        )
        return result


class AsyncWork(AsyncAsking):
    """The methods of `client.work`."""

    async def read_grid(
        self,
        *,
        q: str | None = None,
        job_id: Sequence[str] | None = None,
        tag: Sequence[str] | None = None,
        target: str | None = None,
        namespace: str | None = None,
        days: int | None = None,
        through: str | None = None,
        unfinished: bool | None = None,
        limit: int | None = None,
    ) -> types.WorkGrid:
        """Count the work of jobs by state, for each date that the work has.

        Args:
            q: A job's namespace/name, or a part of it. Includes its chain.
            job_id: Only the chains of these jobs, in this order.
            tag: Only jobs with all of these tags.
            target: Only jobs with this host:port or connection.
            days: The number of days.
            through: The last day. Default: the latest date in any job's zone.
            unfinished: Only chains with outstanding, open or queued work.
            limit: The most jobs.
        """
        result: types.WorkGrid = await self._asks(
            "GET",
            "/api/v1/work/grid",
            {
                "q": q,
                "job_id": job_id,
                "tag": tag,
                "target": target,
                "namespace": namespace,
                "days": days,
                "through": through,
                "unfinished": unfinished,
                "limit": limit,
            },
        )
        return result

    async def list(
        self,
        *,
        job: Sequence[str] | None = None,
        tag: Sequence[str] | None = None,
        namespace: str | None = None,
        since: str | None = None,
        until: str | None = None,
        outstanding: bool | None = None,
        incident: str | None = None,
        limit: int | None = None,
    ) -> types.WorkList:
        """List fire times, manual starts and events with their outcomes, newest first.

        Args:
            job: Only these jobs, by ID or name.
            tag: Also the jobs with these tags.
            since: A duration before now, a time, or the first work's date.
            until: The exclusive end. Default: now.
            outstanding: Only failed, missed and out-of-date work, until it is repaired.
            incident: Only this incident's jobs. Its start replaces the period.
            limit: Maximum number of rows to return.
        """
        result: types.WorkList = await self._asks(
            "GET",
            "/api/v1/work",
            {
                "job": job,
                "tag": tag,
                "namespace": namespace,
                "since": since,
                "until": until,
                "outstanding": outstanding,
                "incident": incident,
                "limit": limit,
            },
        )
        return result


class AsyncWorkflows(AsyncAsking):
    """The methods of `client.workflows`."""

    async def approve_step(
        self,
        ref: str,
        run: str,
        node: str,
        document: types.StepDecision | None = None,
        *,
        idempotency_key: str | None = None,
    ) -> types.WorkflowRun:
        """Approve a workflow step that is waiting for approval, so that the run continues."""
        result: types.WorkflowRun = await self._asks(
            "POST",
            f"/api/v1/workflows/{job_ref(ref)}/runs/{run}/nodes/{node}/approve",
            document=document,
            key=idempotency_key,
        )
        return result

    async def mark_step_done(
        self,
        ref: str,
        run: str,
        node: str,
        document: types.StepDone,
        *,
        idempotency_key: str | None = None,
    ) -> types.WorkflowRun:
        """Mark a workflow step as done, and continue the run.

        A running step is cancelled. A finished run is resumed, and the response is the new run.
        """
        result: types.WorkflowRun = await self._asks(
            "POST",
            f"/api/v1/workflows/{job_ref(ref)}/runs/{run}/nodes/{node}/mark-done",
            document=document,
            key=idempotency_key,
        )
        return result

    async def reject_step(
        self,
        ref: str,
        run: str,
        node: str,
        document: types.StepDecision | None = None,
        *,
        idempotency_key: str | None = None,
    ) -> types.WorkflowRun:
        """Reject a workflow step that is waiting for approval, which makes the step fail."""
        result: types.WorkflowRun = await self._asks(
            "POST",
            f"/api/v1/workflows/{job_ref(ref)}/runs/{run}/nodes/{node}/reject",
            document=document,
            key=idempotency_key,
        )
        return result

    async def skip_step(
        self,
        ref: str,
        run: str,
        node: str,
        document: types.StepSkip,
        *,
        idempotency_key: str | None = None,
    ) -> types.WorkflowRun:
        """Skip a workflow step, and continue the run with the steps after it.

        A running step is cancelled. A finished run is resumed, and the response is the new run.
        """
        result: types.WorkflowRun = await self._asks(
            "POST",
            f"/api/v1/workflows/{job_ref(ref)}/runs/{run}/nodes/{node}/skip",
            document=document,
            key=idempotency_key,
        )
        return result

    async def cancel_run(
        self, ref: str, run: str, *, idempotency_key: str | None = None
    ) -> types.WorkflowRun:
        """Cancel a workflow run and its steps.

        If the workflow has a `cleanup_timeout`, the run stays open until its cleanup steps have
        ended. Cancelling the run a second time also stops the cleanup steps.
        """
        result: types.WorkflowRun = await self._asks(
            "POST", f"/api/v1/workflows/{job_ref(ref)}/runs/{run}/cancel", key=idempotency_key
        )
        return result

    async def restart_run(
        self,
        ref: str,
        run: str,
        document: types.Restart | None = None,
        *,
        idempotency_key: str | None = None,
    ) -> types.WorkflowRun:
        """Resume a finished workflow run as a new run of the workflow's current version.

        Steps and fan-out entries that succeeded are reused, also inside sub-workflows, unless they
        were undone, have changed, are listed in `from`, or follow a step that is repeated.
        Resuming the same run a second time requires `force`.
        """
        result: types.WorkflowRun = await self._asks(
            "POST",
            f"/api/v1/workflows/{job_ref(ref)}/runs/{run}/restart",
            document=document,
            key=idempotency_key,
        )
        return result

    async def preview_resume(
        self,
        ref: str,
        run: str,
        document: types.Restart | None = None,
        *,
        idempotency_key: str | None = None,
    ) -> types.ResumePreview:
        """List the steps that resuming a workflow run would run or reuse. Nothing is started."""
        result: types.ResumePreview = await self._asks(
            "POST",
            f"/api/v1/workflows/{job_ref(ref)}/runs/{run}/resume-preview",
            document=document,
            key=idempotency_key,
        )
        return result

    async def plan(
        self,
        document: types.WorkflowDocument,
        *,
        begins: str | None = None,
        by: str | None = None,
        idempotency_key: str | None = None,
    ) -> types.WorkflowPlan:
        """Predict a workflow's step times, its critical path and how to meet a deadline.

        Nothing is run. Step durations are the typical durations in the saved workflow of the same
        name.

        Args:
            begins: Start of the run (RFC 3339). Defaults to the next fire time, or now.
            by: Deadline for the run: an RFC 3339 time, or a time such as 06:00 in the workflow's
                time zone.
        """
        result: types.WorkflowPlan = await self._asks(
            "POST",
            "/api/v1/workflows/plan",
            {"begins": begins, "by": by},
            document=document,
            key=idempotency_key,
        )
        return result

    def list_runs(
        self,
        ref: str,
        *,
        status: Sequence[str] | None = None,
        limit: int | None = None,
        steps: bool | None = None,
    ) -> AsyncPages[types.WorkflowRun, types.WorkflowRuns]:
        """List the runs of a workflow, newest first.

        Args:
            limit: Maximum number of rows to return.
            steps: Include `node_states`, without outputs, attempts and workers. After 50,000 steps
                and fan-out entries, the remaining runs are listed without it.
        """
        return AsyncPages(
            self._asks,
            f"/api/v1/workflows/{job_ref(ref)}/runs",
            {"status": status, "limit": limit, "steps": steps},
            "runs",
        )

    async def trigger(
        self,
        ref: str,
        document: types.RunInputs | None = None,
        *,
        idempotency_key: str | None = None,
    ) -> types.WorkflowRun:
        """Run a workflow now, with the inputs given in the request body."""
        result: types.WorkflowRun = await self._asks(
            "POST",
            f"/api/v1/workflows/{job_ref(ref)}/trigger",
            document=document,
            key=idempotency_key,
        )
        return result

    async def read_run(
        self, ref: str, run: str, *, step_runs: bool | None = None
    ) -> types.WorkflowRun:
        """Show a workflow run and the state of each of its steps.

        Args:
            step_runs: Also list the run of each step and of each entry of a fan-out.
        """
        result: types.WorkflowRun = await self._asks(
            "GET", f"/api/v1/workflows/{job_ref(ref)}/runs/{run}", {"step_runs": step_runs}
        )
        return result

    async def list(
        self,
        *,
        namespace: str | None = None,
        q: str | None = None,
        limit: int | None = None,
        offset: int | None = None,
    ) -> types.Workflows:
        """List workflows, sorted by namespace and name.

        Args:
            q: Only workflows whose name contains all of these words.
            limit: Maximum number of rows to return.
            offset: Number of rows to skip. Prefer `cursor`, which is not affected by added or
                deleted rows.
        """
        result: types.Workflows = await self._asks(
            "GET",
            "/api/v1/workflows",
            {"namespace": namespace, "q": q, "limit": limit, "offset": offset},
        )
        return result

    async def create(
        self,
        document: types.WorkflowDocument,
        *,
        dry_run: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.Workflow:
        """Create a workflow.

        With `dry_run`, the workflow is only validated and the status is 200.
        """
        result: types.Workflow = await self._asks(
            "POST",
            "/api/v1/workflows",
            {"dry_run": dry_run},
            document=document,
            key=idempotency_key,
        )
        return result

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
        """Replace a workflow.

        Runs in progress finish with the version that they started with.

        Args:
            comment: A comment to store with the new job version.
        """
        result: types.Workflow = await self._asks(
            "PUT",
            f"/api/v1/workflows/{job_ref(ref)}",
            {"comment": comment, "dry_run": dry_run},
            document=document,
            key=idempotency_key,
            if_match=if_match,
        )
        return result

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
        """Update some fields of a workflow or its nodes with a JSON merge patch (RFC 7396).

        Args:
            comment: A comment to store with the new job version.
        """
        result: types.Workflow = await self._asks(
            "PATCH",
            f"/api/v1/workflows/{job_ref(ref)}",
            {"comment": comment, "dry_run": dry_run},
            document=document,
            key=idempotency_key,
            if_match=if_match,
        )
        return result

    async def read(self, ref: str) -> types.Workflow:
        """Show a workflow."""
        result: types.Workflow = await self._asks("GET", f"/api/v1/workflows/{job_ref(ref)}")
        return result

    async def delete(self, ref: str, *, idempotency_key: str | None = None) -> types.Workflow:
        """Delete a workflow and cancel its runs. The run history is retained."""
        result: types.Workflow = await self._asks(
            "DELETE", f"/api/v1/workflows/{job_ref(ref)}", key=idempotency_key
        )
        return result


class AsyncCalls(AsyncAsking):
    """All API calls: top-level methods, and a group for each resource."""

    def __init__(self, asks: AsyncAsks):
        super().__init__(asks)
        self.adoptions = AsyncAdoptions(asks)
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
        self.explore = AsyncExplore(asks)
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
        self.night = AsyncNight(asks)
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
        self.repairs = AsyncRepairs(asks)
        self.report_definitions = AsyncKind[
            "types.ReportRequest", "types.ReportRequestPatch", "types.Report"
        ](asks, "report_definitions")
        self.reports = AsyncReports(asks)
        self.repositories = AsyncRepositories(asks, "repositories")
        self.retention = AsyncRetention(asks)
        self.retention_policies = AsyncKind[
            "types.RetentionRequest", "types.RetentionRequestPatch", "types.Retention"
        ](asks, "retention_policies")
        self.roles = AsyncKind["types.RoleRequest", "types.RoleRequestPatch", "types.Role"](
            asks, "roles"
        )
        self.rotas = AsyncKind["types.RotaRequest", "types.RotaRequestPatch", "types.Rota"](
            asks, "rotas"
        )
        self.rules = AsyncRules(asks, "rules")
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
        self.work = AsyncWork(asks)
        self.workflows = AsyncWorkflows(asks)

    async def import_history(
        self, document: types.HistoryImport, *, idempotency_key: str | None = None
    ) -> types.HistoryImported:
        """Import a batch of past runs into the history, skipping invalid rows and duplicates.

        A batch may have up to 5,000 runs and 4 MB. Each run is imported only once. `completed_at`
        is required, and `refusals` lists the invalid rows. `jobs` lists the job that each name was
        matched to. A 409 means that another import with the same label is in progress: retry.
        """
        result: types.HistoryImported = await self._asks(
            "POST", "/api/v1/history/import", document=document, key=idempotency_key
        )
        return result

    async def evaluate_replay(
        self, document: types.ReplayMoveRequest, *, idempotency_key: str | None = None
    ) -> types.ReplayState:
        """Move the cursor of a replay session and return the state at the new position.

        The server does not store the cursor. A `session` can have up to 100,000 steps and 64 MiB.
        Later requests can send the `recording` name from the response instead. If that returns
        `NOT_FOUND`, send the session again.
        """
        result: types.ReplayState = await self._asks(
            "POST", "/api/v1/replay/evaluate", document=document, key=idempotency_key
        )
        return result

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
        """Describe a schedule in words and list its upcoming fire times.

        The response also shows how the next daylight saving time change affects the schedule. With
        `job`, pseudo-random offsets are computed for that job, and `effect` shows what the edit
        would change in the next 24 hours.

        Args:
            job: The job that the schedule is meant for, by ID or name.
        """
        result: types.Preview = await self._asks(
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
        return result

    async def send_test_request(
        self, document: types.TestRequest, *, idempotency_key: str | None = None
    ) -> types.TestResponse:
        """Send a test HTTP request as a job in the namespace would, and return the response."""
        result: types.TestResponse = await self._asks(
            "POST", "/api/v1/webhooks/test", document=document, key=idempotency_key
        )
        return result

    async def apply_documents(
        self,
        document: types.DocumentsToApply,
        *,
        dry_run: bool | None = None,
        detail: bool | None = None,
        idempotency_key: str | None = None,
    ) -> types.AppliedDocuments:
        """Create or update resources, calendars, templates and up to 1,000 jobs by name.

        All documents are validated before any is written, and they may refer to each other.
        Resources are written first, atomically, and jobs last. With `dry_run`, nothing is written.
        If `detail` is also set, each changed document is shown before and after the change.
        """
        result: types.AppliedDocuments = await self._asks(
            "POST",
            "/api/v1/apply",
            {"dry_run": dry_run, "detail": detail},
            document=document,
            key=idempotency_key,
        )
        return result

    async def read_year(
        self,
        *,
        year: int | None = None,
        zone: str | None = None,
        job_id: str | None = None,
        namespace: str | None = None,
        since: str | None = None,
        until: str | None = None,
    ) -> types.Calendar:
        """Count a year's runs by day and by hour of the week, in a given time zone.

        Args:
            year: The year to show. Defaults to the current year.
            zone: IANA time zone that defines days and hours.
            job_id: Only runs of this job, given by ID or namespace/name.
            since: Start at this midnight (RFC 3339) instead of 1 January.
            until: End at this midnight (RFC 3339) instead of with the year.
        """
        result: types.Calendar = await self._asks(
            "GET",
            "/api/v1/calendar",
            {
                "year": year,
                "zone": zone,
                "job_id": job_id,
                "namespace": namespace,
                "since": since,
                "until": until,
            },
        )
        return result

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
        """List permanently failed runs that were not rerun, newest first, with totals by
        target.

        Args:
            target: Only runs with this target: a host and port, or a connection.
            job: Only runs of this job, given by ID or namespace/name.
            since: Only runs that ended since this time (RFC 3339). Default: a week ago.
            until: Only runs that ended before this time (RFC 3339).
            recovered: If true, only runs whose job has succeeded since. If false, only the others.
            limit: Maximum number of rows to return.
        """
        result: types.DeadLetters = await self._asks(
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
        return result

    async def list_deleted_jobs(
        self, *, namespace: str | None = None, q: str | None = None, limit: int | None = None
    ) -> types.DeletedJobs:
        """List the jobs that were deleted and not restored, the latest deletion first.

        Args:
            q: Only jobs with this text in their name.
            limit: Maximum number of rows to return.
        """
        result: types.DeletedJobs = await self._asks(
            "GET", "/api/v1/deleted-jobs", {"namespace": namespace, "q": q, "limit": limit}
        )
        return result

    async def list_groups(self, *, limit: int | None = None) -> types.Groups:
        """List the namespaces and tags in use, starting with those that have the most jobs.

        Args:
            limit: Maximum number of namespaces, and of tags, to return.
        """
        result: types.Groups = await self._asks("GET", "/api/v1/groups", {"limit": limit})
        return result

    async def list_kinds(self) -> types.Kinds:
        """List the resource kinds, each with the JSON Schema of its fields.

        Kinds that only newer nodes support are listed under `unknown`. Their resources are kept,
        and can be viewed on those nodes.
        """
        result: types.Kinds = await self._asks("GET", "/api/v1/kinds")
        return result

    def search_all_logs(
        self,
        *,
        pattern: str | None = None,
        namespace: str | None = None,
        since: str | None = None,
        until: str | None = None,
    ) -> AsyncPages[types.LogMatch, types.LogMatches]:
        """Search the logs of all jobs, 200 runs at a time, for up to 100 lines of each log.

        A log is searched for two seconds at most, and a request opens no further log after ten.
        `notices` names every log that was not searched to its end.

        Args:
            pattern: A regular expression (RE2). Begin it with `(?i)` to ignore case.
            since: Only runs that ended or were due since this time (RFC 3339).
            until: Only runs that ended or were due before this time (RFC 3339).
        """
        return AsyncPages(
            self._asks,
            "/api/v1/logs",
            {"pattern": pattern, "namespace": namespace, "since": since, "until": until},
            "matches",
        )

    async def list_missed(
        self, *, since: str | None = None, job: str | None = None
    ) -> types.Missed:
        """List the fire times that the cluster missed, and how many of them were repaired.

        Args:
            since: Only missed fire times recorded since this time (RFC 3339). Default: a week ago.
            job: Only missed fire times of this job, given by ID or namespace/name.
        """
        result: types.Missed = await self._asks(
            "GET", "/api/v1/missed", {"since": since, "job": job}
        )
        return result

    async def list_notices(
        self,
        *,
        namespace: str | None = None,
        job_id: Sequence[str] | None = None,
        limit: int | None = None,
    ) -> types.Notices:
        """List the open incidents, approvals, anomalies and recommendations of jobs.

        `limit` applies to each kind. Recommendations come from the latest finished analysis. With
        up to 250,000 runs in the history, this request starts one in the background once an hour.

        Args:
            namespace: Only jobs in this namespace.
            job_id: Only these jobs. Repeat the parameter for each.
            limit: Maximum number of rows to return.
        """
        result: types.Notices = await self._asks(
            "GET", "/api/v1/notices", {"namespace": namespace, "job_id": job_id, "limit": limit}
        )
        return result

    async def overview(
        self,
        *,
        window: str | None = None,
        timeline: bool | None = None,
        namespace: str | None = None,
        until: str | None = None,
    ) -> types.Overview:
        """Summarize the cluster's runs in a window that is from 1m to 366d long.

        Args:
            timeline: Include the latest runs of the busiest jobs. If false, that list is empty.
            namespace: Only the jobs and runs of this namespace.
            until: The end of the window (RFC 3339). Default: now.
        """
        result: types.Overview = await self._asks(
            "GET",
            "/api/v1/overview",
            {"window": window, "timeline": timeline, "namespace": namespace, "until": until},
        )
        return result

    async def list_protocols(self) -> types.Protocols:
        """List the protocols that jobs can use besides HTTP and reports, with option schemas."""
        result: types.Protocols = await self._asks("GET", "/api/v1/protocols")
        return result

    async def list_recommendations(
        self, *, namespace: str | None = None, all_parts: bool | None = None
    ) -> types.RankedRecommendations:
        """List recommendations across jobs, the largest gain first.

        The analysis runs in the background, and is reused for up to five minutes.

        Args:
            namespace: Only jobs in this namespace.
            all_parts: Also list the parts timeout, overlap and version.
        """
        result: types.RankedRecommendations = await self._asks(
            "GET", "/api/v1/recommendations", {"namespace": namespace, "all_parts": all_parts}
        )
        return result

    def list_risks(
        self,
        *,
        outcome: str | None = None,
        enabled: bool | None = None,
        namespace: str | None = None,
        limit: int | None = None,
    ) -> AsyncPages[types.JobRisk, types.Risks]:
        """Rank the next runs of all jobs by risk. Disabled jobs are treated as if enabled.

        Args:
            outcome: The risk to rank by: fails or slow. Defaults to both.
            enabled: If true, only enabled jobs. If false, only disabled jobs.
            namespace: Only jobs in this namespace.
            limit: Maximum number of rows to return.
        """
        return AsyncPages(
            self._asks,
            "/api/v1/risks",
            {"outcome": outcome, "enabled": enabled, "namespace": namespace, "limit": limit},
            "risks",
        )

    async def list_missing_safeguards(self) -> types.MissingSafeguards:
        """List what is not set up although a job is enabled: backups, and notifications of
        failures.

        The demo's jobs do not count. Only administrators of the cluster are told about backups.
        """
        result: types.MissingSafeguards = await self._asks("GET", "/api/v1/safeguards")
        return result

    async def search(
        self, *, q: str | None = None, limit: int | None = None
    ) -> types.SearchResults:
        """Search jobs, runs, anomalies, templates, the manual and actions, best match first.

        Searching never performs an action. An action result links to the page where the user
        confirms it.

        Args:
            q: Search terms and filters, such as `failing nightly backups of team shop`, or an
                execution ID or its prefix.
        """
        result: types.SearchResults = await self._asks(
            "GET", "/api/v1/search", {"q": q, "limit": limit}
        )
        return result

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
        """Return Gantt chart data for the runs and upcoming fire times in a time window.

        The window covers at most 366 days. The response has at most 600 marks (bars) and 40 lanes,
        preferring lanes with failures. In a busy lane, one mark represents all `runs` that started
        within `cell_s` seconds, and carries the status and ID of the run with the most severe
        status.

        Args:
            since: Start of the time window (RFC 3339). Defaults to one hour before `until`.
            until: End of the time window (RFC 3339). Defaults to now, and can be in the future.
            by: How to group runs into chart rows: `job`, `namespace` or `tag:<key>`.
            tag: Only jobs with this tag, as `key:value` or `key`. If repeated, all tags must
                match.
            q: Only jobs whose namespace/name contains this text.
            status: Only runs with these statuses, repeated or separated by commas. Use `planned`
                for future runs.
            lanes: Maximum number of lanes (chart rows) to return.
        """
        result: types.Timeline = await self._asks(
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
        return result

    async def list_workers(self) -> types.Workers:
        """List the workers, and the labels that waiting runs need but no worker has."""
        result: types.Workers = await self._asks("GET", "/api/v1/workers")
        return result

    async def read_manual(self, name: str) -> types.ManualPage:
        """Return a page of the manual as Markdown."""
        result: types.ManualPage = await self._asks("GET", f"/api/v1/manual/{name}")
        return result

    async def upload_code(
        self,
        namespace: str,
        digest: str,
        document: bytes | str,
        *,
        size: int | None = None,
        offset: int | None = None,
        idempotency_key: str | None = None,
    ) -> types.ReceivedContent:
        """Upload a piece of packed code: a tar archive of regular files, without compression.

        Once one node has all pieces, a job of the namespace can name the hash as `code.digest`.

        Args:
            size: The size of the whole content, in bytes.
            offset: The position of this piece, in bytes.
        """
        result: types.ReceivedContent = await self._asks(
            "PUT",
            f"/api/v1/code/{namespace}/{digest}",
            {"size": size, "offset": offset},
            document=document.encode() if isinstance(document, str) else document,
            key=idempotency_key,
        )
        return result

    async def health(self) -> types.Health:
        """Report whether this node can serve requests: it knows the leader and has caught up.

        A failing background task sets `degraded`. It changes neither the HTTP status nor `status`,
        because the node restarts the task itself and can still serve.
        """
        result: types.Health = await self._asks("GET", "/health")
        return result
