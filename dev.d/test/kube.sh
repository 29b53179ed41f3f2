#!/bin/bash
# `./dev kube up|deploy|test-random|test-pull|down`: waggle from its chart on a Kubernetes of three nodes.
# The cluster is real: API server, controllers, scheduler, and machines with containerd and kubelet, in network namespaces
# of this machine (root). KIND=1: kind's instead, where kind and docker are installed.
set -euo pipefail
cd "$(dirname "$0")/../.."
home=$PWD/build/kube selector=app.kubernetes.io/component=bench
mkdir -p "$home"
export PATH=$PWD/.deps/kube/bin:$PATH

say_and_fail() {
  echo "kube: $*" >&2
  exit 1
}

# Sets what deploys and tests: in_cluster COMMAND..., $image, $endpoint, $values.
use_cluster() {
  if [ -n "${KIND:-}" ]; then
    image=${WAGGLE_KUBE_IMAGE:-docker.io/library/nginx:latest} endpoint= values=()
    in_cluster() { KUBECONFIG=$home/kind "$@"; }
    return
  fi
  if [ ! -e "$home/cluster" ]; then say_and_fail "no cluster is up: ./dev kube up"; fi
  # shellcheck source=/dev/null
  . "$home/cluster"
  values=(--values "$home/values")
  in_cluster() { ip netns exec "$network" env "KUBECONFIG=$kubeconfig" "$@"; }
}

up() {
  if [ -n "${KIND:-}" ]; then
    kind create cluster --name waggle --config deploy/kind/cluster.yaml --kubeconfig "$home/kind"
    kind load image-archive build/waggle-image.tar --name waggle
    return
  fi
  if [ -e "$home/cluster" ]; then say_and_fail "a cluster is up: ./dev kube down"; fi
  local keeper
  setsid python3 tests/kube/flow.py >"$home/log" 2>&1 </dev/null &
  keeper=$!
  until [ -e "$home/cluster" ]; do
    if ! kill -0 $keeper 2>/dev/null; then say_and_fail "$(tail -20 "$home/log")"; fi
    sleep 0.5
  done
  use_cluster
  in_cluster kubectl get nodes -o wide
}

release() { in_cluster "$helm" -n waggle "$@" >/dev/null; }

deploy() {
  use_cluster
  release upgrade --install waggle deploy/helm/waggle --create-namespace "${values[@]}" "$@"
  in_cluster deploy/wait-for-pods
}

# A Job of the chart reads an image on three nodes at once, from its registry and through waggle.
bench() {
  use_cluster
  local status=0 arguments=()
  if [ -n "$endpoint" ]; then arguments=(--set "bench.args={--endpoint=$endpoint}"); fi
  release upgrade waggle deploy/helm/waggle --reuse-values --set "bench.enabled=true,bench.verb=$1,bench.image=$image" \
    --set bench.nodes=3 "${arguments[@]}"
  in_cluster kubectl -n waggle wait --for=condition=Complete job -l $selector --timeout=300s >/dev/null || status=1
  in_cluster kubectl -n waggle logs -l $selector --tail=-1 --prefix | python3 dev.d/test/kube_bench.py || status=1
  release upgrade waggle deploy/helm/waggle --reuse-values --set bench.enabled=false
  return $status
}

down() {
  if [ -n "${KIND:-}" ]; then
    kind delete cluster --name waggle --kubeconfig "$home/kind"
    return
  fi
  use_cluster
  kill "$keeper" 2>/dev/null || true
  while kill -0 "$keeper" 2>/dev/null; do sleep 0.2; done
  rm "$home/cluster"
  # Its namespaces are named alike.
  local name=${network%-*}
  if ip netns list | grep "^$name-" || ls -d /sys/fs/cgroup/*/"$name"-* "$scratch" 2>/dev/null || grep -F "$scratch" /proc/mounts; then
    say_and_fail "this was left behind"
  fi
  echo "Nothing of the cluster is left."
}

helm=$(dev.d/tools/helm.sh)
case ${1:-} in
  up | deploy | down) "$@" ;;
  test-random | test-pull) bench "${1#test-}" ;;
  *) say_and_fail "up, deploy, test-random, test-pull or down?" ;;
esac
