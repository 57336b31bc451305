"""Rules of the kinds that own or scale pods."""
