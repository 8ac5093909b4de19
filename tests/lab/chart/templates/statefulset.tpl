{{- $name := .Release.Name }}
{{- $prefix := upper .Values.program }}
{{- $tls := eq .Values.scheme "https" }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
spec:
  replicas: 3
  serviceName: {{ $name }}-internal
  podManagementPolicy: {{ .Values.podManagementPolicy }}
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: {{ $name }}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  template:
    metadata:
      labels: {app: {{ $name }}}
    spec:
      terminationGracePeriodSeconds: 10
      securityContext: {runAsUser: 100, runAsGroup: 1000, fsGroup: 1000}
      volumes:
        - {name: config, configMap: {name: {{ $name }}-config}}
        {{- if $tls }}
        - {name: tls, secret: {secretName: {{ $name }}-tls}}
        {{- end }}
      containers:
        - name: {{ .Values.product }}
          image: lab/{{ .Values.product }}
          imagePullPolicy: Never
          command: [/bin/sh, -ec]
          args:
            - |
              sed "s/POD_IP/$POD_IP/" /config/server.hcl > /tmp/effective.hcl
              trap 'kill $!; wait' TERM
              {{ .Values.program }} server -config=/tmp/effective.hcl &
              wait $!
          ports: [{name: {{ .Values.scheme }}, containerPort: 8200}]
          # This has the same result as `vault status`, and starts no process.
          readinessProbe:
            httpGet: {path: "/v1/sys/health?standbyok=true", port: 8200, scheme: {{ upper .Values.scheme }}}
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 2
          {{- if .Values.livenessProbe }}
          livenessProbe:
            httpGet: {path: "/v1/sys/health?standbyok=true", port: 8200, scheme: {{ upper .Values.scheme }}}
            initialDelaySeconds: 10
            periodSeconds: 2
            failureThreshold: 2
          {{- end }}
          volumeMounts:
            - {name: data, mountPath: /vault/data}
            - {name: config, mountPath: /config}
            {{- if $tls }}
            - {name: tls, mountPath: /tls}
            {{- end }}
          env:
            - {name: HOME, value: /tmp}
            - {name: AWS_EC2_METADATA_DISABLED, value: "true"}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: HOSTNAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: {{ $prefix }}_K8S_POD_NAME, value: $(HOSTNAME)}
            - {name: {{ $prefix }}_K8S_NAMESPACE, value: {{ quote .Release.Namespace }}}
            - {name: {{ $prefix }}_ADDR, value: "{{ .Values.scheme }}://127.0.0.1:8200"}
            - {name: {{ $prefix }}_API_ADDR, value: "{{ .Values.scheme }}://$(POD_IP):8200"}
            - {name: {{ $prefix }}_CLUSTER_ADDR, value: "https://$(HOSTNAME).{{ $name }}-internal:8201"}
            {{- if $tls }}
            - {name: {{ $prefix }}_CACERT, value: /tls/ca.crt}
            {{- end }}
            {{- range .Values.sealVariables }}
            - {name: {{ . }}, valueFrom: {secretKeyRef: {name: {{ $name }}-seal, key: {{ . }}}}}
            {{- end }}
