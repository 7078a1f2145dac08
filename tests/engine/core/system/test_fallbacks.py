"""The replacements for system calls that a platform or a build of Python lacks."""

import asyncio
import os
import shlex
import signal
import socket
import stat
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest

from engine.core.system import files, sockets
from engine.dispatch.commands import shim_pool
from engine.dispatch.credentials.tls import TrustStore
from engine.dispatch.http.curl_network import CaBundleFile
from tests.kit.cluster import ROOT, wait_for
from tests.kit.commands import ALL, is_running, order, run, run_line
from tests.kit.programs import require_program

POSIX_ONLY = f"exec(open({str(ROOT / 'tests/kit/posix_only.py')!r}).read(), {{}})"
NO_PIDFD = "import _signal; vars(_signal).pop('pidfd_send_signal', None)"
needs_ps = pytest.mark.skipif(not Path("/bin/ps").exists(), reason="needs ps")


def restrict_shim(monkeypatch, code):
    """Run `code` at the start of the fork server, from which the shims inherit its effect."""
    monkeypatch.setattr(shim_pool, "_LOADER", f"{code}\n{shim_pool._LOADER}")


@pytest.mark.parametrize(
    "platform", [NO_PIDFD, pytest.param(POSIX_ONLY, marks=needs_ps)], ids=["conda", "posix"]
)
@pytest.mark.parametrize(
    "line",
    [
        "sh -c {child}",
        "timeout 600 sh -c {child}; true",
        "setsid sh -c {child} & wait",
        "(timeout 600 sh -c {child} &); sleep 600",
    ],
)
async def test_a_child_that_ignores_sigterm_is_killed(platform, line, tmp_path, monkeypatch):
    restrict_shim(monkeypatch, platform)
    child = shlex.quote("trap '' TERM; echo $$ > new; mv new pid; exec sleep 600")
    command = order(line.format(child=child), directory=str(tmp_path), grace_period="100ms")
    running = asyncio.create_task(run(command, ALL, print))
    await asyncio.to_thread(wait_for, (tmp_path / "pid").exists)
    running.cancel()
    await asyncio.gather(running, return_exceptions=True)
    assert not is_running(tmp_path / "pid")


@needs_ps
async def test_a_command_that_timed_out_can_be_retried(monkeypatch):
    restrict_shim(monkeypatch, POSIX_ONLY)
    result = await run_line("echo started; sleep 600", timeout_s=0.1)
    assert (result.timed_out, result.is_final) == (True, False)


@needs_ps
async def test_a_daemon_that_cannot_be_found_prevents_a_retry(tmp_path, monkeypatch):
    restrict_shim(monkeypatch, POSIX_ONLY)
    line = "setsid -w sh -c 'sleep 600 & echo $! > pid'; kill -9 $$"
    result = await run_line(line, directory=str(tmp_path))
    os.kill(int((tmp_path / "pid").read_text()), signal.SIGKILL)
    while is_running(tmp_path / "pid"):  # noqa: ASYNC110  # the output stays open until the daemon has ended
        await asyncio.sleep(0.01)
    for _ in range(3):  # the loop reads the end of the output, and then closes it
        await asyncio.sleep(0)
    assert result.is_final


@pytest.fixture(params=["Python", "C library", "disk"])
def storage(request, monkeypatch):
    if request.param != "Python":
        monkeypatch.delattr(os, "memfd_create", raising=False)
    if request.param == "disk":
        monkeypatch.setattr(files, "libc_function", lambda _: None)
    return request.param


def test_a_private_file_is_readable_by_its_owner_until_it_is_closed(storage):
    with files.PrivateFile("key") as file:
        path = Path(file.path)
        assert [path.read_text(), path.read_text()] == ["key", "key"]
        assert stat.S_IMODE(path.stat().st_mode) == 0o600
        assert path.stat().st_nlink == (storage == "disk")
    assert not path.exists()


def test_an_anonymous_file_has_no_name_and_is_not_inherited(storage):
    with open(files.anonymous_file(b"input"), "rb") as file:
        assert file.read() == b"input"
        assert os.fstat(file.fileno()).st_nlink == 0
        assert not os.get_inheritable(file.fileno())


@pytest.mark.parametrize("storage", ["disk"], indirect=True)
def test_the_ca_bundle_survives_a_cleanup_of_the_temporary_directory(storage):
    with closing(CaBundleFile(TrustStore(None))) as bundle:
        os.unlink(bundle.path())
        assert "BEGIN CERTIFICATE" in Path(bundle.path()).read_text()


@pytest.mark.parametrize("create", [sockets.new_poller, sockets.PortablePoller])
def test_a_poller_reports_events_and_forgets_closed_sockets(create):
    near, far = socket.socketpair()
    with closing(create()) as poller, near, far:
        poller.register(near.fileno(), sockets.READ)
        assert poller.poll(0) == []
        far.send(b"x")
        assert poller.poll(60) == [(near.fileno(), sockets.READ)]
        poller.modify(near.fileno(), sockets.WRITE)
        assert poller.poll(60) == [(near.fileno(), sockets.WRITE)]
        near.close()
        assert poller.poll(0) == []


@pytest.mark.parametrize("has_eventfd", [True, False])
def test_a_wakeup_is_readable_until_cleared_and_never_blocks(has_eventfd, monkeypatch):
    if not has_eventfd:
        monkeypatch.delattr(os, "eventfd", raising=False)
    poller = sockets.PortablePoller()
    with closing(sockets.Wakeup()) as wakeup:
        poller.register(wakeup.descriptor, sockets.READ)
        wakeup.set()
        wakeup.clear()
        assert not poller.poll(0)
        for _ in range(10_000):  # more than a pipe holds
            wakeup.set()
        assert poller.poll(0)


def run_python(*lines):
    # The shell forks, so that Python does not inherit the peak memory of this process.
    command = ["sh", "-c", '"$0" -Suc "$1"; exit $?', sys.executable, "\n".join(lines)]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)


@pytest.mark.parametrize(
    ("platform", "code"), [("", 1), (POSIX_ONLY, 128 + signal.SIGKILL)], ids=["linux", "posix"]
)
def test_a_process_cannot_keep_more_memory_than_its_limit(platform, code):
    result = run_python(
        platform,
        "import resource, time",
        "from engine.core.system.limits import limit_memory",
        "limit_memory(resource.RLIMIT_DATA, 64 << 20)",
        "time.sleep(0.05); print('within the limit')",
        "data = b'x' * (80 << 20); time.sleep(60)",
    )
    assert (result.stdout, result.returncode) == ("within the limit\n", code)


@pytest.mark.external
def test_the_user_of_a_connection_is_found_without_linux():
    require_program("lsof")
    result = run_python(
        POSIX_ONLY,
        "import socket",
        "from engine.core.system.socket_owner import peer_uid",
        "server = socket.create_server(('127.0.0.1', 0))",
        "client = socket.create_connection(server.getsockname())",
        "print(peer_uid(server.accept()[0]))",
    )
    assert result.stdout == f"{os.geteuid()}\n", result.stderr
