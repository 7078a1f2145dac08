def by_hour(orders, day):
    """Revenue of the paid orders, by hour."""
    paid = orders[orders.status == "paid"]
    print(f"{len(paid)} paid orders on {day}")
    revenue = paid.groupby("hour")["amount"].sum()
    return revenue.round(2).reset_index()
