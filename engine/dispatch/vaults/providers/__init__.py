"""One client for each supported secret manager."""
