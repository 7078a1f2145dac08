"""Sends HTTP requests to targets and interprets their responses."""
