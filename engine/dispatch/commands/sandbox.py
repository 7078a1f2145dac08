"""Builds a bubblewrap sandbox with system programs, a private /tmp and the job's paths.

Nothing from the job, not even its environment, reaches a program outside the sandbox.
"""

from __future__ import annotations

import os
import pwd
import resource
import shutil
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

from engine.core.system.files import anonymous_file
from engine.dispatch.commands.launch import (
    Account,
    Launch,
    Mount,
    Refused,
    account_of,
    command_environment,
    own_account,
)
from engine.dispatch.commands.order import CommandSettings, Order
from engine.dispatch.commands.output_file import NO_FILE
from engine.dispatch.commands.seccomp import seccomp_filter
from engine.dispatch.commands.shells import interpreter_of, local_shell
from engine.dispatch.commands.shim import FIRST_FILE
from engine.dispatch.commands.work_area import SHARED_FOLDER
from engine.model.targets.command import HOST_SYSTEM_PATHS, Command

SYSTEM_PATH: Final = "/usr/bin:/bin:/usr/sbin:/sbin"
HOME: Final = "/tmp"  # noqa: S108  # private to the sandbox
_SHM: Final = "/dev/shm"  # noqa: S108  # also private to the sandbox
_SYSTEM: Final = ("/bin", "/sbin", "/lib", "/lib32", "/lib64", "/libx32")
_ETC: Final = (
    *("alternatives", "ca-certificates", "crypto-policies", "fonts", "group", "hosts"),
    *("ld.so.cache", "ld.so.conf", "ld.so.conf.d", "localtime", "magic", "mime.types"),
    *("nsswitch.conf", "passwd", "pki/ca-trust", "pki/tls/certs", "protocols", "resolv.conf"),
    *("services", "ssl/certs", "ssl/openssl.cnf", "timezone"),
)
"""The files under /etc that programs need. The rest is hidden, as it may hold secrets."""
_NOBODY: Final = "nobody"
_OVERHEAD_PROCESSES: Final = 3
"""Extra processes allowed for the sandbox itself."""
MIB: Final = 1 << 20
_STACK_MIB: Final = 8
"""The address space that a thread reserves for its stack, and mostly leaves unused."""
_SCRIPT: Final = "/run/chronos/script"
_OUTPUT_FILE: Final = "/run/chronos/output"
_STATUS_FD, _ARGUMENTS_FD, _SECCOMP_FD, _SCRIPT_FD = (str(FIRST_FILE + n) for n in range(4))
"""The numbers under which bubblewrap receives the launch's files."""


def sandbox_launch(
    order: Order,
    command: Command,
    settings: CommandSettings,
    output_file: str,
    status: int,
    is_bounded: bool,
    mounts: Sequence[Mount] = (),
) -> Launch:
    """Prepare a command to run in a bubblewrap sandbox.

    Args:
        order: the attempt to run.
        command: the command's options.
        settings: this machine's command settings.
        output_file: what the sandbox sees as `CHRONOS_OUTPUT`.
        status: a descriptor to which bubblewrap writes the command's exit status.
        is_bounded: whether a control group already limits memory and CPU.
        mounts: the folders that Chronos provides.

    Raises:
        Refused: bubblewrap is not installed, or the sandbox would expose a protected path.
    """
    wrap = shutil.which("bwrap", path=SYSTEM_PATH)
    if wrap is None:
        raise Refused(
            "this machine has no bubblewrap, which sandboxed commands need; install the "
            "bubblewrap package"
        )
    account = sandbox_account(command.user, settings)
    environment = command_environment(order, command, account, _OUTPUT_FILE)
    if "HOME" not in command.env:
        environment["HOME"] = HOME
    options = [
        *("--unshare-user", "--disable-userns", "--unshare-ipc", "--unshare-pid", "--unshare-uts"),
        *("--unshare-cgroup-try", "--die-with-parent", "--cap-drop", "ALL"),
        *([] if command.network else ["--unshare-net"]),
        *("--dev-bind" if output_file == NO_FILE else "--bind", output_file, _OUTPUT_FILE),
        *(option for mount in mounts for option in _bind_options(mount, command)),
        *_mount_options(command, settings),
        *("--chdir", command.directory or HOME),
        *(part for pair in environment.items() for part in ("--setenv", *pair)),
    ]
    program, scripts = [*local_shell(command), "-c", command.script], []
    if interpreter := interpreter_of(command):
        program, scripts = [*interpreter, _SCRIPT], [anonymous_file(command.script.encode())]
        options = ["--perms", "0500", "--file", _SCRIPT_FD, _SCRIPT, *options]
    calls = anonymous_file(seccomp_filter())
    # Passed in a file: they include the environment, and any user can read a command line.
    arguments = anonymous_file("\0".join(options).encode())
    line = [
        *(wrap, "--args", _ARGUMENTS_FD, "--seccomp", _SECCOMP_FD, "--json-status-fd", _STATUS_FD),
        *("--", *_prlimit_arguments(command, is_bounded)),
        *program,
    ]
    files = (status, arguments, calls, *scripts)
    return Launch(line, {"PATH": SYSTEM_PATH}, account, order.grace_s, files, is_sandbox=True)


def sandbox_account(user: str, settings: CommandSettings) -> Account:
    """Return the account that a sandbox runs as, which is never root, or raise `Refused`."""
    account = account_of(user, settings)
    if account.uid:
        return account
    if user:
        raise Refused("a sandboxed command never runs as root; specify another user")
    try:
        nobody = pwd.getpwnam(_NOBODY)
    except KeyError:
        raise Refused(
            f"a sandboxed command cannot run as {own_account().name}; specify a user"
        ) from None
    return Account(nobody.pw_name, nobody.pw_uid, nobody.pw_gid, HOME)


def _bind_options(mount: Mount, command: Command) -> tuple[str, str, str]:
    option = "--bind" if mount.is_writable else "--ro-bind"
    return option, str(mount.source), mount.path_for(command)


def _mount_options(command: Command, settings: CommandSettings) -> Iterator[str]:
    """Yield the bubblewrap options that build the sandbox's file system. Order matters."""
    tmpfs_size = str(command.memory * MIB // 2)
    yield from ("--ro-bind", "/usr", "/usr")
    for path in _SYSTEM:
        if os.path.islink(path):
            yield from ("--symlink", os.readlink(path), path)
        elif os.path.isdir(path):
            yield from ("--ro-bind", path, path)
    for name in _ETC:
        yield from ("--ro-bind-try", f"/etc/{name}", f"/etc/{name}")
    yield from ("--proc", "/proc", "--dev", "/dev")
    yield from ("--size", tmpfs_size, "--perms", "1777", "--tmpfs", _SHM)
    yield from ("--remount-ro", "/dev", "--size", tmpfs_size, "--perms", "1777", "--tmpfs", HOME)
    private_paths = [os.path.realpath(path) for path in settings.own]
    hidden_paths = [*private_paths, os.path.realpath(SHARED_FOLDER)]
    for path in command.read:
        yield from ("--ro-bind", _resolve_mount_source(path, hidden_paths), path)
    for path in ("/usr", *command.read):
        yield from _masks(path, hidden_paths)
    for path in command.write:
        source = _resolve_mount_source(path, hidden_paths)
        # Masking is not enough: the command could move it by renaming the enclosing folder.
        if any(_is_within(private_path, source) for private_path in private_paths):
            raise Refused(
                f"{path} contains Chronos's own files, so a sandbox cannot be allowed to "
                "write to it"
            )
        yield from ("--bind", source, path)
        yield from _masks(path, hidden_paths)  # only root could move the shared folder
    yield from ("--remount-ro", "/")


def _resolve_mount_source(path: str, private_paths: list[str]) -> str:
    """Resolve a path that a job wants mounted, or raise `Refused` if it is not allowed."""
    resolved = os.path.realpath(path)
    if not os.path.exists(resolved):
        raise Refused(f"{path} does not exist on this machine")
    if any(_is_within(resolved, private_path) for private_path in private_paths):
        raise Refused(f"{path} belongs to Chronos itself and cannot be mounted in a sandbox")
    if resolved == "/" or any(
        _is_within(resolved, system_path) for system_path in HOST_SYSTEM_PATHS
    ):
        raise Refused(
            f"{path} resolves to a protected system path, which cannot be mounted in a sandbox"
        )
    return resolved


def _masks(path: str, private_paths: list[str]) -> Iterator[str]:
    """Yield the bubblewrap options that hide Chronos's own files within a mounted path."""
    resolved = os.path.realpath(path)
    for private_path in private_paths:
        if private_path != resolved and _is_within(private_path, resolved):
            mount_point = f"{path.rstrip('/')}/{Path(private_path).relative_to(resolved)}"
            if os.path.isdir(private_path):
                yield from ("--tmpfs", mount_point, "--remount-ro", mount_point)
            elif os.path.exists(private_path):
                yield from ("--ro-bind", "/dev/null", mount_point)


def _is_within(path: str, folder: str) -> bool:
    return f"{path}/".startswith(f"{folder.rstrip('/')}/")


def _prlimit_arguments(command: Command, is_bounded: bool) -> Iterator[str]:
    """Yield the `prlimit` arguments that set resource limits and then execute the command."""
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)  # which cannot be raised
    yield from ("prlimit", "--core=0", f"--nofile={min(hard, 1024)}:{min(hard, 4096)}")
    # This counts only the sandbox's processes, because it has its own user namespace.
    yield f"--nproc={command.processes + _OVERHEAD_PROCESSES}"
    if not is_bounded:
        # This counts reserved memory, and only bounds a process between two checks of its usage.
        yield f"--data={(command.memory + command.processes * _STACK_MIB) * MIB}"
    yield "--"
