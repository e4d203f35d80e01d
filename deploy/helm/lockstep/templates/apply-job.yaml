{{- $urls := list }}
{{- range until (int (include "lockstep.replicas" .)) }}
{{- $host := printf "%s-%d.%s" (include "lockstep.name" $) . (include "lockstep.domain" $) }}
{{- $urls = append $urls (printf "%s://%s:%d" (include "lockstep.restScheme" $) $host (int $.Values.rest.port)) }}
{{- end }}
{{- $tls := include "lockstep.tls" . | fromYaml }}
{{- $hasCa := and .Values.rest.tls $tls.caKey }}
{{- if and .Values.links $urls }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "lockstep.name" . }}-links
  labels:
    {{- include "lockstep.labels" . | nindent 4 }}
data:
  links.yaml: |
    {{- dict "links" .Values.links | toYaml | nindent 4 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "lockstep.name" . }}-apply
  labels:
    {{- include "lockstep.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  # The retries also wait for nodes that are still starting.
  backoffLimit: 6
  ttlSecondsAfterFinished: 86400
  # Exit code 2 means an invalid file, which no retry can fix.
  podFailurePolicy:
    rules:
      - action: FailJob
        onExitCodes: { operator: In, values: [2] }
        # The schema of Kubernetes 1.28 requires this field.
        onPodConditions: []
  # The pod must not have the nodes' selector label, or the Service and the disruption budget would count it.
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      {{- include "lockstep.podSettings" . | nindent 6 }}
      containers:
        - name: apply
          {{- include "lockstep.containerSettings" . | nindent 10 }}
          args: {{ concat (list "apply" "--file" "/etc/lockstep-apply/links.yaml") .Values.apply.args | toJson }}
          env:
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: LOCKSTEP_URL, value: {{ join "," $urls | quote }} }
            {{- if $hasCa }}
            - { name: LOCKSTEP_CA, value: /etc/lockstep-tls/ca.crt }
            {{- end }}
          {{- with .Values.apply.existingSecret }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          resources: {{ toJson .Values.apply.resources }}
          volumeMounts:
            - { name: links, mountPath: /etc/lockstep-apply, readOnly: true }
            {{- if $hasCa }}
            - { name: ca, mountPath: /etc/lockstep-tls, readOnly: true }
            {{- end }}
      volumes:
        - { name: links, configMap: { name: {{ include "lockstep.name" . }}-links } }
        {{- if $hasCa }}
        - name: ca
          secret:
            secretName: {{ quote $tls.existingSecret }}
            items: [{ key: {{ quote $tls.caKey }}, path: ca.crt }]
        {{- end }}
{{- end }}
