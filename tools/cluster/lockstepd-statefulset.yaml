# Runs three members of lockstepd. Clients connect to http://lockstepd-client:2379. Set the image before you apply it.
# It enables neither TLS nor authentication, so every pod that can reach the client port has full access to the keys.
apiVersion: v1
kind: Service
metadata:
  name: lockstepd
spec:
  clusterIP: None
  # A member is ready only when the cluster has a leader, so the members must find each other before they are ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: lockstepd
  ports:
    - name: peer
      port: 2380
    - name: client
      port: 2379
---
apiVersion: v1
kind: Service
metadata:
  name: lockstepd-client
spec:
  selector:
    app.kubernetes.io/name: lockstepd
  ports:
    - name: client
      port: 2379
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: lockstepd
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: lockstepd
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: lockstepd
spec:
  serviceName: lockstepd
  replicas: 3  # Changing this number does not change the membership.
  # A new cluster starts only when all founders are running, so the default policy would wait forever for the first pod.
  podManagementPolicy: Parallel
  # A rolling update ignores the disruption budget, and deletes a ready pod even while another one is down. With
  # OnDelete, a change to the template reaches a pod only when that pod is deleted or evicted.
  updateStrategy:
    type: OnDelete
  selector:
    matchLabels:
      app.kubernetes.io/name: lockstepd
  template:
    metadata:
      labels:
        app.kubernetes.io/name: lockstepd
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: lockstepd
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: lockstepd
          image: registry.example/lockstep:0.5.0
          command: [lockstepd]
          args:
            - --name=$(POD)
            - --data-dir=/var/lib/lockstep/data
            - --listen-peer-urls=http://0.0.0.0:2380
            - --listen-client-urls=http://0.0.0.0:2379
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --initial-advertise-peer-urls=http://$(POD).$(DOMAIN):2380
            - --advertise-client-urls=http://$(POD).$(DOMAIN):2379
            - --initial-cluster=lockstepd-0=http://lockstepd-0.$(DOMAIN):2380,lockstepd-1=http://lockstepd-1.$(DOMAIN):2380,lockstepd-2=http://lockstepd-2.$(DOMAIN):2380
            - --initial-cluster-token=$(DOMAIN)
            # Change this to `existing` before you replace a member that has lost its volume. No pod restarts.
            - --initial-cluster-state=new
          env:
            - name: POD
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: DOMAIN
              value: lockstepd.$(NAMESPACE).svc
          ports:
            - name: client
              containerPort: 2379
            - name: peer
              containerPort: 2380
            - name: metrics
              containerPort: 2381
          # This probe gives a member 30 minutes to load its data or to wait for the other founders.
          startupProbe:
            httpGet:
              path: /livez
              port: metrics
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 360
          livenessProbe:
            httpGet:
              path: /livez
              port: metrics
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 5
            timeoutSeconds: 3
          resources:
            requests:
              cpu: "1"
              memory: 4Gi
            limits:
              memory: 4Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/lockstep
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
---
# Whoever reaches the peer port can pose as a member. This policy takes effect only if the network plugin enforces it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: lockstepd
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: lockstepd
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: lockstepd
      ports:
        - port: 2380
    # Add any other port that you open, such as ZooKeeper's.
    - ports:
        - port: 2379
        - port: 2381
