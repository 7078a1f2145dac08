"""Compares this checkout with the previous release and with baselines. See `__main__.py`."""
