"""The write service, through which every change passes. `Gate` has one class per subject."""
