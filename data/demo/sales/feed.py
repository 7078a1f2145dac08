import numpy as np
import pandas as pd

V2_SINCE = "2026-12-31"


def download(day):
    random = np.random.default_rng(day.toordinal())
    count = random.poisson(1250 if day.weekday() < 5 else 880)
    hours = random.laplace(random.choice([12, 20], count), 2.5) % 24
    orders = pd.DataFrame({"id": range(count), "hour": np.sort(hours).astype(int)})
    orders["status"] = random.choice(["paid", "cancelled"], count, p=[0.95, 0.05])
    orders["amount"] = random.lognormal(3.6, 0.6, count).round(2)
    print(f"downloaded {count} synthetic orders")
    if str(day) >= V2_SINCE:
        print("feed format is now v2")
        return orders.rename(columns={"amount": "total"})
    return orders
