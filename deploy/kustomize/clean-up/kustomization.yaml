# Applied over waggle before it is deleted: each node removes its cache and its entries in containerd's configuration.
# A node that may hold objects of local buckets keeps its data directory unless it was drained; see ../clean-up-objects.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [waggle.yaml]
