{{- range list "" "-internal" "-active" }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $.Release.Name }}{{ . }}
spec:
  {{- if eq . "-internal" }}
  clusterIP: None
  {{- end }}
  publishNotReadyAddresses: true
  ports: [{name: {{ $.Values.scheme }}, port: 8200}]
  selector:
    app: {{ $.Release.Name }}
    {{- if eq . "-active" }}
    {{ $.Values.product }}-active: "true"
    {{- end }}
{{- end }}
---
# The leader labels its own pod as active.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ .Release.Name }}-labels
rules: [{apiGroups: [""], resources: [pods], verbs: [get, update, patch]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ .Release.Name }}-labels
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ .Release.Name }}-labels}
subjects: [{kind: ServiceAccount, name: default, namespace: {{ quote .Release.Namespace }}}]
