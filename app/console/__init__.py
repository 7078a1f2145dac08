"""The console's shared code: login, navigation, drafts and widgets."""
