"""Plugins: users' WebAssembly modules, called when a job is saved, sent or evaluated."""
