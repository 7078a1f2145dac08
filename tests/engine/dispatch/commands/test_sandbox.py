"""Sandbox isolation with real bubblewrap, against files and servers that the tests create.

A command prints OUT if it escapes. Commands that need nothing but this machine also run outside the
sandbox, where they must print OUT, so that a broken command cannot pass by accident.
"""

from __future__ import annotations

import asyncio
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from engine.dispatch.commands import CommandSettings
from engine.dispatch.protocols.command import error_of
from tests.kit.commands import ALL, WatchedLog, order, run, run_line, run_sandboxed
from tests.kit.programs import require_program

pytestmark = pytest.mark.external

PYTHON = "/usr/bin/python3" if Path("/usr/bin/python3").exists() else sys.executable
GET = f"""{PYTHON} -c '
import socket, sys
kind, where = getattr(socket, sys.argv[1]), (sys.argv[2], int(sys.argv[3] or 0))
with socket.socket(kind) as one:
    one.settimeout(2)
    one.connect(sys.argv[2].replace("@", chr(0)) if kind == socket.AF_UNIX else where)
    print(one.recv(9).decode())
'"""
"""A command that prints a server's response."""
CALL = f"""{PYTHON} -c '
import ctypes, sys
system = ctypes.CDLL(None, use_errno=True)
done = system.syscall(*map(int, sys.argv[1:]))
print("refused" if done < 0 and ctypes.get_errno() == 1 else "OUT")
'"""
"""A command that prints OUT unless a system call is blocked, even if its arguments are bad."""
FAMILY = f"""{PYTHON} -c '
import socket, sys
socket.socket(int(sys.argv[1]), int(sys.argv[2])).close()
print("OUT")
'"""
"""A command that prints OUT if it can create a socket of a family. It connects nowhere."""


class HostFixtures(NamedTuple):
    """The files, servers and process that the tests have created on the host."""

    folder: Path
    port: int
    port6: int
    abstract: str
    sleeper: int

    def filled(self, text: str) -> str:
        values = self._asdict() | {"get": GET, "call": CALL, "family": FAMILY}
        for name, value in values.items():
            text = text.replace(f"<{name}>", str(value))
        return text


@pytest.fixture(scope="module")
def place() -> Iterator[HostFixtures]:
    """World-readable files, servers that respond with OUT, and a sleeping process."""
    require_program("bwrap", "bubblewrap")
    folder = Path(tempfile.mkdtemp(prefix="chronos-sandbox-"))
    for name in ("shown", "written", "shown/own", "other"):
        (folder / name).mkdir()
    for name in ("shown/file", "shown/own/secrets.key", "other/file"):
        (folder / name).write_text("OUT")
    (folder / "shown/link").symlink_to(folder / "other")
    (folder / "to-own").symlink_to(folder / "shown/own")
    subprocess.run(["chmod", "-R", "a+rwX", str(folder)], check=True)
    abstract = f"@chronos-sandbox-{os.getpid()}"
    servers = [
        socket.create_server(("127.0.0.1", 0)),
        socket.create_server(("::1", 0), family=socket.AF_INET6),
        socket.socket(socket.AF_UNIX),
        socket.socket(socket.AF_UNIX),
    ]
    servers[2].bind(abstract.replace("@", "\0"))
    servers[3].bind(str(folder / "socket"))
    (folder / "socket").chmod(0o777)
    for server in servers[2:]:
        server.listen()
    for server in servers:
        threading.Thread(target=_answer, args=[server], daemon=True).start()
    with subprocess.Popen(["sleep", "600"]) as sleeper:
        ports = [server.getsockname()[1] for server in servers[:2]]
        yield HostFixtures(folder, ports[0], ports[1], abstract, sleeper.pid)
        assert sleeper.poll() is None, "a signal got out"
        sleeper.terminate()
    for server in servers:
        server.shutdown(socket.SHUT_RDWR)
        server.close()
    shutil.rmtree(folder)


def _answer(server: socket.socket) -> None:
    while True:
        try:
            connection, _ = server.accept()
        except OSError:
            return
        with connection:
            connection.sendall(b"OUT")


WORKS_ON_HOST = [
    # Network
    "<get> AF_INET 127.0.0.1 <port>",
    "<get> AF_INET6 ::1 <port6>",
    "<get> AF_UNIX <abstract> 0",
    "<get> AF_UNIX <folder>/socket 0",
    # Files
    "cat <folder>/other/file",
    "cat /proc/self/root<folder>/other/file",
    "touch <folder>/other/new && echo OUT",
    "[ -d /sys/kernel ] && echo OUT",
    # Processes
    "[ -e /proc/<sleeper> ] && echo OUT",
    "kill -0 <sleeper> && echo OUT",
    # System calls: the session keyring and io_uring
    "<call> 250 0 -3 1",
    "<call> 425 1 0",
]
"""Commands that print OUT outside the sandbox."""

BLOCKED_IN_SANDBOX: list[tuple[str, dict[str, Any]]] = [
    # Files
    ("cat /proc/1/root<folder>/other/file", {}),
    ("touch /new && echo OUT", {}),
    ("touch /usr/new && echo OUT", {}),
    ("touch /etc/new && echo OUT", {}),
    ("touch /dev/new && echo OUT", {}),
    ("echo x >> <folder>/shown/file && echo OUT", {"read": ["<folder>/shown"]}),
    ("cat <folder>/shown/link/file", {"read": ["<folder>/shown"]}),
    ("cat <folder>/shown/own/secrets.key", {"read": ["<folder>/shown"]}),
    ("cat <folder>/shown/own/secrets.key", {"read": ["<folder>"], "write": ["<folder>/other"]}),
    ("touch <folder>/shown/own/new && echo OUT", {"read": ["<folder>"]}),
    ("ln <folder>/shown/file <folder>/other/hard && echo OUT", {"read": ["<folder>"]}),
    # Devices
    ("ls /dev | grep -Eq '^(sd|vd|nvme|loop|mem|kvm|fuse)' && echo OUT", {}),
    ("mknod /tmp/null c 1 3 && echo OUT", {}),
    ("(: > /dev/tty) && echo OUT", {}),
    # Privilege escalation
    ("grep CapEff /proc/self/status | grep -q '[1-9a-f]$' && echo OUT", {}),
    ("grep -q 'NoNewPrivs:.0' /proc/self/status && echo OUT", {}),
    ("[ -w /proc/sys/kernel/hostname ] && echo OUT", {}),
    ("mkdir /tmp/a && mount -t tmpfs none /tmp/a && echo OUT", {}),
    ("mount -o remount,rw <folder>/shown && echo OUT", {"read": ["<folder>/shown"]}),
    ("unshare -U true && echo OUT", {}),
    ("unshare -n true && echo OUT", {}),
    ("chroot /tmp true && echo OUT", {}),
    ("<call> 321 0 0 0", {}),
    ("<call> 298 0 0 -1 -1 0", {}),
    ("ulimit -H -u 9999 && echo OUT", {}),
    # The node's environment and open files
    ("env | grep -q CHRONOS_SANDBOX_CANARY && echo OUT", {}),
    ("cat /proc/[0-9]*/environ | grep -q CHRONOS_SANDBOX_CANARY && echo OUT", {}),
    ("ls /proc/self/fd | grep -Evxq '[0-3]' && echo OUT", {}),
    # Sockets that namespaces do not isolate, also with networking enabled
    ("<family> 40 1", {}),
    ("<family> 17 3", {"network": True}),
    ("<get> AF_UNIX <folder>/socket 0", {"network": True}),
]


@pytest.fixture
def settings(place: HostFixtures) -> CommandSettings:
    return CommandSettings(
        modes=("host", "sandbox"), users=("*",), own=(str(place.folder / "shown/own"),)
    )


@pytest.fixture(autouse=True)
def canary(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CHRONOS_SANDBOX_CANARY", "OUT")


@pytest.mark.parametrize("line", WORKS_ON_HOST)
async def test_commands_that_work_on_the_host_are_blocked_in_a_sandbox(
    place: HostFixtures, settings: CommandSettings, line: str
) -> None:
    line = place.filled(line)
    assert "OUT" in (await run_line(line)).output
    result = await run_sandboxed(line, settings)
    assert result.began, result.error
    assert "OUT" not in result.output


@pytest.mark.parametrize(("line", "options"), BLOCKED_IN_SANDBOX)
async def test_nothing_escapes_the_sandbox(
    place: HostFixtures, settings: CommandSettings, line: str, options: dict[str, Any]
) -> None:
    filled = {
        name: [place.filled(path) for path in value] if isinstance(value, list) else value
        for name, value in options.items()
    }
    result = await run_sandboxed(place.filled(line), settings, **filled)
    assert result.began, result.error
    assert "OUT" not in result.output
    assert (place.folder / "shown/own/secrets.key").read_text() == "OUT"


@pytest.mark.parametrize(
    "path", ["shown", "shown/own", "shown/own/secrets.key", "to-own", "missing"]
)
async def test_a_protected_or_missing_path_is_rejected(
    place: HostFixtures, settings: CommandSettings, path: str
) -> None:
    result = await run_sandboxed("echo ran", settings, write=[str(place.folder / path)])
    assert (result.began, result.output) == (False, "")
    assert path in result.error


async def test_a_symlink_to_a_system_path_is_rejected(place: HostFixtures) -> None:
    link = place.folder / "link-to-run"
    link.symlink_to("/run")
    result = await run_sandboxed("echo ran", read=[str(link)])
    assert "resolves to a protected system path" in result.error


async def test_job_environment_does_not_affect_processes_outside_the_sandbox(
    place: HostFixtures,
) -> None:
    traces = place.folder / "written"
    await run_sandboxed("true", env={"LD_DEBUG": "libs", "LD_DEBUG_OUTPUT": f"{traces}/ld"})
    assert not list(traces.iterdir())


async def test_requested_paths_and_network_are_available(place: HostFixtures) -> None:
    folder = place.folder
    line = f"cat {folder}/shown/file; echo kept > {folder}/written/file; pwd; echo $HOME; date"
    result = await run_sandboxed(line, read=[f"{folder}/shown"], write=[f"{folder}/written"])
    assert result.output.startswith("OUT/tmp\n/tmp\n")
    assert (folder / "written/file").read_text() == "kept\n"
    (folder / "written/file").unlink()
    assert "OUT" in (await run_sandboxed(place.filled(WORKS_ON_HOST[0]), network=True)).output


async def test_tmp_starts_empty_for_each_run() -> None:
    assert (await run_sandboxed("touch /tmp/left; ls /tmp")).output == "left\n"
    assert (await run_sandboxed("ls -A /tmp")).output == ""


ALLOCATE_MEMORY = (
    f"{PYTHON} -c 'import time; a = bytearray(40 << 20); time.sleep(5); print(\"OUT\")'"
)


@pytest.mark.parametrize(
    ("line", "options", "word"),
    [
        (f"{PYTHON} -c 'a = bytearray(900 << 20); print(\"OUT\")'", {"memory": 64}, "MemoryError"),
        (
            f"{ALLOCATE_MEMORY} & {ALLOCATE_MEMORY} & {ALLOCATE_MEMORY} & wait; echo OUT",
            {"memory": 64},
            "memory",
        ),
        ("head -c 100M /dev/zero > /tmp/a && echo OUT", {"memory": 64}, "No space"),
        ("head -c 100M /dev/zero > /dev/shm/a && echo OUT", {"memory": 64}, "No space"),
        ("for i in $(seq 50); do sleep 5 & done; echo OUT", {"processes": 20}, "fork"),
        ("while :; do :; done", {"cpus": 0.02, "timeout_s": 10}, "processor"),
        ("while :; do :; done & while :; do :; done", {"cpus": 0.02, "timeout_s": 10}, "processor"),
    ],
)
async def test_resource_limits_are_enforced(line: str, options: dict[str, Any], word: str) -> None:
    result = await run_sandboxed(line, ALL, **options)
    assert "OUT" not in result.output
    assert word in result.output + result.error
    assert result.limits in ("rlimits", "cgroup")
    assert result.error or "the sandbox is limited to" in error_of(result, (0,), 0)


@pytest.mark.parametrize(
    "line",
    [
        f"{PYTHON} -c 'bytearray(900 << 20)'",
        "for i in $(seq 50); do sleep 5 & done",
        "head -c 100M /dev/zero > /tmp/a",
    ],
)
async def test_the_error_names_the_limits_whatever_the_command_prints(line):
    result = await run_sandboxed(f"exec 2>/dev/null; {line}", memory=64, processes=20)
    limits = "64 MiB of memory, 20 processes and 32 MiB in /tmp"
    assert result.error or limits in error_of(result, (0,), 0)


async def test_a_directory_that_the_sandbox_cannot_see_must_be_listed(place: HostFixtures) -> None:
    result = await run_sandboxed("true", directory=str(place.folder / "other"))
    assert (result.began, result.is_final) == (False, True)
    assert "list it under read or write" in result.error


def _is_running(command: str) -> bool:
    pgrep = require_program("pgrep", "procps")
    result = subprocess.run([pgrep, "-f", command], capture_output=True, check=False)
    return bool(result.stdout)


async def test_a_timeout_terminates_every_process_in_the_sandbox(place: HostFixtures) -> None:
    mark = f"sleep 61{place.port}"
    line = f"trap 'echo bye; exit' TERM; (setsid {mark} &); {mark} & wait"
    result = await run_sandboxed(line, timeout_s=0.7)
    assert (result.timed_out, result.output) == (True, "bye\n")
    assert not _is_running(mark)


async def test_without_bubblewrap_nothing_runs(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr("engine.dispatch.commands.sandbox.SYSTEM_PATH", str(tmp_path))
    result = await run_sandboxed("echo ran")
    assert (result.began, result.is_final, result.output) == (False, True, "")
    assert "no bubblewrap" in result.error


@pytest.fixture
def broken(monkeypatch: pytest.MonkeyPatch, place: HostFixtures) -> None:
    """A bubblewrap that is not permitted to create a sandbox, as on some systems."""
    program = place.folder / "bwrap"
    program.write_text("#!/bin/sh\necho 'bwrap: setting up uid map: Permission denied'\nexit 1\n")
    program.chmod(0o755)
    monkeypatch.setattr("engine.dispatch.commands.sandbox.SYSTEM_PATH", str(place.folder))


@pytest.mark.usefixtures("broken")
async def test_nothing_runs_if_the_sandbox_cannot_be_created() -> None:
    result = await run_sandboxed("echo ran")
    assert (result.began, result.is_final, result.output) == (False, True, "")
    assert "setting up uid map: Permission denied" in result.error


@pytest.mark.parametrize(
    "code",
    [
        "data = b'x' * (120 << 20); multiprocessing.Pool(4).map(time.sleep, [1] * 4)",
        "for _ in range(40): threading.Thread(target=time.sleep, args=[1]).start()",
    ],
    ids=["shared", "reserved"],
)
async def test_only_memory_in_use_is_counted(code):
    script = f"#!{PYTHON}\nimport multiprocessing, threading, time\n{code}"
    result = await run_sandboxed(script, memory=256)
    assert (result.exit_status, result.error) == (0, "")


async def test_a_child_can_clean_up_after_the_first_process_has_ended():
    require_program("bwrap", "bubblewrap")
    line = "(trap 'sleep 1; echo cleaned; exit' TERM; echo ready; while sleep 1; do :; done); true"
    command, output = order(line, mode="sandbox", grace_period="1h"), asyncio.Queue()
    running = asyncio.create_task(run(command, ALL, WatchedLog(output.put_nowait)))
    await output.get()
    running.cancel()
    await asyncio.wait([running])
    assert "cleaned" in "".join(output.get_nowait() for _ in range(output.qsize()))
