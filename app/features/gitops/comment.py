"""Formats a sync plan as a Markdown pull request comment, escaping all user-written text."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterator, Sequence
from typing import Final

from app.client.changed_values import fields_with_values
from app.features.gitops.preview import CREATED, REMOVED, UPDATED, Change, Preview
from engine.core.english import abridged_list, counted

LENGTH_MAX: Final = 60_000
"""Maximum length of a pull request comment. GitHub accepts 65,536 characters."""
SUMMARY_MAX: Final = 140
"""Maximum length of a commit status description, which is GitHub's limit."""
FIELDS_SHOWN: Final = 8
IGNORED_SHOWN: Final = 20
_TICKS: Final = re.compile("`+")


def code_span(text: str) -> str:
    """Wrap untrusted text in a code span, so it cannot add mentions, links or images.

    >>> code_span("@ann ![x](http://a/b)"), code_span("a`b")
    ('`@ann ![x](http://a/b)`', '`` a`b ``')
    """
    cleaned = "".join(
        character if unicodedata.category(character)[0] != "C" else " " for character in text
    )
    cleaned = " ".join(cleaned.split()) or "–"
    fence = "`" * (1 + max(map(len, _TICKS.findall(cleaned)), default=0))
    return f"{fence} {cleaned} {fence}" if "`" in cleaned else f"`{cleaned}`"


def summary(plan: Preview) -> str:
    """Summarize a sync plan in one line.

    >>> summary(Preview("c", [Change("job/a", CREATED), Change("job/b", REMOVED)]))
    '1 created, 1 removed'
    """
    if plan.errors:
        suffix = f" (and {len(plan.errors) - 1} more)" if len(plan.errors) > 1 else ""
        return f"{plan.errors[0][: SUMMARY_MAX - len(suffix)]}{suffix}"
    labels = {CREATED: "created", UPDATED: "changed", REMOVED: "removed"}
    counts = {label: plan.count(result) for result, label in labels.items()}
    text = ", ".join(f"{count:,} {label}" for label, count in counts.items() if count)
    count = len(plan.ignored)
    ignored = f"; {counted(count, 'file')} ignored" if count else ""
    approval = "; approval is required" if plan.needs_approval else ""
    return f"{text or 'Nothing changes'}{ignored}{approval}"


def markdown(repository: str, plan: Preview, link: str = "") -> str:
    """Return the pull request comment for a sync plan, without its identifying marker."""
    lines = _CommentBuilder()
    lines.add(f"### Chronos: {'cannot be synced' if plan.errors else summary(plan)}")
    about = f"{code_span(plan.commit[:12])} in {code_span(repository)}"
    lines.add(f"\n{about}{f' · [Console]({link})' if link else ''}")
    lines.add_list("Why", [code_span(error) for error in plan.errors])
    if plan.needs_approval:
        lines.add(
            "\n**These removals need approval.** Nothing changes until a person approves them."
        )
    before, after = plan.fires
    if before or after:
        lines.add(
            f"\nScheduled runs of these jobs in the next 24 h: {before:,} before, {after:,} after."
        )
    lines.add_list("Warnings", [code_span(warning) for warning in plan.warnings])
    for title, result in (("Removed", REMOVED), ("Changed", UPDATED), ("Created", CREATED)):
        lines.add_list(title, [_line(change) for change in plan.changes if change.result == result])
    lines.add_list("Ignored", [code_span(line) for line in plan.ignored[:IGNORED_SHOWN]])
    return "\n".join(lines.lines)


def _line(change: Change) -> str:
    about = "; ".join(_change_details(change))
    return f"{code_span(change.resource)}: {about}" if about else code_span(change.resource)


def _change_details(change: Change) -> Iterator[str]:
    if fields := fields_with_values(change.fields, change.values):
        yield abridged_list([code_span(name) for name in fields], FIELDS_SHOWN)
    if runs := describe_run_count_change(change):
        yield runs
    if change.cost:
        yield change.cost[0].lower() + change.cost[1:]


def describe_run_count_change(change: Change) -> str:
    """Describe how a change affects a job's runs in the next day, or return "" if not at all.

    >>> change = Change("job/a", UPDATED, fires_before=24, fires_after=1, is_moved=True)
    >>> describe_run_count_change(change)
    '1 fire a day instead of 24'
    """
    before, after = change.fires_before, change.fires_after
    fires = f"{counted(after or before, 'fire')} a day"
    if change.result == UPDATED and before != after:
        return f"{counted(after, 'fire')} a day instead of {before:,}"
    if change.result == UPDATED:
        return f"{fires}, at other times" if change.is_moved and after else ""
    return fires if before or after else ""


class _CommentBuilder:
    """Collects the lines of a pull request comment, within its length limit."""

    def __init__(self) -> None:
        self.lines: list[str] = []
        self._remaining = LENGTH_MAX

    def add(self, line: str) -> None:
        """Add a short line to the comment, without checking the limit."""
        self.lines.append(line)
        self._remaining -= len(line) + 1

    def add_list(self, title: str, rows: Sequence[str]) -> None:
        """Add a titled list to the comment, truncating it if it does not fit."""
        if not rows:
            return
        self.add(f"\n**{title}**\n")
        for index, row in enumerate(rows):
            if len(row) + 100 > self._remaining:
                self.add(f"- … and {len(rows) - index:,} more")
                return
            self.add(f"- {row}")
