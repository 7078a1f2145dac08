"""Runs and attempts, and the backfills and redrives that create runs."""
