"""Finds what a sentence says about a job apart from its schedule: the target, retries and so on."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from engine.model.jobs.job import Document
from engine.timing.schedule_grammar.normalization import NUMBERS
from engine.timing.schedule_grammar.tasks import TARGET

_WORD_COUNTS: Final = {"once": 1, "twice": 2, "thrice": 3, "a": 1, "an": 1}
_NUMBER: Final = rf"(?:\d{{1,6}}|{'|'.join(word for word in NUMBERS if NUMBERS[word].isdigit())})"
_COUNT: Final = rf"({_NUMBER}|once|twice|thrice)\b"
_DURATION: Final = rf"\b({_NUMBER}|an?(?= ))[ -]?(s|sec(?:ond)?s?|m|min(?:ute)?s?|h|hrs?|hours?)\b"
_FAILURE: Final = (
    r"(?:(?:up)?on (?:a |any )?(?:failures?|errors?)|in case of (?:an? )?(?:failures?|errors?)"
    r"|(?:if|when|whenever) (?:it|this|that|(?:the|a) (?:job|run)) (?:fails|errors|breaks))"
)
_IDENTIFIER: Final = r"([A-Za-z0-9][A-Za-z0-9._-]{0,127})(?<![.])"
_AND: Final = r"(?:\b(?:and|but) )?"
_AT_MOST: Final = r"(?:\b(?:up to|at most|(?:a )?max(?:imum)?(?: of)?) )?"
_RUN: Final = r"\b(?:run|execute|start) "
_PATH: Final = r"[^\s,;]*[^\s,;.]"
_SCRIPT: Final = rf"(?:(?:/|\./|~/){_PATH}|[\w/.-]+\.(?:sh|py|js|rb|php|pl)\b)"
_ARGUMENTS: Final = rf"(?: (?:--?[A-Za-z](?:{_PATH})?|{_SCRIPT}))*"
_INTERPRETER: Final = r"(?:(?:python3?|bash|sh|node|ruby|php|perl) )?"
_RETRY_DELAY: Final = (
    rf"(?:,? (?:(?:with|waiting|wait) (?:a )?(?:delay of )?|after |every )?{_DURATION}"
    r"(?:(?: (?:delay|wait|pause|gap))?(?: (?:in )?between(?: (?:attempts|retries|tries|them))?)?"
    r"| apart| later)(?= *(?:[,.;]|$|and\b|if\b|on\b))(?<![ ,]))?"
)


class AlertRequest(NamedTuple):
    """A request to be notified of failures. Each field is empty if the user does not care."""

    service: str = ""
    address: str = ""


@dataclass
class JobOptions:
    """The job fields in a sentence, and the rest of the sentence.

    `is_command_certain` is false for quoted text that is not said to be run.
    """

    rest: str
    job: Document = field(default_factory=dict)
    alert: AlertRequest | None = None
    is_command_certain: bool = True


_Reader = Callable[[JobOptions, re.Match[str]], None]
_OPTIONS: Final[list[tuple[re.Pattern[str], _Reader, str]]] = []


def _option(pattern: str, placeholder: str = ",") -> Callable[[_Reader], _Reader]:
    """Register the decorated function as the reader of a part of a sentence."""

    def register(read: _Reader) -> _Reader:
        _OPTIONS.append((re.compile(pattern, re.IGNORECASE), read, placeholder))
        return read

    return register


def extract_job_options(sentence: str) -> JobOptions:
    """Read each option once. If it is repeated, the repetition stays in the rest."""
    options, used = JobOptions(sentence), set[_Reader]()
    for pattern, read, placeholder in _OPTIONS:
        if read not in used and (match := pattern.search(options.rest)):
            used.add(read)
            read(options, match)
            before, after = options.rest[: match.start()], options.rest[match.end() :]
            options.rest = f"{before} {placeholder} {after}"
    return options


def _count(text: str) -> int:
    return _WORD_COUNTS.get(text.lower()) or int(NUMBERS.get(text.lower(), text))


def _duration(count: str, unit: str) -> str:
    return f"{_count(count)}{unit[0].lower()}"


@_option(
    r"(?:\b(?:(?:send|make) an? )?(post|put|patch|delete|get)(?: request)?(?: to)? "
    r"|\b(?:call|ping|request|fetch|check|hit|invoke|curl|wget) )?"
    r"(https?://[^\s\"'<>]*[^\s\"'<>.,;:!?)])",
    TARGET,
)
def _url(options: JobOptions, match: re.Match[str]) -> None:
    options.job["webhook"] = {"url": match[2]} | ({"method": match[1].upper()} if match[1] else {})


@_option(
    rf"(?:{_RUN})?(?:`([^`]+)`|\"([^\"]+)\"|(?<!\w)'([^']+)')"
    rf"|{_RUN}({_INTERPRETER}{_SCRIPT}{_ARGUMENTS})",
    TARGET,
)
def _command(options: JobOptions, match: re.Match[str]) -> None:
    line = next(filter(None, match.groups()))
    options.is_command_certain = match[0][0] not in "\"'"
    if "webhook" in options.job:
        options.job["webhook"]["body"] = line
    else:
        options.job["dispatch"] = {"type": "command", "command": {"run": line}}


@_option(r"\b(?:with|using|as|via) (?:an? )?(?:http |method )?(post|put|patch|delete|get)"
         r"(?: request)?(?= *(?:[,.;]|$|every\b))")  # fmt: skip
def _method(options: JobOptions, match: re.Match[str]) -> None:
    method, webhook = match[1].upper(), options.job.get("webhook")
    if webhook is None or webhook.setdefault("method", method) != method:
        options.rest += f", {match[0]}"  # it has no use, and so must stay in the sentence


_NOTIFY: Final = (
    r"(?:send (?:(?:me|us) )?(?:an? )?)?\b(e-?mail|mail|slack|page|notify|alert|tell|message"
    r"|notification|let)(?: (?:to )?(?:me|us|([\w.+-]+@[\w.-]*\w)))?(?: know)?"
    r"(?: (?:by|via|on|in) (e-?mail|slack|teams|pagerduty))?"
)


@_option(rf"{_AND}{_FAILURE},? {_NOTIFY}")
@_option(rf"{_AND}{_NOTIFY} {_FAILURE}")
def _alert(options: JobOptions, match: re.Match[str]) -> None:
    services = {"email": "email", "e-mail": "email", "mail": "email", "page": "pagerduty"}
    services |= {name: name for name in ("slack", "teams", "pagerduty")}
    service = services.get((match[3] or match[1]).lower(), "email" if match[2] else "")
    options.alert = AlertRequest(service, (match[2] or "").lower())


@_option(rf"{_AND}\btry(?: it)? {_AT_MOST}{_COUNT} (?P<total>times)\b{_RETRY_DELAY}"
         r"(?= *(?:[,.;]|$|and\b))")  # fmt: skip
@_option(rf"{_AND}(?:with )?{_AT_MOST}\b{_COUNT} (?P<total>attempts|tries)\b{_RETRY_DELAY}")
@_option(rf"{_AND}(?:with )?{_AT_MOST}\b{_COUNT} (?P<total>)retr(?:y|ies)\b{_RETRY_DELAY}"
         rf"(?: {_FAILURE})?")  # fmt: skip
@_option(rf"{_AND}(?:{_FAILURE},? )?\b(?:retry(?:ing)?|try again)(?: it)?(?: up to| at most)? "
         rf"{_COUNT}(?P<total>)(?: more)?(?: times?)?(?! ?(?:sec|min|hour))(?: {_FAILURE})?"
         rf"{_RETRY_DELAY}(?: {_FAILURE})?(?! (?:on|until|after|for|during)\b)")  # fmt: skip
def _retries(options: JobOptions, match: re.Match[str]) -> None:
    policy: Document = {"max_attempts": _count(match[1]) + (not match["total"])}
    if match[3]:
        delay = _duration(match[3], match[4])
        policy |= {"initial_interval": delay, "max_interval": delay, "multiplier": 1.0}
    options.job["retry_policy"] = policy


@_option(rf"{_AND}\b(?:(?:do not|don['’]t|never) retry"
         r"|(?:with no|no|without(?: any)?) retr(?:y|ies))\b"
         rf"(?: {_FAILURE})?")  # fmt: skip
def _no_retries(options: JobOptions, match: re.Match[str]) -> None:
    if "retry_policy" in options.job:  # a contradiction, which must stay in the sentence
        options.rest += f", {match[0]}"
    options.job["retry_policy"] = {"max_attempts": 1}


@_option(rf"{_AND}(?:with )?(?:an? )?{_DURATION} (?:time-?out|time limit)\b")
@_option(
    rf"{_AND}(?:with (?:a )?)?\b(?:(?:time[ -]?out|time limit)(?: of| after|:)?|within"
    r"|(?:give up|(?:kill|abort|cancel) it) after"
    r"|(?:kill|abort|cancel|stop) it if it (?:takes|runs) (?:for )?(?:longer|more) than)"
    rf" {_DURATION}"
)
def _timeout(options: JobOptions, match: re.Match[str]) -> None:
    options.job["timeout"] = _duration(match[1], match[2])


@_option(
    rf"{_AND}\b(?:(?:do not|don['’]t|never) overlap"
    r"|(?:no|without) overlap(?:s|ping)?)\b(?: runs)?"
)
def _no_overlap(options: JobOptions, _: re.Match[str]) -> None:
    options.job["concurrency"] = "forbid"


@_option(rf"{_AND}\b(?:name it|call it|named|called) {_IDENTIFIER}")
def _name(options: JobOptions, match: re.Match[str]) -> None:
    options.job["name"] = match[1]


@_option(rf"\bin (?:the )?namespace {_IDENTIFIER}")
def _namespace(options: JobOptions, match: re.Match[str]) -> None:
    options.job["namespace"] = match[1]


@_option(rf"{_AND}\b(?:use|using|with) (?:the )?calendar {_IDENTIFIER}")
def _calendar(options: JobOptions, match: re.Match[str]) -> None:
    options.job["calendar"] = match[1]


@_option(
    rf"{_AND}\bif (?:it is |it['’]s )?(?:closed|(?:a )?holiday),? (?:then )?(?:skip (?:it|the run)"
    r"|(?:use |run on )?(?:the )?(next|previous) (?:open|business|working) day)\b"
)
def _on_closed(options: JobOptions, match: re.Match[str]) -> None:
    options.job["on_closed"] = (match[1] or "skip").lower()
