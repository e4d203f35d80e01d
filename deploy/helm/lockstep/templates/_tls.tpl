{{/* The name of the Secret with the generated certificate. Empty if the values name a certificate, or need none. */}}
{{- define "lockstep.generatedSecret" -}}
{{- $isNeeded := .Values.rest.tls }}
{{- range .Values.listeners }}{{ $isNeeded = or $isNeeded (hasSuffix "SSL" .protocol) }}{{ end }}
{{- if and $isNeeded (not .Values.tls.existingSecret) }}{{ include "lockstep.name" . }}-generated-tls{{ end }}
{{- end }}

{{/* The value "tls", with the generated Secret in place of a missing one. */}}
{{- define "lockstep.tls" -}}
{{- with include "lockstep.generatedSecret" . }}
{{- dict "existingSecret" . "caKey" "ca.crt" | toYaml }}
{{- else }}
{{- toYaml .Values.tls }}
{{- end }}
{{- end }}
