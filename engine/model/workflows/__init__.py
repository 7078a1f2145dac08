"""Workflow definitions, step outputs and checkpoints."""
