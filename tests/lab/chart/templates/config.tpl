apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-config
data:
  server.hcl: |
    disable_mlock = true
    {{- if .Values.serviceRegistration }}
    service_registration "kubernetes" {}
    {{- end }}
    listener "tcp" {
      address         = "[::]:8200"
      cluster_address = "POD_IP:8201"
      {{- if eq .Values.scheme "https" }}
      tls_cert_file   = "/tls/tls.crt"
      tls_key_file    = "/tls/tls.key"
      {{- else }}
      tls_disable     = 1
      {{- end }}
    }
    {{- with .Values.clusterName }}
    cluster_name = {{ quote . }}
    {{- end }}
    storage "raft" {
      path = "/vault/data"
      {{- range until (ternary 3 0 .Values.retryJoin) }}
      retry_join {
        leader_api_addr = "{{ $.Values.scheme }}://{{ $.Release.Name }}-{{ . }}.{{ $.Release.Name }}-internal:8200"
        {{- if eq $.Values.scheme "https" }}
        leader_ca_cert_file = "/tls/ca.crt"
        {{- end }}
      }
      {{- end }}
    }
    {{- range $type, $options := .Values.seal }}
    seal {{ quote $type }} {
      {{- range $name, $value := $options }}
      {{ $name }} = {{ quote $value }}
      {{- end }}
    }
    {{- end }}
