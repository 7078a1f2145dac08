"""Running commands on the host, in the same way as cron."""

from __future__ import annotations

import asyncio
import math
import os
import pwd
import shlex
import signal
import tempfile
import time
from pathlib import Path

import pytest
from msgspec import structs

from engine.dispatch.commands import CommandSettings
from engine.dispatch.commands.runner import CommandRunner
from engine.dispatch.commands.shim import CANCELLED_LEASE
from tests.kit.commands import ALL, WatchedLog, order, run, run_line, run_sandboxed
from tests.kit.programs import require_program, require_root

CURRENT_USER = pwd.getpwuid(os.geteuid())


async def wait_for_file(file: Path) -> None:
    """Wait until a command has created a file."""
    while not file.exists():  # noqa: ASYNC110, ASYNC240  # another process creates it
        await asyncio.sleep(0.01)


async def test_a_command_has_the_same_environment_as_under_cron() -> None:
    result = await run_line(
        "env; pwd; umask; ulimit -n; tty", env={"PATH": "/opt/bin:/usr/bin:/bin"}
    )
    lines = result.output.splitlines()
    variables = dict(line.split("=", 1) for line in lines if "=" in line)
    assert variables.pop("PWD") == lines[-4]
    assert {name: variables[name] for name in ("SHELL", "PATH", "LOGNAME")} == {
        "SHELL": "/bin/sh",
        "PATH": "/opt/bin:/usr/bin:/bin",
        "LOGNAME": CURRENT_USER.pw_name,
    }
    assert variables["HOME"] == CURRENT_USER.pw_dir == lines[-4]
    assert lines[-3:] == ["0022", "1024", "not a tty"]
    assert variables["CHRONOS_EXECUTION_ID"] == "exe_1"
    assert variables["CHRONOS_JOB"] == "default/a"
    assert variables["CHRONOS_SCHEDULED_TIME"] == "1970-01-01T00:00:01Z"
    assert variables["TRACEPARENT"].startswith("00-")


@pytest.mark.parametrize("name", ["HUP", "INT", "TERM", "PIPE", "XFSZ"])
async def test_a_command_does_not_inherit_an_ignored_signal(name: str) -> None:
    result = await run_line(f"ulimit -c 0; kill -{name} $$")
    assert result.signal == signal.Signals[f"SIG{name}"]


async def test_a_command_that_is_too_long_for_the_kernel_does_not_begin() -> None:
    result = await run_line("true", env={"LONG": "x" * (3 << 20)})
    assert (result.began, "Argument list too long" in result.error) == (False, True)


async def test_the_node_environment_is_not_inherited(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("CHRONOS_CLUSTER__RAFT__SECRET", "canary")
    assert "canary" not in (await run_line("env")).output


@pytest.mark.parametrize(
    ("line", "status", "number"),
    [
        ("true", 0, 0),
        ("exit 3", 3, 0),
        ("/not/there", 127, 0),
        ("kill -9 $$", None, signal.SIGKILL),
    ],
)
async def test_the_exit_status_or_signal_is_recorded(
    line: str, status: int | None, number: int
) -> None:
    result = await run_line(line)
    assert (result.began, result.exit_status, result.signal) == (True, status, number)


async def test_input_and_secrets_reach_the_command_and_secrets_are_redacted() -> None:
    result = await run_line(
        'cat; echo "and $TOKEN";\necho done',
        input="dear ${secret:a}\n",
        env={"TOKEN": "${secret:a}"},
        secrets={"default/a": "s3cr3t!"},
    )
    assert result.output == "dear ***\nand ***\ndone\n"


async def test_shell_and_directory_can_be_set(tmp_path: Path) -> None:
    result = await run_line(
        "[[ -d . ]] && pwd && echo $SHELL", shell="/bin/bash", directory=str(tmp_path)
    )
    assert result.output.split() == [str(tmp_path), "/bin/bash"]
    lost = await run_line("echo ran", directory="/not/there")
    assert (lost.exit_status, "ran" in lost.output) == (126, False)


async def test_long_output_keeps_its_beginning_and_end() -> None:
    result = await run_line("seq 100000", output=1000)
    assert len(result.output) == 1000
    assert result.output.startswith("1\n2\n")
    assert result.output.endswith("99999\n100000\n")
    assert "characters left out" in result.output
    assert result.written > 500_000


async def test_output_is_shown_while_the_command_runs() -> None:
    chunks: list[str] = []
    first = asyncio.Event()

    def show(text: str) -> None:
        chunks.append(text)
        first.set()

    running = asyncio.create_task(run(order("echo one; sleep 60"), ALL, WatchedLog(show)))
    await asyncio.wait_for(first.wait(), 20)
    assert chunks == ["one\n"]
    assert not running.done()
    running.cancel()
    await asyncio.gather(running, return_exceptions=True)


async def test_a_timeout_terminates_the_command_and_its_children(tmp_path: Path) -> None:
    result = await run_line(
        f"trap 'echo bye' TERM; sleep 60 & echo $! > {tmp_path}/child; wait; wait", timeout_s=2
    )
    assert (result.timed_out, result.output) == (True, "bye\n")
    assert not _is_running(tmp_path / "child")


async def test_a_command_that_ignores_sigterm_is_killed(tmp_path: Path) -> None:
    line = f"trap '' TERM; echo $$ > {tmp_path}/own; while :; do sleep 1; done"
    result = await run_line(line, timeout_s=2)
    assert (result.timed_out, result.signal) == (True, signal.SIGKILL)
    assert not _is_running(tmp_path / "own")


async def test_a_cancelled_run_leaves_nothing_behind(tmp_path: Path) -> None:
    file = tmp_path / "child"
    running = asyncio.create_task(
        run(
            order(f"sleep 60 & echo $! > {file}.new; mv {file}.new {file}; wait"), ALL, WatchedLog()
        )
    )
    await wait_for_file(file)
    running.cancel()
    with pytest.raises(asyncio.CancelledError):
        await running
    assert not _is_running(file)


ESCAPES = [
    "timeout 50 sh -c {child}; echo",
    "setsid sh -c {child} & wait",
    "(env -i setsid sh -c {child} &); sleep 60",
    "bash -c 'set -m; sh -c \"$0\" & wait' {child}",
]
"""Ways in which a child leaves the command's process group."""


@pytest.mark.parametrize("line", ESCAPES)
async def test_cancelling_terminates_children_outside_the_process_group(
    line: str, tmp_path: Path
) -> None:
    file = tmp_path / "child"
    child = shlex.quote(f"echo $$ > {file}.new; mv {file}.new {file}; exec sleep 60")
    running = asyncio.create_task(run(order(line.format(child=child)), ALL, WatchedLog()))
    await wait_for_file(file)
    running.cancel()
    await asyncio.gather(running, return_exceptions=True)
    assert not _is_running(file)


async def test_a_timeout_kills_a_detached_child_that_ignores_sigterm(tmp_path: Path) -> None:
    child = f"echo $$ > {tmp_path}/child; exec sleep 60"
    result = await run_line(f"(trap '' TERM; setsid sh -c '{child}' &); sleep 60", timeout_s=1)
    assert result.timed_out
    assert not _is_running(tmp_path / "child")


async def test_the_children_of_a_killed_shell_are_terminated(tmp_path: Path) -> None:
    result = await run_line(f"sleep 60 & echo $! > {tmp_path}/child; kill -9 $$")
    assert result.signal == signal.SIGKILL
    assert not _is_running(tmp_path / "child")


async def test_a_command_that_signals_its_process_group_does_not_hit_the_shim() -> None:
    result = await run_line("trap 'exit 7' USR1; kill -USR1 0")
    assert result.exit_status == 7


@pytest.mark.parametrize(
    ("script", "output"),
    [
        ("#!/bin/bash\n[[ -d / ]] && cat", "input"),
        ("#!/usr/bin/env bash\n[[ -d / ]] && cat", "input"),
        ("#! /bin/sh -e\necho first; false; echo second", "first\n"),
        ("#!/bin/bash -euo pipefail\necho first; false | true; echo second", "first\n"),
        ("#!/usr/bin/env bash -e\necho first; false; echo second", "first\n"),
        ("#!/usr/bin/env -S A='b c' sh\necho $A", "b c\n"),
    ],
)
async def test_a_script_is_run_by_the_interpreter_in_its_shebang_line(
    script: str, output: str
) -> None:
    assert (await run_line(script, input="input")).output == output


async def test_a_secret_with_line_breaks_is_masked_when_the_shell_splits_it() -> None:
    secret = '{\n  "type": "account",\n\t"key":  "hunter2"\n}\n'
    result = await run_line("echo $J", env={"J": "${secret:a}"}, secrets={"default/a": secret})
    assert result.output.strip() == "***"


@pytest.mark.external
@pytest.mark.parametrize("runner", [run_line, run_sandboxed])
async def test_another_user_can_open_the_standard_streams_and_a_script(runner) -> None:
    require_root()
    script = "#!/bin/bash\n[[ -d / ]] && echo error > /dev/stderr; cat /dev/stdin > /dev/stdout"
    result = await runner(script, user="nobody", input="input")
    assert (result.exit_status, result.output) == (0, "error\ninput")


async def test_a_command_is_terminated_when_its_lease_expires(tmp_path: Path) -> None:
    file = tmp_path / "own"
    until = [0.0]

    def lease() -> float:
        if not file.exists():
            until[0] = time.monotonic() + 3
        return until[0]

    result = await run(order(f"echo $$ > {file}; exec sleep 60"), ALL, WatchedLog(), lease)
    assert (result.is_lost, result.timed_out) == (True, False)
    assert not _is_running(file)


@pytest.mark.parametrize(
    ("lease_end", "timeout_s", "output"),
    [(0.0, 30, "interrupted"), (CANCELLED_LEASE, 30, ""), (math.inf, 1, "")],
    ids=["lost", "cancelled", "timeout"],
)
async def test_a_terminated_command_can_see_whether_its_run_goes_on(
    tmp_path: Path, lease_end: float, timeout_s: int, output: str
) -> None:
    marker = tmp_path / "marker"
    line = (
        "file=$CHRONOS_OUTPUT.interrupted;"
        """trap '[ -e "$file" ] && printf interrupted; exit' TERM;"""
        f'echo "$file" > {marker}; sleep 60 & wait'
    )

    def lease() -> float:
        return lease_end if marker.exists() else math.inf

    result = await run(order(line, timeout_s), ALL, WatchedLog(), lease)
    assert result.output == output
    assert not os.path.exists(marker.read_text().strip())  # noqa: ASYNC240  # a local file


async def test_a_command_ends_when_its_shim_is_killed(tmp_path: Path) -> None:
    shim = f"[ $PPID != {os.getpid()} ] && kill -9 $PPID"
    result = await run_line(f"echo $$ > {tmp_path}/own; {shim} && exec sleep 60")
    assert (result.began, result.signal) == (True, signal.SIGKILL)
    assert "the process that supervised it was killed" in result.error
    async with asyncio.timeout(20):
        while _is_running(tmp_path / "own"):  # noqa: ASYNC110  # not a child of this process
            await asyncio.sleep(0.01)


@pytest.mark.parametrize("job", ["job_a", "job_b"])
async def test_a_command_waits_for_a_terminating_one_of_its_job_or_semaphore(
    job: str, tmp_path: Path
) -> None:
    runner, folder = CommandRunner(ALL), str(tmp_path)
    semaphores = () if job == "job_a" else ("default/mutex",)
    line = "trap 'sleep 0.3; echo ended > file; exit' TERM; : > file; while :; do sleep 0.1; done"
    old = structs.replace(order(line, directory=folder), semaphores=semaphores)
    running = asyncio.create_task(runner.run(old, WatchedLog()))
    await wait_for_file(tmp_path / "file")
    running.cancel()
    new = order("cat file", directory=folder)
    new = structs.replace(new, execution_id="exe_2", job_id=job, semaphores=semaphores)
    assert (await runner.run(new, WatchedLog())).output == "ended\n"
    await asyncio.gather(running, return_exceptions=True)
    runner.close()


def _is_running(file: Path) -> bool:
    """Return whether the process whose PID is in `file` exists and is not a zombie."""
    try:
        status = Path(f"/proc/{file.read_text().strip()}/stat").read_text()
    except FileNotFoundError, ProcessLookupError:
        return False
    return status.rpartition(")")[2].split()[0] != "Z"


async def run_step(line, **how):
    step = structs.replace(order(line, **how), may_leave_processes=False)
    return await run(step, ALL, WatchedLog())


@pytest.mark.parametrize("start", ["sleep 60", "setsid sleep 60"])
async def test_a_failed_command_leaves_no_process(tmp_path, start):
    result = await run_line(f"{start} & echo $! > {tmp_path}/pid; exit 1")
    assert (result.exit_status, result.error) == (1, "")
    assert not _is_running(tmp_path / "pid")


async def test_the_last_output_of_a_failed_command_passes_through_its_filter():
    result = await run_line("exec > >(sleep 0.1; cat); echo cause; exit 1", shell="/bin/bash")
    assert result.output == "cause\n"


async def test_a_step_ends_when_its_background_work_has(tmp_path):
    result = await run_step(f"(sleep 0.7; touch {tmp_path}/loaded) &")
    assert (result.exit_status, result.error, os.listdir(tmp_path)) == (0, "", ["loaded"])


async def test_a_step_fails_if_its_background_work_is_cut_short(tmp_path):
    result = await run_step(f"sleep 60 & echo $! > {tmp_path}/pid", timeout_s=0.5)
    assert "background processes" in result.error
    assert not _is_running(tmp_path / "pid")


async def test_the_daemon_of_a_step_is_terminated(tmp_path):
    result = await run_step(f"setsid sleep 60 & echo $! > {tmp_path}/pid")
    assert (result.exit_status, result.error) == (0, "")
    assert not _is_running(tmp_path / "pid")


async def test_a_background_process_is_neither_awaited_nor_killed(
    tmp_path: Path,
) -> None:
    # It closes its output well before the test ends, or the pipe would outlive the event loop.
    background = f"sleep 1; echo late; exec >&- 2>&-; sleep 0.5; echo alive > {tmp_path}/late"
    line = f"({background}) & echo $! ; echo done"
    result = await run_line(line)
    assert result.output.endswith("done\n")
    await wait_for_file(tmp_path / "late")


@pytest.mark.parametrize(
    ("settings", "options", "word"),
    [
        (CommandSettings(), {}, "runs no commands in mode host"),
        (CommandSettings(modes=("host",)), {"mode": "sandbox"}, "in mode sandbox"),
        (CommandSettings(modes=("host",)), {"user": "nobody"}, "commands cannot run as nobody"),
        (ALL, {"user": "no-such-user"}, "has no user no-such-user"),
        (ALL, {"shell": "/bin/no-such-shell"}, "shell /bin/no-such-shell is missing"),
        (ALL, {"run": "x", "later": True}, "later"),
    ],
)
async def test_a_disallowed_command_is_rejected_before_it_starts(
    settings: CommandSettings, options: dict[str, object], word: str, tmp_path: Path
) -> None:
    result = await run_line(f"touch {tmp_path}/ran", settings, **options)
    assert (result.began, result.is_final) == (False, True)
    assert word in result.error
    assert not os.listdir(tmp_path)


@pytest.mark.external
async def test_nothing_runs_as_root_in_a_sandbox() -> None:
    result = await run_sandboxed("true", user="root")
    assert (result.began, result.is_final) == (False, True)
    assert "runs as root" in result.error


@pytest.mark.external
async def test_another_user_has_their_own_home_and_groups() -> None:
    require_root()
    result = await run_line(
        "id -un; id -Gn; echo $LOGNAME $HOME; cat /proc/self/status", user="nobody"
    )
    nobody = pwd.getpwnam("nobody")
    lines = result.output.splitlines()
    assert lines[:3] == ["nobody", "nogroup", f"nobody {nobody.pw_dir}"]
    assert "CapEff:\t0000000000000000" in lines


@pytest.mark.external
@pytest.mark.parametrize("start", [run_line, run_sandboxed])
async def test_an_interpreter_that_resolves_the_path_of_its_script_works(start):
    node = require_program("/usr/bin/node", "nodejs")
    assert (await start(f"#!{node}\nconsole.log(6 * 7)")).output == "42\n"


async def test_only_a_script_from_windows_has_its_line_ends_converted():
    assert (await run_line("#!/bin/bash\r\nexit 0\r\n")).exit_status == 0
    assert (await run_line("printf 'a\r\n' | wc -c")).output.strip() == "3"


@pytest.mark.parametrize("ending", ["exit", "kill -9 $$", "kill -9 $PPID"])
async def test_a_script_is_private_and_removed(ending, tmp_path):
    (other := tmp_path / "other").symlink_to("/bin/sh")
    listing = (await run_line(f"#!{other}\nls -l $0; {ending}")).output.split()
    assert listing[0].startswith("-r-x------")
    assert not os.access(Path(listing[-1]).parent, os.F_OK)


async def test_a_script_runs_without_a_usable_temporary_directory(monkeypatch, tmp_path):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "missing"))
    assert (await run_line("#!/bin/cat\nran")).output.endswith("ran")


async def test_a_shell_script_keeps_a_path_that_its_children_can_read():
    assert (await run_line("#!/usr/bin/env bash\necho $0")).output.startswith("/dev/fd/")
