{{/* Names, labels and addresses that several objects share. */}}

{{- define "lockstep.name" -}}
{{- $default := contains "lockstep" .Release.Name | ternary .Release.Name (print .Release.Name "-lockstep") -}}
{{- .Values.fullnameOverride | default $default | replace "." "-" | trunc 40 | trimSuffix "-" -}}
{{- end }}

{{/* Kubernetes refuses to change the selector of an existing StatefulSet. */}}
{{- define "lockstep.selector" -}}
app: {{ include "lockstep.name" . | quote }}
{{- end }}

{{- define "lockstep.labels" -}}
{{ include "lockstep.selector" . }}
app.kubernetes.io/name: lockstep
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "lockstep.image" -}}
{{ .Values.image.repository }}
{{- if not (contains "@" .Values.image.repository) }}:{{ .Values.image.tag | default .Chart.AppVersion }}{{ end }}
{{- end }}

{{/* Two standalone nodes would be two clusters. */}}
{{- define "lockstep.replicas" -}}
{{ if eq .Values.mode "standalone" }}1{{ else }}{{ int (get .Values .Values.mode).replicas }}{{ end }}
{{- end }}

{{/* The pods' DNS domain. Kubernetes expands the variable in a container's args and env. */}}
{{- define "lockstep.domain" -}}
{{ include "lockstep.name" . }}.$(POD_NAMESPACE).svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "lockstep.restScheme" -}}
{{ .Values.rest.tls | ternary "https" "http" }}
{{- end }}

{{/* Takes the index and the listener. */}}
{{- define "lockstep.portName" -}}
kafka{{ if first . }}-{{ int (last .).port }}{{ end }}
{{- end }}

{{/* Takes the values and a listener. Not empty if the listener stays on loopback, because it authenticates no client. */}}
{{- define "lockstep.isLoopback" -}}
{{- $values := first . }}
{{- with last . }}
{{- $clientAuth := get $values.config (printf "listener.name.%s.ssl.client.auth" (lower .name)) | default (get $values.config "ssl.client.auth") }}
{{- $authenticates := or (hasPrefix "SASL_" .protocol) (and (eq .protocol "SSL") (eq (toString $clientAuth) "required")) }}
{{- if and (eq $values.mode "standalone") (not $authenticates) (not ($values.standalone).allowAnonymous) }}true{{ end }}
{{- end }}
{{- end }}

{{- define "lockstep.advertisedListeners" -}}
{{- $index := eq .Values.mode "standalone" | ternary "0" "$(POD_INDEX)" }}
{{- $all := list }}
{{- range .Values.listeners }}
  {{- $host := print "$(POD_NAME)." (include "lockstep.domain" $) }}
  {{- if include "lockstep.isLoopback" (list $.Values .) }}{{ $host = "localhost" }}{{ end }}
  {{- $port := int .port }}
  {{- with .external }}
    {{- $host = .host }}
    {{- if eq .type "NodePort" }}{{ $port = .nodePort }}{{ end }}
  {{- end }}
  {{- $all = append $all (printf "%s://%s:%v" .name $host $port) }}
{{- end }}
{{- join "," $all | replace "{index}" $index | replace "{nodeIP}" "$(NODE_IP)" }}
{{- end }}
