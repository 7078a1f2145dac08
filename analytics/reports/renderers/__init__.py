"""Report renderers, one module per output format. `render` selects among them."""
