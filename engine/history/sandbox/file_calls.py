"""Finds the calls of `run_file` in a user's SQL, without parsing it on the node.

A call in a comment is found too, which does no harm. One that is missed fails in the worker.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

from engine.core import limits

_ARGUMENT: Final = r"\s*+('(?:[^']|''){0,2000}+'|\$\w+)\s*+"
_CALL: Final = re.compile(rf'\brun_file"?\s*+\({_ARGUMENT},{_ARGUMENT}\)', re.IGNORECASE)


def file_calls(sql: str, parameters: Mapping[str, Any]) -> list[tuple[str, str]]:
    """Return the job and the file name of each call, once.

    >>> file_calls("FROM run_file('sales', 'a''s.csv'), RUN_FILE($Job, 'b.csv')", {"job": "x"})
    [('sales', "a's.csv"), ('x', 'b.csv')]
    """
    values = {f"${name.lower()}": value for name, value in parameters.items()}

    def text_of(argument: str) -> str:
        if argument.startswith("'"):
            return argument[1:-1].replace("''", "'")
        value = values.get(argument.lower())
        return str(value.get("value") if isinstance(value, dict) else value)

    calls = dict.fromkeys((text_of(job), text_of(name)) for job, name in _CALL.findall(sql))
    limits.SQL_FILE_CALLS.check(len(calls), "sql")
    return [*calls]
