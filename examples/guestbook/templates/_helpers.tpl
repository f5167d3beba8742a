{{/* The fields that all containers share. Clients find the database by its pod's DNS name. */}}
{{- define "guestbook.container" -}}
image: {{ .Values.image | quote }}
securityContext:
  runAsUser: 1000
  runAsNonRoot: true
  allowPrivilegeEscalation: false
resources:
  requests: { cpu: 50m, memory: 16Mi }
env:
  - name: DB
    value: {{ .Release.Name }}-db-0.{{ .Release.Name }}-db
  - name: NODE
    valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
{{- end }}
