"""The torture run with workflows, limits, alerts and a worker in use together."""
