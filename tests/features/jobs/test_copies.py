"""Tests for the warning about a backup job's copy that is not verified."""

import pytest

from app.features.jobs.copies import unverified_warning

WHY = " The log of run exe_2 says why."


@pytest.mark.parametrize(
    ("verified", "unverified", "warning"),
    [
        ("/a", None, ""),
        ("/a", "/a", f"A newer copy that is not verified has replaced this one.{WHY}"),
        ("/a", "/b", f"A newer copy is not verified: /b.{WHY}"),
        (None, "/b", f"No verified copy was found.{WHY}"),
    ],
)
def test_the_warning_says_whether_the_verified_copy_still_exists(verified, unverified, warning):
    copies = {
        "verified": verified and {"location": verified, "execution_id": "exe_1"},
        "unverified": unverified and {"location": unverified, "execution_id": "exe_2"},
    }
    assert unverified_warning(copies) == warning
