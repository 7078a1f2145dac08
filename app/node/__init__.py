"""The node process, which assembles the engine, the API and the features."""
