"""Console pages in the Build section of the menu."""
