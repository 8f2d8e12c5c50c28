# Three nodes as a StatefulSet. The pods start once both Secrets exist, even with no token in the file.
#   kubectl create secret generic raftwork-cluster --from-literal=secret=$(openssl rand -hex 32)
#   kubectl create secret generic raftwork-tokens --from-file=tokens.yaml
#   kubectl apply -f raftwork.yaml
apiVersion: v1
kind: Service
metadata:
  name: raftwork
  labels: { app: raftwork }
spec:
  # Headless: each pod has a name of its own, raftwork-0.raftwork.
  clusterIP: None
  # Pods look for each other before they are ready; without it they have no names until then.
  publishNotReadyAddresses: true
  selector: { app: raftwork }
  ports:
    - name: raft
      port: 7400
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: raftwork
---
# Only discovery of type "kubernetes" needs this Role and its binding.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: raftwork-discovery
rules:
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: raftwork-discovery
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: raftwork-discovery
subjects:
  - kind: ServiceAccount
    name: raftwork
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: raftwork
spec:
  # A majority of three is two.
  maxUnavailable: 1
  selector:
    matchLabels: { app: raftwork }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: raftwork
spec:
  serviceName: raftwork
  replicas: 3
  # In order the first pod would wait for the others, and they for it: a new cluster forms when all are there.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: raftwork }
  template:
    metadata:
      labels: { app: raftwork }
    spec:
      # Above what `close` gives steps in flight (10 s), and the hand-over to another node.
      terminationGracePeriodSeconds: 40
      serviceAccountName: raftwork
      # Together with the container's securityContext, this meets the Pod Security Standard "restricted".
      securityContext:
        seccompProfile: { type: RuntimeDefault }
        runAsNonRoot: true
        runAsUser: 1000
        # The volume belongs to root otherwise.
        fsGroup: 1000
      volumes:
        # The root is read-only, and your steps may need temporary files.
        - name: temporary
          emptyDir: {}
        - name: tokens
          secret: { secretName: raftwork-tokens }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: raftwork }
      containers:
        - name: node
          image: registry.example/orders:1
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          # tini or `shareProcessNamespace` where steps start processes of their own; raftwork handles SIGTERM itself.
          env:
            - name: RAFTWORK_NODE_ID
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - name: RAFTWORK_LISTEN_HOST
              value: 0.0.0.0
            - name: RAFTWORK_LISTEN_PORT
              value: "7400"
            # Names instead of addresses: a pod comes back with another address.
            - name: RAFTWORK_CLUSTER_INITIAL_NODES
              value: raftwork-0=raftwork-0.raftwork:7400,raftwork-1=raftwork-1.raftwork:7400,raftwork-2=raftwork-2.raftwork:7400
            - name: RAFTWORK_CLUSTER_SECRET
              valueFrom:
                secretKeyRef: { name: raftwork-cluster, key: secret }
            # The probes need no token. The metrics, the API and the dashboard need one from the Secret raftwork-tokens.
            - name: RAFTWORK_SERVER_HOST
              value: 0.0.0.0
            - name: RAFTWORK_SERVER_PORT
              value: "7480"
            - name: RAFTWORK_SERVER_AUTH_TOKENS_FILE
              value: /etc/raftwork/tokens.yaml
            # Plain HTTP inside the cluster. README.md says how to use TLS there too.
            - name: RAFTWORK_SERVER_TLS
              value: terminatedElsewhere
          ports:
            - name: raft
              containerPort: 7400
            - name: http
              containerPort: 7480
          # The server answers once the node is open, for which a new cluster needs a majority of its pods.
          startupProbe:
            httpGet: { path: /live, port: http }
            periodSeconds: 5
            failureThreshold: 120
          # A long computation of a workflow is no death: a minute has to pass.
          livenessProbe:
            httpGet: { path: /live, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /ready, port: http }
            periodSeconds: 3
            timeoutSeconds: 2
            failureThreshold: 2
          volumeMounts:
            - name: data
              mountPath: /data
            - name: temporary
              mountPath: /tmp
            - name: tokens
              mountPath: /etc/raftwork
              readOnly: true
          resources:
            requests: { cpu: 500m, memory: 512Mi }
            # No limit of the processor: a throttled node stands still for up to 100 ms at a time.
            limits: { memory: 1Gi }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
