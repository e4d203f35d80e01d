{{/* Refuses combinations of values that the schema allows, but that cannot work. */}}
{{- define "lockstep.checks" -}}
{{- $values := .Values }}
{{- $protocols := list }}
{{- $names := list "REST" "LOCKSTEP" }}
{{- $ports := list (int $values.rest.port) }}

{{- if eq $values.mode "joined" }}
  {{- if not $values.joined.clusterId }}{{ fail "joined.clusterId must be the id of the Kafka cluster" }}{{ end }}
  {{- if not $values.joined.controllers }}{{ fail "joined.controllers must list the KRaft controllers as host:port" }}{{ end }}
  {{- $protocols = append $protocols $values.joined.controllerListener.protocol }}
  {{- $names = append $names $values.joined.controllerListener.name }}
{{- else if or $values.joined.clusterId $values.joined.controllers }}
  {{- fail "joined.clusterId and joined.controllers need mode: joined" }}
{{- end }}

{{- if eq $values.mode "client" }}
  {{- with $values.client }}
    {{- if not .bootstrapServers }}{{ fail "client.bootstrapServers must list the destination's brokers as host:port" }}{{ end }}
    {{- if and (or .caSecret .certificateSecret) (not (hasSuffix "SSL" .protocol)) }}
      {{- fail "client.caSecret and client.certificateSecret need the client.protocol SSL or SASL_SSL" }}
    {{- end }}
    {{- if and $values.sasl.existingSecret (not (hasPrefix "SASL_" .protocol)) }}
      {{- fail "sasl.existingSecret needs the client.protocol SASL_SSL or SASL_PLAINTEXT" }}
    {{- end }}
  {{- end }}
  {{- if ne (toJson $values.listeners) `[{"name":"PLAINTEXT","port":9092,"protocol":"PLAINTEXT"}]` }}
    {{- fail "listeners cannot be set in client mode, because Kafka clients connect to the destination itself" }}
  {{- end }}
  {{- if hasKey $values.config "authorizer.class.name" }}{{ fail "config cannot set authorizer.class.name in client mode; use rest.existingSecret" }}{{ end }}
{{- else if ($values.client).bootstrapServers }}
  {{- fail "client.bootstrapServers needs mode: client" }}
{{- end }}

{{- if and (ne $values.mode "standalone") (not $values.secretKey.existingSecret) }}
  {{- fail (printf "secretKey.existingSecret is required, because %s nodes need the same key" $values.mode) }}
{{- end }}

{{- range $listener := $values.listeners }}
  {{- if has .name $names }}{{ fail (printf "listener %s: the name is reserved or used twice" .name) }}{{ end }}
  {{- if has (int .port) $ports }}{{ fail (printf "listener %s: port %d is used twice" .name (int .port)) }}{{ end }}
  {{- if ne (hasPrefix "SASL_" .protocol) (not (empty .saslMechanisms)) }}
    {{- fail (printf "listener %s: set saslMechanisms if and only if the protocol is SASL_SSL or SASL_PLAINTEXT" .name) }}
  {{- end }}
  {{- with .external }}
    {{- if ne (eq .type "NodePort") (hasKey . "nodePort") }}
      {{- fail (printf "listener %s: set external.nodePort if and only if external.type is NodePort" $listener.name) }}
    {{- end }}
    {{- if include "lockstep.isLoopback" (list $values $listener) }}
      {{- fail (printf "listener %s is external, but authenticates no client; use SASL, require client certificates, or set standalone.allowAnonymous" $listener.name) }}
    {{- end }}
    {{- $distinct := eq .type "NodePort" | ternary "nodePort" "host" }}
    {{- if and (gt (int (include "lockstep.replicas" $)) 1) (not (contains "{index}" (toString (get . $distinct)))) }}
      {{- fail (printf "listener %s: external.%s must contain {index}, because each node needs its own address" $listener.name $distinct) }}
    {{- end }}
  {{- end }}
  {{- $protocols = append $protocols .protocol }}
  {{- $names = append $names .name }}
  {{- $ports = append $ports (int .port) }}
{{- end }}

{{- /* No broker trusts the generated certificate, and it names no external host. */}}
{{- if not $values.tls.existingSecret }}
  {{- if and (eq $values.mode "joined") (or (has "SSL" $protocols) (has "SASL_SSL" $protocols)) }}
    {{- fail "tls.existingSecret is required for the protocols SSL and SASL_SSL in joined mode" }}
  {{- end }}
  {{- range $values.listeners }}
    {{- if and .external (hasSuffix "SSL" .protocol) }}
      {{- fail (printf "tls.existingSecret is required for the external listener %s" .name) }}
    {{- end }}
  {{- end }}
  {{- if $values.tls.keyStoreKey }}{{ fail "tls.keyStoreKey needs tls.existingSecret" }}{{ end }}
{{- end }}
{{- if and $values.tls.passwordKey (not $values.tls.keyStoreKey) }}{{ fail "tls.passwordKey needs tls.keyStoreKey" }}{{ end }}
{{- if not (or $values.rest.existingSecret (get $values.config "authorizer.class.name") (eq (toString (get $values.config "rest.allow.anonymous")) "true")) }}
  {{- fail "the REST API needs rest.existingSecret, or authorizer.class.name or rest.allow.anonymous in config" }}
{{- end }}
{{- if hasKey $values.podLabels "app" }}{{ fail "podLabels cannot set app, which selects the pods" }}{{ end }}

{{- $derived := list "process.roles" "node.id" "broker.id" "listeners" "advertised.listeners" "rest.listeners" "rest.advertised.listeners" "log.dir" "log.dirs" "destination.bootstrap.servers" }}
{{- range $name, $value := $values.config }}
  {{- if has $name $derived }}{{ fail (printf "config cannot set %s, which the chart derives from its other values" $name) }}{{ end }}
  {{- include "lockstep.checkProperty" (list "config" $name $value "write ${env:NAME}, and set NAME from a Secret in env") }}
{{- end }}
{{- range $link := $values.links }}
  {{- $remedy := "write ${file:/etc/lockstep-links/KEY}, and set linkSecrets.existingSecret" }}
  {{- range $name, $value := .configs }}
    {{- include "lockstep.checkProperty" (list (print "link " $link.name) $name $value $remedy) }}
  {{- end }}
  {{- range $mirror := .mirrors }}
    {{- if kindIs "map" . }}
      {{- range $name, $value := .configs }}
        {{- include "lockstep.checkProperty" (list (print "mirror " $mirror.topic) $name $value $remedy) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}

{{- $name := include "lockstep.name" . }}
{{- if or (regexMatch "^[0-9]" $name) (not (kindIs "string" (print "name: " $name | fromYaml).name)) }}
  {{- fail (printf "%s cannot name a Service; set fullnameOverride to a name that starts with a letter and is no YAML keyword" $name) }}
{{- end }}
{{- end }}

{{/* Takes the owner, the name and the value of a property, and the remedy for a literal secret. */}}
{{- define "lockstep.checkProperty" -}}
{{- $name := index . 1 }}
{{- $value := index . 2 }}
{{- $text := toString $value }}
{{- $isLiteral := and $value (regexMatch `(\.password|\.secret|\.passphrase|keystore\.key|scram\.users|auth\.user\.info|auth\.token)$` $name) (not (contains "${" $text)) }}
{{- $hasLiteral := and (hasSuffix "jaas.config" $name) (regexMatch `(?i)(password|secret\w*|user_[^\s=]+)\s*=\s*["']?[^"'$\s]` $text) }}
{{- if or $isLiteral $hasLiteral }}
  {{- fail (printf "%s: %s would be stored in a ConfigMap; %s" (first .) $name (last .)) }}
{{- end }}
{{- /* Helm reads numbers as floats, which turns Kafka's 9223372036854775807 into a number that is no long. */}}
{{- if and (kindIs "float64" $value) (gt $value 9007199254740991.0) }}
  {{- fail (printf "%s: Helm would round the value of %s; put it in quotes" (first .) $name) }}
{{- end }}
{{- end }}
