# Three nodes in Kubernetes, in the namespace `default`. They need three machines, and two secrets:
#
#   kubectl create secret generic latticework --from-literal=secret="$(npx latticework secret new)"
#   kubectl create secret tls latticework-tls --cert=tls.crt --key=tls.key
#
# Clients connect to wss://latticework-clients.default.svc:7400, and from there to each node. The certificate
# covers that name, latticework.default.svc and *.latticework.default.svc.
apiVersion: v1
kind: Service
metadata:
  name: latticework-clients
spec:
  # Leads only to nodes that are ready.
  selector:
    app: latticework
  ports:
    - port: 7400
---
apiVersion: v1
kind: Service
metadata:
  name: latticework
spec:
  # For the nodes: one name for all of them, and one for each.
  clusterIP: None
  # They have to find each other before they are ready.
  publishNotReadyAddresses: true
  selector:
    app: latticework
  ports:
    - port: 7400
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: latticework
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: latticework
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: latticework
spec:
  serviceName: latticework
  # Applying the file without this line can end all pods but one: keda.yaml has the safe way.
  replicas: 3
  # All start at once, because none is ready alone. Updates still replace one after the other, but
  # they begin even if another pod is down. So change the image only while `latticework status` exits with 0.
  podManagementPolicy: Parallel
  # Time to copy its share of the keys, before the next one is replaced. It counts from readiness, which
  # waits up to five minutes for the node's indexes: add what their build takes beyond that.
  minReadySeconds: 30
  selector:
    matchLabels:
      app: latticework
  template:
    metadata:
      labels:
        app: latticework
    spec:
      # On SIGTERM a node hands over for at most 30 seconds.
      terminationGracePeriodSeconds: 40
      # Kubernetes would describe services in variables such as LATTICEWORK_PORT, which are options here.
      enableServiceLinks: false
      # One pod per machine, or the loss of one machine could take two of a key's three copies.
      # To try this file on a single machine, delete `affinity`.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app: latticework
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: latticework
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        # Lets that user write to the data volume.
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: node
          image: registry.example.org/shop:1
          ports:
            - containerPort: 7400
          env:
            - name: LATTICEWORK_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: LATTICEWORK_ADVERTISE
              value: $(LATTICEWORK_ID).latticework.default.svc
            # The name leads to every pod, this one included. Otherwise no pod would create the cluster.
            - name: LATTICEWORK_JOIN
              value: wss://latticework.default.svc:7400
            # More than half of the nodes: so many create the cluster, and it goes on with so many.
            - name: LATTICEWORK_MIN_NODES
              value: "2"
            # Empty before Kubernetes 1.35: copies are then spread over machines only.
            - name: LATTICEWORK_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            - name: LATTICEWORK_DATA_DIR
              value: /data
            - name: LATTICEWORK_SECRET
              valueFrom:
                secretKeyRef:
                  name: latticework
                  key: secret
            - name: LATTICEWORK_TLS_CERT
              value: /tls/tls.crt
            - name: LATTICEWORK_TLS_KEY
              value: /tls/tls.key
            # The data is in memory: three quarters of what the container has.
            - name: NODE_OPTIONS
              value: --max-old-space-size=1536
          resources:
            requests:
              cpu: "1"
              memory: 2Gi
            limits:
              memory: 2Gi
          # Asked inside the container, because the port speaks TLS with everybody else.
          # Without -Y off, the wget of BusyBox would follow http_proxy, whatever no_proxy says.
          startupProbe:
            exec:
              command: [wget, -Y, "off", -qO-, http://127.0.0.1:7400/healthz/startup]
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150
          # A restarted node is ready once it has the indexes to take over from the next one.
          readinessProbe:
            exec:
              command: [wget, -Y, "off", -qO-, http://127.0.0.1:7400/healthz/ready]
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe:
            exec:
              command: [wget, -Y, "off", -qO-, http://127.0.0.1:7400/healthz/live]
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /data
            - name: tls
              mountPath: /tls
              readOnly: true
      volumes:
        - name: tls
          secret:
            secretName: latticework-tls
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            # The log takes about three times as much as the data, and a new one must fit beside it.
            storage: 10Gi
