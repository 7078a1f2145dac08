"""Regenerates the console screenshots in the manual."""
