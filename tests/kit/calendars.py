"""A reference model of how calendars move fire times."""

from datetime import UTC, date, datetime, time, timedelta
from zoneinfo import ZoneInfo

from engine.core.clock import SECOND_US
from engine.timing.closures import CalendarSchedule, ClosedRule
from engine.timing.schedule import Span

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


class ReferenceCalendar:
    """A reference model that uses `zoneinfo` and moves one fire time a day at a time."""

    def __init__(self, observing: CalendarSchedule):
        self.closures = observing.closures
        self.rule = observing.rule
        self.info = ZoneInfo(observing.zone.name)

    def local(self, instant: int) -> datetime:
        return (EPOCH + timedelta(microseconds=instant)).astimezone(self.info).replace(tzinfo=None)

    def closes(self, day: date) -> bool:
        number = (day - EPOCH.date()).days
        if number in self.closures.open_days:
            return False
        is_listed = any(first <= number <= last for first, last in self.closures.days)
        return is_listed or day.isoweekday() % 7 in self.closures.weekend

    def span(self, instant: int) -> Span | None:
        return next((span for span in self.closures.spans if span[0] <= instant < span[1]), None)

    def exists(self, day: date) -> bool:
        noon = datetime.combine(day, time(12))
        return self.local(self.instant(noon)).date() == day

    def instant(self, wall: datetime) -> int:
        instant_us = (wall.replace(tzinfo=self.info) - EPOCH) // timedelta(microseconds=1)
        if self.local(instant_us) == wall:
            return instant_us
        # The time does not exist. `zoneinfo` uses the offset before the gap, so search back for the
        # end of the gap.
        instant_us -= instant_us % (60 * SECOND_US)
        while self.local(instant_us - 60 * SECOND_US) > wall:
            instant_us -= 60 * SECOND_US
        return instant_us

    def moved(self, instant: int) -> int | None:
        for _ in range(1000):
            wall = self.local(instant)
            if self.closes(wall.date()):
                if self.rule is ClosedRule.SKIP:
                    return None
                step = timedelta(days=1 if self.rule is ClosedRule.NEXT else -1)
                day = wall.date() + step
                while self.closes(day) or not self.exists(day):
                    day += step
                instant = self.instant(datetime.combine(day, wall.time()))
            elif span := self.span(instant):
                if self.rule is ClosedRule.SKIP:
                    return None
                instant = span[1] if self.rule is ClosedRule.NEXT else span[0] - SECOND_US
            else:
                return instant
        raise AssertionError("is never free")
