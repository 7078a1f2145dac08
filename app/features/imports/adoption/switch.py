"""Hands a machine's jobs from cron to Chronos, or back, so that no run is lost or doubled.

Both start commands only at the beginning of a minute. The switch therefore happens in the middle of
one, early enough to be undone before the next.
"""

from __future__ import annotations

import signal
import subprocess
import time
from collections.abc import Callable, Collection, Iterable, Sequence
from datetime import datetime
from functools import partial
from typing import Final, NamedTuple

import typer

from app.cli.session import print_notice, refuse
from app.client.api import ApiClient
from app.client.errors import ApiError, Unreachable
from app.features.imports.cron_environment import UNITS
from engine.core.clock import SystemClock

EARLIEST_S: Final = 8
LATEST_S: Final = 25
DEADLINE_S: Final = 40
"""The seconds of a minute between which a switch begins, and by which it must be complete."""
SKEW_MAX_S: Final = 4
STEP_TIMEOUT_S: Final = 8


class SwitchFailed(Exception):
    """A step of the switch did not succeed."""


_FAILURES: Final = (
    SwitchFailed,
    ApiError,
    Unreachable,
    subprocess.TimeoutExpired,
    KeyboardInterrupt,
)


class Step(NamedTuple):
    """One action of a switch, and the action that undoes it."""

    action: Callable[[], object]
    undo: Callable[[], object]


class CronService(NamedTuple):
    """The shell commands that stop and start cron, also for later boots."""

    stop: str
    start: str
    is_running: bool | None = None

    @classmethod
    def find(cls, stop: str, start: str) -> CronService:
        """Return the user's commands, or else those for cron's systemd unit."""
        if stop and start:
            return cls(stop, start)
        for check in () if stop or start else ("is-active", "cat"):
            for unit in UNITS:
                if _shell(f"systemctl {check} {unit} 2>&1").returncode == 0:
                    stop, start = (
                        f"systemctl {verb} --now {unit}" for verb in ("disable", "enable")
                    )
                    return cls(stop, start, is_running=check == "is-active")
        raise typer.BadParameter(
            "unless systemd runs cron, give both --stop-command and --start-command"
        )

    def stopping(self) -> Step:
        """Return the step that stops cron. A stopped service may still start at the next boot."""
        undo = self.stop if self.is_running is False else self.start
        return Step(partial(_run, self.stop), partial(_run, undo))

    def starting(self) -> Step:
        undo = self.start if self.is_running else self.stop
        return Step(partial(_run, self.start), partial(_run, undo))


def _shell(command: str) -> subprocess.CompletedProcess[bytes]:
    # A daemon that the command starts would keep a pipe open, so its output is not captured.
    return subprocess.run(  # noqa: S602  # the user's own command
        command,
        shell=True,
        check=False,
        timeout=STEP_TIMEOUT_S,
        stdout=subprocess.DEVNULL,
    )


def _run(command: str) -> None:
    if status := _shell(command).returncode:
        raise SwitchFailed(f"`{command}` exited with status {status}")


def _now_s() -> float:
    return SystemClock().now_us() / 1e6


def check_clock(client: ApiClient) -> None:
    """Exit unless this machine and the cluster agree on when a minute begins."""
    before_s = _now_s()
    second = client.preview_schedule(schedule="* * * * * *", count=1)["next"][0]["utc"]
    cluster_s = datetime.fromisoformat(second).timestamp()
    if not before_s - SKEW_MAX_S <= cluster_s <= _now_s() + SKEW_MAX_S:
        refuse(f"the cluster's clock is {cluster_s - before_s:+.0f} s from this one; correct that")


def _enable(client: ApiClient, name: str, *, may_be_paused: bool) -> None:
    job = client.jobs.enable(name)
    is_paused = job.get("paused") and not may_be_paused
    if is_paused or job.get("needs_review") or job.get("suspended_reason"):
        raise SwitchFailed(
            f"{name} is paused, suspended or not approved; see chronosctl status {name}"
        )


def enabling(client: ApiClient, jobs: Iterable[str], paused: Collection[str]) -> list[Step]:
    """Return the steps that enable jobs. The user knows that those in `paused` will not run yet."""
    return [
        Step(
            partial(_enable, client, job, may_be_paused=job in paused),
            partial(client.jobs.disable, job),
        )
        for job in jobs
    ]


def disabling(client: ApiClient, jobs: Iterable[str]) -> list[Step]:
    return [
        Step(partial(client.jobs.disable, job), partial(client.jobs.enable, job)) for job in jobs
    ]


def switch(steps: Sequence[Step], *, former: str, is_timed: bool = True) -> None:
    """Carry out the steps of a switch. If one fails, undo all of them and exit.

    Args:
        steps: the steps, in order.
        former: who runs the lines until now.
        is_timed: whether both could run a line, so that no minute may begin during the switch.
    """
    if is_timed and not EARLIEST_S <= _now_s() % 60 <= LATEST_S:
        wait_s = (EARLIEST_S - _now_s()) % 60
        print_notice(f"waiting {wait_s:.0f} s, to switch between two of cron's minutes")
        time.sleep(wait_s)
    minute_s, undo = _now_s() // 60 * 60, []
    for number in (signal.SIGHUP, signal.SIGTERM):  # as when the SSH session ends
        signal.signal(number, signal.default_int_handler)
    try:
        for step, opposite in steps:
            undo.append(opposite)  # a step that fails may still have had its effect
            step()
            if is_timed and _now_s() > minute_s + DEADLINE_S:
                raise SwitchFailed("it took too long to end within the minute")
    except _FAILURES as error:
        outcome = _undo(undo, former)
        if is_timed and _now_s() >= minute_s + 60:
            outcome += "; a minute began meanwhile, so check its runs"
        refuse(f"the switch failed: {str(error) or 'it was interrupted'}\n{outcome}")


def _undo(steps: Sequence[Callable[[], object]], former: str) -> str:
    """Undo the steps of a switch, and return who runs the jobs now."""
    outcome = f"{former} is still in charge"
    for step in reversed(steps):
        try:
            step()
        except _FAILURES as error:
            outcome = f"undoing it failed too ({error}), so check cron and repeat this command"
            if isinstance(error, Unreachable):
                break
    return outcome
