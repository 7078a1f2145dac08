"""Tells questions about the history from sentences that describe a job."""

from __future__ import annotations

import re
from typing import Final, Literal

from app.features.assistant.questions.vocabulary import COMMAND
from engine.timing.time_ranges import PERIOD

_QUESTION_WORD: Final = re.compile(
    r"(?:(?:please|(?:can|could) you|tell me|(?:in|on|at|for|during)) )*"
    r"(?:which|what|how|who|why|when (?:did|was|were|has|is|does|do)"
    r"|did|has|were|was|is|are)\b(?!-)"
)
_JOB_MARKER: Final = re.compile(f"://|`|{COMMAND}")
_REQUEST: Final = re.compile(r"(?:please )?(?:list|show|count|compare|rank|top|give me|any)\b(?!-)")
_RECURRENCE: Final = re.compile(r"\b(?:every|if|when|retry(?! rate)|on failure|at \d)")
_HISTORY_WORD: Final = re.compile(
    r"(?<![\w-])(?:jobs|runs|executions|failures?|failed|errors?|successes|succeeded|durations?"
    r"|run (?:count|time)s?|runtimes?|lateness|rates?|timeouts|timed out|skipped"
    r"|cancell?ed|slowest|fastest|longest"
    r"|shortest|newest job|oldest job|busiest"
    r"|average|median|percentile|p\d\d|(?:last|first|latest) run|history"
    r"|(?:total|most|number of) (?:retries|attempts)|retries (?:per|by|of))(?![\w-])"
)
_WHY_FAILING: Final = re.compile(r"why (?:did|does|do|is|are)\b")
_NOT_TROUBLESHOOTING: Final = re.compile(rf"\b(?:{PERIOD}|skipped|cancell?ed)\b(?!-)")


def topic_of(sentence: str) -> Literal["job", "past", "failure"]:
    """Return whether a sentence describes a job, asks about the past, or asks why a job fails.

    >>> topic_of("failures per day in the last 7 days"), topic_of("retry failed runs every day")
    ('past', 'job')
    """
    text = " ".join(sentence.lower().split())
    if _WHY_FAILING.match(text):  # troubleshooting cannot be limited to a period
        return "past" if _NOT_TROUBLESHOOTING.search(text) else "failure"
    if _QUESTION_WORD.match(text):
        return "past"
    if _JOB_MARKER.search(text):
        return "job"
    is_about_history = _HISTORY_WORD.search(text) and not _RECURRENCE.search(text)
    return "past" if is_about_history or _REQUEST.match(text) else "job"
