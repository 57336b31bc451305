#!/bin/sh
# Renders charts without template expressions, which are their own result. A release's values and notes need the real
# program: `./dev test-charts` runs the same tests with it.
set -eu
for chart; do :; done
case "$1 $2" in
"show chart") cat "$chart/Chart.yaml" ;;
"show crds") cat "$chart"/crds/*.yaml 2>/dev/null || true ;;
template*)
    for file in "$chart"/crds/*.yaml "$chart"/templates/*.yaml; do
        [ ! -e "$file" ] || { echo ---; cat "$file"; }
    done
    ;;
install*) echo '{"info": {}}' ;;
esac
