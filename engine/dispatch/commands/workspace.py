"""The folders of one attempt: its code, the files that it reads, and the files that it leaves."""

from __future__ import annotations

import asyncio
import os
import shlex
import time
from collections.abc import Awaitable, Callable, Collection, Iterable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path, PurePosixPath
from typing import Final, NamedTuple, Protocol

from msgspec import structs

from engine.core.errors import ChronosError, NotReady
from engine.dispatch.commands import job_paths
from engine.dispatch.commands.environments import Environments
from engine.dispatch.commands.launch import Account, Mount, Refused, own_account, with_search_path
from engine.dispatch.commands.order import Order, Ran, UpstreamFile
from engine.dispatch.commands.outages import despite_outages
from engine.dispatch.commands.returned_credentials import UnknownCredentials, returned_credentials
from engine.dispatch.commands.work_area import WorkArea, hand_over, place_of, remove_tree
from engine.dispatch.secrets.redactor import redact
from engine.files.code_archive import import_folders, lock_of, open_archive
from engine.files.names import name_problem, printable
from engine.files.store import Area, SaveContent
from engine.logs.writer import LogWriter
from engine.model.jobs.code import notebook_of
from engine.model.jobs.job import UPSTREAM_VARIABLE
from engine.model.runs.report import FILES_VARIABLE, AttemptReport
from engine.model.runs.stack import STACK_VARIABLE, Stack
from engine.model.runs.working_folder import Commits
from engine.model.targets.command import Command

CODE_VARIABLE: Final = "CHRONOS_CODE"
_SECTION: Final = "runs"
_FOLDERS: Final = {FILES_VARIABLE: "files", UPSTREAM_VARIABLE: "upstream", CODE_VARIABLE: "code"}
_NOTES: Final = "notes"
"""The suffix of the folder with what Chronos keeps about a working folder that lasts."""
_NO_FOLDER: Final = "/dev/null/files"
"""Makes every write fail. With an empty variable, a script would write to the root directory."""

type Installer = Callable[[Order, Command, Sequence[Mount]], Awaitable[Ran]]


class ContentSource(Protocol):
    """Connects the commands of a node or a worker with the cluster's code and files.

    Its coroutines raise `NotReady` if the content may be available later.
    """

    async def code_archive(self, order: Order) -> Path:
        """Return the path of an order's packed code on this machine, or raise `ChronosError`."""

    async def copy_upstream(self, order: Order, file: UpstreamFile, target: Path) -> None:
        """Write a file that an order needs to a new path, or raise `ChronosError`."""

    async def copy_folder_content(self, order: Order, digest: str, target: Path) -> None:
        """Write a part of an order's working folder to a path, or raise `ChronosError`."""

    def save(self, order: Order, area: Area, chunks: Iterable[bytes]) -> str:
        """Store content of an order, and return its hash. It blocks, and raises `OSError`."""


class Prepared(NamedTuple):
    """A command that is ready to start. The order has the time that is left for it."""

    order: Order
    command: Command
    mounts: list[Mount]


class Workspace:
    """The folders of an attempt, whose names are `base` with a suffix.

    Attributes:
        error: why the folders could not be created, if they could not.
        stack: the exception that the command recorded, once its files have been stored.
    """

    def __init__(self, owner: Workspaces, order: Order, base: Path, account: Account):
        self._area = owner.area
        self._environments = owner.environments
        self._source = owner.source
        self._order = order
        self._base = base
        self._account = account
        self._variables: list[str] = []
        """The variables whose folders exist."""
        self._job_path: Path | None = None
        """Where the working folder is, if it may have been moved to its job's path."""
        self.error = ""
        self.stack: Stack | None = None

    def _folder(self, variable: str) -> Path:
        if variable == CODE_VARIABLE and self._job_path:
            return self._job_path
        return Path(f"{self._base}.{_FOLDERS[variable]}")

    @property
    def _notes(self) -> Path:
        return Path(f"{self._base}.{_NOTES}")

    def _create(self, variable: str) -> Path:
        """Create the folder that a variable names. It belongs to Chronos until it is filled."""
        folder = self._folder(variable)
        try:
            folder.mkdir(mode=0o700)
        except FileExistsError:  # the attempt was assigned twice, or has waited for an outage
            remove_tree(folder)
            folder.mkdir(mode=0o700)
        if variable not in self._variables:
            self._variables.append(variable)
        return folder

    def open(self) -> None:
        """Create the folder for the command's files."""
        hand_over(self._create(FILES_VARIABLE), self._account)

    def reopen(self) -> bool:
        """Take over the folders that exist, and return whether there are any."""
        self._job_path = job_paths.current_path(self._folder(CODE_VARIABLE))
        self._variables = [name for name in _FOLDERS if os.path.isdir(self._folder(name))]
        return bool(self._variables)

    async def prepare(self, command: Command, log: LogWriter, install: Installer) -> Prepared:
        """Provide the code, its packages and the upstream files. That counts toward the timeout.

        Raises:
            Refused: a file that the command needs was never stored.
            InstallationFailed: a package cannot be installed.
            ChronosError: the code or a file is not available.
            OSError: the folders cannot be written.
        """
        order = self._order
        if not order.code and order.upstream is None:
            return Prepared(order, self._with_folders(command), [*self._mounts().values()])
        if self.error:
            raise OSError(f"its folders {self.error}")
        deadline_s = time.monotonic() + order.timeout_us / 1e6

        def remaining() -> Order:
            left_us = round((deadline_s - time.monotonic()) * 1e6)
            return structs.replace(order, timeout_us=max(1, left_us))

        async def run_installer(installer: Command, mounts: Sequence[Mount]) -> Ran:
            if not log.written:
                log.notice("[installing the job's packages, which later runs reuse]")
            return await install(remaining(), installer, mounts)

        def patiently[T](call: Callable[[], Awaitable[T]]) -> Awaitable[T]:
            return despite_outages(call, deadline_s, log.notice)

        if order.upstream is not None:
            await patiently(self._fetch_upstream)
        lock, shared = b"", list[Mount]()
        if order.code:
            archive = await patiently(partial(self._source.code_archive, order))
            if order.folder is None:
                await asyncio.to_thread(self._unpack, archive)
            else:
                await patiently(partial(self._fill_working_folder, archive, order.folder, log))
            hand_over(self._folder(CODE_VARIABLE), self._account)
            lock = await asyncio.to_thread(lock_of, archive)
        if lock:
            environment = await patiently(
                lambda: self._environments.provide(
                    lock, order.namespace, command, self._account, run_installer
                )
            )
            command, shared = environment.applied_to(command), [environment.home, environment.tools]
        return Prepared(
            remaining(), self._with_folders(command, lock), [*self._mounts().values(), *shared]
        )

    async def _fetch_upstream(self) -> None:
        files = [file for file in self._order.upstream or () if not file.is_absent]
        check_upstream(files)
        folder = self._create(UPSTREAM_VARIABLE)
        for file in files:
            (folder / file.path).parent.mkdir(parents=True, exist_ok=True)
            try:
                await self._source.copy_upstream(self._order, file, folder / file.path)
            except ChronosError as error:
                raise unavailable(f"the upstream file {file.path}", error) from error
        for path in (*folder.rglob("*"), folder):
            hand_over(path, self._account)

    def _unpack(self, path: Path) -> None:
        folder, account = self._create(CODE_VARIABLE), self._account
        with open_archive(path) as archive:
            owner = (account.uid, account.gid) if account.is_other_user else None
            archive.unpack(folder, owner, modified_us=self._order.code_us)

    async def _fill_working_folder(self, archive: Path, commits: Commits, log: LogWriter) -> None:
        from engine.dispatch.commands.working_folder import WorkingFolder  # few jobs have code

        async def fetch(digest: str, target: Path) -> None:
            try:
                await self._source.copy_folder_content(self._order, digest, target)
            except ChronosError as error:
                raise unavailable("a part of its working folder", error) from error

        self._notes.mkdir(mode=0o700, exist_ok=True)
        order, path = self._order, self._create(CODE_VARIABLE)
        folder = WorkingFolder(path, self._notes, order.folder_owner)
        start = await folder.fill(archive, order.code_us, commits, fetch, self._account)
        section = self._area.section(job_paths.SECTION, self._account)
        parent = section / order.owner_in(Area.FOLDERS)
        self._job_path = job_paths.move_to_job_path(path, parent, self._account)
        for notice in start.notices():
            log.notice(notice)

    def _release_job_path(self) -> None:
        if self._job_path:
            self._job_path = None
            job_paths.move_back(self._folder(CODE_VARIABLE))

    def _mounts(self) -> dict[str, Mount]:
        return {
            name: Mount(self._folder(name), _FOLDERS[name], is_writable=name != UPSTREAM_VARIABLE)
            for name in self._variables
        }

    def _with_folders(self, command: Command, lock: bytes = b"") -> Command:
        """Return a command with the variables for the folders. With code, it starts there."""
        paths = {name: mount.path_for(command) for name, mount in self._mounts().items()}
        env = {FILES_VARIABLE: _NO_FOLDER, **paths, **command.env}
        if not (code := paths.get(CODE_VARIABLE)):
            return command.model_copy(update={"env": env})
        if not self._order.stores_log:  # the job handles data that must not be stored
            env = {STACK_VARIABLE: "off"} | env
        env = with_search_path(env, "PYTHONPATH", *import_folders(code, lock))
        run = notebook_command(path) if (path := notebook_of(command.run)) else command.run
        update = {"env": env, "directory": command.directory or code, "run": run}
        return command.model_copy(update=update)

    async def with_files(self, ran: Ran, *, knows_secrets: bool) -> Ran:
        """Store what the command has left, and return its result with those files."""
        report = with_absent_upstream(ran.report, self._order.upstream or ())
        if self.error:
            report = report.with_warnings(f"the folder {FILES_VARIABLE} {self.error}")
        if report is not ran.report:
            ran = structs.replace(ran, report=report)

        def saver(area: Area) -> SaveContent:
            return partial(self._source.save, self._order, area) if knows_secrets else _cannot_check

        order, has_results = self._order, self._has_results()
        has_folder = order.folder is not None and CODE_VARIABLE in self._variables
        if not (has_results or has_folder):
            return ran
        has_succeeded = ran.exit_status in order.options.get("success_codes", (0,))
        try:
            returned = returned_credentials(
                order, ran.step_output, report.outputs, has_succeeded=has_succeeded
            )
        except UnknownCredentials as reason:
            return ran.unstored(str(reason))
        secrets = (*order.redacted_texts, *returned)
        if has_results:
            ran = await asyncio.to_thread(self._with_results, ran, secrets, saver(Area.FILES))
        if has_folder:
            save = saver(Area.FOLDERS)
            ran = await asyncio.to_thread(self._with_working_folder, ran, secrets, save)
        return ran

    def _has_results(self) -> bool:
        """Return whether `CHRONOS_FILES` has anything. Most commands leave nothing."""
        if FILES_VARIABLE not in self._variables:
            return False
        try:
            self._folder(FILES_VARIABLE).rmdir()
        except FileNotFoundError:
            pass
        except OSError:
            return True
        self._variables.remove(FILES_VARIABLE)
        return False

    def _with_results(self, ran: Ran, secrets: Sequence[str], save: SaveContent) -> Ran:
        from engine.dispatch.commands.result_files import store_files

        try:
            files, self.stack = store_files(self._folder(FILES_VARIABLE), secrets, save)
        except OSError as error:
            problem = f"{FILES_VARIABLE} cannot be read: {error.strerror}"
        else:
            ran = structs.replace(ran, report=ran.report.with_files(files))
            problem = ran.report.withheld_text
        return ran.unstored(problem + self._leave(FILES_VARIABLE)) if problem else ran

    def _with_working_folder(self, ran: Ran, secrets: Sequence[str], save: SaveContent) -> Ran:
        from engine.dispatch.commands.folder_recorder import FolderNotStored
        from engine.dispatch.commands.working_folder import WorkingFolder

        if names := job_paths.written_beside(self._folder(CODE_VARIABLE)):
            name = redact(printable(min(names)), secrets)
            return ran.unstored(
                f"it wrote ../{name}, which is outside its working folder and does not last; "
                "use a path inside it, or name the folder above as the job's code"
            )
        order = self._order
        folder = WorkingFolder(self._folder(CODE_VARIABLE), self._notes, order.folder_owner)
        try:
            changes, warnings = folder.record(secrets, save, is_shared=order.shares_folder)
        except FolderNotStored as refusal:
            return ran.unstored(f"{refusal}{self._leave(CODE_VARIABLE)}")
        except OSError as error:
            problem = f"its working folder was not stored: {error.strerror}"
            return ran.unstored(problem + self._leave(CODE_VARIABLE))
        report = ran.report.with_warnings(*warnings) if warnings else ran.report
        return structs.replace(ran, folder=changes, report=report)

    def _leave(self, variable: str) -> str:
        """Keep a folder whose files are not stored, and return the words that say where it is."""
        if variable == CODE_VARIABLE:
            self._release_job_path()
        folder = self._folder(variable)
        with suppress(OSError):  # on a full disk, it stays where it is until the next start
            folder = self._area.keep_unstored(folder, self._order.job_id, self._account)
        self._variables.remove(variable)
        return place_of(folder)

    def remove_soon(self) -> None:
        """Delete the folders in the background, once the caller has recorded the result."""
        self._release_job_path()
        folders = [*map(self._folder, self._variables)]
        if self._order.folder is not None:
            folders.append(self._notes)
        if folders:
            loop = asyncio.get_running_loop()
            loop.call_soon(loop.run_in_executor, None, _remove_all, folders)


class Workspaces:
    """Creates the workspaces of a machine, and deletes those that a crash has left behind.

    Args:
        sdk: the folder of the package `chronos_client`, which jobs with code can import.
    """

    def __init__(self, area: WorkArea, source: ContentSource, sdk: Path | None = None):
        self.area = area
        self.source = source
        self.environments = Environments(area, sdk)

    def create(self, order: Order, account: Account) -> Workspace:
        """Return a new workspace. A plain command can run even if its folder cannot be created."""
        section = self.area.root_for(account) / _SECTION
        workspace = Workspace(self, order, section / str(order.log_id), account)
        try:
            self.area.section(_SECTION, account)
            workspace.open()
        except OSError as error:
            workspace.error = f"could not be created in {section}: {error.strerror}"
        return workspace

    def find(self, order: Order) -> Workspace | None:
        """Return the workspace in which an earlier worker started a command, if it made one."""
        for root in self.area.roots:
            workspace = Workspace(self, order, root / _SECTION / str(order.log_id), own_account())
            if workspace.reopen():
                return workspace
        return None

    def remove_abandoned(self, running: Collection[str] = ()) -> None:
        """Delete the workspaces of all attempts but the `running` ones. This blocks."""
        for root in self.area.roots:
            with suppress(OSError):
                folders = [*(root / _SECTION).iterdir()]
                abandoned = [folder for folder in folders if folder.stem not in running]
                for folder in abandoned:
                    job_paths.move_back(folder)
                _remove_all(abandoned)
                job_paths.free_abandoned(root, {*folders}.difference(abandoned))


def check_upstream(files: Iterable[UpstreamFile]) -> None:
    """Raise `Refused` if a file that a command needs was never stored, or has no safe path."""
    for file in files:
        if file.problem:
            raise Refused(
                f"the upstream file {file.path} is not available, because {file.problem}; "
                "fix the run that writes it, and repeat that run"
            )
        if problem := name_problem(file.path):
            raise Refused(f"an upstream file cannot be written, because {problem}")


def unavailable(subject: str, error: ChronosError) -> ChronosError:
    """Return an error that names what could not be fetched, and still shows if waiting helps."""
    if isinstance(error, NotReady):
        return NotReady(f"{subject} is not available: {error}")
    return ChronosError(f"{subject} is missing: {error}")


def with_absent_upstream(report: AttemptReport, files: Iterable[UpstreamFile]) -> AttemptReport:
    """Return a report with a warning for each upstream folder that was left out."""
    if not (absent := [file for file in files if file.is_absent]):
        return report
    return report.with_warnings(
        *(f"{UPSTREAM_VARIABLE} lacks {file.path}, because {file.problem}" for file in absent)
    )


def notebook_command(path: str) -> str:
    """Return the command that runs a notebook in its folder, and keeps it even if a cell fails."""
    notebook = PurePosixPath(path)
    folder, name = shlex.quote(f"./{notebook.parent}"), shlex.quote(notebook.name)
    options = '--kernel python3 --log-output --no-progress-bar -r day "$CHRONOS_DATE"'
    return f'cd {folder} && exec papermill ./{name} "${FILES_VARIABLE}"/{name} {options}'


def _cannot_check(chunks: Iterable[bytes]) -> str:
    raise OSError(0, "its worker was away, and could not search it for secrets")


def _remove_all(folders: Iterable[Path]) -> None:
    for folder in folders:
        remove_tree(folder)
