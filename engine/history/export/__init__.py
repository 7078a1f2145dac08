"""Exports the history to files, and reads the exported files."""
