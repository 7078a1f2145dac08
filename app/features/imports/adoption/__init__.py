"""Runs a machine's crontabs in place of cron, and watches what happens to both afterwards."""
