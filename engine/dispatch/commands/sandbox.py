"""A sandbox by bubblewrap: the machine's programs, a folder of its own, and what the job names.

Nothing of the job's, not even its environment, reaches a program outside the sandbox.
"""

from __future__ import annotations

import os
import pwd
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from engine.dispatch.commands.launch import (
    Account,
    Launch,
    Refused,
    account_of,
    in_memory,
    own_account,
    program_of,
    variables,
)
from engine.dispatch.commands.order import CommandSettings, Order
from engine.dispatch.commands.seccomp import system_calls
from engine.model.targets.command import MACHINE, Command

PROGRAMS: Final = "/usr/bin:/bin:/usr/sbin:/sbin"
HOME: Final = "/tmp"  # noqa: S108  # the sandbox's own
_SHARED: Final = "/dev/shm"  # noqa: S108  # its own, too
_SYSTEM: Final = ("/bin", "/sbin", "/lib", "/lib32", "/lib64", "/libx32")
_ETC: Final = (
    *("alternatives", "ca-certificates", "crypto-policies", "fonts", "group", "hosts"),
    *("ld.so.cache", "ld.so.conf", "ld.so.conf.d", "localtime", "magic", "mime.types"),
    *("nsswitch.conf", "passwd", "pki/ca-trust", "pki/tls/certs", "protocols", "resolv.conf"),
    *("services", "ssl/certs", "ssl/openssl.cnf", "timezone"),
)
"""What programs expect under /etc; everything else there may be a secret."""
_NOBODY: Final = "nobody"
_BESIDE: Final = 3
"""Processes of the sandbox itself."""
MIB: Final = 1 << 20


def in_sandbox(
    order: Order,
    command: Command,
    settings: CommandSettings,
    status: int,
    is_bounded: bool,
) -> Launch:
    """The command in a sandbox.

    Args:
        order: what is to run.
        command: its options.
        settings: of this machine.
        status: a descriptor to which bubblewrap writes what became of the command.
        is_bounded: whether a control group bounds memory and processors already.

    Raises:
        Refused: there is no bubblewrap, or the sandbox would show what it must not.
    """
    wrap = shutil.which("bwrap", path=PROGRAMS)
    if wrap is None:
        raise Refused(
            "this machine has no bubblewrap, without which nothing runs in a sandbox; "
            "install the package bubblewrap"
        )
    account = _account(command.user, settings)
    environment = variables(order, command, account)
    if "HOME" not in command.env:
        environment["HOME"] = HOME
    options = [
        *("--unshare-user", "--disable-userns", "--unshare-ipc", "--unshare-pid", "--unshare-uts"),
        *("--unshare-cgroup-try", "--die-with-parent", "--cap-drop", "ALL"),
        *([] if command.network else ["--unshare-net"]),
        *_files(command, settings),
        *("--chdir", command.directory or HOME),
        *(part for pair in environment.items() for part in ("--setenv", *pair)),
    ]
    calls = in_memory(system_calls())
    # In a file, as arguments are seen by everybody, and these hold the environment.
    arguments = in_memory("\0".join(options).encode())
    program, scripts = program_of(command)
    line = [
        *(wrap, "--args", str(arguments), "--seccomp", str(calls), "--json-status-fd", str(status)),
        *("--", *_limited(command, is_bounded)),
        *program,
    ]
    return Launch(line, {"PATH": PROGRAMS}, account, (arguments, calls, *scripts), is_sandbox=True)


def _account(user: str, settings: CommandSettings) -> Account:
    account = account_of(user, settings)
    if account.uid:
        return account
    if user:
        raise Refused("nothing runs as root in a sandbox; name another user")
    try:
        nobody = pwd.getpwnam(_NOBODY)
    except KeyError:
        raise Refused(f"{own_account().name} runs nothing in a sandbox; name a user") from None
    return Account(nobody.pw_name, nobody.pw_uid, nobody.pw_gid, HOME)


def _files(command: Command, settings: CommandSettings) -> Iterator[str]:
    """What is there to be seen; the order counts."""
    room = str(command.memory * MIB // 2)
    yield from ("--ro-bind", "/usr", "/usr")
    for path in _SYSTEM:
        if os.path.islink(path):
            yield from ("--symlink", os.readlink(path), path)
        elif os.path.isdir(path):
            yield from ("--ro-bind", path, path)
    for name in _ETC:
        yield from ("--ro-bind-try", f"/etc/{name}", f"/etc/{name}")
    yield from ("--proc", "/proc", "--dev", "/dev")
    yield from ("--size", room, "--perms", "1777", "--tmpfs", _SHARED)
    yield from ("--remount-ro", "/dev", "--size", room, "--perms", "1777", "--tmpfs", HOME)
    own = [os.path.realpath(path) for path in settings.own]
    for path in command.read:
        yield from ("--ro-bind", _shown(path, own), path)
    for path in ("/usr", *command.read):
        yield from _masks(path, own)
    for path in command.write:
        found = _shown(path, own)
        # It could be covered, but not be kept from being moved with the folder around it.
        if any(_is_within(one, found) for one in own):
            raise Refused(f"{path} holds what is this program's own, which no sandbox may change")
        yield from ("--bind", found, path)
    yield from ("--remount-ro", "/")


def _shown(path: str, own: list[str]) -> str:
    """What a path leads to, if it may be shown."""
    found = os.path.realpath(path)
    if not os.path.exists(found):
        raise Refused(f"this machine has no {path}")
    if any(_is_within(found, one) for one in own):
        raise Refused(f"{path} is this program's own, which no sandbox is given")
    if found == "/" or any(_is_within(found, one) for one in MACHINE):
        raise Refused(f"{path} leads to what is the machine's, which no sandbox is given")
    return found


def _masks(path: str, own: list[str]) -> Iterator[str]:
    """Covers what is this program's own within a path."""
    found = os.path.realpath(path)
    for one in own:
        if one != found and _is_within(one, found):
            place = f"{path.rstrip('/')}/{Path(one).relative_to(found)}"
            if os.path.isdir(one):
                yield from ("--tmpfs", place, "--remount-ro", place)
            elif os.path.exists(one):
                yield from ("--ro-bind", "/dev/null", place)


def _is_within(path: str, folder: str) -> bool:
    return f"{path}/".startswith(f"{folder.rstrip('/')}/")


def _limited(command: Command, is_bounded: bool) -> Iterator[str]:
    """A program that bounds itself, and then becomes the command."""
    yield from ("prlimit", "--core=0", "--nofile=1024:4096")
    # Counted for the sandbox alone, as it has users of its own.
    yield f"--nproc={command.processes + _BESIDE}"
    if not is_bounded:
        yield f"--data={command.memory * MIB}"
    yield "--"
