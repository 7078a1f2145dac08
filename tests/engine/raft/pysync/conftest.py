"""Shared fixtures for the Raft backend's tests."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.engine.raft.pysync.group import Member, stop


@pytest.fixture(autouse=True)
def no_member_outlives_its_test() -> Iterator[None]:
    """Stop all members, even after a failure, so their threads cannot disturb later tests."""
    yield
    stop(Member.all)
    Member.all.clear()
