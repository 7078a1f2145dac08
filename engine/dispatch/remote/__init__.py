"""Tracks work that a server runs on its own: Kubernetes Jobs, containers and cloud jobs."""
