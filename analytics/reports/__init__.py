"""Reports on run history. Each is queried once into a document that renderers format."""
