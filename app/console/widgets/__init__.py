"""Reusable widgets for console pages."""
