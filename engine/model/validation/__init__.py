"""Helpers that read and validate the fields of user-supplied documents."""
