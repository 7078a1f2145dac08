"""Tracks which fields of a source document an importer has accounted for. No I/O."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from engine.core.english import abridged_list

FIELDS_NAMED: Final = 10
"""The number of unused fields that a report names. It counts the others."""


class SourceFields(Mapping[str, Any]):
    """A mapping from an export, which remembers the fields that have been read.

    Reading a field means that the importer carries it over or reports the difference. Nested
    mappings, also in lists, are tracked too. Whatever is left is a difference, unless it is empty.

    >>> job = SourceFields({"name": "a", "id": 7, "retry": {"count": 2, "jitter": True}, "x": []})
    >>> job["name"], job["retry"]["count"]
    ('a', 2)
    >>> job.ignore("id", because="Chronos assigns its own IDs")
    >>> list(job.unused())
    ['retry.jitter']
    """

    def __init__(self, values: Mapping[str, Any], path: str = ""):
        self._values = values
        self._path = path
        self._read: dict[str, Any] = {}
        self._whole: set[str] = set()

    def __getitem__(self, key: str) -> Any:
        if key not in self._read:
            self._read[key] = _tracked(self._values[key], self._path_of(key))
        return self._read[key]

    def __contains__(self, key: object) -> bool:
        return key in self._values

    def __iter__(self) -> Iterator[str]:
        return iter(self._values)

    def __len__(self) -> int:
        return len(self._values)

    def section(self, key: str) -> SourceFields:
        """Return a nested mapping, which is empty if the field is missing or null."""
        section = self.get(key) or SourceFields({})
        if not isinstance(section, SourceFields):
            raise TypeError(f"{self._path_of(key)} is not a mapping")
        return section

    def whole(self, key: str, default: Any = None) -> Any:
        """Return a field's plain value, for an importer that accounts for all that is in it."""
        self._whole.add(key)
        return self._values.get(key, default)

    def ignore(self, *keys: str, because: str) -> None:
        """Declare that fields do not affect how the job runs. `because` documents the reason."""
        self._whole.update(keys)

    def accept(self, key: str, *values: Any) -> None:
        """Account for a field if it has one of the values that describe what Chronos does."""
        if key in self._values and self._values[key] in values:
            self._whole.add(key)

    def unused(self) -> Iterator[str]:
        """Yield the path of each field that has a value and has not been accounted for."""
        for key, value in self._values.items():
            if key in self._whole:
                continue
            if key in self._read:
                yield from _unused_in(self._read[key])
            elif value not in (None, "", [], {}):
                yield self._path_of(key)

    def _path_of(self, key: str) -> str:
        return f"{self._path}.{key}" if self._path else str(key)


def describe_unused(sources: tuple[SourceFields, ...] | None) -> str:
    """Return the difference that names the unused fields, or "". Values may be secrets."""
    if sources is None:
        return "may lack settings of the original, because this importer does not check for them"
    paths = [*dict.fromkeys(path for source in sources for path in source.unused())]
    if not paths:
        return ""
    return f"these settings are not imported: {abridged_list(paths, FIELDS_NAMED)}"


def _tracked(value: Any, path: str) -> Any:
    if isinstance(value, Mapping):
        return SourceFields(value, path)
    if isinstance(value, list):
        return [_tracked(item, f"{path}[{index}]") for index, item in enumerate(value)]
    return value


def _unused_in(value: Any) -> Iterator[str]:
    if isinstance(value, SourceFields):
        yield from value.unused()
    elif isinstance(value, list):
        for item in value:
            yield from _unused_in(item)
