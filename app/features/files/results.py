"""Finds the files of a job's results by their name."""

from __future__ import annotations

import re
from collections.abc import Sequence

from engine.files.names import matches_pattern
from engine.history.queries.current_results import Result
from engine.history.queries.run_files import RunFile, files_of
from engine.history.readable import Readable
from engine.model.runs.stack import is_hidden


def files_named(
    history: Readable, results: Sequence[Result], pattern: str
) -> list[tuple[Result, RunFile]]:
    """Return the files of some results that have a name, in the order of the results.

    The name may have the wildcards `*` and `?`. In a workflow, it may leave out the step's folder.
    """
    by_run = {result.execution_id: result for result in results}
    suffix = re.split(r"[*?/]", pattern)[-1]
    exact, in_steps = list[tuple[Result, RunFile]](), list[tuple[Result, RunFile]]()
    for found in files_of(history, {run: run for run in by_run}, suffix):
        run, _, path = found.path.partition("/")
        if is_hidden(found.file.name):
            continue
        if matches_pattern(path, pattern):
            exact.append((by_run[run], found._replace(path=path)))
        elif matches_pattern(found.file.name, pattern):
            in_steps.append((by_run[run], found._replace(path=path)))
    return sorted(exact or in_steps, key=lambda pair: pair[0].start_us, reverse=True)
