"""Console pages in the Operate section of the menu."""
