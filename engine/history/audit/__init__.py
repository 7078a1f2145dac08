"""The audit log: its rows, queries, hash tree, export and erasure."""
