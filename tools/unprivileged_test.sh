#!/bin/sh
# The README's commands as a user without privileges, in a clone of that user: ./dev up has to say why it simulates the
# nodes, and ./dev test has to say what it skips. Run it as root, which it needs to become that user. It takes a minute.
set -eu
cd "$(dirname "$0")/.."

home=$(mktemp -d)
as_user() {
    setpriv --reuid nobody --regid nogroup --clear-groups --no-new-privs env -C "$home/steersman" \
        -u PIP_CACHE_DIR -u STEERCONFIG -u STEERSMAN_LAB_ROOT HOME="$home" USER=nobody LOGNAME=nobody PATH=/usr/bin:/bin \
        CI=true STEERSMAN_TESTS_MAY_LACK=root "$@"
}

# expect TEXT COMMAND...: the command succeeds, and prints the text.
expect() {
    text=$1
    shift
    said=$(as_user "$@" 2>&1) && status=0 || status=$?
    printf '$ %s\n%s\n' "$*" "$said"
    case $status:$said in 0:*"$text"*) return ;; esac
    echo "error: expected exit code 0 and the words: $text" >&2
    exit 1
}

trap 'as_user ./dev down >/dev/null 2>&1 || true; rm -rf "$home"' EXIT
trap 'exit 1' INT TERM
git clone -q --no-hardlinks . "$home/steersman"
chown -R nobody:nogroup "$home"

expect "No container can run here: this machine lacks root rights" ./dev up
expect "simulated-no-containers" build/venv/bin/steer get nodes
expect "not run: this machine lacks root rights" ./dev test -q tests/lab/test_preflight.py tests/sdk/test_testing.py
expect "deleting the cluster" ./dev down
if grep -als "$home/[.]steer" /proc/[0-9]*/cmdline || [ -e "$home/.steer/lab" ]; then
    echo "error: ./dev down has left processes or files behind" >&2
    exit 1
fi
