"""The Secrets in which `steer install` stores the revisions of a release."""

NAME_LABEL = "steersman.io/release"


def secret_prefix(release: str) -> str:
    """Return the name of a release's Secrets, without the number of the revision."""
    return f"release.{release}.v"
