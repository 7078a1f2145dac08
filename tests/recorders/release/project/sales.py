"""A recorded pipeline, whose steps store a table, a value, a metric and a document."""

from chronos_client import Pipeline

sales = Pipeline("sales", schedule="0 2 * * *", covers="previous-day")


@sales.step
def orders(files):
    (files / "orders.csv").write_text("shop,amount\nnorth,10\nsouth,32\n")
    return [10, 32]


@sales.step
def total(orders, files):
    (files / "summary.md").write_text(f"The total is {sum(orders)}.\n")
    return sum(orders)
