"""Sections of the console's Webhooks page."""
