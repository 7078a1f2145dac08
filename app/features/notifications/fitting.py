"""Shortens a message to what its channel accepts. A channel only says whether a message fits."""

from __future__ import annotations

import sys
from bisect import bisect_left
from collections.abc import Callable
from typing import Final, NamedTuple

from app.features.notifications.sending import OUTPUT_HEADING, NotificationContent

ELLIPSIS: Final = "..."
"""Marks a cut. The single character is not in the SMS alphabet, and would triple the price."""
_ALL: Final = sys.maxsize


class _Share(NamedTuple):
    """How much of each part a message has, in characters.

    `links` is 0 for none, 1 for the main link, and 2 for all links and what follows them.
    """

    title: int = 0
    details: int = 0
    links: int = 0
    output: int = 0


_PRIORITIES: Final = (
    ("title", 60),
    ("details", 40),
    ("links", 1),
    ("details", 250),
    ("title", 250),
    ("output", 250),
    ("links", 2),
    ("details", _ALL),
    ("output", _ALL),
    ("title", _ALL),
)
"""The order in which the parts get the available space, and how far each then grows."""


def fitted(
    note: NotificationContent, fits: Callable[[NotificationContent], bool]
) -> NotificationContent:
    """Return a message unchanged if it fits, or else as much of it as does."""
    if fits(note):
        return note
    lengths = _Share(len(note.title), len(note.summary), 2, len(note.output))._asdict()
    share = _Share()
    for part, wanted in _PRIORITIES:
        amounts = range(getattr(share, part), min(wanted, lengths[part]) + 1)
        share = _grown(share, part, amounts, lambda larger: fits(_shortened(note, larger)))
    return _shortened(note, share)


def brief(note: NotificationContent) -> NotificationContent:
    """Return a message with only its title, its first paragraph and its main link.

    The first paragraph of an alert is its cause.
    """
    details, _ = _split_summary(note)
    lines = (details.partition("\n\n")[0].rstrip(), note.link)
    return note._replace(text="\n".join(filter(None, lines)), output="")


def _grown(share: _Share, part: str, amounts: range, fits: Callable[[_Share], bool]) -> _Share:
    """Give a part the largest of `amounts` that fits. The first is what it has."""

    def having(amount: int) -> _Share:
        return share._replace(**{part: amount})

    too_large = bisect_left(amounts, True, lo=1, key=lambda amount: not fits(having(amount)))
    return having(amounts[too_large - 1])


def _shortened(note: NotificationContent, share: _Share) -> NotificationContent:
    details, links = _split_summary(note)
    kept_links = ("", note.link, links or note.link)[share.links]
    summary = "\n".join(filter(None, (_start(details, share.details), kept_links)))
    output = _end(note.output, share.output)
    text = summary + OUTPUT_HEADING + output if output else summary
    return note._replace(title=_start(note.title, share.title), text=text, output=output)


def _split_summary(note: NotificationContent) -> tuple[str, str]:
    """Split a message's summary before the line that has its main link."""
    summary = note.summary
    if not note.link or note.link not in summary:
        return summary, ""
    line_start = summary.rfind("\n", 0, summary.rindex(note.link)) + 1
    return summary[:line_start].removesuffix("\n"), summary[line_start:]


def _start(text: str, length: int) -> str:
    if len(text) <= length:
        return text
    return text[: length - len(ELLIPSIS)] + ELLIPSIS if length > len(ELLIPSIS) else ""


def _end(text: str, length: int) -> str:
    if len(text) <= length:
        return text
    return ELLIPSIS + text[len(ELLIPSIS) - length :] if length > len(ELLIPSIS) else ""
