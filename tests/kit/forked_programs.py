"""`chronos` and `chronosctl` for shell scripts, forked from a process with their modules imported.

Imports are most of the CPU time of a command. The script on the `PATH` sends its process ID to a
thread of the test, which runs the real program with that process's arguments, environment, folder
and streams, and returns the exit code. The program joins the script's process group, so signals
for the group reach it.
"""

from __future__ import annotations

import os
import socketserver
import sys
import threading
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path

import chronos_cron
from tests.kit.forks import NODE_MODULES, Forked, Forks

MODULES = {
    "chronos": (*NODE_MODULES, "app.cli.serve"),
    "chronosctl": ("typer", "httpx", "httpcore", "yaml", "app.features.jobs.schemas"),
}
SCRIPT = """#!/bin/bash
exec 4<&0 5>&1 6>&2  # copies, because the redirections below replace the streams
exec 3<>/dev/tcp/127.0.0.1/{port} && echo $$ >&3 && read -r code <&3
exit "${{code:-99}}"
"""


@contextmanager
def forked_program(name: str, folder: Path) -> Iterator[None]:
    """Provide a program in a folder. Scripts that use it must be in the test's session."""
    forks = Forks(*MODULES[name])

    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            script_pid = int(self.rfile.readline())
            process = Path("/proc", str(script_pid))
            _bash, _script, *arguments = _strings(process / "cmdline")
            arguments = [str(os.getpgid(script_pid)), name, *arguments]
            environment = dict(pair.split("=", 1) for pair in _strings(process / "environ"))
            streams = [str(process / "fd" / number) for number in "456"]
            server = forks.server(0)
            pid = server.fork(__name__, arguments, streams, environment, new_session=False)
            commands.append(command := Forked(server, pid))
            code = command.wait()
            with suppress(ConnectionError):  # the script was killed with its group
                self.wfile.write(b"%d\n" % code)

    commands: list[Forked] = []
    with closing(forks), socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as listener:
        (folder / name).write_text(SCRIPT.format(port=listener.server_address[1]))
        (folder / name).chmod(0o700)
        threading.Thread(target=listener.serve_forever).start()
        try:
            yield
        finally:
            listener.shutdown()
            for command in commands:  # one may remain from a script that timed out
                command.kill()


def _strings(file: Path) -> list[str]:
    return os.fsdecode(file.read_bytes()).split("\0")[:-1]


if __name__ == "__main__":
    _, group, *sys.argv = sys.argv
    os.setpgid(0, int(group))
    os.chdir(os.environ["PWD"])
    # A node that restarts itself runs this command.
    installed = Path(sys.executable).with_name(sys.argv[0])
    sys.orig_argv = [sys.executable, str(installed), *sys.argv[1:]]
    getattr(chronos_cron, sys.argv[0])()
