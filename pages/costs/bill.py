"""Compares a cloud bill with the calculated cost of runs, and suggests a discount."""

from __future__ import annotations

import streamlit as st

from app.console.session import Console
from app.console.widgets.button_keys import subject_key
from app.console.widgets.format import plain
from app.console.widgets.layout import section
from app.console.widgets.upload import show_file_problems
from app.formats.cloud_bills import read_bill
from engine.core.errors import InvalidDocument


def compare_bill(console: Console) -> None:
    """Compare an uploaded bill with the cost calculated from a price, and offer to adjust it."""
    names = [rate_document["name"] for rate_document in console.client.rates.list()]
    if not names:
        return
    with section("Compare with a bill", "a FOCUS file or an AWS Cost and Usage Report", key="bill"):
        file = st.file_uploader(
            "Bill",
            type=["csv", "parquet", "gz", "json"],
            key="bill_file",
            label_visibility="collapsed",
        )
        if file is None:
            return
        with st.container(horizontal=True, vertical_alignment="bottom"):
            rate = st.selectbox("Price", names, key="bill_rate")
            row_filter = st.text_input(
                "Row filter",
                key="bill_where",
                placeholder="ServiceName=AWS Lambda",
                help="A column name and the value to match, as COLUMN=VALUE. * matches any text.",
            )
        try:
            charge = read_bill(file, file.name, [row_filter] if row_filter else [])
        except InvalidDocument as error:
            show_file_problems(error)
            return
        calibration = console.client.cost.calibrate_rate(
            rate=rate,
            billed=float(charge.billed),
            since=charge.since.isoformat(),
            until=charge.until.isoformat(),
        )
        st.markdown(
            f"{charge.since:%Y-%m-%d} to {charge.until:%Y-%m-%d}: {plain(calibration['summary'])}."
        )
        discount = calibration["suggested_discount"]
        if discount is None or not console.may("rate:update"):
            return
        if st.button(
            f"Set a discount of {discount} %",
            type="primary",
            key=subject_key("bill_use", rate, discount),
        ):
            console.submit(
                f"calibrate_{rate}_{discount}",
                lambda key: console.client.rates.patch(
                    rate, {"discount": discount}, idempotency_key=key
                ),
                "The price now matches the bill",
            )
