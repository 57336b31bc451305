"""The dashboard for many users, who log in with tokens. Its pages are in `steer.dashboard`."""
