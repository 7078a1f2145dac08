"""Generates the crontabs of a whole machine from a seed.

Every command only calls `OBSERVE` with a label of its own. Text that tests the parser follows in a
shell comment, where it can be observed but is never run.
"""

from __future__ import annotations

import random
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from zoneinfo import ZoneInfo

from tests.kit.servers.cron import OBSERVE, TIMEZONE, USERS, Machine

MINUTE = datetime(2026, 11, 1, 6, 17, tzinfo=ZoneInfo(TIMEZONE))
"""The minute that is compared. It is on a Sunday, so that all periodic folders can be due."""

DUE = ("* * * * *", "17 6 * * *", "17\t06  1 11 *", "2-59/5 */3 * Nov SUN", "17 6 2 * 7")
NOT_DUE = ("18 6 * * *", "17 5 * * *", "17 6 */2 * 1", "17 6 2 * mon-fri", "@hourly", "@monthly")
VARIABLES = (
    *("A=plain", "A = two  words  ", "\tB=indented", "B=a=b", "lower_1=x", '"C"=quoted name'),
    *('D="double"', "D='single'", 'E=" padded "', "E=\"'nested'\"", 'F=in"side"', "F=it's"),
    *('G=""', "G=''", "H=a # b", "H=#", "I=$HOME/~", "I=${A}$(true)`true`", "J=50% \\% \\\\ \\n"),
    *("K=${secret:x}", "K=${!secret:x}", "L=${{ run.id }}", "L={{ a }} $${b}", "M=é日本"),
    *("HOME=/tmp", "PATH=/opt:/usr/bin", "PATH=$PATH:/opt", "SHELL=/bin/bash", "SHELL=/bin/dash"),
    *("USER=shop", "LOGNAME=shop", "MAILTO=ops@example.com", 'MAILTO=""', "MAILFROM=cron"),
    *("TZ=Asia/Tokyo", "LANG=C", "FROM_ENVIRONMENT=crontab", "SSH_KEY=/home/alice/.ssh/id"),
)
FRAGMENTS = (
    *("word", " ", "\t", "é", "'", '"', "#", "$HOME", "${A}", "$$", "${secret:x}", "${!A}"),
    *("${{ run.id }}", "{name}", "%", "%%", "\\%", "\\", "\\\\", "\\\\%", "\\n", "%input"),
)
UNUSUAL_VARIABLES = (
    *("A=", "MAILTO=", 'A="b" # c', 'A="open', "export A=b", "A.B=1", '"A B"=1', "A=b\r"),
    *("A=" + "v" * 1100, "HOME=/missing", "HOME=tmp", "SHELL=bash", "SHELL=/bin/sh -e"),
    *("CRON_TZ=Asia/Tokyo", f"CRON_TZ={TIMEZONE}", "RANDOM_DELAY=5", "CHRONOS_JOB=mine"),
    *("API_TOKEN=abc123", "DATABASE_URL=postgres://a:b@db.invalid/c", "IFS=x", "OLDPWD=/tmp"),
)
UNUSUAL_SCHEDULES = (
    *("17/1 * * * *", "17 6 ? * *", "17 6 * * Sunday", "17 6 * * 0#2", "17 6 * * 6-1", "@DAILY"),
    *("17~18 * * * *", "-17 6 * * *", "61 * * * *", "17 6 L * *", "H * * * *", "* * * * * *"),
)
ETC_ENVIRONMENT = """\
# comment
PATH="/usr/local/bin:/usr/bin:/bin"
FROM_ENVIRONMENT=environment
export EXPORTED="two words"
  INDENTED='single'
COMMENTED=a#b
UNEXPANDED=$HOME
LANG=POSIX
"""


@dataclass(frozen=True)
class Source:
    """Where a labelled command is written. A script has the line number 0."""

    file: str
    line: int
    text: str
    is_ordinary: bool
    """Whether cron reads it without surprises, so that the import must not refuse it."""


class CrontabGenerator:
    """Writes crontabs to a machine, and lists their commands by label in `sources`."""

    def __init__(self, machine: Machine, seed: int):
        self.sources: dict[str, Source] = {}
        self._machine = machine
        self._random = random.Random(seed)
        self._users = self._shuffled_forever(list(USERS))
        self._schedules = self._shuffled_forever([*DUE * 5, *NOT_DUE])
        self._variables = self._shuffled_forever(VARIABLES)
        self._fragments = self._shuffled_forever(FRAGMENTS)

    def write_all(self) -> None:
        self._machine.write("etc/environment", ETC_ENVIRONMENT)
        self._machine.write("etc/default/locale", 'LANG="C.UTF-8"\n')
        self._write_periodic_folders()
        for number in range(8):
            self._write(f"etc/cron.d/Site_{number}-a", self._random_lines(has_users=True))
        for user in ("root", "alice", "first.last", "nobody"):
            lines = self._random_lines(has_users=False)
            self._write(f"var/spool/cron/crontabs/{user}", lines, mode=0o600, owner=user)
        self._write_unusual_files()

    def _shuffled_forever(self, values: Sequence[str]) -> Iterator[str]:
        """Yield values at random, but each of them once before any is repeated."""
        while True:
            yield from self._random.sample(values, len(values))

    def _random_lines(self, *, has_users: bool) -> list[str]:
        lines = []
        for _ in range(6):
            if self._random.random() < 0.3:
                lines.append(self._random.choice(("", " \t", "# a comment", "  # A=b \\")))
            user = f"{next(self._users)}\t" if has_users else ""
            text = "".join(next(self._fragments) for _ in range(self._random.randrange(5)))
            lines += [next(self._variables), f"{next(self._schedules)} {user}CALL #{text}"]
        return lines

    def _write_periodic_folders(self) -> None:
        lines = ["PATH=/usr/local/sbin:/usr/sbin:/usr/bin", "FROM_CRONTAB=1", "* * * * * root CALL"]
        schedules = {"hourly": "17 * * * *", "daily": "17 6 * * *", "weekly": "17 6 * * 7"}
        for period, schedule in (schedules | {"monthly": "52 6 1 * *"}).items():
            command = f"cd / && run-parts --report /etc/cron.{period}"
            if period != "hourly":
                command = f"test -x /etc/anacron || {{ {command}; }}"
            lines.append(f"{schedule} root {command}")
        self._write("etc/crontab", lines)
        for period in (*schedules, "monthly", "yearly"):
            for name, mode in (("clean-up_1", 0o755), ("dotted.sh", 0o755), ("plain", 0o644)):
                path = f"etc/cron.{period}/{name}"
                call = self._call(Source(path, 0, name, is_ordinary=False))
                self._machine.write(path, f"#!/bin/sh\n{call}\n", mode)

    def _write_unusual_files(self) -> None:
        """Write a file for each case in which cron may ignore more than one line."""
        line = "17 6 * * * alice CALL"
        contents = [[variable, line] for variable in UNUSUAL_VARIABLES]
        contents += [[line, f"{schedule} alice CALL"] for schedule in UNUSUAL_SCHEDULES]
        contents += [[line, "17 6 * * * ghost CALL"], [line, "17 6 * * * alice"], [f"{line} #\r"]]
        contents += [[f"{line} #{'x' * length}"] for length in (900, 1000)]
        for number, lines in enumerate(contents):
            self._write(f"etc/cron.d/unusual-{number}", lines, is_ordinary=False)
        for name in ("db.cron", "old.dpkg-old", "edited~", ".hidden", "folder/inside"):
            self._write(f"etc/cron.d/{name}", [line], is_ordinary=False)
        self._write("etc/cron.d/writable", [line], is_ordinary=False, mode=0o664)
        self._write("etc/cron.d/foreign", [line], is_ordinary=False, owner="alice")
        self._write("etc/cron.d/unterminated", [line, line], is_ordinary=False, end="")
        self._write("etc/cron.d/executable", [line], mode=0o755)
        for user, mode in (("backup", 0o644), ("ghost", 0o600)):
            path = f"var/spool/cron/crontabs/{user}"
            self._write(path, ["17 6 * * * CALL"], is_ordinary=False, mode=mode)

    def _write(self, path, lines, *, is_ordinary=True, end="\n", **permissions) -> None:
        """Write a crontab, replacing each `CALL` with a command that has a new label."""
        written = [
            line.replace("CALL", self._call(Source(path, number, line, is_ordinary)))
            if "CALL" in line
            else line
            for number, line in enumerate(lines, 1)
        ]
        self._machine.write(path, "\n".join(written) + end, **permissions)

    def _call(self, source: Source) -> str:
        label = f"c{len(self.sources)}"
        self.sources[label] = source
        return f"{OBSERVE} {label}; exit"  # without `exit`, the shell would replace itself
