"""Parses systemd unit files and drop-ins, from an archive or `systemctl cat` output."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import cached_property
from pathlib import PurePosixPath
from typing import Final, NamedTuple

from app.features.imports.importers.files import ImportFile, files_with_suffix
from app.features.imports.importers.source_fields import SourceFields
from engine.core.durations import format_duration
from engine.core.errors import InvalidDocument, Problem

_PATH_COMMENT: Final = re.compile(
    r"# (/\S+\.(?:timer|service|target|socket|path|mount|d/[^/\s]+\.conf))(?: -> \S+)?\s*"
)
_USER_PATH: Final = re.compile(r"(?:^|/)systemd/user[./]")
_HOME: Final = re.compile(r"(?:^|/)(?:home/([^/]+)|(root))/\.")
_TRUE: Final = ("1", "yes", "y", "true", "t", "on")
_FALSE: Final = ("0", "no", "n", "false", "f", "off")
_SECTION: Final = re.compile(r"\[([^\]]+)\]")
_SPAN: Final = re.compile(r"(\d+(?:\.\d+)?)\s*([A-Za-zµ]*)\s*")
_UNITS_US: Final = {
    **dict.fromkeys(("us", "usec", "µs"), 1),
    **dict.fromkeys(("ms", "msec"), 1_000),
    **dict.fromkeys(("", "s", "sec", "second", "seconds"), 1_000_000),
    **dict.fromkeys(("m", "min", "minute", "minutes"), 60_000_000),
    **dict.fromkeys(("h", "hr", "hour", "hours"), 3_600_000_000),
    **dict.fromkeys(("d", "day", "days"), 86_400_000_000),
    **dict.fromkeys(("w", "week", "weeks"), 7 * 86_400_000_000),
    **dict.fromkeys(("M", "month", "months"), 2_629_800_000_000),
    **dict.fromkeys(("y", "year", "years"), 31_557_600_000_000),
}
_TRIGGERS: Final = (
    *("OnCalendar", "OnActiveSec", "OnBootSec", "OnStartupSec"),
    *("OnUnitActiveSec", "OnUnitInactiveSec"),
)
"""The settings of a timer that an empty value for any one of them resets."""


class UnitId(NamedTuple):
    """A unit's name, and whether it belongs to a user's service manager or to the system's."""

    name: str
    is_user: bool = False


class Unit:
    """The settings of a systemd unit, with each setting's values in the order read.

    Attributes:
        owner: the user in whose home directory the unit is, if the export shows it.
        link: where the unit's file is, if the export has only a symbolic link to it.
        has_file: whether the export has the unit's own file, and not only drop-ins.
    """

    def __init__(self, owner: str = "", link: str = "", *, has_file: bool = True):
        self.owner, self.link, self.has_file = owner, link, has_file
        self._sections: defaultdict[str, dict[str, list[str]]] = defaultdict(dict)

    def add(self, section: str, name: str, value: str) -> None:
        """Add a value to a unit setting. An empty value resets the setting."""
        if section.startswith("X-") or name.startswith("X-"):  # systemd ignores them
            return
        settings = self._sections[section]
        if value:
            settings.setdefault(name, []).append(value)
            return
        for reset in _TRIGGERS if name in _TRIGGERS else (name,):
            settings.pop(reset, None)

    @cached_property
    def fields(self) -> SourceFields:
        """The unit's sections, which record the settings that were read."""
        return SourceFields(dict(self._sections))

    def all(self, section: str, name: str) -> list[str]:
        """Return all values of a unit setting."""
        values: list[str] = self.fields.section(section).whole(name, [])
        return values

    def last(self, section: str, name: str) -> str:
        """Return the last value of a unit setting, which applies if it is single-valued."""
        return (self.all(section, name) or [""])[-1]

    def flag(self, section: str, name: str) -> bool:
        """Return whether a boolean unit setting is true."""
        return self.last(section, name).lower() in _TRUE

    def accept_false(self, section: str, *names: str) -> None:
        """Account for those of the boolean settings that are turned off."""
        for name in names:
            if self._sections[section].get(name, [""])[-1].lower() in _FALSE:
                self.all(section, name)


class _UnitFile(NamedTuple):
    path: PurePosixPath
    text: str
    link: str

    @property
    def precedence(self) -> tuple[bool, ...]:
        """A key by which the file that applies sorts last among those of the same name."""
        is_local = bool({"etc", ".config"}.intersection(self.path.parts))
        return not self.link, self.path.parent.suffix not in (".wants", ".requires"), is_local


def units_of(files: Sequence[ImportFile], encoding: str) -> dict[UnitId, Unit]:
    """Parse the units in the files. Drop-ins apply after the unit's own file, by file name."""
    chosen = files_with_suffix(files, ".timer", ".service", ".conf")
    own_files: dict[UnitId, _UnitFile] = {}
    drop_ins: defaultdict[UnitId, dict[str, _UnitFile]] = defaultdict(dict)
    unit_files = [part for file in chosen for part in _split_unit_files(file, encoding)]
    owner = _owner_of(unit_files)
    for file in unit_files:
        is_user = bool(_USER_PATH.search(str(file.path)))
        if file.path.suffix == ".conf":
            folder = drop_ins[UnitId(file.path.parent.name.removesuffix(".d"), is_user)]
            folder[file.path.name] = _prevailing(folder.get(file.path.name), file)
        else:
            unit_id = UnitId(file.path.name, is_user)
            own_files[unit_id] = _prevailing(own_files.get(unit_id), file)
    units = {}
    for unit_id in dict.fromkeys([*own_files, *drop_ins]):
        own = own_files.get(unit_id)
        if own is None and "-." in unit_id.name:
            continue  # drop-ins for all units with this prefix
        applied: dict[str, _UnitFile] = {}
        for name in _drop_in_folders(unit_id.name):
            applied |= drop_ins.get(unit_id._replace(name=name), {})
        parts = [*([own] if own else []), *(applied[name] for name in sorted(applied))]
        link = next((part.link for part in parts if part.link), "")
        unit = Unit(owner if unit_id.is_user else "", link, has_file=own is not None)
        for part in parts:
            _read(part.text, unit)
        units[unit_id] = unit
    return units


def _owner_of(files: Sequence[_UnitFile]) -> str:
    """Return the user whose home directory has some of the unit files, or "".

    Raises:
        InvalidDocument: there are several such users, whose units could have the same names.
    """
    homes = (_HOME.search(str(file.path)) for file in files)
    owners = sorted({home[1] or home[2] for home in homes if home})
    if len(owners) > 1:
        reason = f"has the units of several users: {', '.join(owners[:5])}"
        hint = "import each user's units separately, into a namespace of their own"
        raise InvalidDocument([Problem("file", reason, hint)])
    return owners[0] if owners else ""


def _prevailing(earlier: _UnitFile | None, later: _UnitFile) -> _UnitFile:
    return earlier if earlier and earlier.precedence > later.precedence else later


def _drop_in_folders(name: str) -> list[str]:
    """Return the names whose `.d` folders apply to a unit, with the most specific last.

    >>> _drop_in_folders("db-dump@shop.timer")
    ['timer', 'db-.timer', 'db-dump@.timer', 'db-dump@shop.timer']
    """
    stem, _, kind = name.rpartition(".")
    prefixes = [f"{stem[: match.end()]}.{kind}" for match in re.finditer("[-@]", stem[:255])]
    return [kind, *prefixes, name]


def _split_unit_files(file: ImportFile, encoding: str) -> Iterator[_UnitFile]:
    """Yield each unit in a file; `systemctl cat` prints several."""
    path, lines = file.name, list[str]()
    for line in file.text(encoding).splitlines():
        if match := _PATH_COMMENT.fullmatch(line):
            if any(map(_SECTION.match, lines)):
                yield _UnitFile(PurePosixPath(path), "\n".join(lines), "")
            path, lines = match[1], []
        else:
            lines.append(line)
    yield _UnitFile(PurePosixPath(path), "\n".join(lines), file.link)


def _read(text: str, unit: Unit) -> None:
    section = ""
    for line in re.sub(r"\\\n", " ", text).splitlines():
        stripped = line.strip()
        if not stripped or stripped[0] in "#;":
            continue
        if match := _SECTION.fullmatch(stripped):
            section = match[1]
            continue
        name, equals, value = stripped.partition("=")
        if equals:
            unit.add(section, name.strip(), value.strip())


def span_to_duration(text: str) -> str:
    """Convert a systemd time span to a Chronos duration string.

    >>> span_to_duration("1h 30min"), span_to_duration("90"), span_to_duration("2w")
    ('1h30m', '1m30s', '336h')

    Raises:
        InvalidDocument: the text is not a valid time span.
    """
    return format_duration(span_us(text))


def span_us(text: str) -> int:
    """Parse a systemd time span into microseconds."""
    total, offset = 0.0, 0
    while offset < len(text):
        match = _SPAN.match(text, offset)
        if match is None or match[2] not in _UNITS_US:
            raise InvalidDocument(
                [Problem("", f"{text!r} is not a valid time span", "such as 1h 30min")]
            )
        total += float(match[1]) * _UNITS_US[match[2]]
        offset = match.end()
    return int(total)
