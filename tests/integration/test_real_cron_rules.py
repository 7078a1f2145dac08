"""Checks the recorded rules of Debian's cron against the real program."""

import pytest

from tests.kit.cron_cases import recording
from tests.recorders.cron_rules import record

pytestmark = [pytest.mark.external, pytest.mark.slow]


def test_debians_cron_does_what_was_recorded(tmp_path):
    expected = recording("debian")
    del expected["cron"]  # a later version may follow the same rules
    assert record(tmp_path) == expected
