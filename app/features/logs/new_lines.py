"""Compares a log with those of successful runs, to find the lines that are new."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from starlette.concurrency import run_in_threadpool

from app.api.deps import instant
from app.features.executions.queries import find_execution
from app.features.executions.schemas import ExecutionDetail
from app.features.logs.attempt_log import copied_log, open_log
from app.features.logs.lines import line_document
from app.features.logs.schemas import NewLine, NewLines
from app.node.services import Services
from engine.logs.frames import Stream
from engine.logs.reader import Line, LogReader
from engine.logs.store import COMPARED_RUNS
from engine.model.runs.error_lines import signature
from engine.model.runs.log_text import plain_line

COMPARED_BYTES_MAX: Final = 64 << 20
"""Of a longer log, half of this is compared at its start, and half at its end."""
DISTINCT_LINES_MAX: Final = 20_000
SHOWN_MAX: Final = 50
FEW_LINES: Final = 100
CODES_MAX: Final = 20
LINE_BYTES_MAX: Final = 500
_HEX_DIGITS: Final = b"0123456789abcdef"
_CODE: Final = re.compile(rb"(?:[A-Za-z]+[ =:]+)?[\w.-]*\d")
"""A status code with its label, or a host, which masking has left in a line."""
_WEEKDAY: Final = re.compile(
    r"\b(?:(?:Mon|Tues|Wednes|Thurs|Fri|Satur|Sun)day|Tue|Wed|Thu|Fri|Sat|Sun)\b"
)


async def find_new_lines(
    services: Services,
    execution_id: str,
    attempt: int | None = None,
    usual_runs: Sequence[str] = (),
    comparison: LogComparison | None = None,
) -> NewLines:
    """Return the lines of an attempt's log that `usual_runs` did not have.

    By default, those are the successful runs before it. Calls with the same `usual_runs` can share
    a `comparison`, so that their logs are read once.
    """
    comparison = comparison or LogComparison()
    async with copied_log(services, execution_id, attempt) as (run, (reader, status)):
        compared = comparison.learned_runs
        for usual_id in usual_runs or await run_in_threadpool(_successes_before, services, run):
            if usual_id in compared:
                continue
            detail = await find_execution(services, usual_id)
            if detail["attempts_detail"]:  # it was neither marked as done nor imported
                async with open_log(services, detail, None) as usual:
                    comparison.is_partial |= bool(usual.status["notice"])
                    await run_in_threadpool(comparison.learn, usual.reader)
                compared.append(usual_id)
        lines, total = (
            await run_in_threadpool(comparison.new_lines, reader) if compared else ([], 0)
        )
    return {
        **status,
        "compared_with": compared,
        "lines": lines,
        "total": total,
        "is_partial": comparison.is_partial,
    }


def _successes_before(services: Services, run: ExecutionDetail) -> list[str]:
    ended = run["completed_at"]
    successes, _, _ = services.queries.executions(
        job_id=run["job_id"],
        status="success",
        until_us=instant(ended, "completed_at") if ended else None,
        limit=COMPARED_RUNS,
    )
    return [success["id"] for success in successes]


class LogComparison:
    """The masked lines of successful logs, with which another log is compared. It blocks.

    Attributes:
        is_partial: whether a part of any log was left out.
        learned_runs: the IDs of the runs whose logs it has.
    """

    def __init__(self) -> None:
        self._usual: set[str] = set()
        self._masked: dict[bytes, str] = {}
        self._cache_max = 0
        self.is_partial = False
        self.learned_runs: list[str] = []

    def learn(self, log: LogReader) -> None:
        """Add the lines of a successful run."""
        self._usual.update(masked for masked, _, _ in self._masked_lines(log))

    def new_lines(self, log: LogReader) -> tuple[list[NewLine], int]:
        """Return the first and last of a log's distinct new lines, and how many there are."""
        first: dict[str, Line] = {}
        counts = Counter[str]()
        for masked, line, count in self._masked_lines(log):
            if masked and masked not in self._usual and line.stream is not Stream.NOTICE:
                first.setdefault(masked, line)
                counts[masked] += count
        shown = [*first]
        del shown[SHOWN_MAX // 2 : -SHOWN_MAX // 2]
        lines: list[NewLine] = [
            {**line_document(first[key]), "count": counts[key]} for key in shown
        ]
        return lines, len(first)

    def _masked_lines(self, log: LogReader) -> Iterator[tuple[str, Line, int]]:
        """Yield each group of similar lines of a block: its masked text, first line and size."""
        half = COMPARED_BYTES_MAX // 2
        frames = [frame for frame in log.frames if not half <= frame.offset < log.size - half]
        self.is_partial |= len(frames) < len(log.frames)
        self._cache_max = len(self._masked) + DISTINCT_LINES_MAX
        for block in log.blocks_of(frames):
            texts, similar = block.split(), defaultdict[bytes, list[int]](list)
            keys = block._replace(text=block.text.translate(None, _HEX_DIGITS)).split()
            for index, key in enumerate(keys):
                similar[key].append(index)
            sizes = dict(group for part in similar.values() for group in self._groups(texts, part))
            for line in block.lines(sorted(sizes)):
                index = line.number - block.first_number
                yield self._mask(texts[index]), line, sizes[index]

    def _groups(self, texts: list[bytes], indexes: list[int]) -> Iterator[tuple[int, int]]:
        """Split lines that differ only in digits into groups, and yield each one's first and size.

        Masking is slow, so one of many such lines stands for all that have its codes and hosts.
        """
        for _ in range(CODES_MAX):
            if len(indexes) <= FEW_LINES:
                break
            codes = _CODE.findall(self._mask(texts[indexes[0]]).encode())
            others = {index for code in codes for index in indexes[1:] if code not in texts[index]}
            yield indexes[0], len(indexes) - len(others)
            indexes = sorted(others)
        yield from ((index, 1) for index in indexes)

    def _mask(self, text: bytes) -> str:
        """Return a line's masked text, or "" once too many different lines have been masked."""
        text = text.rstrip(b"\r").rpartition(b"\r")[2][:LINE_BYTES_MAX]
        if text not in self._masked:
            if len(self._masked) >= self._cache_max:
                self.is_partial = True
                return ""
            line = _WEEKDAY.sub("Mon", plain_line(text.decode(errors="replace")))
            self._masked[text] = signature(line)
        return self._masked[text]
