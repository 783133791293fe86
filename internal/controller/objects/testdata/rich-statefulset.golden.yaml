apiVersion: apps/v1
kind: StatefulSet
metadata:
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: ringkv-operator
    app.kubernetes.io/name: ringkv
  name: demo
  namespace: shop
  ownerReferences:
  - apiVersion: ringkv.dev/v1alpha1
    blockOwnerDeletion: true
    controller: true
    kind: KVCluster
    name: demo
    uid: 11111111-2222-3333-4444-555555555555
spec:
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  podManagementPolicy: Parallel
  replicas: 5
  selector:
    matchLabels:
      app.kubernetes.io/component: node
      app.kubernetes.io/instance: demo
      app.kubernetes.io/name: ringkv
  serviceName: demo-nodes
  template:
    metadata:
      annotations:
        prometheus.io/scrape: "true"
      labels:
        app.kubernetes.io/component: node
        app.kubernetes.io/instance: demo
        app.kubernetes.io/managed-by: ringkv-operator
        app.kubernetes.io/name: ringkv
        team: shop
    spec:
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - labelSelector:
              matchLabels:
                app.kubernetes.io/component: node
                app.kubernetes.io/instance: demo
                app.kubernetes.io/name: ringkv
            topologyKey: kubernetes.io/hostname
      automountServiceAccountToken: false
      containers:
      - args:
        - --name=$(POD_NAME)
        - --dir=/data
        - --bind=
        - --advertise-host=$(POD_NAME).demo-nodes.shop.svc
        - --resp-port=6379
        - --http-port=8080
        - --cluster-port=6380
        - --peer-port=7000
        - --metrics-port=9090
        - --drain-timeout=20s
        - --log-format=json
        - --announce-cluster=$(POD_NAME).kv.example.com:6380
        - --announce-outside=$(POD_NAME).outside.example.com:443
        - --outside-port=6381
        - --tls-cert-file=/tls/tls.crt
        - --tls-key-file=/tls/tls.key
        - --resp-tls-port=6389
        - --cluster-tls-port=6390
        - --tls-client-ca-file=/tls/ca.crt
        command:
        - /kvnode
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: RINGKV_PROTECTED_MODE
          value: "no"
        - name: RINGKV_REQUIRE_PEER_TLS
          value: "false"
        - name: RINGKV_PLAIN_BIND
          value: 0.0.0.0
        image: ghcr.io/ringkv/ringkv:v1
        imagePullPolicy: IfNotPresent
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /healthz
            port: metrics
          periodSeconds: 10
          timeoutSeconds: 5
        name: kvnode
        ports:
        - containerPort: 6379
          name: resp
          protocol: TCP
        - containerPort: 8080
          name: http
          protocol: TCP
        - containerPort: 6380
          name: resp-cluster
          protocol: TCP
        - containerPort: 7000
          name: peer
          protocol: TCP
        - containerPort: 9090
          name: metrics
          protocol: TCP
        - containerPort: 6381
          name: outside
          protocol: TCP
        - containerPort: 6389
          name: resp-tls
          protocol: TCP
        - containerPort: 6390
          name: cluster-tls
          protocol: TCP
        readinessProbe:
          failureThreshold: 2
          httpGet:
            path: /readyz
            port: metrics
          periodSeconds: 2
          timeoutSeconds: 5
        resources:
          limits:
            memory: 2Gi
          requests:
            cpu: 500m
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        startupProbe:
          failureThreshold: 1800
          httpGet:
            path: /healthz
            port: metrics
          periodSeconds: 1
          timeoutSeconds: 5
        volumeMounts:
        - mountPath: /data
          name: data
        - mountPath: /tls
          name: tls
          readOnly: true
      enableServiceLinks: false
      imagePullSecrets:
      - name: pull
      nodeSelector:
        disk: nvme
      priorityClassName: high
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: demo-nodes
      terminationGracePeriodSeconds: 60
      tolerations:
      - effect: NoSchedule
        key: dedicated
        operator: Equal
        value: kv
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            app.kubernetes.io/component: node
            app.kubernetes.io/instance: demo
            app.kubernetes.io/name: ringkv
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
      volumes:
      - name: tls
        secret:
          defaultMode: 288
          items:
          - key: tls.crt
            path: tls.crt
          - key: tls.key
            path: tls.key
          - key: ca.crt
            path: ca.crt
          secretName: demo-tls
  updateStrategy:
    type: OnDelete
  volumeClaimTemplates:
  - metadata:
      labels:
        app.kubernetes.io/component: node
        app.kubernetes.io/instance: demo
        app.kubernetes.io/name: ringkv
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 1Gi
      storageClassName: fast
