"""Installs a node or a worker as a systemd service.

The units in `data/deploy/systemd` are copied unchanged. A drop-in has what only systemd can apply:
another user, installation or sandbox.
"""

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

from app.config.generated import FOLDER, read_generated, write_generated
from app.features.setup.protocol import SetupError
from app.features.setup.service_config import (
    SHARED_FILE,
    ServiceConfig,
    system_path,
    write_public_file,
)

SOURCE: Final = Path(__file__).parents[3]
PROGRAM: Final = (sys.executable, "-m", "chronos_cron")
START_TIMEOUT_S: Final = 120
OPTIONS: Final = f"{FOLDER}/service-options.json"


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

    Args:
        config: a further configuration file, which the service's own file includes.
        options: are recorded, to detect whether a repeated command changes anything.
    """

    def __init__(
        self, name: str, data_dir: Path, config: Path | None, options: object, user: str = ""
    ):
        self.name, self.data_dir = name, data_dir
        self._is_node = name == "chronos"
        self.config = ServiceConfig.of_node() if self._is_node else ServiceConfig.of_worker()
        self._included = config.absolute() if config else None
        self._options = {"options": repr(options)}
        self._user = user or os.environ.get("CHRONOS_SERVICE_USER", name)
        self._unit = (SOURCE / f"data/deploy/systemd/{name}.service").read_text("utf-8")
        self._unit_file = system_path(f"etc/systemd/system/{name}.service")
        self._drop_in_file = system_path(f"etc/systemd/system/{name}.service.d/00-machine.conf")
        self._check_installed_unit()
        self.config.missing(self._settings())  # refuses a contradiction
        names = {path.name for path in data_dir.glob("*")} - {"lost+found", ".gitignore"}
        if names and names.isdisjoint({"raft", "setup", "ended.jsonl"}) and names != {"lock"}:
            raise SetupError(
                f"{data_dir} has other files, which the service would own; choose an empty "
                "directory with --data-dir"
            )

    def _check_installed_unit(self) -> None:
        """Refuse to replace a unit that starts another node or worker."""
        text = _read(self._unit_file)
        # Older units have the options in their command.
        data_dir = ["--data-dir", self.data_dir]
        endings = [data_dir, [*data_dir, "--config", self._included]]
        has_options = any(f" {_command_line(*ending)}\n" in text for ending in endings)
        if text and not has_options and f" --config /{SHARED_FILE}\n" not in text:
            raise SetupError(
                f"{self._unit_file} starts another data directory or configuration; repeat its "
                "--data-dir and --config, or stop that service and delete the file"
            )

    def _settings(self) -> dict[str, Path]:
        """Return the settings that the configuration file needs for this service."""
        if not self._is_node:
            settings = {"worker.data_dir": self.data_dir, "worker.include": self._included}
        elif self._included and self._included.resolve() == self.config.path.resolve():
            settings = {"cluster.data_dir": self.data_dir}
        else:
            settings = {"cluster.data_dir": self.data_dir, "include": self._included}
        return {key: path for key, path in settings.items() if path}

    def _drop_in(self) -> str:
        """Return how this machine differs from what the unit expects, or "" if it does not."""
        unit, service = [], []
        if f"\nUser={self._user}\n" not in self._unit:
            service.append(f"User={self._user}")
        is_usual = Path(sys.executable).parent == Path("/opt/chronos/bin")
        if not is_usual or self.config.path != Path("/", SHARED_FILE):
            words = *PROGRAM, "serve" if self._is_node else "worker", "--config", self.config.path
            # An empty assignment clears the unit's own value.
            service += ["ExecStart=", f"ExecStart={_command_line(*words)}"]
        if self.data_dir != Path("/var/lib", self.name):
            unit.append(f"RequiresMountsFor={_quoted(self.data_dir)}")
            service.append("StateDirectory=")
            if self._is_node:
                service.append(f"ReadWritePaths={_quoted(self.data_dir)}")
        included = self._included or self.config.get("include")
        paths = sys.executable, sys.base_prefix, SOURCE, self.data_dir, included
        # The unit hides home directories, in which this node's program or data is.
        if self._is_node and any(re.match(r"/(home|root)(/|$)", str(path)) for path in paths):
            service.append("ProtectHome=read-only")
        lines = ["# Generated by --service.", "[Unit]", *unit, "[Service]", *service, ""]
        return "\n".join(lines) if service else ""

    def is_current(self) -> bool:
        """Return whether the service is enabled, and running with the requested options."""
        return (
            (_read(self._unit_file), _read(self._drop_in_file)) == (self._unit, self._drop_in())
            and not self.config.missing(self._settings())
            and read_generated(self.data_dir / OPTIONS) == self._options
            and self.is_running()
            and self._is("enabled")
        )

    def is_running(self) -> bool:
        return self._is("active")

    def _is(self, state: str) -> bool:
        return subprocess.call(["systemctl", f"is-{state}", "--quiet", self.name]) == 0  # noqa: S607

    @contextmanager
    def reinstall(self) -> Iterator[None]:
        """Stop the service while the block prepares its directory, then install and start it.

        If the block fails, a service that was running starts again as it was configured.
        """
        self._prepare_user()
        if should_run := self.is_running():
            _run("systemctl", "stop", self.name)
        owner = str(self.data_dir.stat().st_uid) if self.data_dir.exists() else ""
        try:
            with self.config.adding(self._settings()):
                yield
            self._write_unit()
            write_generated(self.data_dir / OPTIONS, self._options)
            owner, should_run = f"{self._user}:", True
        finally:
            if owner:
                _run("chown", "-R", owner, self.data_dir.resolve())
            if should_run:
                _run("systemctl", "daemon-reload")
                _run("systemctl", "enable", "--now", self.name)

    def _write_unit(self) -> None:
        write_public_file(self._unit_file, self._unit)
        if drop_in := self._drop_in():
            write_public_file(self._drop_in_file, drop_in)
        else:
            self._drop_in_file.unlink(missing_ok=True)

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
            if time.monotonic() > deadline or not self.is_running():
                raise SetupError(
                    f"{self.name}.service is installed, but has not become ready; see "
                    f"journalctl -u {self.name}, and then repeat this command"
                )
            time.sleep(0.5)


def _read(file: Path) -> str:
    return file.read_text("utf-8") if file.exists() else ""


def _command_line(*words: object) -> str:
    return " ".join(map(_quoted, words)).replace("$", "$$")


def _quoted(word: object) -> str:
    return json.dumps(str(word), ensure_ascii=False).replace("%", "%%")


def _run(*command: str | Path, **options: Any) -> None:
    result = subprocess.run(command, capture_output=True, text=True, check=False, **options)
    if result.returncode:
        raise SetupError(f"{' '.join(map(str, command))} failed: {result.stderr.strip()}")
