"""The code, upstream files and results of a command that runs in an image.

The leader copies them through its connection to the server, so the work gets no credential.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Sequence
from contextlib import ExitStack, asynccontextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Final

import msgspec
from msgspec import structs

from engine.core.clock import SECOND_US, Clock
from engine.core.errors import ChronosError, NotReady
from engine.dispatch.commands.folder_recorder import FolderRecorder
from engine.dispatch.commands.folder_start import FolderStart
from engine.dispatch.commands.launch import Refused
from engine.dispatch.commands.order import Ran, UpstreamFile, order_of
from engine.dispatch.commands.output_file import with_output_file
from engine.dispatch.commands.returned_credentials import UnknownCredentials, returned_credentials
from engine.dispatch.commands.stdout import StdoutBuffer
from engine.dispatch.commands.workspace import check_upstream, unavailable, with_absent_upstream
from engine.dispatch.dispatcher import Request
from engine.dispatch.protocols.command import ClusterFiles
from engine.dispatch.remote import start_script as layout
from engine.dispatch.remote.download import store_results
from engine.dispatch.remote.upload import FilePart, Upload
from engine.dispatch.remote.working_folder import ArchivedFolder, add_stored
from engine.dispatch.replies import Refusal, Reply
from engine.dispatch.secrets.redactor import redact
from engine.files.code_archive import lock_of, open_archive
from engine.files.folder_layers import content_of
from engine.files.folder_merge import read_state
from engine.files.store import Area
from engine.logs.writer import LogWriter
from engine.model.runs.report import NO_REPORT, AttemptReport
from engine.model.runs.stack import Stack
from engine.model.runs.working_folder import Commits, FolderChanges
from engine.model.targets.shell_command import Line

PROBLEM_CHARS_MAX: Final = 500


class Results(msgspec.Struct, frozen=True, kw_only=True):
    """What a command has left. `problem` says why it could not be started, if it could not."""

    report: AttemptReport = NO_REPORT
    stack: Stack | None = None
    step_output: str = ""
    problem: str = ""
    folder: FolderChanges | None = None
    storage_error: str = ""


class RemoteWorkspace:
    """The folders of one attempt in a container.

    Attributes:
        results: None until they have been fetched.
        error: why the results could not be fetched.
    """

    def __init__(self, request: Request, files: ClusterFiles | None, clock: Clock, log: LogWriter):
        if files is None:
            raise Refusal("this node does not store code and files", is_final=True)
        self._request, self._files, self._clock = request, files, clock
        self._order = order_of(request)
        self._log, self._has_logged_start = log, False
        self._keeps_folder = files.keeps_folder(request)
        self._commits: Commits | None = None
        self._upstream: tuple[UpstreamFile, ...] | None = None
        self.results: Results | None = None
        self.error = ""

    # ---- before the command ----------------------------------------------------------------------

    async def upload(self, prefix: str) -> Upload:
        """Return the archive of the workspace, whose names begin with `prefix`.

        Raises:
            Refusal: the code or an upstream file is not available.
            ConnectionError: they may be available later.
        """
        upload = Upload(prefix, self._clock.now_us() // SECOND_US)
        try:
            upstream = await self._upstream_parts()
            code = await self._files.code_archive(self._order) if self._order.code else None
            await asyncio.to_thread(self._fill, upload, code, upstream)
            if code:
                await self._add_code(upload, code)
        except Refused as refusal:
            raise Refusal(str(refusal), is_final=True) from None
        except NotReady as error:  # a new leader may still be catching up
            raise ConnectionError(f"its code or upstream files are not at hand: {error}") from None
        except (ChronosError, OSError) as error:
            raise Refusal(f"the command could not be started: {error}") from None
        return upload

    async def _find_upstream(self) -> tuple[UpstreamFile, ...]:
        if self._upstream is None and self._request.job.spec.reads_upstream_files:
            self._upstream = await self._files.upstream_of(self._request)
        return self._upstream or ()

    async def _upstream_parts(self) -> dict[str, FilePart]:
        files, parts = [file for file in await self._find_upstream() if not file.is_absent], {}
        check_upstream(files)
        for file in files:
            try:
                parts[file.path] = FilePart(await self._files.upstream_path(file), file.size_bytes)
            except ChronosError as error:
                raise unavailable(f"the upstream file {file.path}", error) from error
        return parts

    @property
    def _code_folder(self) -> str:
        return layout.LASTING_CODE if self._keeps_folder else layout.CODE

    async def _folder_content(self, digest: str) -> Path:
        try:
            return await self._files.folder_content_path(self._order, digest)
        except ChronosError as error:
            raise unavailable("a part of its working folder", error) from error

    @asynccontextmanager
    async def _folder_start(self, code: Path) -> AsyncIterator[FolderStart]:
        async def read(digest: str) -> bytes:
            return await asyncio.to_thread((await self._folder_content(digest)).read_bytes)

        if self._commits is None:  # an upstream job may change its folder during the attempt
            self._commits = await self._files.folder_of(self._request)
        merged = await read_state(self._commits or (), read)
        with ExitStack() as stack:
            archive = await asyncio.to_thread(stack.enter_context, open_archive(code))
            yield await asyncio.to_thread(FolderStart, archive, merged, self._order.folder_owner)

    async def _add_code(self, upload: Upload, code: Path) -> None:
        """Add the code, and what earlier runs have left beside it."""
        upload.add_folder(self._code_folder)
        async with self._folder_start(code) as start:
            for name, size, is_executable, offset in start.code.values():
                part = FilePart(code, size, offset)
                upload.add_file(
                    f"{self._code_folder}/{name}",
                    part,
                    is_executable=is_executable,
                    modified_s=self._order.code_us // SECOND_US,
                )
            paths = {each: await self._folder_content(each) for each in content_of(start.stored)}
            add_stored(upload, start, paths)
        if not self._has_logged_start:  # the archive may be built several times
            self._has_logged_start = True
            for notice in start.notices():
                self._log.notice(notice)

    def _fill(self, upload: Upload, code: Path | None, upstream: dict[str, FilePart]) -> None:
        for folder in (layout.UPSTREAM, layout.SCRATCH, f"{layout.RESULTS}/{layout.FILES}"):
            upload.add_folder(folder)
        upload.add_file(f"{layout.RESULTS}/{layout.OUTPUT}", b"")
        for path, part in upstream.items():
            upload.add_file(f"{layout.UPSTREAM}/{path}", part)
        if lock := lock_of(code) if code else b"":
            _add_sdk(upload, self._files.sdk)
        options = dict(self._request.options or ())
        command = Line.model_construct(
            **{name: value for name, value in options.items() if name in Line.model_fields}
        )
        script = layout.start_script(
            command,
            code=self._code_folder if code else "",
            lock=lock,
            has_upstream=self._upstream is not None,
            captures_output=self._order.captures_output,
            stores_log=self._order.stores_log,
        )
        upload.add_file(layout.COMMAND, layout.command_file(command, has_code=bool(code)).encode())
        upload.add_file(layout.START, script.encode())

    # ---- after the command -----------------------------------------------------------------------

    async def store(
        self,
        fetch_archive: Callable[[], AsyncGenerator[bytes]],
        secrets: Sequence[str],
        *,
        has_succeeded: bool,
    ) -> None:
        """Store the archive of the results on the nodes, and set `results`."""
        read = self._read_with_folder if self._keeps_folder else self._read
        results = await read(fetch_archive(), secrets, secrets)
        if results.report.files or results.folder:
            # An archive has the outputs after the files, so those of a login are read again.
            try:
                returned = returned_credentials(
                    self._order,
                    results.step_output,
                    results.report.outputs,
                    has_succeeded=has_succeeded,
                )
            except UnknownCredentials as reason:
                report = structs.replace(results.report, files=())
                results = Results(report=report, problem=results.problem, storage_error=str(reason))
            else:
                if returned:
                    results = await read(fetch_archive(), secrets, (*secrets, *returned))
        self.results = await self._published(results)

    async def _read_with_folder(
        self, archive: AsyncGenerator[bytes], secrets: Sequence[str], withheld: Sequence[str]
    ) -> Results:
        save = partial(self._files.save, self._order, Area.FOLDERS)
        try:
            code = await self._files.code_archive(self._order)
            async with self._folder_start(code) as start:
                recorder = FolderRecorder(
                    start, withheld, save, is_shared=self._order.shares_folder
                )
                folder = ArchivedFolder(start, recorder)
                results = await self._read(archive, secrets, withheld, folder)
                changes, warnings = await asyncio.to_thread(folder.finish)
        except NotReady as error:  # a new leader may still be catching up
            raise ConnectionError(str(error)) from None
        except (ChronosError, Refused) as error:
            raise Refusal(str(error)) from None
        report = results.report.with_warnings(*warnings)
        return structs.replace(results, report=report, folder=changes, storage_error=folder.problem)

    async def _read(
        self,
        archive: AsyncGenerator[bytes],
        secrets: Sequence[str],
        withheld: Sequence[str],
        folder: ArchivedFolder | None = None,
    ) -> Results:
        """Store the files that have none of the `withheld` texts, and redact the outputs."""
        save = partial(self._files.save, self._order, Area.FILES)
        stored, texts = await store_results(archive, withheld, save, folder)
        report = with_output_file(NO_REPORT, texts.get(layout.OUTPUT, b""), tuple(secrets))
        with suppress(ChronosError):  # a new leader looks them up only for these warnings
            report = with_absent_upstream(report, await self._find_upstream())
        visible = self._request.sensitive  # unlike secrets, these stay in a step's output
        stdout = StdoutBuffer(secret for secret in secrets if secret not in visible)
        stdout.add(texts.get(layout.STDOUT, b""))
        problem = redact(texts.get(layout.PROBLEM, b"").decode(errors="replace"), secrets)
        return Results(
            report=report.with_files(stored.files),
            stack=stored.stack,
            step_output=stdout.step_output() if self._order.captures_output else "",
            problem=" ".join(problem.split())[:PROBLEM_CHARS_MAX],
        )

    async def _published(self, results: Results) -> Results:
        """Return results once a majority has their files, or else with the reason."""
        ran = Ran(began=True, report=results.report, folder=results.folder)
        ran = ran.unstored(results.storage_error)
        if not ran.has_content:
            return results
        ran = await self._files.publish(self._order, ran)
        storage_error = ran.storage_error or ran.report.withheld_text
        return structs.replace(
            results, report=ran.report, folder=ran.folder, storage_error=storage_error
        )

    async def receipt(self, work_name: str) -> str:
        """Return the results in a form that the server can hold, but neither read nor forge."""
        try:
            return await self._files.seal(msgspec.json.encode(self.results).decode(), work_name)
        except ChronosError as error:
            raise ConnectionError(str(error)) from None

    async def restore(self, receipt: str, work_name: str) -> None:
        """Set `results` to those that an earlier leader has stored."""
        try:
            text = await self._files.unseal(receipt, work_name)
        except ChronosError, ValueError:
            raise Refusal("the pod has ended without a valid record of them") from None
        self.results = await self._published(msgspec.json.decode(text, type=Results))

    def checked(self, reply: Reply) -> Reply:
        """Return the reply of a command that has succeeded, or raise `Refusal` without results."""
        if self.results is None or self.results.storage_error:
            unfetched = f"its files could not be fetched: {self.error}"
            problem = self.results.storage_error if self.results else unfetched
            reply = reply._replace(status_code=layout.OWN_FAILURE)
            # A retry would repeat work that is known to be done.
            reason = f"the command succeeded, but {problem}"
            raise Refusal(reason, reply, is_doubtful=True, is_final=True)
        self.check_started(reply)
        return reply._replace(output=self.results.step_output)

    def check_started(self, reply: Reply) -> None:
        """Raise `Refusal` if the container has ended before it ran the command."""
        if self.results and self.results.problem:
            raise Refusal(self.results.problem, reply, is_doubtful=True)

    def added_to(self, report: AttemptReport) -> AttemptReport:
        """Return the report of the work itself, with the command's values and files."""
        if self.results is None:
            lost = [f"its files could not be fetched: {self.error}"] if self.error else []
            return report.with_warnings(*lost)
        merged = structs.replace(self.results.report, peak_memory_bytes=report.peak_memory_bytes)
        return merged.with_warnings(*report.warnings, *filter(None, [self.results.storage_error]))


def _add_sdk(upload: Upload, sdk: Path) -> None:
    for path in sorted(sdk.glob("*.py")):
        upload.add_file(f"{layout.TOOLS}/{sdk.name}/{path.name}", path.read_bytes())
    upload.add_file(f"{layout.TOOLS}/sitecustomize.py", (sdk / "startup_hook.py").read_bytes())
