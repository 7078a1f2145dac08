"""Limits that clients enforce, or that a node only reaches with an outside server or many runs."""

from __future__ import annotations

import pytest

from app.features.triggers.internal_events import CLUSTER_EVENT_PREFIX, _internal_events
from app.formats.csv_rows import CsvRows
from engine.core import limits
from engine.core.errors import InvalidDocument
from engine.dispatch.vaults.cached_secret import SecretUnavailable, secret_field_value
from engine.dispatch.vaults.provider import FetchedSecret
from engine.model.credentials.references import VaultReference


def test_the_columns_of_a_csv_file():
    def read(count):
        header = ",".join(["job_name", *(f"c{number}" for number in range(1, count))])
        return CsvRows(lambda: iter([f"{header}\n"]))

    maximum = limits.CSV_COLUMNS.maximum
    assert len(read(maximum).columns) == maximum
    with pytest.raises(InvalidDocument, match=limits.CSV_COLUMNS.amount):
        read(maximum + 1)


def test_a_chain_of_jobs():
    last, surplus = (
        {"type": f"{CLUSTER_EVENT_PREFIX}job.failed", "subject": "a", "data": {"chain": length}}
        for length in (limits.JOB_CHAIN.maximum, limits.JOB_CHAIN.maximum + 1)
    )
    assert [*_internal_events([last, surplus])] == [last]


def test_a_value_from_a_secret_store():
    text, reference = "x" * limits.VAULT_VALUE.maximum, VaultReference("vault", "db", "")
    assert secret_field_value(FetchedSecret(text), reference) == text
    with pytest.raises(SecretUnavailable, match=limits.VAULT_VALUE.amount):
        secret_field_value(FetchedSecret(f"{text}x"), reference)
