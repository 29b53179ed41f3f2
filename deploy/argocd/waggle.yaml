# An Argo CD Application. Argo renders the chart without looking at the cluster, so the key has to be a Secret of yours:
#   kubectl create namespace waggle
#   kubectl -n waggle create secret generic waggle-key --from-literal=cluster.key="$(head -c 32 /dev/urandom | base64)"
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: waggle
  namespace: argocd
spec:
  project: default
  source:
    repoURL: https://git.example/waggle.git   # your copy of this repository
    targetRevision: main
    path: deploy/helm/waggle
    helm:
      releaseName: waggle
      valuesObject:
        image: { repository: registry.example/waggle, tag: 0.6.0 }
        key: { existingSecret: waggle-key }
  destination: { server: "https://kubernetes.default.svc", namespace: waggle }
  syncPolicy:
    automated: { prune: true, selfHeal: true }
    managedNamespaceMetadata:
      labels: { pod-security.kubernetes.io/enforce: privileged }
    syncOptions: [CreateNamespace=true]
