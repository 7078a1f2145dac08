"""From a sentence such as "call https://example.com/run every day at 6am, retry twice" to a job."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any, Final, NamedTuple
from urllib.parse import urlsplit

from app.workbench.assistant.phrases import understand
from app.workbench.assistant.plain import NUMBERS
from app.workbench.assistant.said import Unclear, Understood, Unknown
from engine.core.ids import Instant
from engine.model.job import Document
from engine.timing.union import SEPARATOR

SENTENCE_MAX: Final = 2_000
_NAME: Final = re.compile(r"[^A-Za-z0-9._-]+")
_CHANGE: Final = re.compile(
    r"\s*(?:please )?(?:change|move|reschedule)(?: the)?(?: job)?"
    r" ((?:[A-Za-z0-9][\w.-]*/)?[A-Za-z0-9][\w.-]*)(?: to\b| so that it\b)?",
    re.IGNORECASE,
)
"""The beginning of a sentence about a job that is there."""
_EVERY: Final = re.compile(r"\b(?:every|each|all|daily|hourly|nightly)", re.IGNORECASE)
_TIMES: Final = {"once": 1, "twice": 2}
_COUNT: Final = r"(\d+|once|twice|two|three|four|five|six|seven|eight|nine|ten)"


class Draft(NamedTuple):
    """A job as it would be written, and what its sentence leaves open.

    `missing` has the fields that a job needs and that nobody said. `choices` are phrases by which
    the `question` can be answered. It is `named` where the sentence says the name, and `changes` a
    job that is there already. It is `unknown` where the question is about words of no rule.
    """

    job: Document
    missing: tuple[str, ...]
    question: str = ""
    choices: tuple[str, ...] = ()
    named: bool = False
    changes: bool = False
    unknown: bool = False


Part = Callable[[Document, re.Match[str]], None]
_PARTS: Final[list[tuple[re.Pattern[str], Part]]] = []
"""What a sentence may say besides when; each is looked for once."""


def part(pattern: str) -> Callable[[Part], Part]:
    """Read this part of a sentence so."""

    def keep(read: Part) -> Part:
        _PARTS.append((re.compile(pattern, re.IGNORECASE), read))
        return read

    return keep


def changed_in(sentence: str) -> str:
    """The job that a sentence wants otherwise, as `orders` or `shop/orders`; empty for a new one.

    >>> changed_in("move shop/orders to 7am"), changed_in("call https://example.com/move daily")
    ('shop/orders', '')
    """
    found = _CHANGE.match(sentence)
    return found[1] if found else ""


def draft_of(sentence: str, timezone: str, now: Instant, before: str = "") -> Draft:
    """The job that a sentence describes; nothing is written.

    Args:
        sentence: in somebody's own words.
        timezone: by whose clock, where the sentence names none.
        now: what "tomorrow" is counted from.
        before: the schedule of the job that it changes, whose days stay where only a time is said.

    Raises:
        Unclear: it is too long.
        InvalidDocument: there is no such time zone.
    """
    if len(sentence) > SENTENCE_MAX:
        raise Unclear(f"say it in {SENTENCE_MAX:,} characters at most")
    job: Document = {}
    changed = _CHANGE.match(sentence)
    rest = sentence[changed.end() :] if changed else sentence
    for pattern, read in _PARTS:
        if found := pattern.search(rest):
            read(job, found)
            rest = f"{rest[: found.start()]} , {rest[found.end() :]}"
    question, choices, meant = "", tuple[str, ...](), Understood("")
    is_unknown = False
    if rest.strip(" ,.;:"):
        try:
            meant = understand(rest, timezone, now)
        except Unclear as unclear:
            question, choices = unclear.question, unclear.choices
            is_unknown = isinstance(unclear, Unknown)
    if meant.schedule:
        schedule = _on_its_days(meant.schedule, rest, before)
        job |= {"schedule": schedule, "timezone": meant.timezone or timezone}
    if changed:
        job |= _placed(changed[1])
    elif "webhook" in job:
        job["webhook"].setdefault("method", "GET")
    is_named = "name" in job
    job = {"name": _named(job)} | job if _named(job) else job
    return Draft(job, missing_in(job), question, choices, is_named, bool(changed), is_unknown)


def _on_its_days(schedule: str, said: str, before: str) -> str:
    """A time of day alone moves a job within its days."""
    fields, known = schedule.split(), [] if SEPARATOR in before else before.split()
    if fields[2:] != ["*", "*", "*"] or len(known) != len(fields) or _EVERY.search(said):
        return schedule
    return " ".join([*fields[:2], *known[2:]])


def missing_in(job: Document) -> tuple[str, ...]:
    """What a job needs and a draft lacks."""
    needed = {"name": "name" in job, "schedule": "schedule" in job, "target": _has_target(job)}
    return tuple(field for field, is_there in needed.items() if not is_there)


def _placed(name: str) -> Document:
    """A name, and its namespace where that is said with it."""
    namespace, slash, own = name.rpartition("/")
    return {"name": own} | ({"namespace": namespace} if slash else {})


def _has_target(job: Document) -> bool:
    return "webhook" in job or "dispatch" in job


def _named(job: Document) -> str:
    """The name that it was given, or one made of what it does."""
    if "name" in job:
        return str(job["name"])
    if "webhook" in job:
        parts = urlsplit(job["webhook"]["url"])
        words = [*filter(None, parts.path.split("/"))][-2:] or [parts.hostname or ""]
        return _NAME.sub("-", "-".join(words)).strip("-.")[:128]
    if "dispatch" in job:
        program = job["dispatch"]["command"]["run"].split()[0]
        return _NAME.sub("-", program.rpartition("/")[2]).strip("-.")[:128]
    return ""


@part(r"(?:(post|put|patch|delete|get)(?: to)? |(?:call|ping|request|fetch|check|hit|invoke) )?"
      r"(https?://[^\s\"'<>]*[^\s\"'<>.,;:!?)])")  # fmt: skip
def _url(job: Document, found: re.Match[str]) -> None:
    job["webhook"] = {"url": found[2]} | ({"method": found[1].upper()} if found[1] else {})


@part(r"(?:run |execute |start )?(?:`([^`]+)`|\"([^\"]+)\"|'([^']+)')|(?:run|execute|start) (/\S+)")
def _command(job: Document, found: re.Match[str]) -> None:
    line = next(filter(None, found.groups()))
    if "webhook" in job:
        job["webhook"]["body"] = line
        return
    command: dict[str, Any] = {"run": line}
    job["dispatch"] = {"type": "command", "command": command}


@part(rf"(?:and )?(?:retry|try again)(?: it)?(?: up to)? {_COUNT}(?: times?| more)?"
      r"(?: (?:on failure|if it fails|when it fails))?")  # fmt: skip
def _retries(job: Document, found: re.Match[str]) -> None:
    count = _TIMES.get(found[1].lower()) or int(NUMBERS.get(found[1].lower(), found[1]))
    job["retry_policy"] = {"max_attempts": count + 1}


@part(r"(?:with (?:a )?)?(?:time-?out(?: of| after)?|give up after|within) (\d+) ?"
      r"(s|seconds?|m|minutes?|h|hours?)\b")  # fmt: skip
def _timeout(job: Document, found: re.Match[str]) -> None:
    job["timeout"] = f"{found[1]}{found[2][0].lower()}"


@part(r"(?:and )?(?:name it|call it|named|called) ([A-Za-z0-9][A-Za-z0-9._-]{0,127})(?<![.])")
def _name(job: Document, found: re.Match[str]) -> None:
    job["name"] = found[1]


@part(r"in (?:the )?namespace ([A-Za-z0-9][A-Za-z0-9._-]{0,127})(?<![.])")
def _namespace(job: Document, found: re.Match[str]) -> None:
    job["namespace"] = found[1]
