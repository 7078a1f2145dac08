"""Reads the facts about this machine: its time zone, its boot and its users."""

from __future__ import annotations

import io
import os
import pwd
import re
import struct
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from importlib.resources import files
from pathlib import Path
from zoneinfo import TZPATH, ZoneInfo, available_timezones

from msgspec import structs

from app.config.environment import timezone_variable
from engine.core.clock import SECOND_US
from engine.core.errors import InvalidDocument
from engine.core.ids import new_salt
from engine.model.machine import Machine
from engine.timing.zones import find_zone


def allowed_commands(modes: tuple[str, ...], users: tuple[str, ...]) -> Machine:
    """Return what this process can run with these settings. Only root can change its user."""
    own = str(os.geteuid())
    with suppress(KeyError):
        own = pwd.getpwuid(os.geteuid()).pw_name
    return Machine(users=(own,) if os.geteuid() else (own, *users), modes=modes)


def this_machine(modes: tuple[str, ...], users: tuple[str, ...], boot_file: Path) -> Machine:
    """Describe this machine. `boot_file` has the ID of the boot that was last reported."""
    booted = re.search(r"btime (\d+)", _text(Path("/proc/stat")))
    return structs.replace(
        allowed_commands(modes, users),
        timezone=machine_timezone(),
        booted_us=int(booted[1]) * SECOND_US if booted else 0,
        boot_id=boot_id(),
        previous_boot_id=_text(boot_file),
        directory_id=_stored_id(boot_file.with_name("directory-id")),
        directory=os.path.realpath(boot_file.parent),
    )


def _stored_id(file: Path) -> str:
    if not _text(file):
        with suppress(OSError):  # without an ID, a clone is taken for a replacement
            file.write_text(new_salt())
    return _text(file)


def boot_id() -> str:
    return _text(Path("/proc/sys/kernel/random/boot_id"))


def uses_cronie(root: Path) -> bool:
    """Return whether a machine has one of the distributions whose cron is cronie."""
    pattern = r"(?m)^ID(_LIKE)?=.*\b(rhel|fedora|centos|suse|arch)\b"
    return re.search(pattern, _text(root / "etc/os-release")) is not None


def local_timezone() -> str:
    """Return the IANA time zone in which this process tells the time, or "" if it is unknown."""
    try:
        name = timezone_variable() or machine_timezone()
        find_zone(name)
    except InvalidDocument:  # such as a POSIX rule in `TZ`
        return ""
    return name


def machine_timezone(root: Path = Path("/")) -> str:
    """Return the time zone of the machine whose root directory is `root`, or "" if unknown."""
    file, stated = root / "etc/localtime", _text(root / "etc/timezone")
    _, separator, name = os.path.realpath(file).rpartition("/zoneinfo/")
    if separator:
        return name
    if not (rules := _bytes(file)):
        return stated or "UTC"
    try:
        own = ZoneInfo.from_file(io.BytesIO(rules))
    except ValueError, struct.error:
        return stated
    days = [datetime(2025, 1, 1, tzinfo=UTC) + timedelta(hours=6 * n) for n in range(4 * 365 * 5)]
    names = sorted(
        available_timezones() - {"localtime"},
        key=lambda name: (
            name not in (stated, "UTC"),
            all(
                _bytes(Path(folder, name)) != rules
                for folder in (*TZPATH, f"{files('tzdata')}/zoneinfo")
            ),
            name,
        ),
    )
    for zone in map(ZoneInfo, names):
        if all(day.astimezone(zone).utcoffset() == day.astimezone(own).utcoffset() for day in days):
            return zone.key
    return stated


def _bytes(file: Path) -> bytes:
    try:
        return file.read_bytes()
    except OSError:
        return b""


def _text(file: Path) -> str:
    return _bytes(file).decode(errors="replace").strip()
