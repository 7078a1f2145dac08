"""Which plugins are about which jobs."""

from __future__ import annotations

from typing import Any

import pytest

from app.features.plugins.catalog import PluginCatalog
from engine.model.jobs.job import JobSpec
from engine.model.resource import Resource


def plugin(name: str, **fields: Any) -> Resource:
    return Resource(kind="plugin", namespace="", name=name, body={"module": "0" * 64, **fields})


@pytest.mark.parametrize(
    ("fields", "is_about"),
    [
        ({}, True),
        ({"namespaces": ["shop"]}, True),
        ({"namespaces": ["etl"]}, False),
        ({"jobs": ["load-*"]}, True),
        ({"jobs": ["etl/load-*"]}, False),
        ({"tags": ["team:data"]}, True),
        ({"namespaces": ["etl"], "tags": ["team:data"]}, False),
        ({"enabled": False}, False),
        ({"of a later release": 1}, False),
    ],
)
def test_a_plugin_is_about_the_jobs_that_it_names(fields: dict[str, Any], is_about: bool) -> None:
    job = JobSpec(name="load-a", namespace="shop", schedule="@daily", tags={"team": "data"})
    book = PluginCatalog(lambda _: [plugin("p", **fields)], lambda: 1)
    assert bool(book.about(job)) is is_about


def test_plugins_are_read_again_once_one_has_changed() -> None:
    found, changes = [plugin("b"), plugin("a")], 1
    book = PluginCatalog(lambda _: found, lambda: changes)
    first = book.plugins
    assert [one.name for one in first] == ["a", "b"]
    changes = 2
    assert book.plugins is first
    found, changes = [plugin("c")], 3
    assert [one.name for one in book.plugins] == ["c"]
