"""Temporary credentials from AWS, Google Cloud and Azure, obtained with their own libraries."""
