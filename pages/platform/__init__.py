"""Console pages in the Platform section of the menu."""
