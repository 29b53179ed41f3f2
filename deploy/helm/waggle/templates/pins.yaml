{{- $pins := include "waggle.pins" . | fromYaml }}
{{- if $pins.enabled }}
{{- $name := printf "%s-%s-pins" .Release.Namespace (include "waggle.fullname" .) }}
{{- $account := include "waggle.serviceAccount" . }}
{{- if $pins.installCRD }}
{{- $definition := .Files.Get "files/pin-crd.yaml" | fromYaml }}
{{- /* Deleting the definition would delete every Pin. */}}
{{- $_ := set $definition.metadata "annotations" (dict "helm.sh/resource-policy" "keep" "argocd.argoproj.io/sync-options" "Prune=false,Delete=false") }}
{{- $_ = set $definition.metadata "labels" (include "waggle.labels" . | fromYaml) }}
{{ toYaml $definition }}
{{- end }}
{{- if .Values.rbac.create }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}
  labels:
    {{- include "waggle.labels" . | nindent 4 }}
# No Secrets: a namespace grants the one that its Pin names.
rules:
  - { apiGroups: [waggle.dev], resources: [pins], verbs: [get, list, watch] }
  - { apiGroups: [waggle.dev], resources: [pins/status], verbs: [patch] }
  - { apiGroups: [""], resources: [nodes], verbs: [get, list, watch{{ if $pins.labelNodes }}, patch{{ end }}] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "waggle.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $account }}, namespace: {{ .Release.Namespace }} }
{{- range $role, $verbs := dict "view" (list "get" "list" "watch") "edit" (list "get" "list" "watch" "create" "update" "patch" "delete" "deletecollection") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-{{ $role }}
  labels:
    rbac.authorization.k8s.io/aggregate-to-{{ $role }}: "true"
    {{- include "waggle.labels" $ | nindent 4 }}
rules:
  - { apiGroups: [waggle.dev], resources: [pins], verbs: {{ toJson $verbs }} }
{{- end }}
{{- if and $pins.labelNodes (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
---
# RBAC cannot say which Node a pod may patch, or which of its fields.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "waggle.labels" . | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [nodes] }
  matchConditions:
    - name: waggled
      expression: request.userInfo.username == {{ printf "system:serviceaccount:%s:%s" .Release.Namespace $account | quote }}
  variables:
    - { name: labels, expression: "object.metadata.?labels.orValue({})" }
    - { name: oldLabels, expression: "oldObject.metadata.?labels.orValue({})" }
    - { name: taints, expression: "object.spec.?taints.orValue([])" }
    - { name: oldTaints, expression: "oldObject.spec.?taints.orValue([])" }
  validations:
    - message: waggled may change only the Node that it runs on
      reason: Forbidden
      expression: object.metadata.name in request.userInfo.?extra[?"authentication.kubernetes.io/node-name"].orValue([])
    - message: waggled may change only the labels of Pins
      reason: Forbidden
      expression: >-
        [variables.labels, variables.oldLabels].all(labels, labels.all(key, key.contains(".pin.waggle.dev/") ||
          variables.labels[?key] == variables.oldLabels[?key]))
    - message: waggled may remove only its startup taint
      reason: Forbidden
      expression: >-
        variables.taints == variables.oldTaints ||
        variables.taints == variables.oldTaints.filter(taint, taint.key != {{ .Values.startupTaint | default "" | quote }})
    - message: waggled may change nothing else of its Node
      reason: Forbidden
      expression: >-
        [object.spec, oldObject.spec].all(spec, dyn(spec).all(key, key == "taints" ||
          dyn(object.spec)[?key] == dyn(oldObject.spec)[?key])) &&
        object.metadata.?annotations == oldObject.metadata.?annotations &&
        object.metadata.?finalizers == oldObject.metadata.?finalizers &&
        object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "waggle.labels" . | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
{{- end }}
{{- end }}
{{- end }}
