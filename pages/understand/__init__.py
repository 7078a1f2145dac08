"""Console pages in the Understand section of the menu."""
