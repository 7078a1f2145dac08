"""Ordinary breakages of a small data team's work: the shared projects, and the tuning half.

The 20 cases were written without knowledge of the ranking, four for each aspect. One
`random.Random(2027)` then shuffled the sorted names of each aspect. The first two are here, and the
others are in `held_out_breakages.py`. Do not adapt a case to a result.

In a project's files, the runner replaces `<name>` with the job's name, `<root>` with the folder
that has the `feed` and the `machine`'s own files, and `<labels>` with those of the workers.
"""

import random
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import NamedTuple

OLD_WORKER, NEW_WORKER = "etl-1", "etl-2"


class Edit(NamedTuple):
    """Replaces a text in a file. Without an old text, it appends to the file or creates it."""

    file: str
    old: str
    new: str


class Release(NamedTuple):
    """A version of a package with one module, which has the package's name by default."""

    name: str
    version: str
    source: str = ""
    requires: str = ""
    module: str = ""


@dataclass(frozen=True)
class Breakage:
    """A project that works for some days, and what happens to it before the last day."""

    name: str
    aspect: str
    word: str
    """What the text of the first change must contain."""
    error: str
    """What the failed run must print, which shows that it failed as planned."""
    project: dict[str, str]
    releases: tuple[Release, ...] = ()
    daily_inputs: Callable[[str], dict] | None = None
    """The inputs for a date, if another system starts the job instead of its schedule."""
    machine_files: dict[str, str] = field(default_factory=dict)
    """The files that only the old worker has."""

    edits: tuple[Edit, ...] = ()
    new_releases: tuple[Release, ...] = ()
    feed_edits: tuple[Callable[[dict], None], ...] = ()
    inputs: dict | None = None
    """The inputs with which the last run is started by hand."""
    replaces_worker: bool = False


def edited(files, *edits):
    files = dict(files)
    for file, old, new in edits:
        text = files.get(file, "")
        assert not old or text.count(old) == 1, (file, old)
        files[file] = text.replace(old, new) if old else text + new
    return files


def feed_of(seed, day):
    """Return the tables that the shop exports for a day. The first row of each is its header."""
    rng = random.Random(seed)
    orders = [["order_id", "ordered_on", "region", "quantity", "amount", "coupon"]]
    first = rng.randrange(10_000, 90_000)
    for number in range(first, first + rng.randint(170, 260)):
        region = rng.choice(["north", "south", "west"])
        coupon = "WINTER" if rng.random() < 0.1 else ""
        orders.append(
            [number, day, region, rng.randint(1, 5), rng.randint(300, 9000) / 100, coupon]
        )
    refunds = [[row[0], row[4]] for row in rng.sample(orders[1:], rng.randint(6, 14))]
    return {"orders.csv": orders, "refunds.csv": [["order_id", "refunded"], *refunds]}


MODULES = {
    "README.md": "# Sales\n\nThe daily revenue by region.\n",
    "tables.py": """\
import csv
import logging
import time

logging.basicConfig(level="INFO", format="%(asctime)s %(levelname)s %(message)s")
log = logging.info


def read(path):
    start = time.perf_counter()
    with open(path, newline="") as file:
        rows = list(csv.DictReader(file))
    log(f"read {len(rows)} rows of {path.name} in {(time.perf_counter() - start) * 1000:.2f} ms")
    return rows


def write(path, rows):
    with open(path, "w", newline="") as file:
        writer = csv.DictWriter(file, list(rows[0]))
        writer.writeheader()
        writer.writerows(rows)
""",
    "pricing.py": """\
def net(order):
    gross = int(order["quantity"]) * float(order["amount"])
    return round(gross / 1.19, 2)


def invoice_footer():
    return "Payable within 14 days."
""",
    "cleaning.py": """\
def clean(orders):
    return [order for order in orders if order["order_id"]]
""",
}
REPORT = """\
import os
import sys
from datetime import date
from pathlib import Path

import cleaning
import pricing
import tables

source, day = Path(sys.argv[1]), os.environ["CHRONOS_DATE"]
tables.log(f"reporting on {day}")
orders = cleaning.clean(tables.read(source / "orders.csv"))
refunds = tables.read(source / "refunds.csv")
totals = {}
for number, order in enumerate(orders, 1):
    key = date.fromisoformat(order["ordered_on"]), order["region"]
    totals[key] = totals.get(key, 0) + pricing.net(order)
    if number % 50 == 0:
        tables.log(f"priced {number} of {len(orders)}")
revenue = sum(totals.values())
tables.log(f"average order {revenue / len(orders):.2f}, {len(refunds)} refunds")
rows = [{"day": on, "area": area, "net": round(net, 2)} for (on, area), net in totals.items()]
tables.write(Path(os.environ["CHRONOS_FILES"], "totals.csv"), rows)
with open(os.environ["CHRONOS_OUTPUT"], "a") as output:
    print(f"revenue={revenue:.2f}", file=output)
"""
JOB = MODULES | {
    "report.py": REPORT,
    "jobs.yaml": """\
name: <name>
description: Revenue by region
schedule: "0 0 * * *"
covers: previous-day
code: .
command:
  run: python report.py "<root>/feed/$CHRONOS_DATE"
  labels: <labels>
""",
}
CHAIN = MODULES | {
    "report.py": REPORT,
    "extract.py": """\
import os
import shutil
from pathlib import Path

import tables

target = Path(os.environ["CHRONOS_FILES"])
for path in sorted(Path("<root>/feed", os.environ["CHRONOS_DATE"]).glob("*.csv")):
    tables.read(path)
    shutil.copy(path, target)
""",
    "jobs.yaml": """\
name: <name>-extract
schedule: "0 0 * * *"
covers: previous-day
code: .
command: {run: python extract.py, labels: <labels>}
---
name: <name>
description: Revenue by region
dependencies: [<name>-extract]
code: .
command:
  run: python report.py "$CHRONOS_UPSTREAM/<name>-extract"
  labels: <labels>
""",
}
PIPELINE = MODULES | {
    "flow.py": """\
import shutil
from pathlib import Path

from chronos_client import Pipeline

import cleaning
import pricing
import tables

flow = Pipeline(
    "<name>",
    description="Revenue by region",
    schedule="0 0 * * *",
    covers="previous-day",
    labels=<labels>,
    renamed_from=None,
)


@flow.step
def fetch(day, files):
    tables.log(f"fetching {day}")
    for path in sorted(Path("<root>/feed", str(day)).glob("*.csv")):
        tables.read(path)
        shutil.copy(path, files)


@flow.step(after=[fetch])
def summarize(upstream, files):
    orders = cleaning.clean(tables.read(upstream / "fetch/orders.csv"))
    refunds = tables.read(upstream / "fetch/refunds.csv")
    totals = {}
    for order in orders:
        totals[order["region"]] = totals.get(order["region"], 0) + pricing.net(order)
    tables.log(f"best area {max(totals.values()):.2f}, {len(refunds)} refunds")
    tables.write(files / "totals.csv", [{"area": k, "net": round(v, 2)} for k, v in totals.items()])
    return {"revenue": round(sum(totals.values()), 2)}
""",
}

# Harmless changes
README = Edit("README.md", "", "\nAsk in the data channel if a day is missing.\n")
FOOTER = Edit("pricing.py", "within 14 days", "within 30 days")
TINTS = Release("termtint", "1.2.0"), Release("termtint", "2.0.0")
USES_TINT = Edit("requirements.txt", "", "termtint==1.2.0\n")
TINT_UPGRADE = Edit("requirements.txt", "termtint==1.2.0", "termtint==2.0.0")


def comment(file):
    return Edit(file, "import cleaning\n", "# Our own modules\nimport cleaning\n")


def description(file):
    return Edit(file, "Revenue by region", "Net revenue by region, for the finance team")


def log_line(file):
    indent = "    " if file == "flow.py" else ""
    return Edit(file, "totals = {}\n", f'totals = {{}}\n{indent}tables.log("adding up")\n')


def extra_column(feed):
    header, *rows = feed["orders.csv"]
    feed["orders.csv"] = [[*header, "channel"], *([*row, "web"] for row in rows)]


def cleaning(imports, *lines):
    """Return the edit that adds imports and first lines to the function `clean`."""
    body = "".join(f"    {line}\n" for line in lines)
    return Edit("cleaning.py", "def clean(orders):\n", f"{imports}\n\n\ndef clean(orders):\n{body}")


def leave_out_refunds(feed):
    del feed["refunds.csv"]


def keep_only_header(feed):
    del feed["orders.csv"][1:]


TUNING = [
    Breakage(
        "typo-in-sql",
        "code",
        "valid.sql",
        error="no such column",
        project=edited(
            JOB,
            Edit("valid.sql", "", "SELECT id FROM orders\nWHERE quantity > 0\n"),
            cleaning(
                "import sqlite3",
                'db = sqlite3.connect(":memory:")',
                'db.execute("CREATE TABLE orders (id, quantity INT)")',
                'db.executemany("INSERT INTO orders VALUES (:order_id, :quantity)", orders)',
                'valid = {id for (id,) in db.execute(open("valid.sql").read())}',
                'orders = [order for order in orders if order["order_id"] in valid]',
            ),
        ),
        edits=(Edit("valid.sql", "", "  AND quantiy < 100\n"), FOOTER, description("jobs.yaml")),
    ),
    Breakage(
        "upstream-date-format",
        "code",
        "extract.py",
        error="Invalid isoformat",
        project=CHAIN,
        edits=(
            Edit(
                "extract.py",
                "",
                'rows = tables.read(target / "orders.csv")\n'
                "for row in rows:\n"
                '    row["ordered_on"] = ".".join(reversed(row["ordered_on"].split("-")))\n'
                'tables.write(target / "orders.csv", rows)\n',
            ),
            log_line("report.py"),
        ),
    ),
    Breakage(
        "upgrade-removes-function",
        "packages",
        "fxrates",
        error="has no attribute 'rate'",
        project=edited(
            JOB,
            USES_TINT,
            Edit("requirements.txt", "", "fxrates==1.4.2\n"),
            cleaning("import fxrates", 'print("USD at", fxrates.rate("USD"))'),
        ),
        releases=(*TINTS, Release("fxrates", "1.4.2", "def rate(currency):\n    return 1.08")),
        new_releases=(Release("fxrates", "2.0.0", "def get_rate(currency):\n    return 1.08"),),
        edits=(Edit("requirements.txt", "1.4.2", "2.0.0"), TINT_UPGRADE, comment("report.py")),
    ),
    Breakage(
        "needed-package-removed",
        "packages",
        "python-slugs",
        error="No module named 'slugs'",
        project=edited(
            CHAIN,
            USES_TINT,
            Edit("requirements.txt", "", "python-slugs==4.0.1\n"),
            cleaning("import slugs", 'print("cleaning", slugs.slug("Daily Orders"))'),
        ),
        releases=(*TINTS, Release("python-slugs", "4.0.1", "slug = str.lower", module="slugs")),
        edits=(Edit("requirements.txt", "python-slugs==4.0.1\n", ""), FOOTER),
        feed_edits=(extra_column,),
    ),
    Breakage(
        "file-not-delivered",
        "data",
        "refunds",
        error="FileNotFoundError",
        project=edited(PIPELINE, USES_TINT),
        releases=TINTS,
        feed_edits=(leave_out_refunds,),
        edits=(TINT_UPGRADE, log_line("flow.py")),
    ),
    Breakage(
        "empty-export",
        "data",
        "orders",
        error="ZeroDivisionError",
        project=CHAIN,
        feed_edits=(keep_only_header,),
        edits=(description("jobs.yaml"),),
        replaces_worker=True,
    ),
    Breakage(
        "new-default-input",
        "inputs",
        "currency",
        error="KeyError: 'CHF'",
        project=edited(
            CHAIN,
            Edit(
                "jobs.yaml",
                "",
                '  env: {CURRENCY: "${{ inputs.currency }}"}\ninputs: {currency: EUR}\n',
            ),
            cleaning("import os", 'print("rate", {"EUR": 1, "USD": 1.08}[os.environ["CURRENCY"]])'),
        ),
        edits=(Edit("jobs.yaml", "currency: EUR", "currency: CHF"), log_line("report.py")),
    ),
    Breakage(
        "misspelled-input",
        "inputs",
        "market",
        error="ZeroDivisionError",
        project=edited(
            JOB,
            Edit(
                "jobs.yaml",
                "",
                '  env: {MARKET: "${{ inputs.market }}", NOTE: "${{ inputs.note }}"}\n'
                "inputs: {market: north, note: nightly}\n",
            ),
            cleaning(
                "import os",
                'print("note:", os.environ["NOTE"])',
                'orders = [order for order in orders if order["region"] == os.environ["MARKET"]]',
            ),
        ),
        inputs={"market": "North", "note": "for the board meeting"},
        edits=(README,),
    ),
    Breakage(
        "worker-lacks-configuration",
        "machine",
        NEW_WORKER,
        error="Data source name not found",
        project=edited(
            CHAIN,
            cleaning(
                "import configparser",
                "sources = configparser.ConfigParser()",
                'sources.read("<root>/machine/etc/odbc.ini")',
                'if "warehouse" not in sources:',
                '    raise ConnectionError("[IM002] Data source name not found")',
            ),
        ),
        machine_files={"etc/odbc.ini": "[warehouse]\nDriver = PostgreSQL\n"},
        replaces_worker=True,
        feed_edits=(extra_column,),
    ),
    Breakage(
        "worker-lacks-mount",
        "machine",
        NEW_WORKER,
        error="FileNotFoundError",
        project=edited(
            PIPELINE,
            cleaning(
                "from pathlib import Path",
                'blocked = Path("<root>/machine/mnt/finance/blocked.txt").read_text().split()',
                'orders = [order for order in orders if order["order_id"] not in blocked]',
            ),
        ),
        machine_files={"mnt/finance/blocked.txt": "10001\n10002\n"},
        replaces_worker=True,
        edits=(log_line("flow.py"),),
    ),
]
