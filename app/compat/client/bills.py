"""The released import path `app.client.bills`."""

from app.formats.cloud_bills import COLUMNS_SHOWN, CURRENCY, Charge, read_bill

__all__ = ["COLUMNS_SHOWN", "CURRENCY", "Charge", "read_bill"]
