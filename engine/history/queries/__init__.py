"""The built-in queries on the history."""
