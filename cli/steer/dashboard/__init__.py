"""The web dashboard: `steer dashboard` serves its pages to a browser, with the rights of the user.

server.py         HTTP: the files in static/, and a WebSocket for each open page
responses.py      HTTP responses
calls.py          the calls of a page over its WebSocket
methods.py        the methods of steersman.dashboard.v1.Dashboard, which `steer/dashboard/data/` implements

The pages are plain ES modules, so nothing has to be built. `addons/dashboard/` serves them to many users.
"""
