# A Job's template is immutable, so each revision of the release has its own Job.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-migrate-{{ .Release.Revision }}
spec:
  activeDeadlineSeconds: 600
  template:
    metadata:
      labels: { client-of: {{ .Release.Name }}-db }
    spec:
      restartPolicy: OnFailure
      containers:
        - name: migrate
          {{- include "guestbook.container" . | nindent 10 }}
          command: [sh, -c, 'until redis-cli -e -h "$DB" msetnx schema 1 visits 0; do sleep 1; done']
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ .Release.Name }}-report
spec:
  schedule: {{ .Values.reportSchedule | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      template:
        metadata:
          labels: { client-of: {{ .Release.Name }}-db }
        spec:
          restartPolicy: OnFailure
          containers:
            - name: report
              {{- include "guestbook.container" . | nindent 14 }}
              command: [sh, -c, 'redis-cli -e -h "$DB" copy visits report replace']
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ .Release.Name }}-heartbeat
spec:
  selector:
    matchLabels: { app: {{ .Release.Name }}-heartbeat }
  template:
    metadata:
      labels: { app: {{ .Release.Name }}-heartbeat, client-of: {{ .Release.Name }}-db }
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: heartbeat
          {{- include "guestbook.container" . | nindent 10 }}
          command: [sh, -c, 'while true; do redis-cli -h "$DB" hset nodes "$NODE" "$(date +%s)"; sleep 10; done']
