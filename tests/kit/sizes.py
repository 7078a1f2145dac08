"""Lets a test run with a small input in the quick suite, and at full size in the extended one."""

import pytest
from hypothesis import HealthCheck, settings

EXAMPLES = {"quick": 25, "full": 250}
"""The number of examples that a property test draws with each Hypothesis profile."""

for name, count in EXAMPLES.items():
    settings.register_profile(
        name,
        max_examples=count,
        derandomize=True,
        deadline=None,
        suppress_health_check=[HealthCheck.too_slow],
    )
settings.register_profile("random", settings.get_profile("full"), derandomize=False)


def pytest_configure(config):
    if not config.getoption("hypothesis_profile"):
        settings.load_profile("quick" if config.getoption("suite") == "quick" else "full")


def fewer_examples(**options) -> settings:
    """Return the settings for a property test whose examples are expensive."""
    return settings(max_examples=settings().max_examples // 8, **options)


@pytest.fixture(params=["quick", pytest.param("full", marks=pytest.mark.slow)])
def size(request):
    """A function that picks the value for this suite: `days = size(quick=7, full=90)`."""
    return lambda *, quick, full: quick if request.param == "quick" else full


def slow_cases(*values):
    """Return parameters that only the extended suite runs."""
    return [pytest.param(value, marks=pytest.mark.slow) for value in values]


def sampled(cases, *, quick):
    """Return parameters of which `quick` evenly spaced ones are quick, and the others slow.

    A tuple holds the values of several parameters.
    """
    rows = [case if type(case) is tuple else (case,) for case in cases]
    chosen = {number * len(rows) // quick for number in range(quick)}
    return [
        pytest.param(*row, marks=() if index in chosen else pytest.mark.slow)
        for index, row in enumerate(rows)
    ]
