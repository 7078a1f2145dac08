"""Finds the short block of a failed program's output that explains the failure.

`error_lines` chooses one line. The block adds what the layout of the output ties to that line: the
heading above it, and the details below it. It is returned as a single line of text, so that it
fits into a table, a title or the subject of a mail.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import islice, pairwise
from typing import Final, NamedTuple

from engine.model.runs.error_lines import (
    EXAMINED_CHARS_MAX,
    CandidateLine,
    find_error_line,
    is_exception,
    is_failed_child,
    is_marked_error,
    is_trouble,
)
from engine.model.runs.log_text import plain_lines
from engine.model.runs.vague_text import is_heading, is_progress, lacks_subject, names_nothing

SEPARATOR: Final = " · "
"""Stands for a line break in a block."""
BLOCK_LINES_MAX: Final = 6
CONTEXT_LINES: Final = 40
"""How far from the chosen line the other lines of its block can be."""
TEXT_CHARS_MAX: Final = 100_000
"""Of a longer text, only this much of the end is examined."""
CHOICES_MAX: Final = 5
"""How many lines are tried in search of a block that names something."""
HEADING_CHARS_MAX: Final = 120
WARNING_LINES_MAX: Final = 20
"""The most lines from the start of a Python warning to its source line."""

_TIME: Final = re.compile(
    r"\[?(?:\d{2,4}[-/]\d\d[-/]\d\d[T ])?\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[+-]\d\d:?\d\d)?\]?"
    r"(?: {1,2}|$)"
)
_TRACEBACK_START: Final = "Traceback (most recent call last):"
_GROUP_START: Final = "+ Exception Group Traceback"
_GROUP_MARGIN: Final = re.compile(r" +(?:\| ?|\+[ +-].*)")
_REPORT_MARGIN: Final = re.compile(r"E(?: {3,7}|$)")
_STACK_FRAME: Final = re.compile(
    r"at (?:async |new )?\S+(?: ?\(| \[as |:\d+$)"
    r"|File \"|\.\.\. \d+ |Traceback \(|Backtrace:|[\^~]+$|\d* *\| |LINE \d+:"
)
_MENTIONS_FAILURE: Final = re.compile(r"\b(?:fail|panic)", re.IGNORECASE)
_ROUTINE_RECORD: Final = re.compile(r"\b(?:INFO|DEBUG)\b")
_MENTIONS_LEVEL: Final = re.compile(r"\b(?:ERROR|WARNING)\b")
"""`INFO skipping a file` can come just before the traceback of an uncaught exception."""
_PYTHON_WARNING: Final = re.compile(r"\.py:\d+: \w*Warning: ")
_CARRIES_ON: Final = re.compile(
    r"\b(?:continuing|ignor(?:ed|ing)|skipping|falling back)\b", re.IGNORECASE
)
"""A retry is not among these, because its exception is the cause if every attempt fails."""
_TEST_HEADING: Final = re.compile(r"_+ (\S.*) _+")
_FAILED_RECIPE: Final = re.compile(r"\S*make(?:\[\d+\])?: \*\*\* \[")
_ONLY_STRUCTURE: Final = re.compile(r"\W*|\"\w+\": (?:[{\[]|null,?)")


class CauseBlock(NamedTuple):
    """The text of a cause, and the number of its main line in the log. 0 if it is not there."""

    number: int
    text: str


class _Line(NamedTuple):
    """A line without its time and margin. `is_quoted` marks the error report of a test runner."""

    number: int
    text: str
    is_stderr: bool
    has_time: bool
    is_quoted: bool

    @property
    def indent(self) -> int:
        return len(self.text) - len(self.text.lstrip())

    @property
    def content(self) -> str:
        return self.text.strip()


def find_cause_in_text(text: str) -> CauseBlock | None:
    r"""Return the block that explains the failure of the program that printed a text.

    >>> find_cause_in_text("Error in lm.fit(x, y) :\n  0 (non-NA) cases\nExecution halted")
    CauseBlock(number=1, text='Error in lm.fit(x, y) : 0 (non-NA) cases')
    """
    lines = enumerate(plain_lines(text[-TEXT_CHARS_MAX:]), 1)
    return find_cause_block([CandidateLine(*line) for line in lines])


def find_cause_block(
    candidates: Sequence[CandidateLine], usual: Collection[int] = ()
) -> CauseBlock | None:
    """Return the block that explains a failure, or None if no line can.

    Args:
        candidates: the lines of the output in order, possibly with gaps.
        usual: the numbers of the lines that the job also prints when it succeeds.
    """
    lines = [*_without_margins(candidates)]
    indexes = {line.number: index for index, line in enumerate(lines)}
    ignored = {*usual, *_warning_numbers(lines)}
    eligible = {line.number: line for line in lines if line.number not in ignored}
    assertions = {*_failed_assertion_numbers(lines)}
    vague: CauseBlock | None = None
    for _ in range(CHOICES_MAX):
        chosen = find_error_line([_as_candidate(line, assertions) for line in eligible.values()])
        if chosen is None:
            break
        index = indexes[chosen.number]
        if not is_trouble(chosen):  # it is only the last line that was printed
            return _last_report(lines, eligible) or vague or _block_around(lines, index)
        if chosen.number in assertions:
            return _block_of_assertion(lines, index)
        if message := _message_after_recovery(lines, index, ignored):
            return CauseBlock(message.number, message.content)
        block = _block_around(lines, index)
        if not names_nothing(block.text):
            return _with_last_message(block, lines[index], eligible.get(chosen.number - 1))
        vague = vague or block
        del eligible[chosen.number]
    return vague


def block_of_exception(type_name: str, message: str, statement: str) -> str:
    """Return the block of an exception whose parts are known.

    >>> block_of_exception("AssertionError", "", "    assert rows")
    'AssertionError · assert rows'
    """
    first, *others = plain_lines(message.strip()) or [""]
    head = f"{type_name}: {first}" if first else type_name
    if names_nothing(message) or lacks_subject(head[:EXAMINED_CHARS_MAX]):
        return _joined([head, *filter(None, [statement.strip()])])
    nested = find_cause_in_text(message) if _TRACEBACK_START in message else None
    if nested:  # the message quotes the exception of another process
        return nested.text
    candidates = [CandidateLine(*line) for line in enumerate([head, *others], 1)]
    main, *below = _without_margins(candidates)
    return _block([main, *_essentials(_details(main, below))], main).text


def is_in_block(line: str, block: str) -> bool:
    """Return whether a line of a log is part of a cause, whose end may have been cut off.

    >>> is_in_block("10:00:07    Got 1 result", "Failure in test a · Got 1 result")
    True
    """
    [bare] = _without_margins([CandidateLine(0, line)])
    end = block.removesuffix("…").rpartition(SEPARATOR)[2]
    is_cut = block.endswith("…") and bool(end) and end in line
    return bool(bare.content) and (is_cut or f" {bare.content} " in f" {block} ")


def _without_margins(candidates: Sequence[CandidateLine]) -> Iterator[_Line]:
    """Remove what is printed before each line, which would hide the indentation."""
    is_in_group = False
    for number, whole, is_stderr in candidates:
        text = whole[:EXAMINED_CHARS_MAX].rstrip()
        if time := _TIME.match(text):
            text = text[time.end() :]
        is_in_group = _GROUP_START in text or (is_in_group and text.startswith(" "))
        margin = (_GROUP_MARGIN if is_in_group else _REPORT_MARGIN).match(text)
        text = text[margin.end() :] if margin else text
        yield _Line(number, text, is_stderr, bool(time), bool(margin) and not is_in_group)


def _warning_numbers(lines: Sequence[_Line]) -> Iterator[int]:
    """Yield the numbers of the lines that continue a Python warning, up to its source line."""
    for index, start in enumerate(lines):
        if not _PYTHON_WARNING.search(start.text):
            continue
        for line in _neighbours(start, lines[index + 1 : index + 1 + WARNING_LINES_MAX]):
            if line.indent == start.indent + 2:
                yield from range(start.number + 1, line.number + 1)
                break
            is_next_message = line.has_time or _PYTHON_WARNING.search(line.text)
            if is_next_message or _TRACEBACK_START in line.text or is_marked_error(line.text):
                break


def _failed_assertion_numbers(lines: Sequence[_Line]) -> Iterator[int]:
    """Yield the numbers of the assertions that pytest reports without the type of an exception."""
    for previous, line in pairwise(lines):
        if line.is_quoted and not previous.is_quoted and line.content.startswith("assert "):
            yield line.number


def _as_candidate(line: _Line, assertions: Collection[int]) -> CandidateLine:
    text = f"AssertionError: {line.content}" if line.number in assertions else line.text
    return CandidateLine(line.number, text, line.is_stderr)


def _block_of_assertion(lines: Sequence[_Line], index: int) -> CauseBlock:
    """Return an assertion with its test's name, because pytest prints only the compared values."""
    headings = (_TEST_HEADING.fullmatch(line.text) for line in reversed(lines[:index]))
    # A line of underscores and spaces separates the frames of one test.
    names = (heading[1] for heading in headings if heading and heading[1].strip("_ "))
    return CauseBlock(lines[index].number, _joined([*islice(names, 1), lines[index].content]))


def _with_last_message(block: CauseBlock, main: _Line, previous: _Line | None) -> CauseBlock:
    """Put what a program printed last before its caller's report of its exit status."""
    is_exit_report = _FAILED_RECIPE.match(main.text) or is_failed_child(main.text)
    if previous is None or not is_exit_report or not block.text.startswith(main.content):
        return block
    is_harmless = find_error_line([_as_candidate(previous, ())]) is None
    is_vague = names_nothing(previous.text) or is_progress(previous.text)
    if is_exception(main.text) or is_harmless or is_vague:
        return block
    return CauseBlock(block.number, _joined([previous.content, block.text]))


def _message_after_recovery(
    lines: Sequence[_Line], index: int, usual: Collection[int]
) -> _Line | None:
    """Return the last message of a program that logged an exception and then went on working.

    For example, a script logs a timeout's traceback, retries, and later exits with "no rows for
    today". The cause is then that message. It is the exception if only routine output follows.
    """
    later = [line for line in lines[index + 1 :] if line.content]
    if not (later and is_exception(lines[index].text)):
        return None
    *work, last = later
    has_worked = any(_ROUTINE_RECORD.search(line.text) for line in work)
    has_continued = has_worked or _is_logged_as_handled(lines, index)
    is_record = last.has_time or _ROUTINE_RECORD.search(last.text)
    is_message = not (is_record or last.indent or last.number in usual or names_nothing(last.text))
    return last if has_continued and is_message and not is_progress(last.text) else None


def _is_logged_as_handled(lines: Sequence[_Line], index: int) -> bool:
    """Return whether the message before an exception's traceback says that the program goes on."""
    above = _neighbours(lines[index], reversed(lines[:index]))
    unindented = [*islice((line.text for line in above if not line.indent), 2)]
    match unindented:
        case [start, message] if start == _TRACEBACK_START:
            return bool(_MENTIONS_LEVEL.search(message) and _CARRIES_ON.search(message))
    return False


def _last_report(lines: Sequence[_Line], eligible: Collection[int]) -> CauseBlock | None:
    """Return the last line that mentions a failure and has details under it, as a block."""
    for index in reversed(range(len(lines))):
        line = lines[index]
        is_candidate = line.number in eligible and not _ROUTINE_RECORD.search(line.text)
        mentions_failure = is_candidate and _MENTIONS_FAILURE.search(line.text)
        if mentions_failure and any(_details(line, _lines_below(lines, index))):
            return _block_around(lines, index)
    return None


def _block_around(lines: Sequence[_Line], index: int) -> CauseBlock:
    main = lines[index]
    above = [*_neighbours(main, reversed(lines[max(0, index - CONTEXT_LINES) : index]))]
    details = _essentials(_details(main, _lines_below(lines, index)))
    if is_exception(main.text):
        if not details and (names_nothing(main.text) or lacks_subject(main.text)):
            details = _raising_statement(above)
        block = [main, *details]
    else:
        block = [*_heading_of(main, above), main, *details]
        # A heading such as "Encountered an error:" would only push the reason out of view.
        while len(block) > 1 and names_nothing(block[0].content.rstrip(":")):
            del block[0]
    return _block(block, main)


def _block(lines: Sequence[_Line], main: _Line) -> CauseBlock:
    texts = [line.content for line in lines[:BLOCK_LINES_MAX]]
    return CauseBlock(max(main.number, lines[0].number), _joined(texts))


def _lines_below(lines: Sequence[_Line], index: int) -> list[_Line]:
    return [*_neighbours(lines[index], lines[index + 1 : index + 1 + CONTEXT_LINES])]


def _neighbours(start: _Line, lines: Iterable[_Line]) -> Iterator[_Line]:
    """Yield the lines next to one, up to the first gap in their numbers."""
    for distance, line in enumerate(lines, 1):
        if abs(line.number - start.number) != distance:
            return
        yield line


def _heading_of(main: _Line, above: Sequence[_Line]) -> list[_Line]:
    """Return the line under which an indented line stands, if there is one."""
    for line in above:
        if not line.content:
            break
        if line.indent < main.indent:
            is_usable = len(line.text) <= HEADING_CHARS_MAX and not _STACK_FRAME.match(line.content)
            return [line] if is_usable else []
    return []


def _details(main: _Line, below: Sequence[_Line]) -> Iterator[_Line]:
    """Yield the lines that are indented under a line, or that follow it if it is a heading."""
    previous = main
    for line in below:
        is_expected = is_heading(previous.content)
        if not line.content:
            if is_expected:
                continue
            return
        # A line with a time after one without is the program's next message.
        is_next_record = line.has_time and not previous.has_time
        if is_next_record or _STACK_FRAME.match(line.content):
            return
        is_quoted_too = line.is_quoted and main.is_quoted
        if not (line.indent > main.indent or is_expected or is_quoted_too):
            return
        if _ROUTINE_RECORD.search(line.text):
            return
        yield line
        previous = line


def _essentials(details: Iterable[_Line]) -> list[_Line]:
    """Leave out the lines that are only punctuation, and the details of details."""
    kept: list[_Line] = []
    for line in details:
        is_nested = bool(kept) and 0 < kept[-1].indent < line.indent
        is_footnote = is_nested and not (is_heading(kept[-1].text) or names_nothing(kept[-1].text))
        if not (is_footnote or _ONLY_STRUCTURE.fullmatch(line.content)):
            kept.append(line)
    return kept


def _raising_statement(above: Sequence[_Line]) -> list[_Line]:
    """Return the last source line of the traceback that ends before an exception."""
    source = [line for line in above[:2] if line.indent and not _STACK_FRAME.match(line.content)]
    return source[:1] if above and not above[0].content.startswith('File "') else []


def _joined(texts: Sequence[str]) -> str:
    """Join the lines of a block. A line that ends in punctuation runs on into the next."""
    parts = [text + (" " if text.endswith((":", ",", "{")) else SEPARATOR) for text in texts[:-1]]
    return "".join((*parts, texts[-1]))[:EXAMINED_CHARS_MAX]
