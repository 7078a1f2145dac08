"""Multi-region support: how this cluster shares jobs with other clusters."""
