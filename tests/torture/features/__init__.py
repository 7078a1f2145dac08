"""A torture test that uses workflows, limits, alerts and a worker together."""
