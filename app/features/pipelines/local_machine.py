"""Runs a command in this terminal, with the folders and packages that a worker would provide."""

from __future__ import annotations

import asyncio
import fcntl
import hashlib
import shutil
import subprocess
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final, NamedTuple

from app.cli.session import print_notice
from app.config.environment import terminal_variables, user_cache_dir
from app.sdk import SDK_FOLDER
from engine.core.clock import rfc3339
from engine.core.errors import InvalidDocument, NotReady, Problem
from engine.core.ids import Instant, job_id, new_request_id, requested_execution_id
from engine.dispatch.commands.environments import InstallationFailed
from engine.dispatch.commands.launch import Mount, Refused, host_launch, own_account
from engine.dispatch.commands.order import Order, Ran, UpstreamFile
from engine.dispatch.commands.shim import FIRST_FILE
from engine.dispatch.commands.work_area import WorkArea
from engine.dispatch.commands.workspace import CODE_VARIABLE, Workspace, Workspaces
from engine.files.store import Area
from engine.logs.writer import LogWriter
from engine.model.runs.report import NO_REPORT, AttemptReport
from engine.model.runs.working_folder import FolderChanges
from engine.model.targets.command import Command
from engine.model.targets.shell_command import Line
from engine.timing.periods import Dates

_LOCAL_OPTIONS: Final = Line.model_fields.keys()
"""All but the options that choose a machine, an image, a user or a sandbox."""


class LocalFolder(NamedTuple):
    """The layers of earlier local steps. `store` has their content, by its hash."""

    store: Path
    layers: tuple[str, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class LocalCommand:
    """A command of a job or step, with its expressions evaluated.

    Attributes:
        secrets: the values of the secrets that it refers to.
        archive: its packed code, if it has any.
        upstream: the files for `CHRONOS_UPSTREAM`, by their path there.
        results: the folder that receives the files that it leaves.
        captures_output: whether its standard output is returned instead of shown.
        folder: the working folder that it continues, if its changes are passed on.
        left_files: files of the cluster's working folder, by their path beside the code. None
            deletes a file of the code.
    """

    namespace: str
    name: str
    options: Mapping[str, Any]
    dates: Dates
    fire_us: Instant
    secrets: Mapping[str, str] = field(default_factory=dict)
    archive: Path | None = None
    upstream: Mapping[str, Path] = field(default_factory=dict)
    results: Path
    captures_output: bool = False
    folder: LocalFolder | None = None
    left_files: Mapping[str, Path | None] = field(default_factory=dict)


class LocalResult(NamedTuple):
    """How a command ended. `error` is empty if it succeeded."""

    error: str
    output: str
    report: AttemptReport
    changes: FolderChanges | None


def run_here(command: LocalCommand) -> LocalResult:
    """Run a command as this user, without a sandbox, a timeout or retries.

    Raises:
        InvalidDocument: it cannot be started.
    """
    if image := command.options.get("image"):
        print_notice(f"{command.name} runs with this machine's programs, and not in {image}")
    with TemporaryDirectory(prefix="chronos-") as scratch:
        try:
            return asyncio.run(_Attempt(command, Path(scratch)).run())
        except (Refused, NotReady, OSError) as error:
            raise InvalidDocument([Problem(command.name, f"cannot start: {error}")]) from None


class _Attempt:
    """One local run of a command. It implements `ContentSource` with local files."""

    def __init__(self, command: LocalCommand, scratch: Path):
        self._local, self._scratch = command, scratch

    async def code_archive(self, order: Order) -> Path:
        assert self._local.archive is not None
        return self._local.archive

    async def copy_upstream(self, order: Order, file: UpstreamFile, target: Path) -> None:
        await asyncio.to_thread(shutil.copyfile, self._local.upstream[file.path], target)

    def _stored(self, area: Area) -> Path:
        folder = self._local.folder
        return folder.store if folder and area is Area.FOLDERS else self._scratch

    async def copy_folder_content(self, order: Order, digest: str, target: Path) -> None:
        await asyncio.to_thread(shutil.copyfile, self._stored(Area.FOLDERS) / digest, target)

    def save(self, order: Order, area: Area, chunks: Iterable[bytes]) -> str:
        incoming, digest = self._stored(area) / "incoming", hashlib.sha256()
        with incoming.open("wb") as file:
            for chunk in chunks:
                digest.update(chunk)
                file.write(chunk)
        return incoming.rename(incoming.with_name(digest.hexdigest())).name

    async def run(self) -> LocalResult:
        order, area = _order_of(self._local), user_cache_dir() / "local-runs"
        area.mkdir(mode=0o700, parents=True, exist_ok=True)
        workspace = Workspaces(WorkArea(area), self, SDK_FOLDER).create(order, own_account())
        try:
            command = await _prepared(workspace, order, area)
            if left_files := self._local.left_files:
                _put_left_files(left_files, Path(command.env[CODE_VARIABLE]))
            (values := self._scratch / "output").touch()
            status, output = _run_process(order, command, values)
            report = NO_REPORT.with_output_file(values.read_text("utf-8", "replace"))
            ran = await workspace.with_files(Ran(began=True, report=report), knows_secrets=True)
        finally:
            workspace.remove_soon()
            await asyncio.sleep(0)  # starts the removal, for which `asyncio.run` then waits
        for file in ran.report.files:
            if file.digest:
                (target := self._local.results / file.name).parent.mkdir(
                    parents=True, exist_ok=True
                )
                shutil.copyfile(self._scratch / file.digest, target)
        ending = f"signal {-status}" if status < 0 else f"exit status {status}"
        loss = ran.storage_error or ran.report.lost_outputs
        error = loss if status in command.success_codes else ending
        return LocalResult(error, output, ran.report, ran.folder)


def _order_of(local: LocalCommand) -> Order:
    identity = job_id(new_request_id())
    variables = {"CHRONOS_DATE": str(local.dates.date_of(local.fire_us))}
    if period := local.dates.period_of(local.fire_us):
        variables["CHRONOS_PERIOD_START"] = rfc3339(period.start_us)
        variables["CHRONOS_PERIOD_END"] = rfc3339(period.end_us)
    options = {name: value for name, value in local.options.items() if name in _LOCAL_OPTIONS}
    own = options["env"] = terminal_variables() | options.get("env", {})
    upstream = (UpstreamFile(path=path, namespace="", size_bytes=0) for path in local.upstream)
    return Order(
        execution_id=requested_execution_id(identity, new_request_id()),
        attempt=1,
        job_id=identity,
        namespace=local.namespace,
        name=local.name,
        scheduled_us=local.fire_us,
        timeout_us=0,  # the command has no timeout here, and an outage is reported at once
        options=options,
        secrets=dict(local.secrets),
        captures_output=local.captures_output,
        dates={name: value for name, value in variables.items() if name not in own},
        code="local" if local.archive else "",
        upstream=tuple(upstream),
        folder=(local.folder.layers,) if local.folder else None,
    )


def _put_left_files(files: Mapping[str, Path | None], folder: Path) -> None:
    for name, source in files.items():
        if source is None:
            (folder / name).unlink(missing_ok=True)
        else:
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(source, folder / name)


async def _prepared(workspace: Workspace, order: Order, area: Path) -> Command:
    """Return the command once its folders and packages are ready."""
    command = order.command.filled(order.namespace, order.secrets)
    with (area / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # another terminal may be installing the same packages
        try:
            prepared = await workspace.prepare(command, LogWriter(None, order.log_id), _install)
        except InstallationFailed as failure:
            raise Refused((await failure.result(LogWriter(None, order.log_id))).error) from None
    return prepared.command


async def _install(order: Order, command: Command, mounts: Sequence[Mount]) -> Ran:
    print_notice("installing the packages, which later runs reuse")
    launch = host_launch(order, command, own_account(), "/dev/null")
    done = await asyncio.to_thread(
        subprocess.run,
        launch.arguments,
        env=launch.environment,
        input=command.input.encode(),
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
    )
    return Ran(began=True, exit_status=done.returncode, output=done.stdout.decode(errors="replace"))


def _run_process(order: Order, command: Command, values: Path) -> tuple[int, str]:
    """Run a command to its end, and return its exit status and any captured output."""
    launch = host_launch(order, command, own_account(), str(values))
    # A worker passes a script with a shebang line under a fixed descriptor.
    moved = {f"/dev/fd/{FIRST_FILE}": f"/dev/fd/{number}" for number in launch.files}
    try:
        done = subprocess.run(  # the job's own command
            [moved.get(argument, argument) for argument in launch.arguments],
            env=launch.environment,
            input=command.input.encode() or None,  # otherwise, a debugger can read the terminal
            stdout=subprocess.PIPE if order.captures_output else None,
            pass_fds=launch.files,
            check=False,
        )
    finally:
        if launch.script_folder:
            shutil.rmtree(launch.script_folder, ignore_errors=True)
    return done.returncode, (done.stdout or b"").decode(errors="replace")
