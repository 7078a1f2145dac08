"""Compliance: evaluates the controls of frameworks against the current state of the cluster."""
