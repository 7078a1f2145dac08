"""Deletes old history, or moves it to cold storage."""
