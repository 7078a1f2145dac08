"""Parsing and validation of a job's `region_config`."""

from __future__ import annotations

from typing import Any

import pytest

from engine.core.errors import InvalidDocument
from engine.model.jobs.document import parse_job
from engine.model.jobs.region_config import RegionConfig, Routing
from engine.model.jobs.written_fields import as_written
from engine.model.kinds import KINDS
from engine.model.validation.countries import COUNTRIES

JOB = {"name": "close", "schedule": "@daily", "webhook": {"url": "https://example.org"}}


def read(**said: Any) -> RegionConfig | None:
    return parse_job(JOB | {"region_config": said})[0].region_config


def test_region_config_round_trips() -> None:
    config = {
        "data_residency": ["DE", "FR"],
        "routing": "nearest",
        "regions": ["frankfurt", "eu-*"],
        "latitude": 50.1,
        "longitude": 8.7,
    }
    spec, _ = parse_job(JOB | {"region_config": config})
    assert as_written(spec, True)["region_config"] == config
    assert read() is None


@pytest.mark.parametrize("given", [["de", "United Kingdom", "FR", "DE"], " de, uk,fr"])
def test_countries_are_normalized_to_iso_codes(given: Any) -> None:
    assert read(data_residency=given) == RegionConfig(data_residency=("DE", "GB", "FR"))
    body = KINDS["placement"].read({"name": "eu", "data_residency": ["de", "uk"]}).body
    assert body == {"data_residency": ["DE", "GB"]}
    assert KINDS["region"].read({"name": "fra", "country": "de"}).body == {"country": "DE"}


@pytest.mark.parametrize(
    ("said", "field", "reason"),
    [
        ({"data_residency": ["DE", "EU"]}, "data_residency[1]", "'EU' is not an ISO 3166 country"),
        ({"data_residency": [False]}, "data_residency[0]", "False is not text"),
        ({"data_residency": [""]}, "data_residency[0]", "'' is not an ISO 3166 country"),
        ({"data_residency": 49}, "data_residency", "49 is not a list of at most 100 items"),
        ({"routing": "random"}, "routing", "'random' is unknown"),
        ({"routing": "fixed"}, "regions", "must not be empty"),
        ({"regions": ["a b"]}, "regions[0]", "'a b' is not a valid region name"),
        ({"latitude": 50.1}, "latitude", "must be set together with longitude"),
        ({"latitude": 91, "longitude": 0}, "latitude", "91 is not a number from -90 to 90"),
        ({"residency": ["DE"]}, "residency", "is not a known field"),
    ],
)
def test_a_problem_names_its_field_and_reason(
    said: dict[str, Any], field: str, reason: str
) -> None:
    with pytest.raises(InvalidDocument) as refused:
        read(**said)
    problem = refused.value.problems[0]
    assert (problem.field, problem.reason) == (f"region_config.{field}", reason)


def test_placements_support_the_same_routings() -> None:
    schema = KINDS["placement"].spec.model_json_schema()
    assert schema["properties"]["routing"]["enum"] == list(Routing)


def test_all_countries_are_known() -> None:
    assert len(COUNTRIES) == 249
    assert COUNTRIES["NO"] == "Norway"
