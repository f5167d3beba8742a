apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-web
data:
  # POST counts a visit; GET shows the count. Both fail until the migration has run.
  index.cgi: |
    #!/bin/sh
    if [ "$REQUEST_METHOD" = POST ]; then command=incr; else command=get; fi
    if [ "$(redis-cli -h "$DB" get schema)" = 1 ] && visits=$(redis-cli -e -h "$DB" $command visits); then
      printf 'Content-Type: application/json\r\n\r\n{"visits":%s}\n' "$visits"
    else
      printf 'Status: 503 Service Unavailable\r\n\r\nthe database is not ready\n'
    fi
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-web
spec:
  selector:
    matchLabels: { app: {{ .Release.Name }}-web }
  template:
    metadata:
      labels: { app: {{ .Release.Name }}-web, client-of: {{ .Release.Name }}-db }
    spec:
      terminationGracePeriodSeconds: 3
      containers:
        - name: httpd
          {{- include "guestbook.container" . | nindent 10 }}
          command: [httpd, -f, -p, "8080", -h, /www]
          ports: [{ name: http, containerPort: 8080 }]
          readinessProbe: { httpGet: { port: http }, periodSeconds: 3, timeoutSeconds: 3 }
          volumeMounts: [{ name: code, mountPath: /www/cgi-bin }]
      volumes:
        - name: code
          configMap: { name: {{ .Release.Name }}-web, defaultMode: 0555 }
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ .Release.Name }}-web
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: {{ .Release.Name }}-web }
  minReplicas: {{ .Values.web.minReplicas }}
  maxReplicas: {{ .Values.web.maxReplicas }}
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: { type: Utilization, averageUtilization: {{ .Values.web.cpuUtilization }} }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-web
spec:
  type: LoadBalancer
  selector: { app: {{ .Release.Name }}-web }
  ports: [{ port: 80, targetPort: http }]
