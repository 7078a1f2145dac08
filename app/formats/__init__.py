"""Reads and writes file formats such as YAML, JSON and CSV."""
