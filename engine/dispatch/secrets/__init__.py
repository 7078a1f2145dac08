"""Substitutes secrets into requests, and redacts them from results."""
