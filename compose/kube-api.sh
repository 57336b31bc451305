#!/bin/sh
# Runs the addon kube-api in the container of an apiserver, as long as `steer addons` has it enabled. It shares the
# apiserver's address, which a container of its own would lose with each restart of the apiserver.
FILES=/etc/steersman/kube-api

while sleep 1; do
    [ -e $FILES.enabled ] || continue
    python -m addons.kube_api --config=$FILES.config --apiserver="$(hostname):6443" \
        --tls-cert-file=$FILES.pem --tls-private-key-file=$FILES.pem &
    while [ -e $FILES.enabled ] && kill -0 $! 2>/dev/null; do sleep 1; done
    kill $! 2>/dev/null
    wait
done
