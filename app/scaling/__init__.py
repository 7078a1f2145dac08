"""Autoscaling: forecasts how many workers jobs need, and applies that number."""
