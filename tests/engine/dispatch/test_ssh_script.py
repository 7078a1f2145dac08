"""The script that SSH jobs send to a host, run in local shells."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from pathlib import Path
from typing import IO, Any

import pytest

from engine.dispatch.protocols.ssh.script import START, build_ssh_script
from engine.dispatch.protocols.ssh.trailer import Trailer
from engine.model.targets.ssh import Ssh
from tests.kit.cluster import wait_for

SPECIAL_CHARACTERS = 'it\'s "$HOME" `id` \\n 100%\n\n\ttwo ü\n'

pytestmark = pytest.mark.parametrize("shell", ["/bin/sh", "/bin/bash"])


class Host(subprocess.Popen[bytes]):
    """A shell started as an SSH server would start it. Dropbear creates no session."""

    stdin: IO[bytes]
    stdout: IO[bytes]

    def __init__(self, shell: str, *, has_session: bool = True, **options: Any):
        pipe = subprocess.PIPE
        start = [shell, "-c", START.replace("/bin/sh", shell)]
        super().__init__(start, stdin=pipe, stdout=pipe, stderr=pipe, start_new_session=has_session)
        if options:
            command = Ssh(url="ssh://ann@db1", **options)
            self.trailer = Trailer()
            script = build_ssh_script(command, {"CHRONOS_ATTEMPT": "1"}, self.trailer.marker)
            self.stdin.write(script.encode())
            self.stdin.flush()


def test_command_input_and_environment_are_passed_verbatim(shell: str, tmp_path: Path) -> None:
    run = "pwd; echo $CHRONOS_ATTEMPT\nprintf %s \"$ODD\" 'it''s'; cat; echo end >&2; exit 7"
    env = {"ODD": SPECIAL_CHARACTERS, "IFS": "7"}
    with Host(shell, run=run, env=env, input=SPECIAL_CHARACTERS, directory=str(tmp_path)) as host:
        assert (
            host.stdout.read().decode()
            == f"{tmp_path}\n1\n{SPECIAL_CHARACTERS}its{SPECIAL_CHARACTERS}"
        )
        assert host.wait() == 7


@pytest.mark.parametrize("chunk_bytes", [1, 7, 1000])
def test_values_and_cpu_time_follow_standard_error(shell: str, chunk_bytes: int) -> None:
    run = r'echo $CHRONOS_OUTPUT; echo rows=3 >> "$CHRONOS_OUTPUT"; printf "a\036" >&2; exit 7'
    with Host(shell, run=run) as host:
        chunks = [*iter(lambda: host.stderr.read(chunk_bytes), b""), b""]
        assert b"".join(map(host.trailer.take, chunks)) == b"a\x1e"
        assert (host.trailer.read()[1], host.wait()) == (b"rows=3\n", 7)
        assert not Path(host.stdout.read().decode().strip()).exists()


def test_stdin_is_empty_by_default_and_background_processes_survive(shell: str) -> None:
    with Host(shell, run="cat; sleep 60 >/dev/null 2>&1 & echo $!") as host:
        pid = int(host.stdout.read())
        assert host.wait() == 0
        os.kill(pid, signal.SIGTERM)  # raises if the process is gone


@pytest.mark.parametrize("has_session", [True, False])
def test_a_disconnect_terminates_the_command_and_its_children(
    shell: str, has_session: bool
) -> None:
    run = "trap 'echo told; exit 3' TERM; (echo begun; sleep 60; echo late) & wait"
    with Host(shell, run=run, has_session=has_session) as host:
        assert host.stdout.readline() == b"begun\n"
        host.stdin.close()
        assert host.stdout.read() == b"told\n"
        assert host.wait() == 3


def is_running(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except FileNotFoundError, ProcessLookupError:
        return False


@pytest.mark.parametrize(
    "launch",
    [
        "setsid {} & wait",
        "(setsid {} &); sleep 60",  # only its environment links it to the command
        "env -i setsid {} & wait",  # only its parent does
    ],
)
def test_a_process_that_left_the_group_ends_before_the_session(shell, launch):
    child = """sh -c 'trap "sleep 0.2; exit" TERM; sleep 20 & echo $$; wait'"""
    with Host(shell, run=launch.format(child), env={"IFS": "1"}) as host:
        pid = int(host.stdout.readline())
        host.stdin.close()
        host.wait()
        assert not is_running(pid)


@pytest.mark.slow
def test_a_process_that_left_the_group_and_ignores_sigterm_is_killed(shell):
    run = """env -i setsid sh -c 'trap "" TERM; echo $$; exec sleep 600' & wait"""
    with Host(shell, run=run) as host:
        pid = int(host.stdout.readline())
        host.stdin.close()
        try:
            wait_for(lambda: not is_running(pid), 60)
        finally:
            if is_running(pid):
                os.kill(pid, signal.SIGKILL)


def test_a_shebang_line_selects_the_interpreter(shell, tmp_path):
    run = f"#!{sys.executable} -S\nimport sys\nprint(sys.flags.no_site, input())\nsys.exit(4)"
    with Host(shell, run=run, input="it's\n", env={"TMPDIR": str(tmp_path)}) as host:
        assert (host.stdout.read(), host.wait()) == (b"1 it's\n", 4)
    assert not list(tmp_path.iterdir())


def test_a_truncated_script_runs_nothing(shell: str) -> None:
    with Host(shell) as host:
        host.stdin.write(b"echo run")
        host.stdin.close()
        assert host.stdout.read() == b""
        assert host.wait() != 0
