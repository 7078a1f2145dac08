"""Cluster-wide API rate limits, which apply whichever node a caller connects to."""
