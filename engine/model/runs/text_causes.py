"""Finds causes in stored errors and responses, where only the wording says what failed.

The patterns describe stored texts, so they do not follow later changes of a message.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from functools import lru_cache
from typing import Final

from engine.model.runs.cause import LOG_METHODS, Cause, shortened
from engine.model.runs.cause_block import CauseBlock, find_cause_in_text
from engine.model.runs.error_lines import CandidateLine, find_error_line
from engine.model.runs.execution import AttemptResult
from engine.model.runs.http_errors import response_message
from engine.model.runs.log_text import plain_lines
from engine.model.runs.report import NO_REPORT

_HTTP_STATUS: Final = re.compile(r"HTTP \d+")
_ONLY_STATUS: Final = re.compile(r"exit status \d+(?:$|; the sandbox)|it reported a failure")


@lru_cache(maxsize=256)
def cause_in_response(error: str, response: str, method: str) -> Cause:
    r"""Return the cause of a failure of which only the error and the response were stored.

    >>> cause_in_response("exit status 1", "copying\nERROR: disk full\ndone\n", "PING").line
    'ERROR: disk full'
    """
    return Cause.of_line(_cause_text(error, response, method, find_cause_in_text))


def single_cause_line(result: AttemptResult, method: str) -> str:
    """Return the cause that a result reports, or else a single line. The log's rules use this."""
    report = result.report or NO_REPORT
    if report.cause_line:
        return shortened(report.cause_line)
    response = "" if report.log and not report.log.missing_bytes else result.response
    return shortened(_cause_text(result.error, response, method, _single_line))


def _cause_text(
    error: str, response: str, method: str, find: Callable[[str], CauseBlock | CandidateLine | None]
) -> str:
    if method in LOG_METHODS and _ONLY_STATUS.match(error):
        if found := find(response):
            return found.text
    elif _HTTP_STATUS.fullmatch(error) and (message := response_message(response)):
        return f"{error}: {message}"
    return " ".join(error.split())


def _single_line(response: str) -> CandidateLine | None:
    return find_error_line([CandidateLine(*line) for line in enumerate(plain_lines(response), 1)])
