"""The description of a machine on which a node or worker runs commands."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any

from msgspec import UNSET, Meta, Struct, UnsetType

from engine.core.ids import Instant


class Machine(Struct, frozen=True, kw_only=True):
    """A machine, as its worker reports it.

    Attributes:
        users: those whom commands may run as, the worker's own first. `*` stands for all.
        boot_id: differs after each boot. It is empty if the operating system has none.
        previous_boot_id: the `boot_id` with which the worker last registered.
        directory_id: a random ID in the worker's data directory, which a copy of it shares.
        directory: the path of that directory.
        limits_all: the operator has set the worker's slots, so they also limit `as_cron` jobs.
        started_us: when the worker's process started, by the machine's monotonic clock.
    """

    users: tuple[str, ...] = ()
    modes: tuple[str, ...] = ()
    timezone: str = ""
    booted_us: Annotated[Instant, Meta(ge=0, le=1 << 55)] = 0
    boot_id: str = ""
    previous_boot_id: str = ""
    directory_id: str = ""
    directory: str = ""
    limits_all: bool = False
    started_us: Annotated[int, Meta(ge=0, le=1 << 62)] | UnsetType = UNSET

    def precedes(self, other: Machine) -> bool:
        """Return whether this process had the same data directory before the other one."""
        is_same_place = self.directory_id == other.directory_id and not self.may_be_clone_of(other)
        if self.started_us is UNSET or other.started_us is UNSET:
            return False
        return is_same_place and bool(self.boot_id) and self.started_us < other.started_us

    def may_be_clone_of(self, other: Machine) -> bool:
        """Return whether this worker has the other's data, in another place or after a reboot."""
        is_elsewhere = (self.boot_id, self.directory) != (other.boot_id, other.directory)
        return is_elsewhere and self.directory_id == other.directory_id != ""

    def refusal(self, options: Mapping[str, Any]) -> str:
        """Return why the machine would not run a command with these options, or ""."""
        if (mode := options.get("mode", "host")) not in self.modes:
            return f"runs no commands in mode {mode}; add that to dispatcher.commands.modes"
        user = options.get("user")
        if user and mode == "host" and {user, "*"}.isdisjoint(self.users):
            return f"runs no commands as {user}; start it as root, and add {user} to its users"
        return ""
