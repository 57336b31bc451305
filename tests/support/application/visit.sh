#!/bin/sh
# Checks the application from the visitor of each node. Runs on a control plane, and waits until the pods are ready.
#
#   visit.sh write|read VALUE NODE...
set -eu
action=$1 value=$2
shift 2
nodes=$*

# In a visitor: the web server of every node shows the value, and the database is silent. The first proves that it is up.
visit='
action=$1 value=$2
shift 2
[ "$action" = read ] && query= || query=?$value
for node in "$@"; do
    for attempt in $(seq 30); do
        said=$(timeout 30 wget -qO- "http://web/cgi-bin/order$query" 2>&1)
        [ "$said" != "$node has $value" ] || continue 2
    done
    echo "no answer from the web server on $node; the last one: $said"
    exit 1
done
timeout 10 wget -qO- http://db:2379/version
[ $? = 143 ] || { echo "the policy does not drop the packets of a visitor to the database"; exit 1; }
'

visit_all() {
    pods=$(steer get pods -l app=visitor --field-selector status.phase=Running -o name) || return 1
    [ "$(echo $pods | wc -w)" = "$(echo $nodes | wc -w)" ] || return 1
    for pod in $pods; do
        steer exec "$pod" -- sh -c "$visit" visit "$action" "$value" $nodes || return 1
    done
}

deadline=$(($(date +%s) + ${WITHIN_S:-300}))
until began=$(date +%s) && visit_all; do
    [ "$(date +%s)" -lt $deadline ] || { steer get nodes,pods,pvc -o wide; steer events; exit 1; }
    # On an emulated machine, attempts without a pause take the CPU from the pods that they wait for.
    sleep $(($(date +%s) - began + 1))
done
echo "every visitor sees $value"
