# waggle with the chart's defaults. It needs the Secret `waggle-key`: docs/guide/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [waggle.yaml]
