{{- $selector := dict "matchLabels" (dict "release" .Release.Name) | toJson }}
apiVersion: monitoring.coreos.com/v1
kind: Prometheus
metadata: {name: stack}
spec:
  {{- toYaml .Values.prometheus.prometheusSpec | nindent 2 }}
  image: lab/prometheus:v3.13.1
  version: v3.13.1
  ruleSelector: {{ $selector }}
  podMonitorSelector: {{ $selector }}
  serviceMonitorSelector: {{ $selector }}
  alerting:
    alertmanagers: [{name: stack-alertmanager, port: web}]
---
apiVersion: monitoring.coreos.com/v1
kind: Alertmanager
metadata: {name: stack}
spec:
  {{- toYaml .Values.alertmanager.alertmanagerSpec | nindent 2 }}
  image: lab/alertmanager:debian
  version: v0.25.0
  alertmanagerConfigSelector: {}
---
apiVersion: v1
kind: Secret
metadata: {name: alertmanager-stack}
data:
  alertmanager.yaml: {{ toYaml .Values.alertmanager.config | b64enc }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {name: stack, labels: {release: {{ .Release.Name }}}}
spec:
  groups: [{name: general, rules: [{alert: Watchdog, expr: vector(1), labels: {severity: none}}]}]
{{- range $kind, $port := dict "prometheus" 9090 "alertmanager" 9093 }}
{{- $interval := (index $.Values $kind).serviceMonitor.interval }}
---
apiVersion: v1
kind: Service
metadata: {name: stack-{{ $kind }}, labels: {app: {{ $kind }}}}
spec:
  selector: { {{ $kind }}: stack }
  ports: [{name: web, port: {{ $port }}}, {name: reloader-web, port: 8080}]
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {name: {{ $kind }}, labels: {release: {{ $.Release.Name }}}}
spec:
  selector: {matchLabels: {app: {{ $kind }}}}
  endpoints: [{port: web, interval: {{ $interval }}}, {port: reloader-web, interval: {{ $interval }}}]
{{- end }}
