"""Importers, with one module for each source system."""
