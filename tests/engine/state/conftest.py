"""Fixtures for the tests of the state machine."""

import pytest

from tests.engine.state.machine import Machine


@pytest.fixture
def machine():
    return Machine()
