# As ../clean-up, but it also deletes the data of local buckets, for good.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../clean-up]
patches:
  - target: { kind: DaemonSet, name: waggle }
    patch: |
      - { op: test, path: /spec/template/spec/initContainers/0/env/0/name, value: WAGGLE_DELETE_OBJECTS }
      - { op: replace, path: /spec/template/spec/initContainers/0/env/0/value, value: "1" }
