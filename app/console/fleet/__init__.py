"""Sections of the console's Fleet page."""
