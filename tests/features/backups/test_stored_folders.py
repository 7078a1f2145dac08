"""Which states of a working folder a backup keeps."""

import pytest

from app.features.backups.stored_folders import SMALL_STATE_BYTES, FolderState, thinned
from engine.core.clock import MINUTE_US


@pytest.mark.parametrize(
    ("added_bytes", "recent"), [(SMALL_STATE_BYTES + 1, 24), (SMALL_STATE_BYTES, 24 * 4)]
)
def test_a_week_of_quarter_hours_leaves_each_day_s_last_and_the_recent_ones(added_bytes, recent):
    states = []
    for minute in range(0, 7 * 24 * 60, 15):
        new = {"seen_us": minute * MINUTE_US, "added_bytes": added_bytes}
        states = thinned([*states, FolderState(commits=(("layer",),), content=(), **new)])
    minutes = [state.seen_us // MINUTE_US for state in states]
    assert minutes[:7] == [0, *(day * 24 * 60 - 15 for day in range(1, 7))]
    assert (len(minutes[7:]), minutes[-1]) == (recent, minute)
