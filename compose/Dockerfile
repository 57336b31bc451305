# One image for each service; see README.md. BASE is any Debian 12.
ARG BASE=debian:12-slim

FROM ${BASE} AS steersman
RUN apt-get update \
    && apt-get install --yes --no-install-recommends python3-venv \
    && rm -rf /var/lib/apt/lists/*
COPY packaging/server/requirements.lock /tmp/
RUN python3 -m venv /opt/venv \
    && /opt/venv/bin/pip install --no-cache-dir --no-deps --require-hashes -r /tmp/requirements.lock
ENV PATH=/opt/venv/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    PYTHONPATH=/opt/steersman:/opt/steersman/sdk:/opt/steersman/cli
WORKDIR /opt/steersman
COPY . .
ARG STEERSMAN_VERSION
RUN python tools/generate.py && python -m compileall -q -j 0 . \
    && useradd --uid 10001 --no-create-home steersman \
    && install -d -o steersman -g steersman -m 0700 /etc/steersman /var/lib/steersman
USER steersman
ENTRYPOINT ["python", "-m"]

FROM steersman AS store
CMD ["store"]

FROM steersman AS apiserver
CMD ["apiserver"]

FROM steersman AS scheduler
CMD ["scheduler"]

FROM steersman AS controllers
CMD ["controllers"]

FROM steersman AS cloud-controllers
CMD ["controllers.cloud"]

FROM steersman AS steer
ENV STEERCONFIG=/etc/steersman/admin.config
ENTRYPOINT ["python", "-m", "lab.compose.command"]

# A node runs containers, so it needs root rights, and programs that the other services do not.
FROM steersman AS node
USER root
RUN apt-get update \
    && apt-get install --yes --no-install-recommends busybox-static catatonit conntrack containerd \
        containernetworking-plugins e2fsprogs hostname ipset iproute2 iptables nftables runc xfsprogs \
    && rm -rf /var/lib/apt/lists/*
CMD ["lab.compose.node"]

# Last, because a builder without BuildKit makes all stages before its target.
FROM steersman AS etcd
USER root
RUN apt-get update \
    && apt-get install --yes --no-install-recommends etcd-server \
    && rm -rf /var/lib/apt/lists/*
USER steersman
