"""Job templates: their definition, document format and rendering."""
