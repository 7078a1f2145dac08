"""Predicts the timing of workflow runs from the typical durations of their steps."""
