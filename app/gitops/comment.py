"""A plan as Markdown, for a comment on a pull request; what users wrote stays text in it."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterator, Sequence
from typing import Final

from app.gitops.planning import CREATED, REMOVED, UPDATED, Change, Preview

LENGTH_MAX: Final = 60_000
"""GitHub takes comments of 65,536 characters."""
SUMMARY_MAX: Final = 140
"""GitHub takes descriptions of so many characters."""
FIELDS_SHOWN: Final = 8
IGNORED_SHOWN: Final = 20
_TICKS: Final = re.compile("`+")


def code(text: str) -> str:
    """Text that others wrote, as itself: nobody is mentioned, and nothing linked or drawn.

    >>> code("@ann ![x](http://a/b)"), code("a`b")
    ('`@ann ![x](http://a/b)`', '`` a`b ``')
    """
    shown = "".join(one if unicodedata.category(one)[0] != "C" else " " for one in text)
    shown = " ".join(shown.split()) or "–"
    fence = "`" * (1 + max(map(len, _TICKS.findall(shown)), default=0))
    return f"{fence} {shown} {fence}" if "`" in shown else f"`{shown}`"


def summary(plan: Preview) -> str:
    """A plan in one line.

    >>> summary(Preview("c", [Change("job/a", CREATED), Change("job/b", REMOVED)]))
    '1 created, 1 removed'
    """
    if plan.faults:
        more = f" (and {len(plan.faults) - 1} more)" if len(plan.faults) > 1 else ""
        return f"{plan.faults[0][: SUMMARY_MAX - len(more)]}{more}"
    words = {CREATED: "created", UPDATED: "changed", REMOVED: "removed"}
    counts = {word: plan.count(result) for result, word in words.items()}
    said = ", ".join(f"{count:,} {word}" for word, count in counts.items() if count)
    count = len(plan.ignored)
    ignored = f"; {count:,} file{'s' if count > 1 else ''} ignored" if count else ""
    return f"{said or 'Nothing changes'}{ignored}{'; a person is asked first' if plan.asks else ''}"


def markdown(repository: str, plan: Preview, link: str = "") -> str:
    """The whole comment, without what marks it as ours."""
    lines = _Lines()
    lines.add(f"### Chronos: {'not taken' if plan.faults else summary(plan)}")
    about = f"{code(plan.commit[:12])} in {code(repository)}"
    lines.add(f"\n{about}{f' · [Console]({link})' if link else ''}")
    lines.add_list("Why", [code(fault) for fault in plan.faults])
    if plan.asks:
        lines.add("\n**For these removals, a person is asked first.** Until then nothing changes.")
    before, after = plan.fires
    if before or after:
        lines.add(f"\nFires of these jobs in the next 24 h: {before:,} before, {after:,} after.")
    lines.add_list("Policies warn", [code(warning) for warning in plan.warnings])
    for title, result in (("Removed", REMOVED), ("Changed", UPDATED), ("Created", CREATED)):
        lines.add_list(title, [_line(one) for one in plan.changes if one.result == result])
    lines.add_list("Ignored", [code(line) for line in plan.ignored[:IGNORED_SHOWN]])
    return "\n".join(lines.said)


def _line(change: Change) -> str:
    about = "; ".join(_about(change))
    return f"{code(change.thing)}: {about}" if about else code(change.thing)


def _about(change: Change) -> Iterator[str]:
    if fields := change.fields:
        more = f" and {len(fields) - FIELDS_SHOWN} more" if len(fields) > FIELDS_SHOWN else ""
        yield ", ".join(map(code, fields[:FIELDS_SHOWN])) + more
    if words := fires_words(change):
        yield words
    if change.cost:
        yield change.cost[0].lower() + change.cost[1:]


def fires_words(change: Change) -> str:
    """What becomes of its fires in the next day; "" where nothing does.

    >>> fires_words(Change("job/a", UPDATED, fires_before=24, fires_after=1, is_moved=True))
    '1 fire a day instead of 24'
    """
    before, after = change.fires_before, change.fires_after
    fires = f"{after or before:,} fire{'s' if (after or before) != 1 else ''} a day"
    if change.result == UPDATED and before != after:
        return f"{after:,} fire{'s' if after != 1 else ''} a day instead of {before:,}"
    if change.result == UPDATED:
        return f"{fires}, at other times" if change.is_moved and after else ""
    return fires if before or after else ""


class _Lines:
    """What fits into a comment."""

    def __init__(self) -> None:
        self.said: list[str] = []
        self._left = LENGTH_MAX

    def add(self, line: str) -> None:
        """Add one, which is short."""
        self.said.append(line)
        self._left -= len(line) + 1

    def add_list(self, title: str, rows: Sequence[str]) -> None:
        """Add a list under its title, as much of it as fits."""
        if not rows:
            return
        self.add(f"\n**{title}**\n")
        for place, row in enumerate(rows):
            if len(row) + 100 > self._left:
                self.add(f"- … and {len(rows) - place:,} more")
                return
            self.add(f"- {row}")
