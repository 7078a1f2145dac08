"""A sample workflow file from `.github/workflows`."""

from __future__ import annotations

SAMPLE = "github-actions.yml"
OUTCOMES = {"github-actions.yml": "equal", "github-actions.yml (2)": "equal"}
OPTIONS = {"connection": "github", "name": SAMPLE}
CONNECTIONS = (
    {"name": "github", "url": "https://api.github.com/repos/acme/shop", "password": "token"},
)


def many(count: int) -> str:
    """Return a workflow with `count` schedules."""
    lines = (f"    - cron: '{number % 60} 5 * * *'\n" for number in range(count))
    return f"on:\n  workflow_dispatch:\n  schedule:\n{''.join(lines)}jobs: {{}}\n"
