"""What becomes of a thing here when another region tells of it."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import NamedTuple

from app.regions.editions import Present, replica_of
from app.regions.sharing import SETTINGS, Sharing, generation_of, public, tags_of
from engine.core.ids import Instant
from engine.federation.merging import Edition, Overruled, edited, joined
from engine.federation.placing import Placing
from engine.state.replicas import JOB, OPEN, SETTLED, Conflict, Notes


class Told(NamedTuple):
    """A thing as another region has it."""

    key: str
    edition: Edition
    generation: int = 0


@dataclass(frozen=True, slots=True)
class Change:
    """A thing as it is here, as it was `told`, and the edition that both make.

    `generation` is that of a job in all regions, and `notes` are kept with what is written.
    """

    key: str
    present: Present
    told: Edition
    edition: Edition
    generation: int
    rule: Placing
    notes: Notes

    @property
    def is_new(self) -> bool:
        """Whether there is nothing of that name yet."""
        return self.present.thing is None and self.edition.body is not None

    @property
    def is_same(self) -> bool:
        """Whether it is here as it should be."""
        known = self.present.edition.body if self.present.edition else None
        is_equal = self.generation == generation_of(self.present.thing)
        return is_equal and known == self.edition.body

    @property
    def is_job(self) -> bool:
        """Whether it is a job, or a workflow, which is one."""
        return self.key.startswith(f"{JOB}/")

    def made(self, edition: Edition, *lost: Overruled) -> Change:
        """The same with another edition, made here, and with what that overrules."""
        notes = _notes(self.key, self.present, edition, self.rule, lost)
        return replace(self, edition=edition, notes=notes)

    def apart(self, at: Instant, here: str) -> Change | None:
        """The same with one of both editions, where they make no document together.

        The later one holds, as an edit of all of it; None where there is but one.
        """
        mine = self.present.edition
        if mine is None or self.edition.body in (mine.body, self.told.body):
            return None
        lost, held = sorted((mine, self.told), key=lambda one: max(one.stamp.ranks))
        edition = edited(Edition(self.edition.stamp, None), held.body, at, here)
        return self.made(edition, Overruled(max(lost.stamp.ranks), lost.body))


def change_of(told: Told, present: Present, sharing: Sharing) -> Change | None:
    """What both editions make; None where that is known, or this region does not share it."""
    key, edition, generation = told
    tags = edition.body.get("tags") if edition.body else tags_of(present.thing)
    rule = sharing.rule(key, tags)
    if rule is None and (edition.body is not None or present.thing is not None):
        return None
    known, lost = generation_of(present.thing), tuple[Overruled, ...]()
    if present.edition is not None:
        is_known = present.is_noted and present.edition.stamp.knows(edition.stamp)
        if is_known and generation <= known:
            return None
        edition, lost = joined(present.edition, edition)
    rule = rule or SETTINGS
    notes = _notes(key, present, edition, rule, lost)
    return Change(key, present, told.edition, edition, max(generation, known), rule, notes)


def _notes(
    key: str, present: Present, edition: Edition, rule: Placing, lost: Iterable[Overruled]
) -> Notes:
    state = OPEN if rule.conflicts == "manual" else SETTLED
    return Notes(
        things={key: replica_of(edition.stamp)},
        before={key: present.mark},
        conflicts=tuple(
            Conflict(thing=key, region=rank.region, at=rank.at, body=body, state=state)
            for rank, body in lost
            if public(body) != public(edition.body)
        ),
    )


def together(found: Iterable[Notes]) -> Notes:
    """Several notes as one."""
    notes = [*found]
    return Notes(
        things={key: one for note in notes for key, one in note.things.items()},
        before={key: mark for note in notes for key, mark in note.before.items()},
        conflicts=tuple(one for note in notes for one in note.conflicts),
    )
