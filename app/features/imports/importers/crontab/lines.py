"""Parses a crontab into its lines, the way that Debian's cron and cronie do. No I/O."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Final

from app.formats.text import ENCODING_HINT, decode, encoding_of
from app.formats.text import lines as text_lines
from engine.core.errors import InvalidDocument
from engine.timing.fields import DAY, HOUR, MINUTE, MONTH, WEEKDAY, Unit
from engine.timing.parse import parse_schedule

USER: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_.-]*\$?(?::[A-Za-z0-9_.-]+)?")
_UNDECODED: Final = re.compile(r"[\udc80-\udcff]")  # bytes that are not UTF-8
_LINE_MAX: Final = 131_072  # cronie's limit
DEBIAN_BYTES_MAX: Final = 998
"""The longest command that Debian's cron accepts. It cuts a longer variable short."""
_SHOWN_MAX: Final = 1_500
_COMMENT_MAX: Final = 1_000
_VARIABLE: Final = re.compile(r"""\s*(["']?)(?P<name>[^\s="']+)\1\s*=(?P<value>.*)""", re.DOTALL)
_QUOTED: Final = re.compile(r"""(["'])((?:(?!\1).)*)\1""")
_SHORTCUTS: Final = re.compile(
    r"@(?:reboot|yearly|annually|monthly|weekly|daily|midnight|hourly)", re.IGNORECASE
)
_FIELD: Final = re.compile(
    r"[*?](?:/\d+)?|[\d*][\d*/,~-]*|(?:mon|tue|wed|thu|fri|sat|sun)(?:[,-][a-z]{3})*", re.IGNORECASE
)
"""Matches a word in the command's position that can only be an extra schedule field."""
_NOT_IN_DEBIAN: Final = re.compile(r"(?<![^ ,])\d+/|(?<![@A-Za-z])[A-Za-z]{4}|@.*[A-Z]")
"""Matches a step without a range, a name that is not abbreviated, or a shortcut in capitals."""
_NOT_A_DESCRIPTION: Final = re.compile(
    r"(?:[\d*][\d*/,-]*\s+){3}|@[a-z]+\s|\w+\s*=|\W*$|.*\b(?:dom\s+mon|DO NOT EDIT)\b"
    r"|\(.* installed on |\(Cron version |m(?:in(?:ute)?)?\s+h(?:our)?\s"
)
"""Matches a comment that is a disabled line, a column heading or a header written by crontab(1)."""
_MAIL_OPTION: Final = re.compile(r"-n[ \t]+(?=\S)")
_UNITS: Final = (MINUTE, HOUR, DAY, MONTH, WEEKDAY)
_HIGH_MAX: Final = {unit.name: unit.high for unit in _UNITS} | {WEEKDAY.name: 6}
_RANDOM: Final = re.compile(r"(?<![^,])(?P<low>\d*)~(?P<high>\d*)(?![^,])")
_NOT_ASCII: Final = re.compile(r"[^\t -~]")
_LOOKALIKE: Final = re.compile(
    r"[\0-\x08\x0b-\x1f\x7f\u00a0\u00ad\u2000-\u200f\u2028-\u202f\u205f-\u2064\u3000\ufeff]"
    r"|(?<!\S)[\u2010-\u201f\u2212](?=\S)"
)
"""Characters that web pages, chats and terminals substitute for a space, quote or dash."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Line:
    """A line that is neither blank nor a comment.

    Attributes:
        number: the line number, starting at 1.
        text: the line as written.
        fails_in_debian: whether the line may make Debian's cron ignore the whole file.
    """

    number: int
    text: str
    fails_in_debian: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Variable(Line):
    """A line that sets an environment variable for the lines below it."""

    name: str
    value: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Entry(Line):
    """A line that schedules a command.

    Attributes:
        schedule: the schedule as Chronos writes it.
        user: the user column, in a system crontab.
        stdin: the text after the first unescaped %, or None if there is no such sign.
        comment: the comment directly above the line.
        mails_only_failures: whether the line has cronie's option `-n`.
    """

    schedule: str
    user: str
    command: str
    stdin: str | None
    comment: str = ""
    mails_only_failures: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class InvalidLine(Line):
    """A line that cannot be imported, with the reason and how to fix it."""

    reason: str
    hint: str
    never_fires: bool = False


class _LineError(Exception):
    """Raised with the reason and the hint for an invalid line."""


class _NeverFires(_LineError):
    """Raised for a date such as 31 February, which cron accepts."""


def lines_of(data: bytes, encoding: str) -> list[str]:
    """Decode a crontab into lines, removing carriage returns if every line ends in one."""
    # Cron reads bytes, so a comment in another encoding must not affect the other lines.
    text = data.decode("utf-8", "surrogateescape")
    is_binary = "\x00" in text and _UNDECODED.search(text)
    if encoding or is_binary or encoding_of(data) != "utf-8":
        return text_lines(decode(data, "crontab", encoding))
    lines = text.split("\n")
    if len(lines) == 1:
        return text_lines(text)
    if all(line.endswith("\r") for line in lines[:-1]):
        return [line.removesuffix("\r") for line in lines]
    return lines


def parse_lines(
    lines: Sequence[str], *, has_users: bool, is_cronie: bool = False, owner: str = ""
) -> Iterator[Line]:
    """Yield the variables, entries and invalid lines of a crontab, in order."""
    # With a leading "-", root keeps a line out of cronie's log.
    may_skip_log = is_cronie and (has_users or owner == "root")
    comment = ""
    for number, text in enumerate(lines, 1):
        stripped = text.strip(" \t")
        if stripped.startswith("#") or not stripped.strip("\r"):
            words = stripped[:_COMMENT_MAX].strip("# \t\r")
            is_prose = not (_UNDECODED.search(words) or _NOT_A_DESCRIPTION.match(words))
            comment = f"{comment} {' '.join(words.split())}"[:_COMMENT_MAX] if is_prose else ""
            continue
        line: Line
        try:
            _check_characters(text)
            line = _variable(number, text, is_cronie=is_cronie) or _entry(
                number,
                text,
                comment.strip(),
                has_users=has_users,
                is_cronie=is_cronie,
                may_skip_log=may_skip_log,
            )
        except _LineError as error:
            reason, hint = error.args
            shown = text[:_SHOWN_MAX].encode("utf-8", "surrogateescape").decode(errors="replace")
            never_fires = isinstance(error, _NeverFires)
            line = InvalidLine(
                number=number,
                text=shown,
                reason=reason,
                hint=hint,
                never_fires=never_fires,
                fails_in_debian=not never_fires,
            )
        comment = ""
        is_unterminated = number == len(lines)
        yield replace(line, fails_in_debian=True) if is_unterminated else line


def _check_characters(text: str) -> None:
    if _UNDECODED.search(text):
        raise _LineError("is not UTF-8 text", ENCODING_HINT)
    if len(text) > _LINE_MAX:
        reason = f"is longer than {_LINE_MAX} characters, which no cron implementation accepts"
        raise _LineError(reason, "move the command to a script")


def _variable(number: int, text: str, *, is_cronie: bool) -> Variable | None:
    if not (match := _VARIABLE.fullmatch(text)):
        return None
    value = written = match["value"].strip(" \t\r")
    if value.startswith(("'", '"')):
        if not (quoted := _QUOTED.fullmatch(value)):
            raise _LineError(
                "has text after the closing quote of its value, or no closing quote",
                "quote the whole value, and put a comment on a line of its own",
            )
        value = quoted[2] if is_cronie else quoted[2].rstrip(" \t")
        if not is_cronie and len(value) > 1 and value[0] == value[-1] and value[0] in "'\"":
            value = value[1:-1]  # Debian's cron removes a second pair of quotes
    return Variable(
        number=number,
        text=text,
        name=match["name"],
        value=value,
        fails_in_debian=not written,
    )


def _entry(
    number: int, text: str, comment: str, *, has_users: bool, is_cronie: bool, may_skip_log: bool
) -> Entry:
    line = text.lstrip(" \t")
    if may_skip_log:
        line = line.removeprefix("-")
    if line.endswith("\r"):
        reason = "ends in a carriage return, which cron would pass to the command"
        raise _LineError(reason, "dos2unix")
    if line.startswith("-"):
        reason = "begins with '-', which only some cron implementations read as 'do not log'"
        raise _LineError(reason, "remove it")
    if line.startswith(("$", "{")):
        reason = "has a placeholder instead of a schedule"
        raise _LineError(reason, "import the installed crontab (crontab -l)")
    fields = 1 if line.startswith("@") else 5
    *words, rest = parts = re.split(r"[ \t]+", line, maxsplit=fields + has_users)
    if sign := _character_name(_NOT_ASCII.search(" ".join(parts[: fields + has_users]))):
        raise _LineError(f"has {sign} in its schedule or user fields", "retype the line")
    if len(words) < fields + has_users or not rest:
        expected = "a schedule, a user and a command" if has_users else "a schedule and a command"
        hint = "start the line with five fields, or with a shortcut such as @daily"
        raise _LineError(f"does not consist of {expected}", hint)
    written, user = " ".join(words[:fields]), "".join(words[fields:])
    # The word after the schedule looks like another field, as in a schedule with seconds.
    if _FIELD.fullmatch(sixth := user or re.split(r"[ \t]", rest, maxsplit=1)[0]):
        raise _LineError(
            f"has six fields, but cron accepts five and would run {sixth!r} as the command",
            "create it as a job instead: job schedules accept six fields, with the seconds first",
        )
    if user and not USER.fullmatch(user):
        hint = "use --no-system if the crontab has no user field"
        raise _LineError(f"{user!r} is not a valid user name", hint)
    # cronie accepts -n before the command, to mail the output only after a failure.
    mail_option = _MAIL_OPTION.match(rest) if is_cronie else None
    rest = rest[mail_option.end() :] if mail_option else rest
    if rest.startswith("-"):
        raise _LineError(f"has the option {rest.split()[0]} instead of a command", "remove it")
    command, stdin = split_percent(rest, is_cronie=is_cronie)
    return Entry(
        number=number,
        text=text,
        schedule=_schedule(written),
        user=user,
        command=command,
        stdin=stdin,
        comment=comment,
        mails_only_failures=bool(mail_option),
        fails_in_debian=(
            len(rest.encode()) > DEBIAN_BYTES_MAX or bool(_NOT_IN_DEBIAN.search(written))
        ),
    )


def _schedule(written: str) -> str:
    """Return a cron schedule as Chronos writes it, rejecting the syntax that only Chronos has."""
    without_names = re.sub(r"[A-Za-z]{3}(?![A-Za-z#])", "", written)
    if written.startswith("@"):
        if not _SHORTCUTS.fullmatch(written):
            raise _LineError(f"schedule: cron has no {written}", "use a shortcut such as @daily")
    elif re.search("[HhLlWw#]", without_names):
        reason = "schedule: cron does not support H, L, W or #"
        raise _LineError(reason, "create it as a job instead")
    schedule = _spread(written) if "~" in written else written
    try:
        parse_schedule(schedule, "UTC")
    except InvalidDocument as error:
        problem = error.problems[0]
        kind = _NeverFires if problem.reason.startswith("never fires") else _LineError
        raise kind(f"{problem.field}: {problem.reason}", problem.hint) from None
    return schedule


def lookalike(command: str) -> str:
    """Return the name of the first lookalike character in a command, or "" if none.

    >>> lookalike("/srv/a -x"), lookalike("/srv/a –x"), lookalike("echo 'Köln – Bonn'")
    ('a no-break space', 'an en dash', '')
    """
    return _character_name(_LOOKALIKE.search(command))


def _character_name(match: re.Match[str] | None) -> str:
    if match is None:
        return ""
    name = unicodedata.name(match[0], f"control character {ord(match[0]):#04x}").lower()
    return f"{'an' if name[0] in 'aeio' else 'a'} {name}"


def _spread(schedule: str) -> str:
    """Convert the random ranges (`~`) of cronie and OpenBSD to the equivalent `H` values.

    >>> _spread("15~45 ~ * * *")
    'H(15-45) H * * *'
    """
    fields = zip(_UNITS, schedule.split(), strict=False)
    return " ".join(_RANDOM.sub(partial(_hash_range, unit), text) for unit, text in fields)


def _hash_range(unit: Unit, match: re.Match[str]) -> str:
    low, high = match["low"] or unit.low, match["high"] or min(unit.high, _HIGH_MAX[unit.name])
    return f"H({low}-{high})" if match["low"] or match["high"] else "H"


def split_percent(command: str, *, is_cronie: bool = False) -> tuple[str, str | None]:
    r"""Split a crontab command at the first unescaped % into command and standard input.

    Debian's cron turns two backslashes into one. cronie keeps both.

    >>> split_percent(r"date +\%F"), split_percent("mail bob%Hello%Bob")
    (('date +%F', None), ('mail bob', 'Hello\nBob'))
    """
    characters: list[str] = []
    is_escaped = False
    for index, character in enumerate(command):
        if is_escaped and character in ("%" if is_cronie else "%\\"):
            characters[-1] = character
        elif character == "%" and not is_escaped:
            input_lines = re.split(r"(?<!\\)%", command[index + 1 :])
            return "".join(characters), "\n".join(input_lines).replace(r"\%", "%")
        else:
            characters.append(character)
        is_escaped = character == "\\" and not is_escaped
    return "".join(characters), None
