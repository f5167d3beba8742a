# SeaweedFS on the local disks of three nodes, with two copies of every chunk. See docs/guides/replicated-storage.md.
apiVersion: v1
kind: Service
metadata: {name: weed}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {app: weed}}
---
apiVersion: v1
kind: Service
metadata: {name: filer}
spec:
  selector: {app: weed}
  ports: [{name: http, port: 8888}, {name: grpc, port: 18888}]
---
# Neither SeaweedFS nor its etcd authenticates clients here, so only the driver may reach them.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: weed}
spec:
  podSelector: {matchLabels: {app: weed}}
  ingress:
    - from:
        - podSelector:
            matchExpressions:
              - {key: app, operator: In, values: [weed, seaweedfs-mount, seaweedfs-node, seaweedfs-controller]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: weed}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: weed}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: weed}
spec:
  replicas: 3
  serviceName: weed
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: weed}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Gi}}}
  template:
    metadata: {labels: {app: weed}}
    spec:
      # `weed` reads its flags from the environment too, where the variables of Services can collide with them.
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: weed}}}
      initContainers:
        # SeaweedFS acknowledges an fsync without syncing a chunk's copies or their indexes. With the attribute S, the kernel
        # syncs every write to them. etcd syncs by itself. SeaweedFS's image has no chattr.
        - name: synchronous-writes
          image: busybox:1.37.0
          terminationMessagePolicy: FallbackToLogsOnError
          command:
            - sh
            - -ec
            - |
              cd /data
              mkdir -p master volume
              rm -f volume/.probe
              chattr -R +S master volume || true
              # Only the result counts: chattr may fail silently, and on btrfs a new file does not inherit the attribute.
              touch volume/.probe
              find master volume -type f -exec lsattr {} + >/tmp/attributes 2>&1 || true
              rm volume/.probe
              if ! test -s /tmp/attributes || grep -v '^[^ ]*S' /tmp/attributes; then
                echo "This file system cannot make writes synchronous, so a power cut would lose data. Keep this claim on ext4 or XFS."
                exit 1
              fi
          volumeMounts: [{name: data, mountPath: /data}]
      containers:
        # The filers' default stores replicate asynchronously, so a lost machine would take synced writes with it.
        - name: etcd
          image: quay.io/coreos/etcd:v3.4.16
          command:
            - etcd
            - --name=$(POD)
            - --data-dir=/data
            - --auto-compaction-retention=5m
            - --listen-peer-urls=http://0.0.0.0:2380
            - --initial-advertise-peer-urls=http://$(POD).weed:2380
            - --initial-cluster=weed-0=http://weed-0.weed:2380,weed-1=http://weed-1.weed:2380,weed-2=http://weed-2.weed:2380
          env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
          volumeMounts: [{name: data, subPath: etcd, mountPath: /data}]
        # With -raftHashicorp, a lost master would be removed from the quorum until well after its return.
        - name: master
          image: chrislusf/seaweedfs:4.18
          command: [weed, -logtostderr, master, -ip=$(POD).weed, -ip.bind=0.0.0.0]
          args:
            - -peers=weed-0.weed:9333,weed-1.weed:9333,weed-2.weed:9333
            - -mdir=/data
            - -resumeState
            - -electionTimeout=2s
            - -defaultReplication=001
            - -volumeSizeLimitMB=1000
            - -telemetry=false
          env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
          volumeMounts: [{name: data, subPath: master, mountPath: /data}]
        - name: volume
          image: chrislusf/seaweedfs:4.18
          command: [weed, -logtostderr, volume, -ip=$(POD).weed, -ip.bind=0.0.0.0]
          args:
            - -master=weed-0.weed:9333,weed-1.weed:9333,weed-2.weed:9333
            - -dir=/data
            - -max=100
          env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
          volumeMounts: [{name: data, subPath: volume, mountPath: /data}]
        - name: filer
          image: chrislusf/seaweedfs:4.18
          command: [weed, -logtostderr, filer, -ip=$(POD).weed, -ip.bind=0.0.0.0]
          args:
            - -master=weed-0.weed:9333,weed-1.weed:9333,weed-2.weed:9333
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: WEED_LEVELDB2_ENABLED, value: "false"}
            - {name: WEED_ETCD_ENABLED, value: "true"}
            - {name: WEED_ETCD_SERVERS, value: "127.0.0.1:2379"}
          readinessProbe: {httpGet: {port: 8888, path: /healthz}, periodSeconds: 3, timeoutSeconds: 3}
