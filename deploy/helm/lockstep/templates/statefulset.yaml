apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "lockstep.name" . }}
  labels:
    {{- include "lockstep.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "lockstep.name" . }}
  replicas: {{ include "lockstep.replicas" . }}
  {{- if ne .Values.mode "standalone" }}
  # Pods start in parallel. Updates still restart one pod at a time and wait until it is ready.
  podManagementPolicy: Parallel
  {{- end }}
  selector:
    matchLabels:
      {{- include "lockstep.selector" . | nindent 6 }}
  template:
    {{- include "lockstep.pod" . | nindent 4 }}
  {{- if ne .Values.mode "client" }}
  {{- include "lockstep.checkStorage" . }}
  # Kubernetes refuses to change these, so they carry no labels.
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size }} }
  {{- end }}
