"""Two teams on one cluster: the set-up and the sweep of `test_two_teams.py`."""

import pytest

pytest.register_assert_rewrite(f"{__name__}.shared", f"{__name__}.sweep")
