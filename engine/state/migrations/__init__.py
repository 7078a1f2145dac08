"""What earlier releases stored in the log and in snapshots, and its conversion to today's state.

The first entry of a log format level converts the state once, on every node at the same index.
Until then, the old records are maintained by their old rules, because a stored log must replay
exactly. The rules in this package are frozen.
"""
