"""Adding a field to an export, or changing one, changes the imported job or the report."""

from __future__ import annotations

import json
import random
import re
from collections.abc import Callable, Iterator
from copy import deepcopy
from functools import partial, reduce
from operator import getitem
from typing import Any

import pytest

from app.features.imports.importers.files import ImportFile
from app.features.imports.importers.importer import ImportOptions, importers
from app.features.imports.importers.placement import JobPlacement
from app.formats.document import parse
from engine.core.errors import InvalidDocument
from tests.kit.features.importers import DATA, sample_of

IRRELEVANT = {
    "cloud-scheduler": r"maxDoublings$",
    "crontab": r"^MAILTO=ops$",
    "eventbridge": r"^\d+\.(Arn|CreationDate)$",
    "github-actions": r"^0\.jobs\.|^0\.on\.\+$",
    "kubernetes": r"^0\.(apiVersion|kind|\+)$|items\.\d+\.metadata\.labels",
    "systemd": r"\.service: |odd\.timer|: (Description|WantedBy)=|: \[Install\]$",
}
"""For each system, the paths in its sample that may change without any effect.

In YAML and JSON, a path has the document's number and the keys, and ends in `+` for an added key.
In other files it is the line, after the last comment above it.
"""
MUTATIONS_MAX = 300
SEED = 1
UNKNOWN = "zzUnknown"

Location = tuple[Any, ...]


class Export:
    """A sample export as a tree of values, which can be written back as a file.

    A text file is a list of paragraphs. Each line is a string, or its prefix and the JSON after it.
    """

    def __init__(self, system: str):
        self.system, self.name = system, sample_of(system).SAMPLE
        text = (DATA / self.name).read_text("utf-8")
        self.is_text = self.name.endswith(".txt")
        self.tree: list[Any] = (
            [[*map(_parse_line, part.splitlines())] for part in text.split("\n\n")]
            if self.is_text
            else parse(text, self.name)
        )

    def result(self, change: Callable[[list[Any]], None] = lambda _: None) -> list[Any]:
        """Return what the importer makes of each item, after a change to the export."""
        tree = deepcopy(self.tree)
        change(tree)
        if self.is_text:
            text = "\n\n".join("\n".join(map(_format_line, lines)) for lines in tree)
        else:
            text = "\n".join(map(json.dumps, tree))
        options = ImportOptions(place=JobPlacement(connection="server"))
        files = [ImportFile(self.name, f"{text}\n".encode())]
        try:
            jobs = [*importers.get(self.system).read(files, options)]
        except InvalidDocument:
            return []
        return [
            {
                "job": job.document and (job.document, job.is_off, job.connect),
                "report": (job.name, job.reason, job.differs, job.notes),
                "unused": [path for source in job.sources or () for path in source.unused()],
                "secrets": options.secrets.values,
            }
            for job in jobs
        ]

    def mutations(self) -> Iterator[tuple[Location, str, Callable[[list[Any]], None]]]:
        """Yield the location, path and function of every single change to the export."""
        heading = ""
        for location, value in _walk(self.tree, ()):
            path = ".".join(map(str, location))
            if self.is_text and len(location) == 2 and isinstance(value, str):
                heading = value if value.startswith("#") else heading
                path = f"{heading}: {value}" if heading else value
                if not value.startswith(("#", "[")):
                    yield location, path, partial(_change_value, location)
                if value.startswith("["):
                    yield location, path, partial(_add_setting, location[0], location[1] + 1)
                elif not heading:
                    yield location, f"{path} +", partial(_add_setting, *location)
            elif isinstance(value, dict):
                yield location, f"{path}.+", partial(_add_key, location)
            elif isinstance(value, str | int | float) and not (self.is_text and len(location) == 3):
                yield location, path, partial(_change_value, location)


def _parse_line(line: str) -> Any:
    prefix, brace, rest = line.partition("{")
    try:
        return [prefix, json.loads(brace + rest)]
    except ValueError:
        return line


def _format_line(line: Any) -> str:
    return line if isinstance(line, str) else line[0] + "".join(map(json.dumps, line[1:]))


def _walk(value: Any, location: Location) -> Iterator[tuple[Location, Any]]:
    yield location, value
    if isinstance(value, dict | list):
        for key, child in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _walk(child, (*location, key))


def _change_value(location: Location, tree: list[Any]) -> None:
    parent, key = reduce(getitem, location[:-1], tree), location[-1]
    value = parent[key]
    if isinstance(value, str):
        parent[key] = f"x{value}" if value.endswith("=") else f"{value}x"
    else:
        parent[key] = not value if isinstance(value, bool) else value + 1


def _add_key(location: Location, tree: list[Any]) -> None:
    reduce(getitem, location, tree)[UNKNOWN] = "1"


def _add_setting(paragraph: int, line: int, tree: list[Any]) -> None:
    tree[paragraph].insert(line, f"{UNKNOWN}=1")


def _remove(location: Location, tree: list[Any]) -> None:
    del reduce(getitem, location[:-1], tree)[location[-1]]


def _is_already_reported(export: Export, original: list[Any], location: Location) -> bool:
    """Return whether a location is in a field that is reported as unused, or in a refused item."""
    accepted = [item for item in original if item["job"]]
    for length in range(1, len(location) + 1):
        without = export.result(partial(_remove, location[:length]))
        if len(without) < len(original) and [item for item in without if item["job"]] == accepted:
            return True
        if len(without) == len(original) and without != original:
            pairs = zip(without, original, strict=True)
            if all(after | {"unused": []} == before | {"unused": []} for after, before in pairs):
                return True
    return False


@pytest.mark.parametrize("system", IRRELEVANT)
def test_every_change_to_an_export_changes_the_job_or_the_report(system: str) -> None:
    export = Export(system)
    original = export.result()
    assert len(original) == len(sample_of(system).OUTCOMES)
    mutations = [
        entry for entry in export.mutations() if not re.search(IRRELEVANT[system], entry[1])
    ]
    random.Random(SEED).shuffle(mutations)
    assert mutations
    unnoticed = [
        path
        for location, path, change in mutations[:MUTATIONS_MAX]
        if export.result(change) == original
        and not _is_already_reported(export, original, location)
    ]
    assert not unnoticed, "\n".join(sorted(unnoticed))
