import pandas as pd


def by_hour(orders, day):
    """Revenue of the paid orders, by hour."""
    paid = orders[orders.status == "paid"]
    print(f"{len(paid)} paid orders on {day}")
    totals = {}
    for order in paid.itertuples():
        totals[order.hour] = totals.get(order.hour, 0) + order.amount
    revenue = pd.Series(totals, name="amount").rename_axis("hour")
    return revenue.round(2).reset_index()
