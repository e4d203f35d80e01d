{{/* server.properties. The properties that differ between pods are arguments of the container. */}}
{{- define "lockstep.properties" -}}
{{- $values := .Values }}
{{- $properties := dict
  "rest.listeners" (printf "%s://0.0.0.0:%d" (include "lockstep.restScheme" .) (int $values.rest.port))
  "rest.metrics.without.login" true
  "config.providers.file.param.allowed.paths" "/etc/lockstep-links"
  "config.providers.env.param.allowlist.pattern" "LINK_.*"
  "org.apache.kafka.sasl.oauthbearer.allowed.urls" ""
  "lockstep.schema.registry.allowed.urls" ""
}}
{{- if $values.rest.existingSecret }}
  {{- $_ := set $properties "rest.users" "/etc/lockstep-rest/users" }}
{{- end }}
{{- if $values.secretKey.existingSecret }}
  {{- $_ := set $properties "lockstep.secret.key.file" "/etc/lockstep-secret/secret.key" }}
{{- end }}
{{- range eq $values.mode "client" | ternary (list "tls" "client") (list "broker" "tls" $values.mode) }}
  {{- $part := include (print "lockstep.properties." .) $ | fromYaml }}
  {{- range $name, $value := $part }}{{ $_ := set $properties $name $value }}{{ end }}
{{- end }}
{{- range $name, $value := $values.config }}{{ $_ := set $properties $name $value }}{{ end }}
{{- range $name, $value := $properties }}
  {{- if and (regexMatch "env:SASL_|/etc/lockstep-sasl/" (toString $value)) (not $values.sasl.existingSecret) }}
    {{- fail (printf "sasl.existingSecret is required, unless config sets %s" $name) }}
  {{- end }}
  {{- /* toJson prints large numbers without an exponent. */}}
  {{- $text := kindIs "string" $value | ternary (toString $value | replace `\` `\\` | replace "\n" `\n` | replace "\r" `\r`) (toJson $value) }}
  {{- printf "%s=%s\n" $name $text }}
{{- end }}
{{- end }}

{{- define "lockstep.properties.broker" -}}
{{- $addresses := list }}
{{- $protocols := list }}
{{- range .Values.listeners }}
{{- $host := empty (include "lockstep.isLoopback" (list $.Values .)) | ternary "0.0.0.0" "127.0.0.1" }}
{{- $addresses = append $addresses (printf "%s://%s:%d" .name $host (int .port)) }}
{{- $protocols = append $protocols (print .name ":" .protocol) }}
{{- if .saslMechanisms }}
listener.name.{{ lower .name }}.sasl.enabled.mechanisms: {{ join "," .saslMechanisms }}
{{- if has "PLAIN" .saslMechanisms }}
{{ include "lockstep.jaas" (list .name "PLAIN") }}
{{- end }}
{{- end }}
{{- end }}
{{- if eq .Values.mode "joined" }}
{{- with .Values.joined.controllerListener }}{{ $protocols = append $protocols (print .name ":" .protocol) }}{{ end }}
{{- end }}
log.dirs: /var/lib/lockstep/data
listeners: {{ join "," $addresses }}
listener.security.protocol.map: {{ join "," $protocols }}
{{- end }}

{{- define "lockstep.properties.tls" -}}
{{- /* The kubelet's probes and the other nodes have no client certificate. */}}
{{- if and .Values.rest.tls (eq (toString (get .Values.config "ssl.client.auth")) "required") }}
listener.name.rest.ssl.client.auth: none
{{- end }}
{{- with include "lockstep.tls" . | fromYaml }}
{{- if .existingSecret }}
{{- if .keyStoreKey }}
ssl.keystore.location: /etc/lockstep-tls/{{ .keyStoreKey }}
{{- else }}
ssl.keystore.key: ${file:/etc/lockstep-tls/tls.key}
ssl.keystore.certificate.chain: ${file:/etc/lockstep-tls/tls.crt}
{{- end }}
{{- if .passwordKey }}
ssl.keystore.password: ${file:/etc/lockstep-tls/{{ .passwordKey }}}
{{- end }}
{{- if .caKey }}
ssl.truststore.location: /etc/lockstep-tls/{{ .caKey }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "lockstep.properties.standalone" -}}
node.id: 1
{{- if .Values.sasl.existingSecret }}
{{- $user := `[name="${env:SASL_USERNAME}",password="${env:SASL_PASSWORD}"]` }}
lockstep.bootstrap.scram.users: SCRAM-SHA-256={{ $user }};SCRAM-SHA-512={{ $user }}
{{- end }}
{{- end }}

{{- define "lockstep.properties.joined" -}}
process.roles: broker
cluster.id: {{ quote .Values.joined.clusterId }}
controller.quorum.bootstrap.servers: {{ join "," .Values.joined.controllers | quote }}
{{- with int64 (include "lockstep.localMaxBytes" .) }}
lockstep.log.local.max.bytes: {{ quote . }}
{{- end }}
{{- with .Values.joined.controllerListener }}
controller.listener.names: {{ quote .name }}
{{- if hasPrefix "SASL_" .protocol }}
sasl.mechanism.controller.protocol: {{ .saslMechanism }}
{{ include "lockstep.jaas" (list .name .saslMechanism) }}
{{- end }}
{{- end }}
{{- with first .Values.listeners }}
inter.broker.listener.name: {{ quote .name }}
{{- if .saslMechanisms }}
sasl.mechanism.inter.broker.protocol: {{ first .saslMechanisms }}
{{ include "lockstep.jaas" (list .name (first .saslMechanisms)) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "lockstep.properties.client" -}}
{{- with .Values.client }}
destination.bootstrap.servers: {{ join "," .bootstrapServers | quote }}
destination.security.protocol: {{ .protocol }}
{{- if hasPrefix "SASL_" .protocol }}
destination.sasl.mechanism: {{ .saslMechanism }}
{{- if and (regexMatch "^(PLAIN|SCRAM)" .saslMechanism) (not (hasKey $.Values.config "destination.sasl.jaas.config")) }}
destination.sasl.username: ${file:/etc/lockstep-sasl/username}
destination.sasl.password: ${file:/etc/lockstep-sasl/password}
{{- end }}
{{- end }}
{{- if .caSecret }}
destination.ssl.truststore.location: /etc/lockstep-destination-ca/ca.crt
{{- end }}
{{- if .certificateSecret }}
destination.ssl.keystore.key: ${file:/etc/lockstep-destination/tls.key}
destination.ssl.keystore.certificate.chain: ${file:/etc/lockstep-destination/tls.crt}
{{- end }}
{{- end }}
{{- end }}

{{/* Takes a listener name and a SASL mechanism. */}}
{{- define "lockstep.jaas" -}}
{{- $login := `required username="${file:/etc/lockstep-sasl/username}" password="${file:/etc/lockstep-sasl/password}"` -}}
listener.name.{{ first . | lower }}.{{ last . | lower }}.sasl.jaas.config: org.apache.kafka.common.security.
{{- if eq (last .) "PLAIN" -}}
plain.PlainLoginModule {{ $login }} user_${file:/etc/lockstep-sasl/username}="${file:/etc/lockstep-sasl/password}";
{{- else -}}
scram.ScramLoginModule {{ $login }};
{{- end }}
{{- end }}
