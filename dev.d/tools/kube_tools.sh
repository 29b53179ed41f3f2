#!/bin/bash
# Installs Kubernetes and CoreDNS from conda-forge for `./dev kube`; .deps/kube/bin links to the programs.
set -euo pipefail
cd "$(dirname "$0")/../.."
export PATH=$PATH:/usr/local/go/bin
kubernetes=1.34.3 coredns=1.8.4 prometheus_operator=v0.79.2

bin=$(dev.d/tools/conda.sh kube kubernetes-{server,node,client}=$kubernetes coredns=$coredns)
mkdir -p .deps/kube
rm -rf .deps/kube/bin
ln -s "$bin" .deps/kube/bin

# The definition of PodMonitor, which the chart offers, is published in the Prometheus operator's Go module.
if [ ! -e .deps/kube/podmonitors.yaml ]; then
  dev.d/tools/need_go.sh
  module=$(go mod download -json github.com/prometheus-operator/prometheus-operator@$prometheus_operator |
    sed -n 's/^\t"Dir": "\(.*\)",$/\1/p')
  install -m 644 "$module/example/prometheus-operator-crd/monitoring.coreos.com_podmonitors.yaml" \
    .deps/kube/podmonitors.yaml
fi
