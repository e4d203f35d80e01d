{{/* The pod template of a node. Its workload supplies the volume "data", except in client mode. */}}
{{- define "lockstep.pod" -}}
{{- include "lockstep.checks" . }}
{{- $values := .Values }}
{{- $joined := eq $values.mode "joined" }}
{{- $isBroker := ne $values.mode "client" }}
{{- $advertised := include "lockstep.advertisedListeners" . }}
{{- $scheme := include "lockstep.restScheme" . -}}
metadata:
  labels:
    {{- merge (include "lockstep.labels" . | fromYaml) $values.podLabels | toYaml | nindent 4 }}
  annotations:
    # Restarts the nodes when their properties change.
    checksum/config: {{ include "lockstep.properties" . | sha256sum | quote }}
    {{- with $values.podAnnotations }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  # A joined node hands over its leaderships before it stops.
  terminationGracePeriodSeconds: {{ $joined | ternary 60 30 }}
  {{- /* A node never calls the Kubernetes API, but OAuth or an injected sidecar may use the account's token. */}}
  {{- if not (or $values.serviceAccountName (list $values.config $values.links $values.env | toJson | contains "/run/secrets")) }}
  automountServiceAccountToken: false
  {{- end }}
  {{- include "lockstep.podSettings" . | nindent 2 }}
  {{- range $name := list "serviceAccountName" "priorityClassName" "topologySpreadConstraints" }}
  {{- with get $values $name }}
  {{ $name }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  {{- with merge (dict) (include "lockstep.antiAffinity" . | fromYaml) $values.affinity }}
  affinity: {{ toJson . }}
  {{- end }}
  containers:
    - name: lockstep
      {{- include "lockstep.containerSettings" . | nindent 6 }}
      args:
        - server
        - --config
        - /etc/lockstep/server.properties
        {{- if $joined }}
        - --set
        - node.id={{ int $values.joined.nodeIdPrefix }}$(POD_INDEX)
        {{- end }}
        {{- if $isBroker }}
        - --set
        - advertised.listeners={{ $advertised }}
        {{- end }}
        - --set
        - rest.advertised.listeners={{ $scheme }}://$(POD_NAME).{{ include "lockstep.domain" . }}:{{ int $values.rest.port }}
      env:
        - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
        - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
        {{- if $joined }}
        # This label requires Kubernetes 1.28 or later.
        - { name: POD_INDEX, valueFrom: { fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" } } }
        {{- end }}
        {{- if contains "$(NODE_IP)" $advertised }}
        - { name: NODE_IP, valueFrom: { fieldRef: { fieldPath: status.hostIP } } }
        {{- end }}
        {{- with $values.sasl.existingSecret }}
        - { name: SASL_USERNAME, valueFrom: { secretKeyRef: { name: {{ quote . }}, key: username } } }
        - { name: SASL_PASSWORD, valueFrom: { secretKeyRef: { name: {{ quote . }}, key: password } } }
        {{- end }}
        {{- with include "lockstep.tls" . | fromYaml }}
        {{- if and .existingSecret .passwordKey }}
        - { name: KEY_STORE_PASSWORD, valueFrom: { secretKeyRef: { name: {{ quote .existingSecret }}, key: {{ quote .passwordKey }} } } }
        {{- end }}
        {{- if and (ne $values.mode "standalone") $values.rest.tls .caKey }}
        # Nodes forward REST requests to each other.
        - { name: NODE_EXTRA_CA_CERTS, value: /etc/lockstep-tls/{{ .caKey }} }
        {{- end }}
        {{- end }}
        {{- with $values.env }}{{ toYaml . | nindent 8 }}{{ end }}
      ports:
        {{- range $index, $listener := $isBroker | ternary $values.listeners (list) }}
        - { name: {{ include "lockstep.portName" (list $index .) }}, containerPort: {{ int .port }} }
        {{- end }}
        - { name: rest, containerPort: {{ int $values.rest.port }} }
      # Allows time for log recovery after a crash. Killing the node would restart the recovery.
      startupProbe:
        httpGet: { path: /healthz, port: rest, scheme: {{ upper $scheme }} }
        periodSeconds: 5
        timeoutSeconds: 5
        failureThreshold: 120
      readinessProbe:
        httpGet: { path: /readyz, port: rest, scheme: {{ upper $scheme }} }
        periodSeconds: 5
        timeoutSeconds: 5
      livenessProbe:
        httpGet: { path: /healthz, port: rest, scheme: {{ upper $scheme }} }
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      resources: {{ toJson $values.resources }}
      volumeMounts:
        {{- if $isBroker }}
        - { name: data, mountPath: /var/lib/lockstep }
        {{- end }}
        - { name: config, mountPath: /etc/lockstep, readOnly: true }
        {{- $secrets := include "lockstep.secretVolumes" . | fromYamlArray }}
        {{- range $secrets }}
        - { name: {{ .name }}, mountPath: {{ .path }}, readOnly: true }
        {{- end }}
        {{- with $values.extraVolumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
  volumes:
    - { name: config, configMap: { name: {{ include "lockstep.name" . }} } }
    {{- range $secrets }}
    - { name: {{ .name }}, secret: {{ toJson .secret }} }
    {{- end }}
    {{- with $values.extraVolumes }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}

{{- define "lockstep.secretVolumes" -}}
{{- with .Values.rest }}{{ if .existingSecret }}
- name: rest-users
  path: /etc/lockstep-rest
  secret: { secretName: {{ quote .existingSecret }}, items: [{ key: {{ quote .key }}, path: users }] }
{{- end }}{{ end }}
{{- with .Values.secretKey }}{{ if .existingSecret }}
- name: secret
  path: /etc/lockstep-secret
  secret: { secretName: {{ quote .existingSecret }}, items: [{ key: {{ quote .key }}, path: secret.key }] }
{{- end }}{{ end }}
{{- with .Values.sasl.existingSecret }}
- { name: sasl, path: /etc/lockstep-sasl, secret: { secretName: {{ quote . }} } }
{{- end }}
{{- with (include "lockstep.tls" . | fromYaml).existingSecret }}
- { name: tls, path: /etc/lockstep-tls, secret: { secretName: {{ quote . }} } }
{{- end }}
{{- if eq .Values.mode "client" }}
{{- with .Values.client.caSecret }}
- name: destination-ca
  path: /etc/lockstep-destination-ca
  secret: { secretName: {{ quote . }}, items: [{ key: ca.crt, path: ca.crt }] }
{{- end }}
{{- with .Values.client.certificateSecret }}
- { name: destination-certificate, path: /etc/lockstep-destination, secret: { secretName: {{ quote . }} } }
{{- end }}
{{- end }}
{{- with .Values.linkSecrets.existingSecret }}
- { name: link-secrets, path: /etc/lockstep-links, secret: { secretName: {{ quote . }} } }
{{- end }}
{{- end }}

{{- define "lockstep.antiAffinity" -}}
{{- if and (ne .Values.mode "standalone") (not (hasKey .Values.affinity "podAntiAffinity")) }}
{{- $nodes := get .Values .Values.mode }}
{{- $selector := dict "matchLabels" (include "lockstep.selector" . | fromYaml) }}
{{- $term := dict "labelSelector" $selector "topologyKey" $nodes.topologyKey | toJson }}
{{- if eq $nodes.antiAffinity "required" }}
podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{{ $term }}] }
{{- else if eq $nodes.antiAffinity "preferred" }}
podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm: {{ $term }} }] }
{{- end }}
{{- end }}
{{- end }}

{{/* The settings that the nodes share with the Job. */}}
{{- define "lockstep.podSettings" -}}
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
{{- range $name := list "nodeSelector" "tolerations" }}
{{- with get $.Values $name }}
{{ $name }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "lockstep.containerSettings" -}}
image: {{ include "lockstep.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext: {{ toJson .Values.securityContext }}
{{- end }}
