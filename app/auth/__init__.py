"""Authentication: identifies callers by their credentials and determines their access."""
