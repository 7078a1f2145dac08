"""The node's settings, and how they are loaded and validated."""
