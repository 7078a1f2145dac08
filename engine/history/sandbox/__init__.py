"""Validates users' SQL queries and runs them in separate worker processes."""
