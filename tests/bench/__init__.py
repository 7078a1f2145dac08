"""Benchmarks of Chronos on this machine. Run them with `make bench`."""
