"""What a host's shell makes of the script that it is sent, by shells of this machine."""

from __future__ import annotations

import os
import signal
import subprocess
from pathlib import Path
from typing import IO, Any

import pytest

from engine.dispatch.protocols.ssh.script import START, script_of
from engine.model.targets.ssh import Ssh

ODD = 'it\'s "$HOME" `id` \\n 100%\n\n\ttwo ü\n'

pytestmark = pytest.mark.parametrize("shell", ["/bin/sh", "/bin/bash"])


class Host(subprocess.Popen[bytes]):
    """A shell as a server starts it, Dropbear without a session, and the script to be read."""

    stdin: IO[bytes]
    stdout: IO[bytes]

    def __init__(self, shell: str, *, has_session: bool = True, **options: Any):
        pipe = subprocess.PIPE
        start = [shell, "-c", START.replace("/bin/sh", shell)]
        super().__init__(start, stdin=pipe, stdout=pipe, stderr=pipe, start_new_session=has_session)
        if options:
            command = Ssh(url="ssh://ann@db1", **options)
            self.stdin.write(script_of(command, {"CHRONOS_ATTEMPT": "1"}).encode())
            self.stdin.flush()


def test_a_command_gets_its_text_input_and_environment_as_they_stand(
    shell: str, tmp_path: Path
) -> None:
    run = "pwd; echo $CHRONOS_ATTEMPT\nprintf %s \"$ODD\" 'it''s'; cat; echo end >&2; exit 7"
    env = {"ODD": ODD, "IFS": "7"}
    with Host(shell, run=run, env=env, input=ODD, directory=str(tmp_path)) as host:
        assert host.stdout.read().decode() == f"{tmp_path}\n1\n{ODD}its{ODD}end\n"
        assert host.wait() == 7


def test_a_command_without_input_reads_nothing_and_leaves_others_running(shell: str) -> None:
    with Host(shell, run="cat; sleep 60 >/dev/null 2>&1 & echo $!") as host:
        left = int(host.stdout.read())
        assert host.wait() == 0
        os.kill(left, signal.SIGTERM)  # which is there


@pytest.mark.parametrize("has_session", [True, False])
def test_a_command_ends_with_all_that_it_started_once_its_connection_does(
    shell: str, has_session: bool
) -> None:
    run = "trap 'echo told; exit 3' TERM; (echo begun; sleep 60; echo late) & wait"
    with Host(shell, run=run, has_session=has_session) as host:
        assert host.stdout.readline() == b"begun\n"
        host.stdin.close()
        assert host.stdout.read() == b"told\n"
        assert host.wait() == 3


def test_a_script_that_was_cut_off_does_nothing(shell: str) -> None:
    with Host(shell) as host:
        host.stdin.write(b"echo run")
        host.stdin.close()
        assert host.stdout.read() == b""
        assert host.wait() != 0
