"""Built-in anomaly detectors. Each module defines one and registers it by name."""
