"""Tests that no field of a Rundeck, Dkron or Cronicle export is dropped silently."""

from __future__ import annotations

import json
from collections.abc import Iterator
from copy import deepcopy
from functools import reduce
from operator import getitem
from typing import Any

import pytest

from app.formats.document import parse
from tests.features.imports.dry_runs import DATA, plan
from tests.kit.sizes import sampled

IRRELEVANT = {
    "rundeck": {
        *("defaultTab", "nodeFilterEditable", "dispatch"),
        *("id", "uuid", "loglevel"),  # used only by steps that refer to them
        *("restart.keepgoing", "copies.keepgoing"),  # these jobs have one step
        "deploy.executionEnabled",  # its schedule is disabled too
    },
    "dkron": {
        *("id", "status", "next", "owner", "metadata"),
        *("load.timezone", "ping.timezone"),  # a dependent job, and an interval
        "extract.env",  # ends in a secret, which is stored outside the job
    },
    "cronicle": {"annotate"},
}
"""Fields, some of them only in one job, that do not affect how the sample's jobs run."""


def sample(system: str) -> list[Any]:
    if system == "cronicle":
        page = (DATA / "cronicle.txt").read_text().splitlines()[-1]
        return list(json.loads(page.partition(" - ")[2])["items"])
    name = "rundeck.yaml" if system == "rundeck" else "dkron.json"
    return list(parse((DATA / name).read_text(), name)[0])


def results(system: str, jobs: list[Any]) -> list[Any]:
    return [
        (item.outcome, item.document, item.differs, item.source_job.notes, item.source_job.schedule)
        for item in plan(system, jobs)
    ]


def values_in(value: Any, path: tuple[Any, ...]) -> Iterator[tuple[tuple[Any, ...], Any]]:
    yield path, value
    if isinstance(value, dict | list):
        for key, child in value.items() if isinstance(value, dict) else enumerate(value):
            yield from values_in(child, (*path, key))


def changed(value: Any) -> Any:
    if isinstance(value, dict):
        return value | {"novel": "1"}
    if isinstance(value, bool) or value in (0, 1):
        return type(value)(not value)
    return value + 1 if isinstance(value, int) else f"{value or ''}7"


@pytest.mark.parametrize("system", sampled(IRRELEVANT, quick=1))
def test_every_field_affects_the_job_or_the_report(system: str) -> None:
    jobs = sample(system)
    before, unnoticed = results(system, jobs), []
    for index, job in enumerate(jobs):
        name = job.get("name") or job["id"]
        for path, value in values_in(job, (index,)) if before[index][0] != "refused" else ():
            names = {*path, f"{name}.{path[-1]}"}
            if isinstance(value, list) or names & IRRELEVANT[system]:
                continue
            edited = deepcopy(jobs)
            reduce(getitem, path[:-1], edited)[path[-1]] = changed(value)
            if results(system, edited) == before:
                unnoticed.append((name, *path[1:]))
    assert unnoticed == []
