"""Built-in report kinds. Each module defines one and registers it by name."""
