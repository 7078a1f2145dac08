"""Periods tile the time line, and dates map back to exactly the fire times that have them."""

import random
from datetime import timedelta

import pytest

from engine.core.clock import DAY_US
from engine.timing.periods import SAMPLE_START_US, Covers, Dates

ZONES = ("UTC", "Europe/Berlin", "America/Santiago", "Asia/Kathmandu", "Pacific/Kiritimati")


@pytest.mark.parametrize("covers", Covers)
@pytest.mark.parametrize("zone", ZONES)
def test_periods_follow_each_other_and_dates_lead_back_to_their_fire_times(covers, zone):
    rng, dates = random.Random(f"{covers}{zone}"), Dates(covers, zone)
    for _ in range(150):
        fire_us = SAMPLE_START_US + rng.randrange(800 * DAY_US)
        period = dates.period_of(fire_us)
        assert 0 < period.end_us - period.start_us <= covers.longest_us
        first_us, next_us = map(dates.first_time_from, (period.start_us, period.end_us))
        assert first_us <= fire_us < next_us
        assert dates.period_of(first_us) == dates.period_of(next_us - 1) == period
        assert dates.period_of(next_us).start_us == period.end_us
        start_us, end_us = dates.times_of(period.date, period.date)
        assert start_us <= fire_us < end_us
        assert dates.date_of(start_us - 1) <= period.date - timedelta(days=1)
        assert dates.date_of(end_us) > period.date
