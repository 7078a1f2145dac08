"""Fetches and caches secrets from external secret managers."""
