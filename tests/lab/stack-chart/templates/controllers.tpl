apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: {{ .Release.Namespace }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
subjects: [{kind: ServiceAccount, name: default, namespace: {{ .Release.Namespace }}}]
---
apiVersion: v1
kind: Pod
metadata: {name: operator}
spec:
  containers:
    - name: operator
      image: lab/prometheus-operator:built
      args:
        - --namespaces={{ .Release.Namespace }}
        - --prometheus-config-reloader=lab/prometheus-config-reloader:built
        - --config-reloader-cpu-limit=0
---
apiVersion: v1
kind: Pod
metadata: {name: kube-state-metrics, labels: {app: kube-state-metrics}}
spec:
  containers:
    - name: kube-state-metrics
      image: lab/kube-state-metrics:built
      args: ["--resources=pods,statefulsets,daemonsets,cronjobs"]
      ports: [{name: http, containerPort: 8080}]
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {name: kube-state-metrics, labels: {release: {{ .Release.Name }}}}
spec:
  jobLabel: app
  selector: {matchLabels: {app: kube-state-metrics}}
  podMetricsEndpoints: [{port: http, honorLabels: true}]
