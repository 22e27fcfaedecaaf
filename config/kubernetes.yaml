# Three members in Kubernetes. docs/operate/kubernetes.md shows how to set the image and create the two secrets.

# The address for clients. It routes only to members that are ready.
apiVersion: v1
kind: Service
metadata:
  name: actorquorum
spec:
  selector: { app.kubernetes.io/name: actorquorum }
  ports:
    - { name: client, port: 2391, targetPort: client }
---
# Gives each pod a DNS name, even while it is not ready, because members must reach each other in order to become ready.
apiVersion: v1
kind: Service
metadata:
  name: actorquorum-members
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: actorquorum }
  ports:
    - { name: client, port: 2391, targetPort: client }
    - { name: peer, port: 7101, targetPort: peer }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: actorquorum
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: actorquorum }
---
# Only pods and namespaces with the label actorquorum-client=true can connect. They also need a client certificate.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: actorquorum
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: actorquorum }
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: { app.kubernetes.io/name: actorquorum }
      ports: [{ port: 7101 }, { port: 2391 }]
    - from:
        - podSelector:
            matchLabels: { actorquorum-client: "true" }
        - namespaceSelector:
            matchLabels: { actorquorum-client: "true" }
      ports: [{ port: 2391 }]
    # Any pod can read the metrics. This port serves no keys.
    - from:
        - namespaceSelector: {}
      ports: [{ port: 2381 }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: actorquorum
spec:
  # Changing this number does not change the members of the cluster.
  replicas: 3
  serviceName: actorquorum-members
  # A single member never becomes ready, so the pods must not wait for each other.
  podManagementPolicy: Parallel
  # With Parallel, a rolling update can stop a pod while another one is down, and it ignores the disruption budget.
  # With OnDelete, a change restarts no pod by itself, so run kubernetes-update.sh after each change.
  updateStrategy: { type: OnDelete, rollingUpdate: null }
  minReadySeconds: 5
  selector:
    matchLabels: { app.kubernetes.io/name: actorquorum }
  template:
    metadata:
      labels: { app.kubernetes.io/name: actorquorum }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
        fsGroup: 1654
        # The default would give the group access to all data files at each start.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      # One member on each machine, so that losing a machine never loses the quorum. On a test cluster with fewer machines, remove this.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: actorquorum }
      containers:
        - name: actorquorum
          # The name does not resolve, so that nobody else's image is pulled. Replace it with your registry.
          image: registry.invalid/actorquorum
          args: [run]
          env:
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: ACTORQUORUM__NODE__NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: ACTORQUORUM__NODE__DATA_DIR, value: /var/lib/actorquorum/data }
            - { name: ACTORQUORUM__CLUSTER__ID, value: $(NAMESPACE) }
            - { name: ACTORQUORUM__CLUSTER__MEMBERS__0__NAME, value: actorquorum-0 }
            - { name: ACTORQUORUM__CLUSTER__MEMBERS__0__PEER, value: "actorquorum-0.actorquorum-members:7101" }
            - { name: ACTORQUORUM__CLUSTER__MEMBERS__0__CLIENT, value: "actorquorum-0.actorquorum-members.$(NAMESPACE).svc:2391" }
            - { name: ACTORQUORUM__CLUSTER__MEMBERS__1__NAME, value: actorquorum-1 }
            - { name: ACTORQUORUM__CLUSTER__MEMBERS__1__PEER, value: "actorquorum-1.actorquorum-members:7101" }
            - { name: ACTORQUORUM__CLUSTER__MEMBERS__1__CLIENT, value: "actorquorum-1.actorquorum-members.$(NAMESPACE).svc:2391" }
            - { name: ACTORQUORUM__CLUSTER__MEMBERS__2__NAME, value: actorquorum-2 }
            - { name: ACTORQUORUM__CLUSTER__MEMBERS__2__PEER, value: "actorquorum-2.actorquorum-members:7101" }
            - { name: ACTORQUORUM__CLUSTER__MEMBERS__2__CLIENT, value: "actorquorum-2.actorquorum-members.$(NAMESPACE).svc:2391" }
            # Uncomment this after the first start, so that a member with an empty disk rejoins and never bootstraps a new cluster.
            # - { name: ACTORQUORUM__CLUSTER__JOIN, value: "actorquorum.$(NAMESPACE).svc:2391" }
            - { name: ACTORQUORUM__PEERS__LISTEN, value: "0.0.0.0:7101" }
            - { name: ACTORQUORUM__SERVER__LISTEN, value: "0.0.0.0:2391" }
            - { name: ACTORQUORUM__SERVER__MONITORING_LISTEN, value: "0.0.0.0:2381" }
            - { name: ACTORQUORUM__SERVER__TLS__CERTIFICATE, value: /etc/actorquorum/server/tls.crt }
            - { name: ACTORQUORUM__SERVER__TLS__KEY, value: /etc/actorquorum/server/tls.key }
            - { name: ACTORQUORUM__SERVER__TLS__AUTHORITY, value: /etc/actorquorum/server/ca.crt }
            - { name: ACTORQUORUM__SERVER__TLS__CLIENT_CERTIFICATES, value: required }
            - { name: ACTORQUORUM__AKKA__REMOTE__SOCKET__TLS__ENABLED, value: "true" }
            - { name: ACTORQUORUM__AKKA__REMOTE__SOCKET__TLS__CERTIFICATE__PATH, value: /etc/actorquorum/certs/tls.crt }
            - { name: ACTORQUORUM__AKKA__REMOTE__SOCKET__TLS__CERTIFICATE__KEY, value: /etc/actorquorum/certs/tls.key }
            - { name: ACTORQUORUM__AKKA__REMOTE__SOCKET__TLS__AUTHORITY__PATH, value: /etc/actorquorum/certs/ca.crt }
          ports:
            - { name: client, containerPort: 2391 }
            - { name: peer, containerPort: 7101 }
            - { name: monitoring, containerPort: 2381 }
          # /livez also passes while a node loads its data and replays its log.
          startupProbe: { httpGet: { path: /livez, port: monitoring }, periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 300 }
          # /livez needs no quorum, so a member is not restarted because others are down.
          livenessProbe: { httpGet: { path: /livez, port: monitoring }, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /readyz, port: monitoring }, periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 3 }
          # Gives the service time to stop sending new connections to this pod.
          lifecycle:
            preStop: { exec: { command: [sleep, "3"] } }
          # The default storage.quota is derived from the memory limit. There is no CPU limit, because throttling delays heartbeats.
          resources:
            requests: { cpu: 250m, memory: 1Gi }
            limits: { memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/actorquorum }
            - { name: certs, mountPath: /etc/actorquorum/certs, readOnly: true }
            - { name: server, mountPath: /etc/actorquorum/server, readOnly: true }
      volumes:
        - name: certs
          # 288 is the mode 0440.
          secret: { secretName: actorquorum-peers, defaultMode: 288 }
        - name: server
          secret: { secretName: actorquorum-server, defaultMode: 288 }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 8Gi }
