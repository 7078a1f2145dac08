"""The two pipelines of the benchmark `pipelines`, as each tool's users would write them."""

from __future__ import annotations

from typing import Final

STEP_COUNTS: Final = {"chain": 10, "sales": 3}
PACKAGES: Final = ["pandas==3.1.*", "pyarrow==26.*", "matplotlib==3.*"]

WORK: Final = '''
"""The work of the steps, which is the same for all tools. Each step records its own times."""
import time
from contextlib import contextmanager
from pathlib import Path

FOLDER = Path({folder!r})

@contextmanager
def timed():
    start = time.monotonic()
    yield
    with open(FOLDER / "times", "a") as times:
        times.write(f"{{start}} {{time.monotonic()}}\\n")

@timed()
def add_one(number):
    return number + 1

@timed()
def orders():
    import pandas
    return pandas.read_csv(FOLDER / "orders.csv")

@timed()
def hourly(orders):
    return orders.groupby("hour")["amount"].sum().reset_index()

@timed()
def chart(hourly):
    hourly.plot.bar(x="hour", y="amount").figure.savefig(FOLDER / "chart.png")
    return FOLDER / "chart.png"
'''

_CHRONOS_HEADER: Final = f"""
# /// script
# dependencies = {PACKAGES}
# ///
from chronos_client import Pipeline

chain = Pipeline("chain")
sales = Pipeline("sales")
"""
_PEER_PIPELINES: Final = """
{pipeline}
def chain():
    s9(s8(s7(s6(s5(s4(s3(s2(s1(s0())))))))))

{pipeline}
def sales():
    chart(hourly(orders()))
"""


def _steps(chain_decorator: str, sales_decorator: str, chart_type: str = "str") -> str:
    """Return the source of all steps. A parameter has the name of the step before."""
    chain = [("s0()", "work.add_one(0)")]
    chain += [(f"s{n + 1}(s{n})", f"work.add_one(s{n})") for n in range(STEP_COUNTS["chain"] - 1)]
    sales = [
        ("orders()", "work.orders()"),
        ("hourly(orders)", "work.hourly(orders)"),
        ("chart(hourly)", f"{chart_type}(work.chart(hourly))"),
    ]
    return "import work\n" + "".join(
        f"\n{decorator}\ndef {signature}:\n    return {value}\n"
        for decorator, steps in ((chain_decorator, chain), (sales_decorator, sales))
        for signature, value in steps
    )


# Chronos stores the file that a `Path` names. The peers only pass on its name.
CHRONOS: Final = _CHRONOS_HEADER + _steps("@chain.step", "@sales.step", "work.Path")
DAGSTER: Final = (
    "from dagster import Definitions, job, op\n"
    + _steps("@op", "@op")
    + _PEER_PIPELINES.format(pipeline="@job")
    + "\ndefs = Definitions(jobs=[chain, sales])\n"
)
PREFECT: Final = (
    "from prefect import flow, serve, task\n"
    + _steps("@task", "@task")
    + _PEER_PIPELINES.format(pipeline="@flow")
    + '\nif __name__ == "__main__":\n'
    + '    serve(chain.to_deployment("chain"), sales.to_deployment("sales"))\n'
)
AIRFLOW: Final = (
    "from airflow.sdk import dag, task\n"
    + _steps("@task", "@task")
    + _PEER_PIPELINES.format(pipeline="@dag(is_paused_upon_creation=False)")
    + "\nchain()\nsales()\n"
)
