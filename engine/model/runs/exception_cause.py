"""The cause of a failure whose uncaught Python exception was recorded."""

from __future__ import annotations

from collections.abc import Sequence

from engine.model.runs.cause_block import CauseBlock, block_of_exception
from engine.model.runs.error_lines import CandidateLine, is_failed_child, is_marked_error
from engine.model.runs.stack import Stack, StackException
from engine.model.runs.vague_text import names_nothing


def cause_of_stack(stack: Stack, lines: Sequence[CandidateLine]) -> CauseBlock | None:
    """Return the cause that a recorded stack gives, or None if the log explains the failure better.

    Args:
        stack: the recorded exceptions.
        lines: the lines of the log, in which the exception is located.
    """
    if not stack.exceptions:
        return None
    uncaught = stack.exceptions[0]
    # Only the log has the exceptions inside a group, and the messages of a child process.
    if uncaught.type.endswith("ExceptionGroup") or is_failed_child(uncaught.message):
        return None
    # A message that was too long to record is only in the log.
    if not uncaught.has_message:
        return None
    explained = (each for each in stack.exceptions if not names_nothing(each.message))
    exception = next(explained, uncaught)
    printed = _line_number(uncaught, lines)
    # A script can tolerate the failure of one program, and then fail in another.
    end = printed + uncaught.message.count("\n")
    if printed and any(line.number > end and is_marked_error(line.text) for line in lines):
        return None
    statement = exception.frames[-1].failing_line if exception.frames else ""
    text = block_of_exception(exception.type, exception.message, statement)
    return CauseBlock(_line_number(exception, lines), text)


def _line_number(exception: StackException, lines: Sequence[CandidateLine]) -> int:
    """Return the number of the last line that begins with an exception's type, or 0."""
    for line in reversed(lines):
        if line.text.partition(":")[0].rpartition(".")[2] == exception.type:
            return line.number
    return 0
