"""Job definitions: their fields, validation and document format."""
