"""Tests how commands read the two ends of a period, on a Monday at 23:05 in Berlin."""

import time
from datetime import datetime

import pytest
import typer
from typer.main import get_command

from app.cli.main import app
from app.cli.periods import with_period
from app.cli.times import as_rfc3339
from engine.core.clock import SystemClock, from_datetime
from engine.core.errors import InvalidDocument

NOW_US = from_datetime(datetime.fromisoformat("2027-01-04T23:05:00+01:00"))


@pytest.fixture(autouse=True)
def on_monday_night(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setenv("TZ", "Europe/Berlin")
        patch.setattr(SystemClock, "now_us", lambda _: NOW_US)
        time.tzset()
        yield
    time.tzset()


def values_of(line):
    """Return the values that a command receives. A tilde stands for a space in an argument."""
    command, words = get_command(app), [word.replace("~", " ") for word in line.split()]
    while hasattr(command, "list_commands"):
        command = command.get_command(None, words.pop(0))
    values = {}
    command.callback = lambda **given: values.update(given)
    with_period(command).main(words, standalone_mode=False)
    return values


def local(text):
    return f"{datetime.fromisoformat(text).astimezone():%Y-%m-%d %H:%M}"


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("run list --since 22:00 --until 06:00", ("01-04 22:00", "01-05 06:00")),
        ("run list --until 23:45 --since 23:30", ("01-03 23:30", "01-03 23:45")),
        ("run list --since yesterday --until 06:00", ("01-03 00:00", "01-04 06:00")),
        ("run list --since 2d --until 1d", ("01-02 23:05", "01-03 23:05")),
        ("run timeline --since 23:30 --until 23:45", ("01-04 23:30", "01-04 23:45")),
        ("insight batch --since Fri --until Sat", ("01-01 00:00", "01-02 00:00")),
        ("job pause a --from 02:00 --until 04:00", ("01-05 02:00", "01-05 04:00")),
        ("job pause a --from Mon~06:00 --until noon", ("01-11 06:00", "01-11 12:00")),
        ("job pause a --from Sat~22:00 --until 06:00", ("01-09 22:00", "01-10 06:00")),
        ("job pause a --from Sat~22:00 --until Tue~6am", ("01-09 22:00", "01-12 06:00")),
        ("job pause a --from tomorrow~01:00 --until 3h", ("01-05 01:00", "01-05 04:00")),
        ("job explain @daily --starts-at 1~Feb --ends-at 1~Mar", ("2026-02-01", "2026-03-01")),
        ("job explain @daily --starts-at 1~Feb --ends-at 1d", ("2026-02-01", "2026-02-02")),
    ],
)
def test_the_end_of_a_period_follows_its_start(line, expected, capsys):
    values = values_of(line)
    names = ("since", "start", "starts_at", "until", "ends_at")
    times = [local(values[name]) for name in names if name in values]
    assert all(part in time for part, time in zip(expected, times, strict=True)), times
    assert "warning" not in capsys.readouterr().err


@pytest.mark.parametrize(
    "period", ["--since 2027-01-04 --until 2027-01-04", "--since 1d --until 2d", "--since tomorrow"]
)
def test_an_empty_period_gets_a_warning(period, capsys):
    values_of(f"run list {period}")
    assert "warning: the period" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("6am", "2027-01-04 06:00"),
        ("noon", "2027-01-04 12:00"),
        ("midnight", "2027-01-04 00:00"),
        ("tomorrow 6am", "2027-01-05 06:00"),
        ("yesterday at 12:30 AM", "2027-01-03 00:30"),
        ("1M ago", "2027-01-04 23:04"),
    ],
)
def test_a_time_has_the_spellings_of_a_schedule(text, expected):
    assert local(as_rfc3339(text)) == expected


def test_a_bare_capital_m_is_not_a_minute():
    with pytest.raises(InvalidDocument, match="month"):
        as_rfc3339("1M")


def test_the_hint_for_a_planned_time_looks_ahead():
    with pytest.raises(typer.BadParameter, match="tomorrow"):
        values_of("job pause a --until soon")


@pytest.mark.parametrize(("text", "length"), [("1w", "168h"), ("2~hours", "2h"), ("1d", "1d")])
def test_a_duration_has_the_spellings_of_a_time(text, length):
    assert values_of(f"job pause a --for {text}")["length"] == length
