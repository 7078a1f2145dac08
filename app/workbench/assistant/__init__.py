"""The assistant, which turns plain English into drafts for a user to review and save."""
