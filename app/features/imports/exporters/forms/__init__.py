"""The formats in which jobs can be exported, one per module."""
