"""A setup that is exported and applied to an empty cluster does what the original does."""

import pytest

from tests.integration import released_setups
from tests.kit.setups import COPY, TODAY, assert_same, find_setups, releases_of, run_everywhere

pytestmark = [pytest.mark.slow, pytest.mark.external, pytest.mark.timeout(1800)]

CASES = [
    pytest.param(setup, release, id=f"{setup.__name__}-{release}")
    for setup in find_setups(released_setups)
    for release in (*releases_of(setup), TODAY)
]


@pytest.fixture(scope="module")
def outcomes(request, tmp_path_factory):
    tests = [test for test in request.session.items if test.path == request.path]
    selected = dict.fromkeys(test.callspec.params["setup"] for test in tests)
    return run_everywhere(list(selected), tmp_path_factory.mktemp("setups"), copies=True)


@pytest.mark.parametrize(("setup", "release"), CASES)
def test_the_copy_gives_the_same_result_as_the_original(outcomes, setup, release):
    if (setup, release, COPY) not in outcomes:
        assert release in setup.broken_on, outcomes[setup, release, release].error
        return
    original = outcomes[setup, release, TODAY]
    assert not original.error, original.error
    assert_same(outcomes[setup, release, COPY], original)
