"""Authenticates requests to targets with tokens, signatures and client certificates."""
