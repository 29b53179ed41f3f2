#!/bin/bash
# Writes the plain manifests of deploy/kustomize from the chart; with --check says whether they are up to date.
set -euo pipefail
cd "$(dirname "$0")/../.."
helm=$(dev.d/tools/helm.sh)
out=deploy/kustomize
# The manifests must work on every cluster that the chart supports.
oldest=$(sed -n 's/^kubeVersion: ">=\(.*\)-0"$/\1/p' deploy/helm/waggle/Chart.yaml)
if [ "${1:-}" = --check ]; then
  out=$(mktemp -d)
  trap 'rm -rf "$out"' EXIT
  mkdir "$out/base" "$out/clean-up"
fi

# render FILE OPTIONS...: what only helm reads is left out.
render() {
  local file=$1
  shift
  {
    echo '# Made from deploy/helm/waggle by dev.d/release/manifests.sh: change the chart.'
    cat <<'TEXT'
apiVersion: v1
kind: Namespace
metadata:
  name: waggle
  labels:
    # Pods that use the node's network and directories need this where Pod Security is enforced.
    pod-security.kubernetes.io/enforce: privileged
TEXT
    "$helm" template waggle deploy/helm/waggle --namespace waggle --kube-version "$oldest" --skip-tests --set key.existingSecret=waggle-key "$@" |
      grep -vE '^# Source: |^ *(helm.sh/chart|app.kubernetes.io/managed-by): '
  } >"$out/$file"
}
render base/waggle.yaml
render clean-up/waggle.yaml --set cleanUp=true
if [ "${1:-}" = --check ]; then
  for file in base/waggle.yaml clean-up/waggle.yaml; do
    diff -u "deploy/kustomize/$file" "$out/$file" || { echo "deploy/kustomize/$file is stale: run dev.d/release/manifests.sh" >&2; exit 1; }
  done
fi
