apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-db
spec:
  clusterIP: None
  selector: { app: {{ .Release.Name }}-db }
  ports: [{ name: redis, port: 6379 }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}-db
spec:
  serviceName: {{ .Release.Name }}-db
  selector:
    matchLabels: { app: {{ .Release.Name }}-db }
  template:
    metadata:
      labels: { app: {{ .Release.Name }}-db }
    spec:
      securityContext: { fsGroup: 1000 }
      containers:
        - name: redis
          {{- include "guestbook.container" . | nindent 10 }}
          command: [redis-server, --dir, /data, --appendonly, "yes", --appendfsync, always, --protected-mode, "no"]
          ports: [{ name: redis, containerPort: 6379 }]
          readinessProbe: { tcpSocket: { port: redis }, periodSeconds: 2 }
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: {{ .Values.storage | quote }} }
---
# The database has no password, so only this release's pods may connect.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}-db
spec:
  podSelector:
    matchLabels: { app: {{ .Release.Name }}-db }
  ingress:
    - ports: [{ port: redis }]
      from:
        - podSelector:
            matchLabels: { client-of: {{ .Release.Name }}-db }
