"""Sample output of `crontab -l`."""

from __future__ import annotations

SAMPLE = "crontab.txt"
OUTCOMES = {
    "*/5 * * * * /srv/poll.sh": "equal",
    "30 2 * * * pg_dump shop > /srv/shop.sql": "equal",
    "@reboot /srv/start.sh": "equal",
    "0 6 * * 1 curl -fsS https://example.org/report": "equal",
}
OPTIONS = {"host": "db1"}


def many(count: int) -> str:
    """Return a crontab of `count` lines."""
    return "".join(f"{number % 60} 3 * * * /srv/job-{number}.sh\n" for number in range(count))
