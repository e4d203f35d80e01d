{{- if .Values.monitoring.podMonitor.enabled }}
{{- $name := include "lockstep.name" . }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "lockstep.name" . }}
  labels:
    {{- merge (include "lockstep.labels" . | fromYaml) .Values.monitoring.podMonitor.labels | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "lockstep.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: rest
      path: /metrics
      scheme: {{ include "lockstep.restScheme" . }}
      interval: {{ .Values.monitoring.podMonitor.interval }}
      {{- if .Values.rest.tls }}
      tlsConfig:
        # Prometheus connects to pod addresses, and all pods have the same certificate.
        serverName: {{ $name }}-0.{{ include "lockstep.domain" . | replace "$(POD_NAMESPACE)" .Release.Namespace }}
        {{- $tls := include "lockstep.tls" . | fromYaml }}
        {{- with $tls.caKey }}
        ca:
          secret: { name: {{ quote $tls.existingSecret }}, key: {{ quote . }} }
        {{- end }}
      {{- end }}
      # The rules and the dashboard rely on these labels. Unlike its address, a pod's name survives a restart.
      relabelings:
        - { action: replace, targetLabel: job, replacement: lockstep }
        - { action: replace, targetLabel: cluster, replacement: {{ .Values.monitoring.cluster | default (print .Release.Namespace "/" $name) | quote }} }
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_namespace, __meta_kubernetes_pod_name], separator: / }
{{- end }}
