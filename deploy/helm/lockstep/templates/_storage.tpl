{{/* The bytes of a Kubernetes quantity. The API server may return another unit than the one that it was given. */}}
{{- define "lockstep.bytes" -}}
{{- $decimal := dict "m" 1e-3 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 }}
{{- $binary := dict "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 }}
{{- $unit := regexFind "[A-Za-z]*$" . }}
{{- mulf (trimSuffix $unit .) (get (merge $decimal $binary) $unit) | int64 }}
{{- end }}

{{/*
The disk limit of a joined node, or 0. The default is recognized by its value, because `helm upgrade --reuse-values`
passes the default of the earlier chart as if the user had set it.
*/}}
{{- define "lockstep.localMaxBytes" -}}
{{- $limit := int64 .Values.joined.localMaxBytes }}
{{- $half := div (include "lockstep.bytes" .Values.storage.size) 2 }}
{{- eq $limit 21474836480 | ternary (min $limit $half) $limit }}
{{- end }}

{{/*
Helm would update the ConfigMap before Kubernetes refuses the StatefulSet's new size. A node that restarts would then
have the disk limit of a volume that it does not have. Without a cluster, as in `helm template`, lookup finds nothing.
*/}}
{{- define "lockstep.checkStorage" -}}
{{- $name := include "lockstep.name" . }}
{{- $wanted := .Values.storage.size }}
{{- range lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "volumeClaimTemplates" list }}
  {{- $size := .spec.resources.requests.storage }}
  {{- if and (eq .metadata.name "data") (ne (include "lockstep.bytes" $size) (include "lockstep.bytes" $wanted)) }}
    {{- $cause := printf "storage.size is %s, but the StatefulSet has %s, which Kubernetes cannot change" $wanted $size }}
    {{- $command := printf "kubectl --namespace %s delete statefulset %s --cascade=orphan" $.Release.Namespace $name }}
    {{- fail (printf "%s; keep the size, or expand each volume claim, run '%s', and upgrade again" $cause $command) }}
  {{- end }}
{{- end }}
{{- end }}
