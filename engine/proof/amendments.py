"""Checks the two legitimate changes to an audit record: data erasure and time correction.

Neither changes the record's hash, so each must be accounted for by a later record.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from typing import Final, NamedTuple

import msgspec

from engine.core.value import Value
from engine.proof.record import ERASED, ERASURE, RESOLUTION, RESTARTED, TIME_SET, AuditRecord

ACCEPT_ERASURES_HINT: Final = (
    "review them, and then run chronosctl access audit resolve --accept-old-erasures"
)


class Erasure(Value, frozen=True, kw_only=True):
    """The detail of a personal data erasure's audit record: the pseudonym `value`, and its scope.

    The erasure removes the actor and address from all earlier records of `people`, and the contents
    from `records`. Erasures below log format level 4 list neither. From level 7 on, one
    `spares_output` of runs.
    """

    value: str
    people: frozenset[str] | None = None
    records: frozenset[str] = frozenset()
    spares_output: bool = False


class Blank(Value, frozen=True, array_like=True):
    """A blanked part of an audit record, `actor` or `contents`, and its new pseudonym."""

    record: str
    part: str
    pseudonym: str


class Resolution(Value, frozen=True):
    """The detail of the audit record that resolves an audit alarm.

    `accepted` lists everything blanked by earlier erasures that did not list their records.
    """

    value: str
    accepted: frozenset[Blank] | None = None


class _Result(Value, frozen=True):
    value: int | str


class _Blank(NamedTuple):
    record: str
    person: str
    is_actor: bool


class _TimeCorrection(NamedTuple):
    logged_us: int
    recorded_us: int


class Amendments:
    """Verifies that later audit records account for each erasure and time correction.

    Records must be added in log order. Those that neither were amended nor amend others may be
    omitted.

    Attributes:
        erased: the number of records with an erased part.
        unproven: the parts that erasures without a list may have blanked, and that no resolution
            has accepted.
        doubtful: by person, the records whose actor such an erasure shows as someone else.
        restarts: the records in which an administrator abandoned earlier signatures.
    """

    def __init__(self) -> None:
        self.erased = 0
        self.unproven: list[Blank] = []
        self.doubtful: dict[str, list[str]] = {}
        self.restarts: list[str] = []
        self._errors: dict[str, None] = {}
        self._blanks: defaultdict[str, list[_Blank]] = defaultdict(list)
        self._shifts: dict[str, _TimeCorrection] = {}

    def add_record(self, record: AuditRecord) -> None:
        """Process the next audit record in log order."""
        has_no_actor = record.who_salt.startswith(ERASED)
        has_no_contents = record.what_salt.startswith(ERASED)
        self.erased += has_no_actor or has_no_contents
        if has_no_actor:
            self._blanks[record.actor].append(_Blank(record.id, record.person, is_actor=True))
        if has_no_contents:
            self._blanks[record.target].append(_Blank(record.id, record.person, is_actor=False))
        # No hash covers the erased fields, so they must be empty.
        if (has_no_actor and record.address) or (
            has_no_contents and (record.detail, record.changes) != ("{}", "[]")
        ):
            self._errors[f"record {record.id} is marked as erased, but has new contents"] = None
        if record.recorded_us != record.logged_us:
            self._shifts[record.id] = _TimeCorrection(record.logged_us, record.recorded_us)
        if record.outcome == "accepted" and not has_no_contents:
            try:
                self._apply(record)
            except msgspec.DecodeError:
                self._errors[f"the details of record {record.id} are invalid"] = None

    def errors(self, named_people: Collection[str]) -> list[str]:
        """Return the audit log errors that no later erasure or time correction can explain.

        Args:
            named_people: the `person` of each record whose actor is intact. An erasure without a
                list blanked every record of a name, so it did not erase any of these people.
        """
        forged = (
            _not_erased(record)
            for person, records in self.doubtful.items()
            if person in named_people
            for record in records
        )
        return list(self._errors | dict.fromkeys(forged))

    def unexplained_changes(self) -> Iterator[str]:
        """Yield a message for each altered audit record that no later record accounts for."""
        for record in dict.fromkeys(
            blank.record for blanks in self._blanks.values() for blank in blanks
        ):
            yield _not_erased(record)
        for record in self._shifts:
            yield f"the time of record {record} was changed"

    def _apply(self, record: AuditRecord) -> None:
        if record.action == ERASURE:
            self._erase(msgspec.json.decode(record.detail, type=Erasure))
        elif record.action == TIME_SET:
            if isinstance(ahead_us := _result(record), int):
                self._set_back(ahead_us, record.logged_us)
        elif record.action == RESOLUTION:
            resolution = msgspec.json.decode(record.detail, type=Resolution)
            if resolution.value == RESTARTED:
                self.restarts.append(record.id)
            if resolution.accepted is not None:
                self._accept(resolution.accepted)

    def _accept(self, accepted: frozenset[Blank]) -> None:
        for blank in self.unproven:
            if blank not in accepted:
                self._errors[_not_erased(blank.record)] = None
        self.unproven = []

    def _erase(self, erasure: Erasure) -> None:
        for record, person, is_actor in self._blanks.pop(erasure.value, ()):
            if is_actor and person == erasure.value:
                continue
            if erasure.people is None:
                part = "actor" if is_actor else "contents"
                self.unproven.append(Blank(record, part, erasure.value))
                if is_actor and person:  # a name may have had several pseudonyms
                    self.doubtful.setdefault(person, []).append(record)
            elif person not in erasure.people if is_actor else record not in erasure.records:
                self._errors[_not_erased(record)] = None

    def _set_back(self, ahead_us: int, now_us: int) -> None:
        for record, (logged_us, recorded_us) in list(self._shifts.items()):
            if logged_us > now_us and logged_us - ahead_us == recorded_us:
                del self._shifts[record]
            elif logged_us > now_us and logged_us - ahead_us > recorded_us:
                self._shifts[record] = _TimeCorrection(logged_us - ahead_us, recorded_us)


def _result(record: AuditRecord) -> int | str:
    return msgspec.json.decode(record.detail, type=_Result).value


def _not_erased(record: str) -> str:
    return f"record {record} was blanked, but no erasure covers it"


def restart_faults(restarts: Sequence[str]) -> list[str]:
    """Return an error for each restart of audit log signing; it leaves older records unproven."""
    return [
        f"signing was restarted by record {record}, because earlier records were changed or lost"
        for record in restarts
    ]
