"""Recognizes messages that say that something failed, but neither what nor why.

Unrelated failures print the same headings and counts, so such a message must not group them.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

from engine.model.runs.log_text import mask

_EXCEPTION_TYPE: Final = re.compile(r"^[\w$.]*(?:Error|Exception|ExceptionGroup)(?::|$)")
_ERROR_COUNT: Final = re.compile(r"(?<![\w:.,-])[1-9]\d* (?:\w+ )?errors?\b(?!:)")
_COUNT: Final = re.compile(r"<n> [a-z-]+|\w+ ?= ?<n>", re.IGNORECASE)
_PLACEHOLDER: Final = re.compile(r"<(?:n|time|id)>")
_WORD: Final = re.compile(r"[^\W\d_]{2,}")
_FAILURE_WORDS: Final = frozenset(
    """
    error errors exception exceptions fatal critical fail fails failed failure failures warnings
    aborted aborting halted stopped exit exited exiting status code returned non zero reported
    completed finished ended done encountered occurred found successes unhandled unexpected unknown
    job task step run command process script program execution runtime build test tests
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
