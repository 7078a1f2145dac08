"""Debugger breakpoints: on lines of a job document, on types of steps, and on failures."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import count
from typing import Final, NamedTuple

from analytics.replay.breakpoints import Breakpoint, parse_breakpoint
from app.features.replay.debugger.dap_arguments import LineBreakpoint, NamedBreakpoint
from app.features.replay.debugger.job_text import JobText
from app.features.replay.debugger.trail import Trail
from app.features.replay.debugger.wire import Json
from engine.core.errors import InvalidDocument

FILTERS: Final[Mapping[str, tuple[str, str, str]]] = {
    "failed": ("Failed attempts", "kind error", "Each attempt that ended with an error."),
    "refused": (
        "HTTP error responses",
        "detail.status >= 400",
        "Each response with status 400 or higher, even if the job accepts it.",
    ),
    "retry": ("Retries", "kind retry", "Each decision to retry."),
    "exception": (
        "Python exceptions",
        'step.kind == "frame" and error != null',
        "The line in which a job's code raised an uncaught exception.",
    ),
}
"""The exception filters offered to editors, each as label, breakpoint and description."""
DEFAULTS: Final = ("failed", "exception")


class Stop(NamedTuple):
    """A breakpoint, which is hit where all `conditions` are true, on its line if it has one."""

    number: int
    reason: str
    conditions: tuple[Breakpoint, ...]
    path: str = ""
    line: int = 0


class Hit(NamedTuple):
    """A position at which the debugger stops, with the reason and the breakpoints hit."""

    position: int
    reason: str
    numbers: tuple[int, ...]


class BreakpointSet:
    """The breakpoints of a debugger session. An editor replaces a whole group at a time."""

    def __init__(self) -> None:
        self._groups: dict[str, tuple[Stop, ...]] = {}
        self._positions: dict[int, list[int]] = {}
        self._numbers = count(1)

    def on_lines(
        self, trail: Trail, document: JobText, requested: Iterable[LineBreakpoint]
    ) -> Iterator[Json]:
        """Replace the line breakpoints of a document, yielding the actual line of each."""
        lines = trail.lines(document)
        stops, responses = [], []
        for request in requested:
            line = _nearest(lines, request.line)
            conditions = [f"if {request.condition}"] if request.condition else []
            stop, response = self._create("breakpoint", conditions, document.path, line)
            stops += [stop] if stop else []
            responses.append(response | {"line": line})
        self._replace_group(trail, f"lines {document.path}", stops)
        yield from responses

    def on_steps(self, trail: Trail, requested: Iterable[NamedBreakpoint]) -> Iterator[Json]:
        """Replace the breakpoints on types of steps and on expressions."""
        stops, responses = [], []
        for request in requested:
            conditions = [request.name, *([f"if {request.condition}"] if request.condition else [])]
            stop, response = self._create("function breakpoint", conditions)
            stops += [stop] if stop else []
            responses.append(response)
        self._replace_group(trail, "steps", stops)
        yield from responses

    def on_failures(self, trail: Trail, filters: Iterable[str]) -> None:
        """Replace the active exception filters."""
        conditions = [FILTERS[name][1] for name in filters if name in FILTERS]
        stops = [self._create("exception", [condition])[0] for condition in conditions]
        self._replace_group(trail, "failures", [stop for stop in stops if stop])

    def recompute(self, trail: Trail) -> None:
        """Recompute where the breakpoints are hit after the run was reloaded."""
        self._positions = {stop.number: _hit_positions(trail, stop) for stop in self._all}

    def after(self, place: int) -> Hit | None:
        """Return the first breakpoint hit after a position, if any."""
        ahead = (
            positions[bisect_right(positions, place) :] for positions in self._positions.values()
        )
        return self._hit(min((positions[0] for positions in ahead if positions), default=None))

    def before(self, place: int) -> Hit | None:
        """Return the last breakpoint hit before a position, if any."""
        behind = (
            positions[: bisect_left(positions, place)] for positions in self._positions.values()
        )
        return self._hit(max((positions[-1] for positions in behind if positions), default=None))

    @property
    def _all(self) -> list[Stop]:
        return [stop for stops in self._groups.values() for stop in stops]

    def _hit(self, position: int | None) -> Hit | None:
        if position is None:
            return None
        matching = [stop for stop in self._all if position in self._positions[stop.number]]
        reasons = {stop.reason for stop in matching}
        reason = "exception" if "exception" in reasons else matching[0].reason
        return Hit(
            position, reason, tuple(stop.number for stop in matching if stop.reason != "exception")
        )

    def _create(
        self, reason: str, conditions: Iterable[str], path: str = "", line: int = 0
    ) -> tuple[Stop | None, Json]:
        """Create a breakpoint and its response, or None and an error if it cannot be parsed."""
        number = next(self._numbers)
        try:
            read = tuple(parse_breakpoint(text, "breakpoint") for text in conditions)
        except InvalidDocument as error:
            return None, {"id": number, "verified": False, "message": str(error)}
        return Stop(number, reason, read, path, line), {"id": number, "verified": True}

    def _replace_group(self, trail: Trail, group: str, stops: Iterable[Stop]) -> None:
        for stop in self._groups.get(group, ()):
            del self._positions[stop.number]
        self._groups[group] = tuple(stops)
        self._positions |= {
            stop.number: _hit_positions(trail, stop) for stop in self._groups[group]
        }


def _hit_positions(trail: Trail, stop: Stop) -> list[int]:
    document = next(
        (candidate for candidate in trail.documents if candidate.path == stop.path), None
    )
    if stop.path and document is None:
        return []  # the reloaded run uses a different document
    return trail.matching_positions(stop.conditions, document, stop.line)


def _nearest(lines: Sequence[int], line: int) -> int:
    """Return the nearest line at or before `line` where the debugger can stop, or the first."""
    return max((candidate for candidate in lines if candidate <= line), default=lines[0])
