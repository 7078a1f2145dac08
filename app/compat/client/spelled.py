"""The released import path `app.client.spelled`."""

from app.formats.spelled import (
    Spelling,
    Unreadable,
    epoch_unit,
    length,
    moment,
    number_of,
    order_of,
    shown,
)

__all__ = [
    "Spelling",
    "Unreadable",
    "epoch_unit",
    "length",
    "moment",
    "number_of",
    "order_of",
    "shown",
]
