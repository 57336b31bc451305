"""The life of certificates after a CA has issued them: renewal, rotation, and the identities of pods."""
