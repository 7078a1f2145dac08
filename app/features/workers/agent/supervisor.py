"""Finds out whether the program that started this worker lets its commands outlive it."""

from __future__ import annotations

import os
import re
import subprocess
from pathlib import Path
from typing import Final

from app.config.environment import service_directory

CONTAINER_INITS: Final = ("catatonit", "docker-init", "dumb-init", "podman-init", "tini")
"""Programs that end their container when the process that they started exits."""
QUERY_TIMEOUT_S: Final = 5.0


def is_main_process_of_container() -> bool:
    """Return whether the exit of this process ends all others."""
    is_child_of_init = os.getppid() == 1 and _read("/proc/1/comm").strip() in CONTAINER_INITS
    return os.getpid() == 1 or is_child_of_init


def systemd_kills_commands() -> bool:
    """Return whether systemd ends this process's children when it exits. This blocks."""
    is_main_process = os.environ.get("SYSTEMD_EXEC_PID") == str(os.getpid()) or (
        "INVOCATION_ID" in os.environ and os.getppid() == 1  # before systemd 248
    )
    unit = re.search(r"/([^/\n]+\.service)$", _read("/proc/self/cgroup"), re.MULTILINE)
    if not (is_main_process and unit):
        return False
    if mode := _kill_mode(unit[1]):
        return mode not in ("process", "none")
    # Without D-Bus, only root can ask. Only the unit of this release is known to spare them.
    return service_directory() is None


def _kill_mode(unit: str) -> str:
    command = ["systemctl", "show", "--property=KillMode", "--value", "--", unit]
    try:
        shown = subprocess.run(
            command, capture_output=True, text=True, timeout=QUERY_TIMEOUT_S, check=True
        )
    except OSError, subprocess.SubprocessError:
        return ""
    return shown.stdout.strip()


def _read(path: str) -> str:
    try:
        return Path(path).read_text("utf-8", errors="replace")
    except OSError:  # not Linux
        return ""
