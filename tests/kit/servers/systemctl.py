"""A stand-in for `systemctl` that runs the `ExecStart` of units below a temporary root.

It applies `User`, but no sandbox and no restart policy. This file is also the program.
"""

import os
import pwd
import re
import shlex
import signal
import subprocess
import sys
import tempfile
import time
from contextlib import contextmanager
from pathlib import Path


class Host:
    """A machine with its own units, `/var/lib` and client settings.

    `user` is an existing user, which takes the place of those that `--service` would create.
    """

    def __init__(self, root, user="root"):
        self.root, self.units = root, root / "etc/systemd/system"
        self.state = root / "run/systemd/system"
        self.environment = {
            "PATH": f"{root}/bin:{Path(sys.executable).parent}:{os.environ['PATH']}",
            "XDG_DATA_HOME": str(root / "share"),
            "XDG_CONFIG_HOME": str(root / "config"),
            "CHRONOS_SERVICE_ROOT": str(root),
            "CHRONOS_SERVICE_USER": user,
        }

    def run(self, line, stdin=""):
        """Run a shell command on this machine. The result's `stdout` includes standard error."""
        return subprocess.run(
            ["sh", "-c", line],
            env=self.environment,
            cwd=self.root,
            input=stdin,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=300,
            check=False,
        )

    def output(self, line, stdin=""):
        """Return the output of a shell command, which must succeed."""
        result = self.run(line, stdin)
        assert result.returncode == 0, result.stdout + self.journal()[-4000:]
        return result.stdout

    def add_unit(self, name, command="sleep infinity"):
        """Install, enable and start another service, such as cron."""
        (self.units / f"{name}.service").write_text(f"[Service]\nExecStart={command}\n")
        self.output(f"systemctl enable --now {name}")

    def journal(self):
        return "".join(file.read_text() for file in self.state.glob("*.log"))

    def pid(self, name):
        """Return the process ID of a service, or None if it is not running."""
        file = self.state / f"{name}.pid"
        pid, _, started = (file.read_text() if file.exists() else "").partition(" ")
        return int(pid) if started and _start_time(pid) == started else None

    def power_off(self):
        for file in self.state.glob("*.pid"):
            self._stop(file.stem, signal.SIGKILL)

    def boot(self):
        for file in self.units.glob("*.enabled"):
            self.output(f"systemctl start {file.stem}")

    def _start(self, name):
        files = self.units / f"{name}.service", *self.units.glob(f"{name}.service.d/*.conf")
        unit = dict(re.findall(r"(?m)^(\w+)=(.*)", "".join(map(Path.read_text, files))))
        account = {}
        if "User" in unit:
            account = {"user": unit["User"], "group": pwd.getpwnam(unit["User"]).pw_gid}
        with (self.state / f"{name}.log").open("a") as log:
            process = subprocess.Popen(
                shlex.split(unit["ExecStart"].replace("%%", "%").replace("$$", "$")),
                env={"PATH": self.environment["PATH"], "CHRONOS_ANALYTICS__ENABLED": "false"},
                cwd="/",
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
                **account,
            )
        (self.state / f"{name}.pid").write_text(f"{process.pid} {_start_time(process.pid)}")

    def _stop(self, name, number=signal.SIGTERM):
        if pid := self.pid(name):
            os.kill(pid, number)
        while self.pid(name):
            time.sleep(0.05)

    def _systemctl(self, arguments):
        verb, *names = (word for word in arguments if not word.startswith("-"))
        if verb == "daemon-reload":
            return 0
        (name,) = (name.removesuffix(".service") for name in names)
        enabled = self.units / f"{name}.enabled"
        if verb in ("is-active", "is-enabled"):
            if verb == "is-active":
                state, code = ("active", 0) if self.pid(name) else ("inactive", 3)
            else:
                state, code = ("enabled", 0) if enabled.exists() else ("disabled", 1)
            sys.stdout.write("" if "--quiet" in arguments else f"{state}\n")
            return code
        if verb not in ("cat", "enable", "disable", "start", "stop", "restart"):
            return f"Unknown command verb {verb}."
        if not (self.units / f"{name}.service").exists():
            return f"Unit {name}.service not found."
        if verb == "enable":
            enabled.touch()
        if verb == "disable":
            enabled.unlink(missing_ok=True)
        if "--now" in arguments:
            verb = {"enable": "start", "disable": "stop"}[verb]
        if verb in ("stop", "restart"):
            self._stop(name)
        if verb in ("start", "restart") and not self.pid(name):
            self._start(name)
        return 0


def _start_time(pid):
    """Return when a live process started, which distinguishes it from a later one with its ID."""
    try:
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    except OSError:
        return ""
    has_ended = fields[0] == "Z" and fields[17] == "1"  # other threads may still hold its files
    return "" if has_ended else fields[19]


@contextmanager
def systemd_host(user="root"):
    """Yield a `Host`, and kill its services afterwards."""
    # Other users cannot enter pytest's temporary directories.
    with tempfile.TemporaryDirectory(prefix="chronos-host-", dir="/tmp") as folder:
        host = Host(Path(folder), user)
        host.root.chmod(0o755)
        for path in (host.units, host.state, host.root / "bin", host.root / "var/lib"):
            path.mkdir(parents=True)
        scripts = {
            "systemctl": f'exec {shlex.join([sys.executable, "-IS", __file__, folder])} "$@"',
            "useradd": 'echo "tests must not create users" >&2; exit 1',
        }
        for name, script in scripts.items():
            (host.root / "bin" / name).write_text(f"#!/bin/sh\n{script}\n")
            (host.root / "bin" / name).chmod(0o755)
        try:
            yield host
        finally:
            host.power_off()


if __name__ == "__main__":
    sys.exit(Host(Path(sys.argv[1]))._systemctl(sys.argv[2:]))
