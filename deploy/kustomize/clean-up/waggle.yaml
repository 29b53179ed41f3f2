# Made from deploy/helm/waggle by dev.d/release/manifests.sh: change the chart.
apiVersion: v1
kind: Namespace
metadata:
  name: waggle
  labels:
    # Pods that use the node's network and directories need this where Pod Security is enforced.
    pod-security.kubernetes.io/enforce: privileged
---
# GKE creates pods of this priority class only in namespaces that have a quota for it.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: waggle-priority
  namespace: waggle
  labels:
    app.kubernetes.io/name: waggle
    app.kubernetes.io/instance: waggle
    app.kubernetes.io/version: "0.6.0"
spec:
  hard: { pods: 1M }
  scopeSelector:
    matchExpressions:
      - { scopeName: PriorityClass, operator: In, values: [system-node-critical] }
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: waggle
  namespace: waggle
  labels:
    app.kubernetes.io/name: waggle
    app.kubernetes.io/instance: waggle
    app.kubernetes.io/version: "0.6.0"
automountServiceAccountToken: false
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: waggle
  namespace: waggle
  labels:
    app.kubernetes.io/name: waggle
    app.kubernetes.io/instance: waggle
    app.kubernetes.io/version: "0.6.0"
data:
  waggle.yaml: |
    cache:
      containerd:
        content_store: /var/lib/containerd/io.containerd.content.v1.content
      max_bytes: 20%
      min_free: 20%
    cluster:
      bind:
      - '[::]:7947'
      join:
      - dns:waggle-peers.waggle.svc:7947
      key_files:
      - /etc/waggle/keys/cluster.key
      name: waggle
    kubernetes:
      events: auto
    mirror:
      bind:
      - 127.0.0.1:30000
    node:
      data_dir: /var/lib/waggle/data
    ops:
      bind:
      - 0.0.0.0:30004
    upstream:
      certs_dirs:
      - /etc/containerd/certs.d
      - /etc/docker/certs.d
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: waggle-waggle-nodes
  labels:
    app.kubernetes.io/name: waggle
    app.kubernetes.io/instance: waggle
    app.kubernetes.io/version: "0.6.0"
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: waggle-waggle-nodes
  labels:
    app.kubernetes.io/name: waggle
    app.kubernetes.io/instance: waggle
    app.kubernetes.io/version: "0.6.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: waggle-waggle-nodes
subjects:
  - kind: ServiceAccount
    name: waggle
    namespace: waggle
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: waggle
  namespace: waggle
  labels:
    app.kubernetes.io/name: waggle
    app.kubernetes.io/instance: waggle
    app.kubernetes.io/version: "0.6.0"
rules:
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: waggle
  namespace: waggle
  labels:
    app.kubernetes.io/name: waggle
    app.kubernetes.io/instance: waggle
    app.kubernetes.io/version: "0.6.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: waggle
subjects:
  - kind: ServiceAccount
    name: waggle
    namespace: waggle
---
# How the nodes find each other, also before anyone is ready.
apiVersion: v1
kind: Service
metadata:
  name: waggle-peers
  namespace: waggle
  labels:
    app.kubernetes.io/name: waggle
    app.kubernetes.io/instance: waggle
    app.kubernetes.io/version: "0.6.0"
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  ipFamilyPolicy: PreferDualStack
  selector:
    app.kubernetes.io/name: waggle
    app.kubernetes.io/instance: waggle
    app.kubernetes.io/component: node
  ports:
    - { name: cluster, port: 7947, targetPort: cluster }
    - { name: cluster-udp, port: 7947, targetPort: cluster-udp, protocol: UDP }
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: waggle
  namespace: waggle
  labels:
    app.kubernetes.io/name: waggle
    app.kubernetes.io/instance: waggle
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/component: node
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: waggle
      app.kubernetes.io/instance: waggle
      app.kubernetes.io/component: node
      waggle/role: default
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 100%
  template:
    metadata:
      labels:
        app.kubernetes.io/name: waggle
        app.kubernetes.io/instance: waggle
        app.kubernetes.io/component: node
        waggle/role: default
      annotations:
        kubectl.kubernetes.io/default-container: waggled
        # Another configuration restarts the pods, a few at a time.
        waggle/config: "6c5b40afaf3165dc"
    spec:
      serviceAccountName: waggle
      automountServiceAccountToken: true
      # Kubernetes' variables for a Service called waggle would be taken for configuration keys.
      enableServiceLinks: false
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      priorityClassName: "system-node-critical"
      terminationGracePeriodSeconds: 300
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      tolerations:
        - operator: Exists
      nodeSelector:
        kubernetes.io/os: linux
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions:
              - key: eks.amazonaws.com/compute-type
                operator: NotIn
                values:
                - fargate
              - key: type
                operator: NotIn
                values:
                - virtual-kubelet
      initContainers:
        - name: cache
          image: "localhost/waggle:0.6.0"
          imagePullPolicy: IfNotPresent
          env:
            - { name: WAGGLE_DELETE_OBJECTS, value: "0" }
          command:
            - sh
            - -c
            - |
              cd /var/lib/waggle/data || exit 0
              if grep -qs kubernetes.io~csi volumes/*.mount; then
                echo "kept /var/lib/waggle/data: pods have volumes there. Install waggle again, delete those pods, and repeat the clean-up." >/report/kept
                exec cat /report/kept
              fi
              # A directory that this user cannot enter may have a journal too.
              undrained=$(find . -name objects -prune | while read -r objects; do
                if [ -e "$objects/drained" ]; then continue; fi
                if [ -e "$objects/journal" ] || { [ -d "$objects" ] && [ ! -x "$objects" ]; }; then echo "$objects"; fi
              done)
              if [ -z "$undrained" ] || [ "$WAGGLE_DELETE_OBJECTS" = 1 ]; then
                if [ -d volumes ]; then find volumes -type d -exec chmod u+w {} +; fi
                exec rm -rf ..?* .[!.]* *
              fi
              {
                echo "kept /var/lib/waggle/data: this node may hold the only copies of objects in local buckets, and it was not drained."
                echo "To use them again, install waggle again. To delete them for good, set cleanUpObjects=true"
                echo "(without Helm, apply deploy/kustomize/clean-up-objects), or delete that directory on the node."
              } >/report/kept
              cat /report/kept
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: cache, mountPath: /var/lib/waggle }
            - { name: report, mountPath: /report }
        - name: directories
          image: "localhost/waggle:0.6.0"
          imagePullPolicy: IfNotPresent
          command: [sh, -c, "rmdir /parent/waggle/data /parent/waggle || true"]
          securityContext:
            runAsUser: 0
            runAsNonRoot: false
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: parent, mountPath: /parent }
        - name: containerd
          image: "localhost/waggle:0.6.0"
          imagePullPolicy: IfNotPresent
          command: [waggle, containerd, "--hosts-dir=/etc/containerd/certs.d", revert]
          securityContext:
            runAsUser: 0
            runAsNonRoot: false
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: containerd-hosts, mountPath: /etc/containerd/certs.d }
        # kubelet has created these directories for waggle's pod. Certificates stay.
        - name: mount-points
          image: "localhost/waggle:0.6.0"
          imagePullPolicy: IfNotPresent
          command: [sh, -c, "rm -f /plugins/csi.waggle.dev/csi.sock; rmdir /plugins/csi.waggle.dev /docker/certs.d 2>/dev/null || true"]
          securityContext:
            runAsUser: 0
            runAsNonRoot: false
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: docker, mountPath: /docker }
      containers:
        - name: waggled
          image: "localhost/waggle:0.6.0"
          imagePullPolicy: IfNotPresent
          command: [sh, -c, "trap 'exit 0' TERM; cat /report/kept 2>/dev/null || echo this node is clean; while sleep 86400 & wait $!; do :; done"]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: report, mountPath: /report, readOnly: true }
      volumes:
        - name: report
          emptyDir: { medium: Memory, sizeLimit: 1Mi }
        - name: containerd-hosts
          hostPath: { path: /etc/containerd/certs.d, type: DirectoryOrCreate }
        - name: docker
          hostPath: { path: /etc/docker, type: DirectoryOrCreate }
        - name: cache
          hostPath: { path: /var/lib/waggle, type: DirectoryOrCreate }
        - name: parent
          hostPath: { path: /var/lib, type: Directory }
