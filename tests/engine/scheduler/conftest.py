"""Fixtures for the tests of the scheduler."""

import pytest

from tests.engine.scheduler.leader import Leader
from tests.kit.item_failures import Injector


@pytest.fixture
def leader():
    leader = Leader()
    yield leader
    leader.stop()
    leader.loop.close()


@pytest.fixture
def injector(monkeypatch):
    return Injector(monkeypatch)
