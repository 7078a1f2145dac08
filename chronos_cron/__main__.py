"""Runs the `chronos` command as `python -m chronos_cron`."""

from chronos_cron import chronos

if __name__ == "__main__":
    chronos()
