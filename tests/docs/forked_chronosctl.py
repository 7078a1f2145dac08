"""A `chronosctl` for shell scripts that is forked from a process with its libraries imported.

Imports are most of the CPU time of a command. The script on the `PATH` sends its process ID to a
thread of the test, which runs the real program with that process's arguments, environment, folder
and streams, and returns the exit code.
"""

from __future__ import annotations

import os
import socketserver
import sys
import threading
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from chronos_cron import chronosctl
from tests.kit.forks import Forked, Forks

MODULES = ("typer", "httpx", "httpcore", "yaml", "app.features.jobs.schemas")
SCRIPT = """#!/bin/bash
exec 4<&0 5>&1 6>&2  # copies, because the redirections below replace the streams
exec 3<>/dev/tcp/127.0.0.1/{port} && echo $$ >&3 && read -r code <&3
exit "${{code:-99}}"
"""


@contextmanager
def forked_chronosctl(folder: Path) -> Iterator[None]:
    """Provide the program `chronosctl` in a folder."""
    forks = Forks(*MODULES)

    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            process = Path("/proc", str(int(self.rfile.readline())))
            _bash, _script, *arguments = _strings(process / "cmdline")
            environment = dict(pair.split("=", 1) for pair in _strings(process / "environ"))
            streams = [str(process / "fd" / number) for number in "456"]
            server = forks.server(0)
            pid = server.fork(__name__, arguments, streams, environment, new_session=False)
            commands.append(command := Forked(server, pid))
            self.wfile.write(b"%d\n" % command.wait())

    commands: list[Forked] = []
    with closing(forks), socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler) as listener:
        (folder / "chronosctl").write_text(SCRIPT.format(port=listener.server_address[1]))
        (folder / "chronosctl").chmod(0o700)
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
    os.chdir(os.environ["PWD"])
    sys.argv[0] = "chronosctl"
    chronosctl()
