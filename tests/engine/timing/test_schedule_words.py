"""Tests that a schedule in words is either stored as it is meant, or refused."""

import pytest

from engine.core.errors import InvalidDocument
from engine.timing.schedule_words import on_24_hour_clock, read_schedule


@pytest.mark.parametrize(
    ("words", "schedule"),
    [
        ("weekdays at 3:00 and 12:00", "0 3,12 * * 1-5"),
        ("every day at 3:00 and noon", "0 3,12 * * *"),
        ("every day at 22:00 and 2:00", "0 2,22 * * *"),
        ("every day at 2:30 and 4:30pm", "30 14,16 * * *"),
        ("every evening at 7:30", "30 19 * * *"),
        ("every weekday at 7:30 until 2027-03-01", "30 7 * * 1-5"),
        ("every hour from 1:00 to 5:00", "0 1-5 * * *"),
        ("every hour from 9:00 to 5:00", "0 9-17 * * *"),
        ("every day at 8:00, 12:00 and 4:00, 4:00 pm", "0 8,12,16 * * *"),
        ("every day at 2:00 and 11pm, 2:00 am", "0 2,23 * * *"),
        ("every day, every 5 minutes on weekdays", "*/5 * * * 1-5"),
        ("2027-02-01 09:00", "@at 2027-02-01T09:00:00Z"),
        (
            "every 10 minutes on weekdays, hourly on weekends, in one job",
            "*/10 * * * 1-5; 0 * * * 0,6",
        ),
    ],
)
def test_words_are_stored_as_they_are_meant(words, schedule):
    assert read_schedule(words).fields["schedule"] == schedule


@pytest.mark.parametrize(
    "words",
    ["weekdays at 12:00 and 3:00", "daily at 8:00, 12:00 and 4:00", "daily at 2:00 and 11pm"],
)
def test_an_ambiguous_list_of_times_is_refused(words):
    with pytest.raises(InvalidDocument, match="in the morning, or in the evening"):
        read_schedule(words)
    assert on_24_hour_clock(words) == words


@pytest.mark.parametrize(
    "words",
    [
        "hourly on weekdays, daily on weekends",
        "hourly on weekdays daily on weekends",
        "every 10 minutes on weekdays, hourly on weekends",
        "every 10 minutes, hourly on weekends",
        "every 10 minutes on weekdays, hourly",
        "every 10 minutes during business hours, every hour on weekends",
        "hourly, daily on weekends",
        "daily, hourly on weekends",
        "every 5 minutes in January, hourly in February",
    ],
)
def test_a_second_frequency_is_never_dropped(words):
    with pytest.raises(InvalidDocument):
        read_schedule(words)


def test_the_words_of_a_document_cannot_contradict_its_time_zone():
    words = "daily at 9am Berlin time"
    assert read_schedule(words, "Europe/Berlin") == read_schedule(words)
    with pytest.raises(InvalidDocument, match=r"Europe/Berlin.*Asia/Tokyo"):
        read_schedule(words, "Asia/Tokyo")


def test_a_command_reads_an_ambiguous_list_as_release_0_1_4_did():
    def read(words):
        return read_schedule(f"every day at {words}", "UTC", 0).fields["schedule"]

    assert (read("10:00 and 2:00"), read("1:00 and 3pm")) == ("0 2,10 * * *", "0 13,15 * * *")
