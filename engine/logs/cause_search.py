"""Chooses the block of a failed attempt's log that explains the failure."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from itertools import islice

from engine.logs.cause_scan import LAST_LINES, as_candidates, candidate_lines, visible
from engine.logs.reader import LogReader
from engine.model.runs.cause_block import CONTEXT_LINES, CauseBlock, find_cause_block
from engine.model.runs.error_lines import CandidateLine, signature
from engine.model.runs.exception_cause import cause_of_stack
from engine.model.runs.stack import Stack


def find_cause(log: LogReader, stack: Stack | None = None) -> CauseBlock | None:
    """Return the block that explains a failure, if any. `stack` is its recorded exception."""
    lines = candidate_lines(log)
    return (stack and cause_of_stack(stack, lines)) or _whole_block(log, lines, ())


def find_new_cause(
    log: LogReader, successes: Iterable[LogReader], found: CauseBlock
) -> CauseBlock | None:
    """Look for another block if all of the job's recent successes had the one that was found.

    A line that has become twice as frequent counts as new, as when every retry has failed.
    """
    main_line = as_candidates(map(visible, islice(log.lines(found.number), 1)))
    usual = usual_lines(successes, [signature(line.text) for line in main_line])
    if not usual:
        return found
    lines = candidate_lines(log)
    keys = {line.number: signature(line.text) for line in lines}
    counts = Counter(keys.values())
    known = {number for number, key in keys.items() if counts[key] < 2 * usual.get(key, 0)}
    return _whole_block(log, lines, known) if found.number in known else found


def usual_lines(successes: Iterable[LogReader], wanted: Collection[str]) -> dict[str, int]:
    """Return the signatures of the lines that every log has, with the most that one has of each.

    The result is empty, and no more logs are read, once it would have none of the `wanted` ones.
    """
    usual: dict[str, int] | None = None
    for success in successes:
        counts = Counter(signature(line.text) for line in candidate_lines(success))
        known = counts if usual is None else usual
        usual = {key: max(counts[key], known[key]) for key in known.keys() & counts.keys()}
        if usual.keys().isdisjoint(wanted):
            return {}
    return usual or {}


def _whole_block(
    log: LogReader, lines: Sequence[CandidateLine], usual: Collection[int]
) -> CauseBlock | None:
    """Choose a block. Before the end of a log, the lines around it must be read first."""
    found = find_cause_block(lines, usual)
    if found is None or max(1, found.number - CONTEXT_LINES) >= log.line_count - LAST_LINES:
        return found
    around = islice(log.lines(max(1, found.number - CONTEXT_LINES)), 2 * CONTEXT_LINES + 1)
    context = {*as_candidates(map(visible, around))}.difference(lines)
    # These lines can complete the block, but were not compared with those of the successes.
    return find_cause_block(
        sorted((*lines, *context)), {*usual, *(line.number for line in context)}
    )
