"""Installs a node or a worker as a systemd service, from the units in `data/deploy/systemd`."""

from __future__ import annotations

import json
import os
import pwd
import re
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

from app.features.setup.protocol import SetupError

SOURCE: Final = Path(__file__).parents[3]
PROGRAM: Final = (sys.executable, "-m", "chronos_cron")
START_TIMEOUT_S: Final = 120


def system_path(path: str) -> Path:
    """Return a path below `/`, or below the directory that a test puts in its place."""
    return Path(os.environ.get("CHRONOS_SERVICE_ROOT", "/"), path)


def require_systemd() -> None:
    if not (system_path("run/systemd/system").is_dir() and shutil.which("systemctl")):
        raise SetupError(
            "--service needs systemd, which is not running here; have your process manager run "
            "this command with an absolute --data-dir, and without --service and --worker"
        )
    if os.geteuid() != 0:
        raise SetupError(
            "--service needs root; repeat the command with sudo, or run it in the foreground "
            "without --service and --worker"
        )


class SystemService:
    """The service `chronos` or `chronos-worker`, which by default runs as the user of that name.

    `options` are recorded in the unit, to detect whether a repeated command changes anything.
    """

    def __init__(
        self, name: str, data_dir: Path, config: Path | None, options: object, user: str = ""
    ):
        self.name, self.data_dir = name, data_dir
        self._user = user or os.environ.get("CHRONOS_SERVICE_USER", name)
        self._file = system_path(f"etc/systemd/system/{name}.service")
        words = [*PROGRAM, "serve" if name == "chronos" else "worker", "--data-dir", data_dir]
        words += ["--config", config.absolute()] if config else []
        command = " ".join(map(_quoted, words)).replace("$", "$$")
        self._unit = f"# Generated for {options!r}.\n{self._render(command)}"
        if self._file.exists() and f"={command}\n" not in self._file.read_text("utf-8"):
            raise SetupError(
                f"{self._file} starts another installation, data directory or configuration; "
                "repeat its --data-dir and --config, or stop that service and delete the file"
            )
        names = {path.name for path in data_dir.glob("*")} - {"lost+found"}
        if names and names.isdisjoint({"raft", "setup", "ended.jsonl"}) and names != {"lock"}:
            raise SetupError(
                f"{data_dir} has other files, which the service would own; choose an empty "
                "directory with --data-dir"
            )

    def _render(self, command: str) -> str:
        text = (SOURCE / f"data/deploy/systemd/{self.name}.service").read_text("utf-8")
        replaced = r"(?m)^(#|User=|Group=|Environment=|ExecStart=|StateDirectory).*\n"
        text = re.sub(replaced, "", text.replace("\\\n", ""))
        if re.search(r'"/(home|root)/', f'{command} "{SOURCE}/" "{sys.base_prefix}/"'):
            text = text.replace("ProtectHome=yes", "ProtectHome=read-only")
        if self.name == "chronos-worker":  # as under cron, daemons and other commands carry on
            text = text.replace("KillMode=mixed", "KillMode=process\nOOMPolicy=continue")
        folder = _quoted(self.data_dir)
        return text.replace("ReadWritePaths=", f"ReadWritePaths={folder} ").replace(
            "\n[Service]\n",
            f"RequiresMountsFor={folder}\n\n[Service]\nUser={self._user}\nExecStart={command}\n",
        )

    def is_current(self) -> bool:
        """Return whether the service is enabled, and running with the requested options."""
        is_same = self._file.exists() and self._file.read_text("utf-8") == self._unit
        return is_same and self._is("active") and self._is("enabled")

    def _is(self, state: str) -> bool:
        return subprocess.call(["systemctl", f"is-{state}", "--quiet", self.name]) == 0  # noqa: S607

    @contextmanager
    def reinstall(self) -> Iterator[None]:
        """Stop the service while the block prepares its directory, then install and start it.

        If the block fails, a service that was running starts again with its former unit.
        """
        self._prepare_user()
        if should_run := self._is("active"):
            _run("systemctl", "stop", self.name)
        owner = str(self.data_dir.stat().st_uid) if self.data_dir.exists() else ""
        try:
            yield
            self._file.write_text(self._unit, "utf-8")
            owner, should_run = f"{self._user}:", True
        finally:
            if owner:
                _run("chown", "-R", owner, self.data_dir.resolve())
            if should_run:
                _run("systemctl", "daemon-reload")
                _run("systemctl", "enable", "--now", self.name)

    def _prepare_user(self) -> None:
        """Create the service's user if necessary, and check that it can run Chronos."""
        try:
            pwd.getpwnam(self._user)
        except KeyError:
            _run("useradd", "--system", "-d", self.data_dir, "-s", "/bin/false", self._user)
        try:
            group = pwd.getpwnam(self._user).pw_gid
            _run(*PROGRAM, "--version", user=self._user, group=group, extra_groups=[], cwd="/")
        except (OSError, SetupError) as error:
            raise SetupError(
                f"the user {self._user} cannot run Chronos ({error}); install it where every user "
                "can read it, such as /opt/chronos"
            ) from None

    def wait_for(self, file: Path) -> None:
        """Wait until the service has written a file."""
        deadline = time.monotonic() + START_TIMEOUT_S
        while not file.exists():
            if time.monotonic() > deadline or not self._is("active"):
                raise SetupError(
                    f"{self.name}.service is installed, but has not become ready; see "
                    f"journalctl -u {self.name}, and then repeat this command"
                )
            time.sleep(0.5)


def _quoted(word: object) -> str:
    return json.dumps(str(word), ensure_ascii=False).replace("%", "%%")


def _run(*command: str | Path, **options: Any) -> None:
    result = subprocess.run(command, capture_output=True, text=True, check=False, **options)
    if result.returncode:
        raise SetupError(f"{' '.join(map(str, command))} failed: {result.stderr.strip()}")
