"""Secrets that the cluster fills with a token of a service account."""

TYPE = "kubernetes.io/service-account-token"
ACCOUNT_NAME = "kubernetes.io/service-account.name"
ACCOUNT_UID = "kubernetes.io/service-account.uid"
MANAGER = "serviceaccount-token-controller"
# The longest lifetime that can be requested: 136 years.
LIFETIME_S = 2**32
