"""Setups that gave a correct result on a release. `tests/kit/setups.py` describes the format."""
