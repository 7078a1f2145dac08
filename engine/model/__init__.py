"""The domain model of Chronos: immutable values, one aggregate per module, without I/O."""
