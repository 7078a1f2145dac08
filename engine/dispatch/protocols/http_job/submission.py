"""The remote job of one `http_job` attempt.

Nothing about it is stored. Its submission ID follows from the run, so any leader can find it. If
that is also the job's ID, its status shows whether it exists. If the server chooses the ID, the
submission is repeated: the server recognizes the idempotency key, and returns the same ID.
"""

from __future__ import annotations

import asyncio
import json
import re
from contextlib import suppress
from typing import Final
from urllib.parse import quote

from msgspec import structs

from engine.core.clock import to_datetime
from engine.dispatch.dispatcher import MaySend, Request
from engine.dispatch.protocols.http_job.client import (
    INTERNAL_ERROR,
    NOT_FOUND,
    REASON_CHARS_MAX,
    JobApiClient,
    ServerError,
    field_of,
)
from engine.dispatch.protocols.http_job.log import LOG_BYTES_MAX, PolledLog
from engine.dispatch.remote.log import CUT_WARNING
from engine.dispatch.remote.work import RemoteWork, Throttled, Vanished, remote_work_name
from engine.dispatch.replies import NotSent, Refusal, Reply
from engine.dispatch.secrets.redactor import redact, secrets_of
from engine.dispatch.secrets.resolver import AUTH_FAILURE_CODES
from engine.logs.writer import LogWriter
from engine.model.runs.report import TEXT_MARK
from engine.model.targets.http_job import REMOTE_ID, SUBMISSION_ID, HttpJob

ID_CHARS_MAX: Final = 500
INTERNAL_ERRORS_MAX: Final = 3
"""How often a submission may get status 500 without creating a job, before the attempt fails."""
MISSING_S: Final = 30.0
"""How long a known job's status must be 404 before the job counts as deleted.

A proxy may return that while it reloads, and a server may list a new job only after a moment.
"""
LOG_INTERVAL_S, LOG_INTERVAL_S_MAX = 1.0, 30.0
LOG_INTERVAL_GROWTH: Final = 1.1
LOG_BYTES_PER_SECOND: Final = 256 << 10
"""Limits the average rate at which a long log is fetched again."""
LAST_LOG_S: Final = 5.0
"""How long the end of a stopped job's log may take to arrive."""
_ID_IN_JSON: Final = re.compile(f'"{re.escape(REMOTE_ID)}"|{re.escape(REMOTE_ID)}')


class Submission(RemoteWork):
    """Submits, polls and cancels a remote job. Its name is its submission ID."""

    def __init__(
        self,
        client: JobApiClient,
        request: Request,
        may_send: MaySend,
        log: LogWriter,
        response_bytes_max: int,
    ):
        super().__init__(request, may_send)
        assert isinstance(request.options, HttpJob)
        execution = request.execution
        self.created = to_datetime(execution.attempt_started_us).isoformat()
        self._options = request.options
        self._client = client
        self._response_bytes_max = response_bytes_max
        self._secrets = (*secrets_of(request), *request.sensitive)
        self._log = PolledLog(log, self._secrets)
        self._earlier_names = [
            remote_work_name(structs.replace(execution, failures=failures))
            for failures in range(execution.failures)
        ]
        """The submission IDs of failed attempts, whose jobs are not yet known to have ended."""
        self._id: str | int = ""
        self._status = b""
        """The latest status response."""
        self._missing_since_s: float | None = None
        self._internal_errors = 0
        self._is_cancel_accepted = self._is_log_complete = False
        self._log_problem = ""
        self._log_lock = asyncio.Lock()

    # ---- finding and starting --------------------------------------------------------------------

    async def find(self) -> bool:
        while self._earlier_names:
            if await self._can_continue(self._earlier_names[0]):
                self.name = self._earlier_names[0]
                self._announce("following")
                return True
            del self._earlier_names[0]
        if self._options.id_field:
            execution = self.request.execution
            if not (self.may_exist or execution.lease or execution.was_lost):
                return False
            await self._submit(self.name)
        elif not await self._has_status(self.name, is_expected=bool(self.request.execution.lease)):
            return False
        self._announce("following")
        return True

    async def _can_continue(self, name: str) -> bool:
        """Return whether the job of an earlier attempt can serve this attempt too."""
        may_exist = self.may_exist
        if self._options.id_field:
            try:
                await self._submit(name)
            except Refusal as refusal:
                if refusal.reply.status_code in AUTH_FAILURE_CODES:  # its job may be running
                    raise
                return False  # its job was deleted, or the server rejects every submission
        has_own_id = bool(self._options.id_field)
        if await self._has_status(self._id if has_own_id else name, is_expected=has_own_id):
            is_running = not self._is_in_final_state
            has_succeeded = not is_running and self._result in self._options.succeeded
            if self.may_adopt(is_running=is_running, has_succeeded=has_succeeded):
                return True
        self.may_exist, self._status = may_exist, b""
        return False

    async def start(self) -> None:
        try:
            await self._submit(self.name)
        except ServerError as error:
            self._internal_errors += error.reply.status_code == INTERNAL_ERROR
            is_rejected = (
                self._internal_errors >= INTERNAL_ERRORS_MAX and not self._options.id_field
            )
            if is_rejected and not await self._has_status(self.name):
                self.may_exist = False
                raise Refusal(str(error), error.reply) from None
            raise
        self._announce("submitted")

    async def _submit(self, name: str) -> None:
        options = self._options
        line, body = (text.replace(SUBMISSION_ID, name) for text in (options.submit, options.body))
        await self._client.access_token(self.request)  # before leadership is checked
        response = await self.send_start(self._client.call(self.request, name, line, body))
        remote_id = field_of(response, options.id_field) if options.id_field else name
        if not _is_usable_id(remote_id):
            self._status, self.allows_retry = response, False
            raise Vanished(
                f"the job was submitted, but the response has no ID in {options.id_field}; "
                "check the job on the server, and correct id_field"
            )
        self._id = remote_id

    def _announce(self, verb: str) -> None:
        self._notice(f"{verb} the remote job {self._id}")
        self.report = self.report.with_values([(f"remote_id{TEXT_MARK}", str(self._id), "the ID")])

    # ---- state and result ------------------------------------------------------------------------

    async def _has_status(self, remote_id: str | int, *, is_expected: bool = False) -> bool:
        """Fetch the status of a job, and return whether the server knows that job.

        Raises:
            ConnectionError: the job `is_expected` to exist, and has only just gone missing.
        """
        self._id = remote_id
        try:
            self._status = await self._client.call(
                self.request, self.name, self._with_id(self._options.status)
            )
        except Refusal as refusal:
            if refusal.reply.status_code != NOT_FOUND:
                raise
            now_s = asyncio.get_running_loop().time()
            self._missing_since_s = self._missing_since_s or now_s
            if is_expected and now_s - self._missing_since_s < MISSING_S:
                raise ConnectionError(str(refusal)) from None
            self._missing_since_s = None
            return False
        self._missing_since_s = None
        return True

    def _with_id(self, line: str) -> str:
        # An ID such as projects/a/jobs/5 is a path, but no ID may lead out of the declared one.
        is_path = {"", ".", ".."}.isdisjoint(str(self._id).split("/"))
        return line.replace(REMOTE_ID, quote(str(self._id), safe="/" if is_path else ""))

    def _status_text(self, path: str) -> str:
        """Return a field of the latest status as text, or "" unless it has a single value."""
        value = field_of(self._status, path) if path else None
        if isinstance(value, int | float):
            return json.dumps(value)
        return value if isinstance(value, str) else ""

    @property
    def _is_in_final_state(self) -> bool:
        return self._status_text(self._options.state_field) in self._options.ended

    @property
    def _result(self) -> str:
        return self._status_text(self._options.result_field or self._options.state_field)

    async def has_ended(self, *, is_cached: bool) -> bool:
        if not await self._has_status(self._id, is_expected=True):
            if not self._status:
                # The request is probably wrong, and a retry would start the work a second time.
                self.allows_retry = False
                raise Vanished(
                    f"the remote job {self._id} was submitted, but its status was never found "
                    "(HTTP 404); check the job on the server, and correct status"
                )
            raise Vanished(f"the server no longer knows the remote job {self._id} (HTTP 404)")
        field = self._options.state_field
        if state := self._status_text(field)[:REASON_CHARS_MAX]:
            progress = f"the remote job's state was {state}"
        else:  # the job may well be running, so it must still be stopped at its timeout
            progress = f"the status response has no state in {field}; check state_field"
            if progress != self.waits_for:
                self._notice(progress)
        self.waits_for = progress
        return self._is_in_final_state

    async def result(self) -> Reply:
        options, result = self._options, self._result
        self._warn_of_missing_log()
        if not result:
            self.allows_retry = False
            raise Vanished(
                f"the remote job has ended, but its status has no result in {options.result_field}"
                "; check the job on the server, and correct result_field"
            )
        reply = self.current_reply()
        if result in options.succeeded:
            return reply
        self.has_failed_by_itself = self._log.size > 0
        message = self._status_text(options.message_field).strip().partition("\n")[0]
        message = message.partition(", last available logs")[0]  # Ray appends its log
        error = ": ".join(filter(None, (f"the remote job ended as {result}", message)))
        raise Refusal(redact(error, self._secrets)[:REASON_CHARS_MAX], reply)

    def current_reply(self) -> Reply:
        self._log.finish()
        detail = {"remote_id": str(self._id)} if self._status else {}
        return Reply(self._status[: self._response_bytes_max], detail=detail)

    async def stop(self) -> bool:
        if await self.has_ended(is_cached=False):
            self.has_exited_cleanly = self._result in self._options.succeeded
            with suppress(OSError, NotSent):  # includes the timeout
                await asyncio.wait_for(self.read_output(), LAST_LOG_S)
            self._warn_of_missing_log()
            return True
        line, body = self._with_id(self._options.cancel), self._cancel_body()
        try:  # it is repeated, because Ray ignores it for a job that is only just starting
            await self._client.call(self.request, self.name, line, body)
        except Refusal:
            if not self._is_cancel_accepted:  # otherwise the job is already being stopped
                raise
        self._is_cancel_accepted = True
        return False

    def _cancel_body(self) -> str:
        def encoded_id(placeholder: re.Match[str]) -> str:
            is_whole_value = placeholder[0] != REMOTE_ID
            return json.dumps(self._id) if is_whole_value else json.dumps(str(self._id))[1:-1]

        return _ID_IN_JSON.sub(encoded_id, self._options.cancel_body)

    # ---- the log ---------------------------------------------------------------------------------

    @property
    def output_bytes(self) -> int:
        return self._log.size

    async def follow(self) -> None:
        interval_s = LOG_INTERVAL_S
        while self._options.log:
            wait_s, size = interval_s, 0
            try:
                size = await self._fetch_log(is_final=False)
            except Throttled as error:
                wait_s = max(wait_s, error.wait_s)
            except (
                OSError,
                NotSent,
                Refusal,
            ):  # it may not exist yet; `read_output` reports errors
                pass
            if size > LOG_BYTES_MAX:
                return
            await asyncio.sleep(max(wait_s, size / LOG_BYTES_PER_SECOND))
            interval_s = min(interval_s * LOG_INTERVAL_GROWTH, LOG_INTERVAL_S_MAX)

    async def read_output(self) -> None:
        if not self._options.log:
            return
        try:
            await self._fetch_log(is_final=True)
        except Refusal as refusal:
            self._log_problem = str(refusal)

    async def _fetch_log(self, *, is_final: bool) -> int:
        """Copy the new part of the log, and return the size of the response in bytes."""
        line, field = self._with_id(self._options.log), self._options.log_field
        async with self._log_lock:  # an older response would look like a rotated log
            content = await self._client.call(self.request, self.name, line, "", LOG_BYTES_MAX)
            if len(content) > LOG_BYTES_MAX:
                self._log_problem = f"it is larger than {LOG_BYTES_MAX >> 20} MiB"
            elif field and not isinstance(text := field_of(content, field), str):
                self._log_problem = f"the response has no text in {field}; check log_field"
            else:
                self._log.update(text.encode() if field else content, is_final=is_final)
                self._log_problem = ""
                self._is_log_complete |= is_final
        return len(content)

    def _warn_of_missing_log(self) -> None:
        if self._options.log and not self._is_log_complete:
            warning = ": ".join(filter(None, (CUT_WARNING, self._log_problem)))
            self._notice(warning)
            self.report = self.report.with_warnings(redact(warning, self._secrets))

    def _notice(self, text: str) -> None:
        self._log.notice(f"[{redact(text, self._secrets)}]")


def _is_usable_id(value: object) -> bool:
    """Return whether a value can be an ID. In a URL, `.` and `..` would change the path."""
    if isinstance(value, str):
        return value not in ("", ".", "..") and len(value) <= ID_CHARS_MAX and value.isprintable()
    return isinstance(value, int) and not isinstance(value, bool)
