"""Helm charts and their releases.

The program `helm` renders a chart and only reads the cluster; everything else happens here. A release is one Secret
per revision, which holds the manifest, and the objects belong to the release whose name is in their annotations.

helm.py                 runs the program
lookup_server.py        shows it the cluster, for lookup
chart_change.py         makes the next revision of a release from a chart
release.py              a revision of a release, as a value and as a Secret
release_history.py      the Secrets of a release
release_lock.py         the Lease of a release that is being changed
release_objects.py      the objects in a manifest: order, owner, hooks
hooks.py                hooks and their order; hook_runner.py runs them
readiness.py            waits for workloads
release_installer.py    installs a revision
release_diff.py         shows what that would change
release_uninstaller.py  deletes the objects of a release
"""
