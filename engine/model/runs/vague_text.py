"""Recognizes messages that say that something failed, but neither what nor why.

Unrelated failures print the same headings and counts, so such a message must not group them.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

from engine.model.runs.error_lines import EXAMINED_CHARS_MAX, CandidateLine, is_trouble
from engine.model.runs.log_text import mask

_EXCEPTION_TYPE: Final = re.compile(r"^[\w$.]*(?:Error|Exception|ExceptionGroup)(?::|$)")
_ERROR_COUNT: Final = re.compile(r"(?<![\w:.,-])[1-9]\d* (?:\w+ )?errors?\b(?!:)")
_COUNT: Final = re.compile(r"<n> [a-z-]+|\w+ ?= ?<n>", re.IGNORECASE)
_PLACEHOLDER: Final = re.compile(r"<(?:n|time|id)>")
_WORD: Final = re.compile(r"[^\W\d_]{2,}")
_ANNOUNCEMENT: Final = re.compile(r"^\W*[a-z]{2,}ing\b|(?:\.\.\.|…)$", re.IGNORECASE)
_ASSERTION_OF_FACT: Final = re.compile(
    r"\b(?:is|are|was|were|has|have|no|not|nothing|too|wrong)\b|n't\b", re.IGNORECASE
)
_WITHOUT_SUBJECT: Final = re.compile(
    r"(?:Index|ZeroDivision|Overflow|Recursion)Error: "
    r"|(?:Attribute|Type|Value)Error: .*(?:\bNoneType\b|values to unpack)"
)
_FAILURE_WORDS: Final = frozenset(
    """
    error errors exception exceptions fatal critical fail fails failed failure failures warnings
    aborted aborting halted stopped exit exited exiting status code returned non zero reported
    completed finished ended done encountered occurred found successes unhandled unexpected unknown
    job task step run command process script program execution runtime build test tests
    bash shell return signal negsignal sigkill sigterm
    something went wrong see above below details log logs following
    an the it with and in of for has have was were there
    """.split()  # noqa: SIM905  # a list would take a line for each word
)


def is_heading(text: str) -> bool:
    """Return whether a line announces the lines after it.

    >>> is_heading("Encountered an error:"), is_heading("1 validation error for Config")
    (True, True)
    """
    return text.endswith((":", "{")) or bool(_ERROR_COUNT.search(text))


def is_progress(text: str) -> bool:
    """Return whether a line only announces work, so that it says when a program failed, not why.

    >>> is_progress("Loading orders"), is_progress("Billing is down")
    (True, False)
    """
    line = CandidateLine(0, text[:EXAMINED_CHARS_MAX])
    is_announcement = _ANNOUNCEMENT.search(mask(line.text))
    return bool(is_announcement) and not (_ASSERTION_OF_FACT.search(line.text) or is_trouble(line))


def lacks_subject(exception: str) -> bool:
    """Return whether Python words an exception alike for any code, so only its statement differs.

    >>> lacks_subject("IndexError: list index out of range"), lacks_subject("KeyError: 'day'")
    (True, False)
    """
    return bool(_WITHOUT_SUBJECT.match(exception))


@lru_cache(maxsize=256)
def names_nothing(text: str) -> bool:
    """Return whether a message has only counts, an exception's type and words for failing.

    >>> names_nothing("Completed with 1 error, 0 partial successes, and 0 warnings:")
    True
    >>> names_nothing("AssertionError"), names_nothing("KeyError: 'day'")
    (True, False)
    """
    rest = _PLACEHOLDER.sub("", _COUNT.sub("", mask(_EXCEPTION_TYPE.sub("", text.strip()))))
    return _FAILURE_WORDS.issuperset(_WORD.findall(rest.lower()))
