"""The held-out half of the breakages. Do not read or evaluate it while you tune the ranking."""

from tests.features.changes.breakages import (
    CHAIN,
    FOOTER,
    JOB,
    NEW_WORKER,
    PIPELINE,
    README,
    TINT_UPGRADE,
    TINTS,
    USES_TINT,
    Breakage,
    Edit,
    Release,
    cleaning,
    comment,
    description,
    edited,
    extra_column,
)


def add_currency(feed):
    for row in feed["orders.csv"][1:]:
        row[4] = f"{row[4]} EUR"


def rename_region(feed):
    feed["orders.csv"][0][2] = "territory"


HELD_OUT = [
    Breakage(
        "renamed-function",
        "code",
        "tables.py",
        error="has no attribute 'write'",
        project=JOB,
        edits=(Edit("tables.py", "def write(", "def write_csv("), README),
        replaces_worker=True,
    ),
    Breakage(
        "helper-returns-text",
        "code",
        "pricing.py",
        error="unsupported operand",
        project=PIPELINE,
        edits=(
            Edit("pricing.py", "round(gross / 1.19, 2)", 'f"{gross / 1.19:.2f}"'),
            comment("flow.py"),
            README,
        ),
    ),
    Breakage(
        "upgrade-changes-return-type",
        "packages",
        "daytools",
        error="compare",
        project=edited(
            PIPELINE,
            USES_TINT,
            Edit("requirements.txt", "", "daytools==2.3.1\n"),
            cleaning(
                "from datetime import date\n\nimport daytools",
                'days = [daytools.parse(order["ordered_on"]) for order in orders]',
                "assert min(days) > date(2020, 1, 1)",
            ),
        ),
        releases=(
            *TINTS,
            Release("daytools", "2.3.1", "import datetime\nparse = datetime.date.fromisoformat"),
        ),
        new_releases=(
            Release(
                "daytools", "2.4.0", "import datetime\nparse = datetime.datetime.fromisoformat"
            ),
        ),
        edits=(Edit("requirements.txt", "2.3.1", "2.4.0"), TINT_UPGRADE, description("flow.py")),
    ),
    Breakage(
        "indirect-dependency-upgraded",
        "packages",
        "cellparse",
        error="unexpected keyword argument",
        project=edited(
            JOB,
            Edit("requirements.txt", "", "sheetkit==3.1.0\n"),
            cleaning(
                "import cellparse",
                "orders = [cellparse.parse(order, strict=False) for order in orders]",
            ),
        ),
        releases=(
            Release("sheetkit", "3.1.0", requires="cellparse<0.9"),
            Release("cellparse", "0.8.1", "def parse(row, strict=True):\n    return row"),
        ),
        new_releases=(
            Release("sheetkit", "3.2.0", requires="cellparse>=0.9"),
            Release("cellparse", "0.9.0", "def parse(row):\n    return row"),
        ),
        edits=(Edit("requirements.txt", "3.1.0", "3.2.0"), README),
    ),
    Breakage(
        "numbers-become-text",
        "data",
        "amount",
        error="could not convert string to float",
        project=PIPELINE,
        feed_edits=(add_currency, extra_column),
        edits=(FOOTER,),
    ),
    Breakage(
        "renamed-column",
        "data",
        "region",
        error="KeyError: 'region'",
        project=CHAIN,
        feed_edits=(rename_region,),
        edits=(comment("report.py"), README),
    ),
    Breakage(
        "date-input-in-another-format",
        "inputs",
        "business_day",
        error="FileNotFoundError",
        project=edited(
            JOB,
            Edit("jobs.yaml", '"0 0 * * *"\ncovers: previous-day', '"@manually"'),
            Edit("jobs.yaml", "$CHRONOS_DATE", "$DAY"),
            Edit(
                "jobs.yaml",
                "",
                '  env: {DAY: "${{ inputs.business_day }}"}\n'
                "inputs: [{name: business_day, type: string}]\n",
            ),
            Edit("report.py", "CHRONOS_DATE", "DAY"),
        ),
        daily_inputs=lambda day: {"business_day": day},
        inputs={"business_day": "03.01.2027"},
        edits=(FOOTER,),
    ),
    Breakage(
        "threshold-in-cents",
        "inputs",
        "minimum",
        error="ValueError: max()",
        project=edited(
            PIPELINE,
            Edit("flow.py", "    labels=", '    inputs={"minimum": 5},\n    labels='),
            Edit("flow.py", "(upstream, files)", "(upstream, files, minimum)"),
            Edit(
                "flow.py", "in orders:", 'in [o for o in orders if float(o["amount"]) >= minimum]:'
            ),
        ),
        inputs={"minimum": 500},
        edits=(comment("flow.py"),),
        feed_edits=(extra_column,),
    ),
    Breakage(
        "worker-lacks-program",
        "machine",
        NEW_WORKER,
        error="csvpack: command not found",
        project=edited(
            JOB,
            Edit(
                "jobs.yaml",
                '$CHRONOS_DATE"',
                '$CHRONOS_DATE" && PATH="<root>/machine/bin:$PATH" csvpack',
            ),
        ),
        machine_files={
            "bin/csvpack": '#!/bin/sh\necho "packed $(wc -c < "$CHRONOS_FILES/totals.csv") bytes"'
        },
        replaces_worker=True,
        edits=(comment("report.py"), README),
    ),
    Breakage(
        "worker-lacks-library",
        "machine",
        NEW_WORKER,
        error="No module named 'erpclient'",
        project=edited(
            JOB,
            cleaning(
                'import sys\n\nsys.path.append("<root>/machine/opt/erp")\nimport erpclient',
                "erpclient.connect()",
            ),
        ),
        machine_files={"opt/erp/erpclient.py": 'def connect():\n    print("connected")'},
        replaces_worker=True,
        edits=(FOOTER, description("jobs.yaml")),
    ),
]
