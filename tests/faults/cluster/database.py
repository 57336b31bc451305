"""A PostgreSQL in a StatefulSet.

The pod uses the programs of Debian's package postgresql, which `./dev setup` installs.
"""

from __future__ import annotations

from pathlib import Path

from tests.e2e.cluster import World
from tests.support.eventually import eventually_sync

PROGRAMS = next(iter(sorted(Path("/usr/lib/postgresql").glob("*/bin"))), Path("/usr/lib/postgresql/none/bin"))
START = f"""\
[ -s /data/pg/PG_VERSION ] || {{ rm -rf /data/pg.new && {PROGRAMS}/initdb -D /data/pg.new -U app -A trust &&
  echo 'host all all all trust' >>/data/pg.new/pg_hba.conf && sync && mv /data/pg.new /data/pg; }}
exec {PROGRAMS}/postgres -D /data/pg -k /tmp -c listen_addresses='*'"""
FOLDERS = [name for name in ("bin", "etc", "lib", "lib64", "usr") if Path(f"/{name}").is_dir()]
DATABASE = f"""
apiVersion: v1
kind: Service
metadata: {{name: db}}
spec: {{selector: {{app: db}}, ports: [{{port: 5432}}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{name: db}}
spec:
  serviceName: db
  selector: {{matchLabels: {{app: db}}}}
  template:
    metadata: {{labels: {{app: db}}}}
    spec:
      terminationGracePeriodSeconds: 5
      # PostgreSQL refuses a folder whose mode the agent has changed.
      securityContext: {{runAsUser: 65534, runAsGroup: 65534, fsGroup: 65534, fsGroupChangePolicy: OnRootMismatch}}
      containers:
      - name: main
        image: steersman.local/busybox:1
        command: [sh, -c, {START!r}]
        env: [{{name: LC_ALL, value: C}}]
        readinessProbe: {{tcpSocket: {{port: 5432}}, periodSeconds: 1}}
        volumeMounts:
        - {{name: data, mountPath: /data}}
        {"".join(f"- {{name: {name}, mountPath: /{name}, readOnly: true}}{chr(10)}        " for name in FOLDERS)}
      volumes:
      {"".join(f"- {{name: {name}, hostPath: {{path: /{name}}}}}{chr(10)}      " for name in FOLDERS)}
  volumeClaimTemplates:
  - metadata: {{name: data}}
    spec: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: 500Mi}}}}}}
"""


def node_of_database(cluster: World) -> str:
    """Return the name of the node on which the database runs; empty if it is not scheduled."""
    return str(cluster.json("pod", "db-0")["spec"].get("nodeName", ""))


def start_database(cluster: World) -> None:
    """Start the database with its volume, and wait until it answers."""
    assert (PROGRAMS / "postgres").exists(), "the package postgresql is missing; ./dev setup installs it"
    eventually_sync(lambda: cluster.items("storageclasses"), 60)
    cluster.steer("apply", "-f", "-", stdin=DATABASE)
    cluster.steer("rollout", "status", "statefulset/db", "--timeout", "600s")
