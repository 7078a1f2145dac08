"""The source of a file is detected from its content."""

from __future__ import annotations

import json

import pytest

from app.features.imports.detection import CRONTAB, HISTORY, detect_source
from app.features.imports.importers.importer import importers
from tests.kit.features.importers import DATA, sample_of

RUN = {"dag_id": "etl", "start_date": "2026-01-31T09:00:02Z", "duration": 5, "state": "success"}


@pytest.mark.parametrize("system", importers.names())
def test_every_sample_export_is_recognized(system: str) -> None:
    file = DATA / sample_of(system).SAMPLE
    for expected in (CRONTAB, HISTORY):
        assert detect_source(file.read_bytes(), f"export{file.suffix}", expected) == system


def test_run_history_is_recognized() -> None:
    assert detect_source(json.dumps([RUN]).encode(), "runs.json", CRONTAB) == HISTORY
    assert detect_source(b"who,when\n", "runs.csv", CRONTAB) == HISTORY


@pytest.mark.parametrize("data", [b"a: [", b"\x00\x01", b"PK\x03\x04", b"hello\n", b"[1]"])
def test_an_unknown_file_leaves_the_source_unchanged(data: bytes) -> None:
    assert detect_source(data, "file.json", "dkron") == "dkron"
