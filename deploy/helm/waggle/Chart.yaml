apiVersion: v2
name: waggle
description: A cluster downloads each byte once. A daemon on every node shares container images with the others.
type: application
version: 0.6.0
appVersion: "0.6.0"
kubeVersion: ">=1.26.0-0"
keywords: [containerd, registry, mirror, p2p, images]
annotations:
  artifacthub.io/license: Apache-2.0
