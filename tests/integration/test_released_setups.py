"""Setups that worked on a release give the same result on today's code.

The setups are in `released_setups`. To run only some, select them with `-k`.
"""

import pytest

from tests.integration import released_setups
from tests.kit.setups import TODAY, assert_same, find_setups, releases_of, run_everywhere

pytestmark = [pytest.mark.slow, pytest.mark.external, pytest.mark.timeout(1800)]

CASES = [
    pytest.param(setup, release, id=f"{setup.__name__}-{release}")
    for setup in find_setups(released_setups)
    for release in releases_of(setup)
]


@pytest.fixture(scope="module")
def outcomes(request, tmp_path_factory):
    tests = [test for test in request.session.items if test.path == request.path]
    selected = dict.fromkeys(test.callspec.params["setup"] for test in tests)
    return run_everywhere(list(selected), tmp_path_factory.mktemp("setups"))


@pytest.mark.parametrize(("setup", "release"), CASES)
def test_a_setup_gives_the_same_result_as_on_the_release(outcomes, setup, release):
    released, fresh = outcomes[setup, release, release], outcomes[setup, TODAY, TODAY]
    upgraded = outcomes.get((setup, release, TODAY))
    assert not fresh.error, fresh.error
    if release in setup.broken_on:
        assert released.error, f"the setup works on {release}, so remove that from `broken_on`"
        if upgraded:
            assert_same(upgraded, fresh)
    else:
        assert not released.error, released.error
        if release in setup.differs_on:
            assert fresh.value != released.value
        else:
            assert_same(fresh, released)
        assert_same(upgraded, released)
