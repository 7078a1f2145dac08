"""Installs the locked Python packages of jobs with uv, once for each lock, namespace and user.

The installation is a command like any other. It runs as the job's user, and in a sandbox if the job
does, because a package can run code while it is built.
"""

from __future__ import annotations

import asyncio
import hashlib
import os
import shlex
import shutil
import sys
import time
import tomllib
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import Final, NamedTuple
from weakref import WeakValueDictionary

from engine.core.errors import NotReady
from engine.dispatch.commands.launch import PATH, Account, Mount, Refused, with_search_path
from engine.dispatch.commands.order import Ran
from engine.dispatch.commands.work_area import WorkArea, hand_over, remove_tree
from engine.files.uv import find_uv, outage_in
from engine.logs.frames import Stream
from engine.logs.writer import LogWriter
from engine.model.runs.cause import CAUSE_CHARS_MAX
from engine.model.targets.command import Command

UNUSED_S: Final = 30 * 86_400
"""An environment is deleted when another is installed, if no run has used it for this long."""
INSTALLER_MEMORY_MIB: Final = 2_048
INSTALLER_PROCESSES: Final = 512
_NETWORK_VARIABLES: Final = (
    *("HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "NO_PROXY"),
    *("http_proxy", "https_proxy", "all_proxy", "no_proxy"),
    *("SSL_CERT_FILE", "SSL_CERT_DIR", "UV_DEFAULT_INDEX", "UV_PYTHON_INSTALL_MIRROR"),
)
"""The variables of Chronos's own process with which the installer reaches the packages."""

type RunInstaller = Callable[[Command, Sequence[Mount]], Awaitable[Ran]]


class InstallationFailed(Exception):
    """The command that installs a job's packages has failed."""

    def __init__(self, ran: Ran):
        super().__init__(ran.error)
        self._ran = ran

    async def result(self, log: LogWriter) -> Ran:
        """Write the installer's output to the attempt's log, and return the attempt's result."""
        ran = self._ran
        log.write(Stream.STDERR, ran.output.encode())
        problem = ran.error or ("the job's timeout has passed" if ran.timed_out else _cause(ran))
        return Ran(
            began=False,
            output=ran.output,
            error=f"its packages could not be installed: {problem}",
            is_final=ran.is_final,
            is_lost=ran.is_lost,
            report=await log.finish(),
        )


def _cause(ran: Ran) -> str:
    """Return the beginning of uv's message, which names the package, in one line."""
    words = ran.output.partition("error: ")[2].split() or ran.output.split()
    return " ".join(words)[:CAUSE_CHARS_MAX] or f"uv ended with exit status {ran.exit_status}"


class Environment(NamedTuple):
    """A virtual environment. It is the folder `name` in `home`, beside uv's cache."""

    home: Mount
    name: str
    tools: Mount

    @property
    def marker(self) -> Path:
        """The file that exists once all is installed. It is out of the reach of commands."""
        return Path(f"{self.home.source}.{self.name}.ready")

    def applied_to(self, command: Command) -> Command:
        """Return a command that finds these packages, also through `uv run`."""
        folder, tools = f"{self.home.path_for(command)}/{self.name}", self.tools.path_for(command)
        env = {"VIRTUAL_ENV": folder, "UV_PROJECT_ENVIRONMENT": folder, "UV_NO_SYNC": "1"}
        env = with_search_path(env | command.env, "PATH", f"{folder}/bin", f"{tools}/bin")
        env = with_search_path(env, "PYTHONPATH", f"{tools}/python")
        return command.model_copy(update={"env": env})


class Environments:
    """The virtual environments of one machine. It belongs to one event loop.

    Args:
        sdk: the folder of the package `chronos_client`, which every environment can import.
    """

    def __init__(self, area: WorkArea, sdk: Path | None):
        self._area = area
        self._sdk = sdk
        self._locks = WeakValueDictionary[Path, asyncio.Lock]()

    async def provide(
        self, lock: bytes, namespace: str, command: Command, account: Account, run: RunInstaller
    ) -> Environment:
        """Return the environment for a lock, after installing it if that is still to be done.

        Raises:
            InstallationFailed: uv has failed.
            NotReady: the package index does not respond.
            Refused: uv is missing.
        """
        section = self._area.section("environments", account)
        environment = Environment(
            home=Mount(section / f"{namespace}.{account.uid}.{command.mode}", "environments"),
            name=hashlib.sha256(lock).hexdigest()[:24],
            tools=Mount(self._area.section("tools", account) / self._tools_version, "tools"),
        )
        if not environment.tools.source.exists():
            async with self._locks.setdefault(environment.tools.source, asyncio.Lock()):
                await asyncio.to_thread(self._copy_tools, environment.tools.source)
        async with self._locks.setdefault(environment.marker, asyncio.Lock()):
            if not _is_installed(environment, command):
                await asyncio.to_thread(_make_room, environment, account)
                await _install(environment, lock, command, run)
            environment.marker.touch()
        return environment

    @cached_property
    def _uv(self) -> Path:
        if uv := find_uv():
            return uv
        raise Refused("this machine has no uv, which installs a job's packages; pip install uv")

    @cached_property
    def _tools_version(self) -> str:
        files = [self._uv, *sorted(self._sdk.glob("*.py") if self._sdk else ())]
        stamps = [(path.stat().st_size, path.stat().st_mtime_ns) for path in files]
        return hashlib.sha256(repr(stamps).encode()).hexdigest()[:16]

    def _copy_tools(self, folder: Path) -> None:
        """Copy uv and the SDK to where every user can read them, and no upgrade replaces them."""
        if folder.exists():
            return
        for earlier in folder.parent.iterdir():
            if earlier.suffix or time.time() - earlier.stat().st_mtime > UNUSED_S:
                remove_tree(earlier)
        new = folder.with_suffix(".new")
        (new / "bin").mkdir(parents=True)
        shutil.copyfile(self._uv, new / "bin" / "uv")
        if self._sdk:
            ignore = shutil.ignore_patterns("__pycache__")
            shutil.copytree(self._sdk, new / "python" / self._sdk.name, ignore=ignore)
            shutil.copyfile(self._sdk / "startup_hook.py", new / "python" / "sitecustomize.py")
        for path in (new, *new.rglob("*")):
            path.chmod(0o755)
        new.rename(folder)


def _is_installed(environment: Environment, command: Command) -> bool:
    """Return whether an environment is complete, and no upgrade has removed its interpreter."""
    python = environment.home.source / environment.name / "bin" / "python"
    if not (environment.marker.exists() and python.is_symlink()):
        return False
    interpreter = str(python.readlink()).removeprefix(f"{environment.home.path_for(command)}/")
    return os.path.exists(environment.home.source / interpreter)


def _make_room(environment: Environment, account: Account) -> None:
    """Create the folder of a namespace's environments, and forget those that are not used."""
    home = environment.home.source
    environment.marker.unlink(missing_ok=True)
    with suppress(FileExistsError):
        home.mkdir(mode=0o700)
        hand_over(home, account)
    recent = {_cache_name(time.time() - age_s) for age_s in (0, UNUSED_S)}
    for cache in home.glob("cache-*"):
        if cache.name not in recent:
            remove_tree(cache)
    for marker in home.parent.glob("*.ready"):
        if time.time() - marker.stat().st_mtime > UNUSED_S:
            marker.unlink()
            unused = marker.with_suffix("")
            remove_tree(unused.with_suffix("") / unused.suffix.lstrip("."))


def _cache_name(time_s: float) -> str:
    """Return the folder of uv's cache, which changes each month because uv never empties it.

    Environments do not need it, because their files are hard links or copies.
    """
    return f"cache-{int(time_s // UNUSED_S)}"


async def _install(
    environment: Environment, lock: bytes, command: Command, run: RunInstaller
) -> None:
    is_sandbox, home = command.mode == "sandbox", environment.home.path_for(command)
    inherited = {name: os.environ[name] for name in _NETWORK_VARIABLES if name in os.environ}
    env = {
        # A sandbox must not learn the password of a proxy.
        **{name: value for name, value in inherited.items() if not (is_sandbox and "@" in value)},
        "PATH": f"{PATH}:/usr/local/bin:{sys.base_prefix}/bin",
        **command.env,
        "UV_CACHE_DIR": f"{home}/{_cache_name(time.time())}",
        "UV_PYTHON_INSTALL_DIR": f"{home}/python",
        "UV_NO_PROGRESS": "1",
    }
    installer = Command(
        run=_script(environment.name, lock, may_build=command.network or not is_sandbox),
        directory=home,
        user=command.user,
    ).model_copy(
        update={
            "env": with_search_path(env, "PATH", f"{environment.tools.path_for(command)}/bin"),
            "input": lock.decode(),
            "mode": command.mode,
            "network": is_sandbox,
            "read": command.read,
            "cpus": max(command.cpus, 2),
            "memory": max(command.memory, INSTALLER_MEMORY_MIB),
            "processes": max(command.processes, INSTALLER_PROCESSES),
        }
    )
    steps = [installer]
    if is_sandbox:  # its runs cannot write bytecode, and compiling can run the packages' code
        script = (
            f"{environment.name}/bin/python -m compileall -qq -j 2 {environment.name}/lib; true"
        )
        steps.append(installer.model_copy(update={"run": script, "network": False}))
    mounts = environment.home._replace(is_writable=True), environment.tools
    for step in steps:
        ran = await run(step, mounts)
        if ran.exit_status and (outage := outage_in(ran.output)):
            raise NotReady(f"the package index does not respond: {outage[:CAUSE_CHARS_MAX]}")
        if ran.error or ran.timed_out or ran.exit_status != 0:
            raise InstallationFailed(ran)


def _script(name: str, lock: bytes, *, may_build: bool) -> str:
    """Return the shell script that installs the lock on its standard input."""
    settings = tomllib.loads(lock.decode()).get("tool", {}).get("chronos", {})
    options = ["--python", str(settings["python"])] if settings.get("python") else []
    if not settings.get("declared"):  # the job relies on what the machine has
        options.append("--system-site-packages")
    sync = "uv pip sync --quiet --preview-features pylock --allow-empty-requirements"
    return f"""
        set -e
        rm -rf {name}
        uv venv --quiet --no-project {shlex.join(options)} {name}
        cat > {name}/pylock.toml
        {sync} {"" if may_build else "--no-build"} --python {name} {name}/pylock.toml
    """
