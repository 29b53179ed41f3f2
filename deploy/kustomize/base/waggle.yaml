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
      maxUnavailable: 10%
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
        # The node's directory belongs to root; in there waggled gets one that its group may write.
        - name: data-dir
          image: "localhost/waggle:0.6.0"
          imagePullPolicy: IfNotPresent
          command: [mkdir, -p, -m, "2770", /var/lib/waggle/data]
          securityContext:
            runAsGroup: 65532
            runAsUser: 0
            runAsNonRoot: false
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: cache, mountPath: /var/lib/waggle }
        - name: containerd
          image: "localhost/waggle:0.6.0"
          imagePullPolicy: IfNotPresent
          command:
            - waggle
            - containerd
            - --hosts-dir=/etc/containerd/certs.d
            - --mirror=http://127.0.0.1:30000
            - --config=/etc/containerd/config.toml
            - apply
            - --in-container
          env: [{ name: WAGGLE_KUBERNETES_BYPASS_FILE, value: /run/waggle-bypass/causes }]
          securityContext:
            runAsGroup: 0
            runAsUser: 0
            runAsNonRoot: false
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: containerd-config, mountPath: /etc/containerd, readOnly: true }
            - { name: bypass, mountPath: /run/waggle-bypass }
            - { name: containerd-hosts, mountPath: /etc/containerd/certs.d }
            - { name: certs-0, mountPath: /etc/docker/certs.d, readOnly: true }
      containers:
        - name: waggled
          image: "localhost/waggle:0.6.0"
          imagePullPolicy: IfNotPresent
          args: [--config, /etc/waggle/config/waggle.yaml]
          env:
            - { name: WAGGLE_NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            - { name: WAGGLE_KUBERNETES_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: WAGGLE_KUBERNETES_POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: WAGGLE_KUBERNETES_NODE, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            - { name: WAGGLE_KUBERNETES_BYPASS_FILE, value: "/run/waggle-bypass/causes" }
            - { name: WAGGLE_KUBERNETES_ZONE_LABEL, value: "topology.kubernetes.io/zone" }
            # Keep this equal to terminationGracePeriodSeconds.
            - { name: WAGGLE_NODE_STOP_TIMEOUT, value: "300s" }
          ports:
            - { name: cluster, containerPort: 7947 }
            - { name: cluster-udp, containerPort: 7947, protocol: UDP }
            - { name: ops, containerPort: 30004 }
            - { name: mirror, containerPort: 30000 }
          startupProbe:
            httpGet: { path: /livez, port: ops }
            periodSeconds: 1
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /livez, port: ops }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: ops }
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 100m
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: config, mountPath: /etc/waggle/config, readOnly: true }
            - { name: key, mountPath: /etc/waggle/keys, readOnly: true }
            - { name: cache, mountPath: /var/lib/waggle }
            - { name: run, mountPath: /run/waggle }
            - { name: containerd-content, mountPath: /var/lib/containerd/io.containerd.content.v1.content, readOnly: true }
            - { name: containerd-config, mountPath: /etc/containerd, readOnly: true }
            - { name: bypass, mountPath: /run/waggle-bypass, readOnly: true }
            - { name: containerd-hosts, mountPath: /etc/containerd/certs.d, readOnly: true }
            - { name: certs-0, mountPath: /etc/docker/certs.d, readOnly: true }
        # Takes waggle out of containerd's configuration when the pod ends, for whatever reason it does. Until then it
        # refreshes waggle's files, which would hide a certificate or mirror that the node gets later.
        - name: containerd-revert
          image: "localhost/waggle:0.6.0"
          imagePullPolicy: IfNotPresent
          command:
            - sh
            - -c
            - trap 'exec waggle containerd --hosts-dir=/etc/containerd/certs.d revert' TERM; while sleep 30 & wait $!; do "$@" --refresh; done
            - sh
            - waggle
            - containerd
            - --hosts-dir=/etc/containerd/certs.d
            - --mirror=http://127.0.0.1:30000
            - --config=/etc/containerd/config.toml
            - apply
            - --in-container
          env: [{ name: WAGGLE_KUBERNETES_BYPASS_FILE, value: /run/waggle-bypass/causes }]
          resources:
            requests: { cpu: 1m, memory: 4Mi }
            limits: { memory: 32Mi }
          securityContext:
            runAsGroup: 0
            runAsUser: 0
            runAsNonRoot: false
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: containerd-config, mountPath: /etc/containerd, readOnly: true }
            - { name: bypass, mountPath: /run/waggle-bypass }
            - { name: containerd-hosts, mountPath: /etc/containerd/certs.d }
            - { name: certs-0, mountPath: /etc/docker/certs.d, readOnly: true }
      volumes:
        - name: config
          configMap: { name: waggle }
        - name: key
          secret: { secretName: waggle-key, defaultMode: 0400 }
        - name: run
          emptyDir: { medium: Memory, sizeLimit: 1Mi }
        - name: cache
          hostPath: { path: /var/lib/waggle, type: DirectoryOrCreate }
        - name: containerd-hosts
          hostPath: { path: /etc/containerd/certs.d, type: DirectoryOrCreate }
        - name: bypass
          emptyDir: { medium: Memory, sizeLimit: 1Mi }
        - name: containerd-config
          hostPath: { path: /etc/containerd, type: DirectoryOrCreate }
        - name: certs-0
          hostPath: { path: /etc/docker/certs.d, type: DirectoryOrCreate }
        - name: containerd-content
          hostPath: { path: /var/lib/containerd/io.containerd.content.v1.content, type: DirectoryOrCreate }
