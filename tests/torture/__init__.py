"""Fault injection on real nodes, with a checker for their records and their target's."""
