# A site of three boxes with one shard. Clients in the cluster connect to atoll:6379, as to a single server.
# The machines need the image (docker build -t atoll .), and the namespace a secret:
#
#   atoll secret > site.key
#   kubectl create secret generic atoll --from-file=site.key
#   kubectl apply -f atoll.yaml
apiVersion: v1
kind: Service
metadata:
  name: atoll
spec:
  selector: { app.kubernetes.io/name: atoll }
  ports:
    - { name: redis, port: 6379, targetPort: plain }
---
# Gives each box its name. The boxes must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: atoll-boxes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: atoll }
  ports:
    - { name: cluster, port: 7000 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: atoll
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: atoll }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: atoll
spec:
  serviceName: atoll-boxes
  replicas: 3
  # No box is ready until all three have started. Updates still go one by one.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app.kubernetes.io/name: atoll }
  template:
    metadata:
      labels: { app.kubernetes.io/name: atoll }
    spec:
      # The Service would otherwise set ATOLL_PORT, which the tools read, to a URL.
      enableServiceLinks: false
      automountServiceAccountToken: false
      # The time to hand over and to save. After it, the pod is killed.
      terminationGracePeriodSeconds: 300
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      # Two boxes on one machine would fail together. Remove this for a trial on fewer than three machines.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: atoll }
      containers:
        - name: atoll
          image: atoll
          imagePullPolicy: IfNotPresent
          # Add --durable before the first start, to lose no confirmed write with a machine.
          args:
            - up
            - --join=atoll-0.atoll-boxes,atoll-1.atoll-boxes,atoll-2.atoll-boxes
            - --secret-file=/run/secrets/atoll/site.key
            - --shards=1
            - --plain-port=6379
            - --probe-port=8080
          ports:
            - { name: plain, containerPort: 6379 }
            - { name: probes, containerPort: 8080 }
          livenessProbe:
            httpGet: { path: /healthz, port: probes }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: probes }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          # The box fits its data to this limit.
          resources:
            requests: { cpu: 100m, memory: 512Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secret, mountPath: /run/secrets/atoll, readOnly: true }
      volumes:
        - name: secret
          secret: { secretName: atoll, defaultMode: 0440 }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 2Gi }
