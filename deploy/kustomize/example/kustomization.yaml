# An overlay: your own image, and less memory. Copy it and change it.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [../base]
images:
  - { name: localhost/waggle, newName: registry.example/waggle, newTag: 0.6.0 }
patches:
  - target: { kind: DaemonSet, name: waggle }
    patch: |
      - op: replace
        path: /spec/template/spec/containers/0/resources/limits/memory
        value: 512Mi
