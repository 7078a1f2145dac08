"""Interactive terminal stepper that reads commands and moves through a recorded run."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from typing import Any, Final

from analytics.replay.breakpoints import Breakpoint, parse_breakpoint
from analytics.replay.frames import frame_lines, frame_of
from analytics.replay.session import Session
from analytics.replay.state import Step
from analytics.replay.step_names import describe_step
from app.cli.output import columns_of, excerpt
from engine.core.errors import InvalidDocument

PROMPT: Final = "(n b c p g r w q) "
DETAIL_WIDTH: Final = 100
STEPS_LISTED: Final = 40
SPEED_MAX: Final = 1000
HELP: Final = (
    ("n, next, empty line", "go forward one step"),
    ("b, back", "go back one step"),
    ("c, continue", "continue to the next breakpoint, or to the end"),
    ("p [N], play [N]", "continue step by step, N steps per second (default 2); Ctrl+C pauses"),
    ("g N, goto N", "go to just after step N; 0 is before the first step"),
    ("r, restart", "go back to before the first step"),
    ("l, list", "list nearby steps, marking the current one; l all lists every step"),
    ("s, state", "show the current state, with the full request and response"),
    ("break WHERE", "add a breakpoint: 5, kind response, error, or a condition"),
    ("w EXPR, watch EXPR", "add a watch, such as detail.status"),
    ("q, quit", "leave"),
)


class Stepper:
    """Moves through a replay session in response to the user's commands.

    Args:
        session: the initial session.
        write: called with each line of output.
        wait: sleeps for the given number of seconds between steps during playback.
    """

    def __init__(
        self,
        session: Session,
        write: Callable[[str], None],
        wait: Callable[[float], None] = time.sleep,
    ):
        self.session = session
        self._write = write
        self._wait = wait

    def run(self, lines: Iterable[str], *, prompt: bool) -> None:
        """Execute one command per line until `q` or the end of the input."""
        self._head()
        self._show()
        if prompt:
            self._print(PROMPT)
        for line in lines:
            if not self.do(line.strip()):
                return
            if prompt:
                self._print(PROMPT)

    def show_all(self) -> None:
        """Print every step and the final state, for use when there is no interactive input."""
        self._head()
        self._list(self.session.recording.steps)
        self.session = self.session.go_to(len(self.session.recording))
        self._show()

    def do(self, line: str) -> bool:
        """Execute one stepper command. Return False if it was the command to quit."""
        word, _, rest = line.partition(" ")
        match word.lower():
            case "q" | "quit" | "exit":
                return False
            case "" | "n" | "next":
                self._move(self.session.forward())
            case "b" | "back":
                self._move(self.session.step_back())
            case "c" | "continue":
                self._move(self.session.proceed())
            case "r" | "restart":
                self._move(self.session.restart())
            case "p" | "play":
                self._play(rest.strip() or "2")
            case "g" | "goto":
                self._goto(rest.strip())
            case "l" | "list":
                recording, cursor = self.session.recording, self.session.cursor
                self._list(
                    recording.steps if rest else recording.steps_around(cursor, STEPS_LISTED)
                )
            case "s" | "state":
                self._print(json.dumps(self.session.view.document(), indent=2, ensure_ascii=False))
            case "break":
                self._add_breakpoint(rest)
            case "w" | "watch":
                self._add_watch(rest.strip())
            case "h" | "?" | "help":
                self._help()
            case _:
                self._print(f"{word[:40]!r} is not a command; help lists them")
        return True

    def _move(self, session: Session) -> None:
        if session.cursor == self.session.cursor:
            where = "the end" if session.cursor else "before the first step"
            self._print(f"this is {where}")
            return
        self.session = session
        self._show()

    def _play(self, speed: str) -> None:
        """Show each step in turn until a breakpoint, the end, or Ctrl+C."""
        if not (speed.isdecimal() and 1 <= int(speed[:5]) <= SPEED_MAX):
            self._print(
                f"{speed[:40]!r} is not a valid speed; give steps per second, from 1 to {SPEED_MAX}"
            )
            return
        session = self.session.play()
        if not session.playing:
            self._print("this is the end")
        try:
            while session.playing:
                session = session.forward()
                self._move(session)
                if session.playing:
                    self._wait(1 / int(speed))
        except KeyboardInterrupt:
            self.session = self.session.pause()
            self._print("paused")

    def _goto(self, text: str) -> None:
        total = len(self.session.recording)
        if text.isdecimal() and len(text) < 10 and int(text) <= total:
            self.session = self.session.go_to(int(text))
            self._show()
        else:
            self._print(f"{text[:40]!r} is not a step; give a number from 0 to {total}")

    def _add_breakpoint(self, text: str) -> None:
        try:
            parsed: Breakpoint = parse_breakpoint(text)
        except InvalidDocument as error:
            self._print(str(error))
            return
        self.session = replace(self.session, breakpoints=(*self.session.breakpoints, parsed))
        self._print(f"stops at: {parsed.text}")

    def _add_watch(self, text: str) -> None:
        if text:
            self.session = replace(self.session, watches=(*self.session.watches, text))
        self._watches()

    def _help(self) -> None:
        for line in columns_of(HELP):
            self._print(line)

    def _print(self, text: str) -> None:
        """Print untrusted text, replacing control characters that could affect the terminal."""
        self._write("".join(c if c.isprintable() or c == "\n" else "\ufffd" for c in text))

    # ---- output ---------------------------------------------------------------------------------

    def _head(self) -> None:
        facts = self.session.recording.execution
        name = facts.get("job_name") or facts.get("job_id") or "an execution"
        total = len(self.session.recording)
        self._print(f"{name} {facts.get('id')}: {facts.get('status')}, {total} steps")

    def _show(self) -> None:
        session = self.session
        step, state = session.step, session.state
        position = f"step {session.cursor}/{len(session.recording)}"
        # There is no step before the first one.
        if step is None:
            self._print(f"{position}  {session.status.value}")
        else:
            offset = f"{step.offset_ms:+.1f}ms"
            self._print(
                f"{position}  attempt {step.attempt}  {step.kind}  {offset}  {session.status.value}"
            )
            frame = frame_of(step)
            for line in frame_lines(frame) if frame else [_line(dict(step.detail))]:
                self._print(f"  {line}")
            summary = {
                "outcome": session.view.outcome,
                "status": state.status,
                "error": step.error if frame else state.error,
            }
            summary |= {"failures": state.failures or None, "retries": state.retries or None}
            text = "  ".join(f"{name}={excerpt(value)}" for name, value in summary.items() if value)
            self._print(f"  {text}")
            if changes := session.changes:
                text = ", ".join(
                    f"{change.name} {excerpt(change.before)} → {excerpt(change.after)}"
                    for change in changes
                )
                self._print(f"  changed: {text}")
        for hit in session.hits:
            error = f": {hit.error}" if hit.error is not None else ""
            self._print(f"  stops at: {hit.breakpoint.text}{error}")
        self._watches()

    def _watches(self) -> None:
        for watch in self.session.evaluate_watches():
            error = watch.error
            value = _line(watch.document()["value"]) if error is None else str(error)
            self._print(f"  {watch.expression} = {value}" if error is None else f"  {value}")

    def _list(self, steps: Sequence[Step]) -> None:
        head = ["", "STEP", "ATTEMPT", "KIND", "AFTER", "DETAIL"]
        lines = [
            [
                ">" if step.number == self.session.cursor else "",
                str(step.number),
                str(step.attempt),
                step.kind,
                f"{step.offset_ms:+.1f}ms",
                excerpt(
                    " ".join(describe_step(step)) if step.kind in ("file", "frame") else step.detail
                ),
            ]
            for step in steps
        ]
        for line in columns_of([head, *lines]):
            self._print(line)
        total = len(self.session.recording)
        if len(steps) < total:
            self._print(f"{len(steps)} of {total} steps; l all lists every step")


def _line(value: Any) -> str:
    text = json.dumps(value, ensure_ascii=False)
    return text if len(text) <= DETAIL_WIDTH else text[: DETAIL_WIDTH - 1] + "…"
