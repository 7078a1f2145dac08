"""The worker's side of a handover: it leaves its commands to a successor, or takes such over.

A command's shim keeps its pipes and a note in memory. The note's first line is the `Order`. A
worker that stops adds a second line with its `Progress`, and one that is killed cannot.
`succession.py` is the shim's side.
"""

from __future__ import annotations

import contextlib
import marshal
import math
import os
import signal
import socket
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final, NamedTuple

import msgspec
import structlog
from msgspec import structs

from engine.core.system.descriptors import receive_descriptors, send_descriptors
from engine.core.system.processes import descendants, send, start_time
from engine.dispatch.commands.order import Order
from engine.dispatch.commands.process import Exit, HandoverTerms, Process
from engine.dispatch.commands.shim import GRACE_S, RECORDED, TERMINATE
from engine.dispatch.commands.shim_pool import ShimHandle, owner_lock
from engine.dispatch.commands.succession import RESULT, SOCKET
from engine.logs.space import Disk

log = structlog.get_logger(__name__)

FOLDER: Final = "left-commands"
"""The name of the folder in a worker's data directory."""
RESPONSE_S: Final = 15.0
"""How long a shim may take to respond. It does not while it terminates its command."""
_HARMLESS_OPTIONS: Final = ("output", "success_codes")
_UNREADABLE: Final = (EOFError, KeyError, TypeError, ValueError, msgspec.DecodeError)


class Progress(msgspec.Struct, frozen=True, kw_only=True):
    """The state of a command's output that is not in the log.

    Attributes:
        written: the bytes that it has read.
        held: for each stream, the last of them, which may be the beginning of a secret.
        captured: the standard output so far, if a later step needs it.
        missing_bytes: the bytes that it could not store in the log.
    """

    written: int
    held: tuple[bytes, bytes]
    captured: bytes
    missing_bytes: int


class LiveShim(NamedTuple):
    """A shim that now belongs to this worker, with the descriptors and paths that it has passed."""

    handle: ShimHandle
    stdout: int
    stderr: int
    note: int
    output_file: int | None
    output_path: str
    script_folder: str


class SavedResult(NamedTuple):
    """The end of a command whose shim has exited. `values` is None if they could not be saved.

    With `had_secrets`, its order has lost them, so nothing can be searched for them any more.
    """

    path: Path
    exit: Exit
    unread: tuple[bytes, bytes]
    values: bytes | None
    had_secrets: bool


class FoundCommand(NamedTuple):
    """A command that an earlier worker started `age_s` ago, or that took so long if it is over."""

    order: Order
    progress: Progress | None
    age_s: float
    lease_end: float
    source: LiveShim | SavedResult


class Handover:
    """The commands that a worker can leave to the next one that uses its data directory."""

    def __init__(self, data_dir: Path):
        self._folder = data_dir.absolute() / FOLDER
        self._processes: set[Process] = set()
        self._is_due = False

    def terms(self, order: Order, output_file: int | None) -> HandoverTerms:
        """Return what a command's shim needs in order to pass it on."""
        without_secrets = b""
        if order.redacted_texts:  # they must not reach the disk
            options = {
                name: order.options[name] for name in order.options.keys() & _HARMLESS_OPTIONS
            }
            bare = structs.replace(order, options=options | {"run": ":"}, secrets={}, sensitive=())
            without_secrets = msgspec.json.encode(bare)
        path = str(self._folder / str(order.log_id))
        return HandoverTerms(path, msgspec.json.encode(order), without_secrets, output_file)

    @contextlib.contextmanager
    def track(self, process: Process) -> Iterator[None]:
        """Interrupt the wait for a command as soon as the handover has begun."""
        self._processes.add(process)
        if self._is_due:
            process.stop_waiting()
        try:
            yield
        finally:
            self._processes.discard(process)

    def has_room(self) -> bool:
        """Return whether the disk has the inodes for each command's socket and result."""
        disk = Disk.of(self._folder.parent)
        return not disk.total.files or disk.free.files > 2 * len(self._processes)

    def begin(self) -> None:
        """Leave the running commands, and any that still start, unless they are terminating."""
        self._is_due = True
        for process in self._processes:
            process.stop_waiting()

    def find_commands(self) -> list[FoundCommand]:
        """Take over the commands that wait for a worker, and read the results of those that ended.

        Call this after `wait_for_orphans`, and before any thread starts. It blocks.
        """
        found = {path.stem: _take_over(path) for path in self._folder.glob(f"*{SOCKET}")}
        for path in self._folder.glob(f"*{RESULT}"):  # a shim may have written it just now
            found[path.stem] = found.get(path.stem) or _read_result(path)
        return [command for command in found.values() if command]


def _take_over(path: Path) -> FoundCommand | None:
    control, remote = socket.socketpair()
    try:
        with remote, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as request:
            with contextlib.chdir(path.parent):  # the whole path may be too long for an address
                request.connect(path.name)
            send_descriptors(request, 0, [remote.fileno(), owner_lock()])
        control.settimeout(RESPONSE_S)
        size, (stdout, stderr, note, *output_file) = receive_descriptors(control)
        facts = marshal.loads(control.recv(size, socket.MSG_WAITALL))  # noqa: S302  # from the shim
    except ConnectionError:  # the shim has exited, or the machine has rebooted
        control.close()
        path.unlink(missing_ok=True)
        return None
    except (OSError, *_UNREADABLE) as error:
        control.close()
        if not isinstance(error, FileNotFoundError):
            log.warning("a command could not be taken over", attempt=path.stem, error=str(error))
        return None
    control.setblocking(False)
    handle = ShimHandle(facts["pid"], start_time(facts["pid"]), control)
    paths = facts["output_file"], facts["script_folder"]
    shim = LiveShim(handle, stdout, stderr, note, next(iter(output_file), None), *paths)
    text = os.pread(note, os.fstat(note).st_size, 0)
    os.ftruncate(note, len(text.partition(b"\n")[0]))  # the progress is out of date from now on
    try:
        order, progress = _read_note(text)
    except _UNREADABLE as error:  # as after a rollback to an earlier release
        log.warning(
            "terminating a command that cannot be read", attempt=path.stem, error=_name(error)
        )
        _terminate(shim)
        return None
    return FoundCommand(order, progress, facts["age_s"], facts["lease_until"], shim)


def _terminate(shim: LiveShim) -> None:
    """End a command before the worker registers without it, because the cluster then repeats it."""
    with shim.handle.control as control, contextlib.suppress(OSError):
        control.settimeout(GRACE_S)  # the other commands wait for this worker meanwhile
        control.sendall(TERMINATE)
        try:
            while control.recv(1 << 16):
                pass
        except TimeoutError:
            send(descendants(shim.handle.pid), signal.SIGKILL)
        control.sendall(RECORDED)
    for descriptor in (shim.stdout, shim.stderr, shim.note, shim.output_file):
        if descriptor is not None:
            os.close(descriptor)


def _read_result(path: Path) -> FoundCommand | None:
    try:
        facts: dict[str, Any] = marshal.loads(path.read_bytes())  # noqa: S302  # from the shim
        order, progress = _read_note(facts["note"])
        ended = Exit(**{name: facts["exit"][name] for name in facts["exit"].keys() & Exit._fields})
    except OSError as error:
        log.warning("the result of a command cannot be read", attempt=path.stem, error=str(error))
        return None
    except _UNREADABLE as error:  # as after a power failure
        log.warning("the result of a command is damaged", attempt=path.stem, error=_name(error))
        with contextlib.suppress(OSError):
            path.unlink()
        return None
    had_secrets = facts.get("had_secrets", True)  # the shims of earlier releases do not say
    result = SavedResult(path, ended, facts["unread"], facts["values"], had_secrets)
    return FoundCommand(order, progress, facts["age_s"], math.inf, result)


def _name(error: Exception) -> str:
    """Return only the type of an error, because its message can quote a secret."""
    return type(error).__name__


def _read_note(note: bytes) -> tuple[Order, Progress | None]:
    line, _, rest = note.partition(b"\n")
    order = msgspec.json.decode(line, type=Order)
    _ = order.command  # raises for the options of a later release
    progress = None
    with contextlib.suppress(msgspec.DecodeError):  # the worker was killed before it was complete
        progress = msgspec.json.decode(rest, type=Progress)
    return order, progress
