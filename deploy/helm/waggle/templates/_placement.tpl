{{/* An affinity that also keeps pods off Fargate and virtual-kubelet nodes, where they would stay Pending:
(dict "affinity" AFFINITY "also" [MATCH-EXPRESSION]). Terms are alternatives, so each gets the conditions. */}}
{{- define "waggle.affinity" -}}
{{- $conditions := concat (.also | default list) (list
  (dict "key" "eks.amazonaws.com/compute-type" "operator" "NotIn" "values" (list "fargate"))
  (dict "key" "type" "operator" "NotIn" "values" (list "virtual-kubelet"))) -}}
{{- $affinity := .affinity | default dict | deepCopy -}}
{{- $node := $affinity.nodeAffinity | default dict -}}
{{- $terms := list -}}
{{- range ($node.requiredDuringSchedulingIgnoredDuringExecution).nodeSelectorTerms | default (list dict) -}}
{{- $terms = append $terms (set . "matchExpressions" (concat (.matchExpressions | default list) $conditions)) -}}
{{- end -}}
{{- $_ := set $node "requiredDuringSchedulingIgnoredDuringExecution" (dict "nodeSelectorTerms" $terms) -}}
{{- set $affinity "nodeAffinity" $node | toYaml -}}
{{- end -}}

{{/* The nodes of waggled, for a pod that asks its own node's mirror. */}}
{{- define "waggle.nodeAffinity" -}}
{{- include "waggle.affinity" (dict "affinity" (pick (.Values.affinity | default dict) "nodeAffinity")) -}}
{{- end -}}
