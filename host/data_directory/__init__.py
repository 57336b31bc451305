"""The data of this machine in a directory of the user's choice: `--data-dir`.

`DIRECTORY/steersman-machine` is bind-mounted at `host.settings.HOME`. A link would not do: the node agent resolves its
paths, stores them, and passes them to CSI drivers, whose DaemonSets mount the same path on every node.

    location.py   where the data is, and its mount
    move.py       `steer restart --data-dir`
"""
