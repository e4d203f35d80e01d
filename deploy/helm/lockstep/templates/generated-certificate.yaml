{{- with $name := include "lockstep.generatedSecret" . }}
{{- $pods := print "*." (include "lockstep.domain" $ | replace "$(POD_NAMESPACE)" $.Release.Namespace) }}
{{- /* An upgrade keeps the certificate, which the running nodes and their clients trust, unless the pods' names change. */}}
{{- $earlier := lookup "v1" "Secret" $.Release.Namespace $name }}
{{- $data := $earlier.data }}
{{- if ne (dig "metadata" "annotations" "lockstep/hosts" "" $earlier) $pods }}
  {{- /* The CA's key is not kept, so it can certify no other host. localhost serves kubectl port-forward. */}}
  {{- $ca := genCA (printf "Lockstep chart CA %s" (randAlphaNum 16)) 3650 }}
  {{- $node := genSignedCert "Lockstep nodes" (list "127.0.0.1") (list $pods "localhost") 3650 $ca }}
  {{- $data = dict "tls.key" (b64enc $node.Key) "tls.crt" (b64enc $node.Cert) "ca.crt" (b64enc $ca.Cert) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels:
    {{- include "lockstep.labels" $ | nindent 4 }}
  annotations:
    lockstep/hosts: {{ quote $pods }}
type: kubernetes.io/tls
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
