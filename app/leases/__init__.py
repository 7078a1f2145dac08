"""Attempts that run outside the nodes: on workers, or on targets that report back later."""
