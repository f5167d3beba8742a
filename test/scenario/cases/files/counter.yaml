# The pod `counter` writes so that each moment can be recognised: a/N, then b/N, then N into `counter`, each synced.
# It logs its starts, its acknowledged writes and its errors on the machine. `bystander` only logs that it runs.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: counter }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 200Mi } } }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: filler, annotations: { triarch.dev/backup-every: never } }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 100Gi } } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: counter }
spec:
  strategy: { type: Recreate }
  selector: { matchLabels: { app: counter } }
  template:
    metadata: { labels: { app: counter } }
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: main
          image: triarch/busybox:local
          workingDir: /data
          command:
            - sh
            - -c
            - |
              last=$(cat counter || echo 0)
              exec >>/machine/counter.log 2>>/machine/counter.errors
              echo start $last $(ls a | wc -l) $(ls b | wc -l)
              put() { echo $next >$1 && sync $1 $2; }
              while sleep 0.2; do
                next=$((last + 1))
                mkdir -p a b && put a/$next a && put b/$next b && put next && mv next counter && sync . || continue
                echo ack $next
                last=$next
              done
          volumeMounts: [{ name: data, mountPath: /data }, { name: machine, mountPath: /machine }]
      volumes:
        - { name: data, persistentVolumeClaim: { claimName: counter } }
        - { name: machine, hostPath: { path: /var/tmp } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: bystander }
spec:
  selector: { matchLabels: { app: bystander } }
  template:
    metadata: { labels: { app: bystander } }
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: main
          image: triarch/busybox:local
          command: [sh, -c, "while sleep 0.5; do echo runs >>/machine/bystander.log; done"]
          volumeMounts: [{ name: data, mountPath: /data }, { name: machine, mountPath: /machine }]
      volumes:
        - { name: data, persistentVolumeClaim: { claimName: filler } }
        - { name: machine, hostPath: { path: /var/tmp } }
