metadata:
  annotations:
    ringkv.dev/template: 2e7dac0b9a393ed4
  labels:
    app.kubernetes.io/component: node
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: ringkv-operator
    app.kubernetes.io/name: ringkv
spec:
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
      - podAffinityTerm:
          labelSelector:
            matchLabels:
              app.kubernetes.io/component: node
              app.kubernetes.io/instance: demo
              app.kubernetes.io/name: ringkv
          topologyKey: kubernetes.io/hostname
        weight: 100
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
    - --require-login
    command:
    - /kvnode
    env:
    - name: POD_NAME
      valueFrom:
        fieldRef:
          fieldPath: metadata.name
    - name: RINGKV_PEER_CERT_FILE
      value: /peer-tls/tls.crt
    - name: RINGKV_PEER_KEY_FILE
      value: /peer-tls/tls.key
    - name: RINGKV_PEER_CA_FILE
      value: /peer-tls/ca.crt
    - name: RINGKV_PEER_NAME
      value: demo.shop
    - name: RINGKV_METRICS_LOGIN
      value: "true"
    - name: RINGKV_REQUIRE_PEER_TLS
      value: "true"
    image: image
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
    readinessProbe:
      failureThreshold: 2
      httpGet:
        path: /readyz
        port: metrics
      periodSeconds: 2
      timeoutSeconds: 5
    resources: {}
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
    terminationMessagePolicy: FallbackToLogsOnError
    volumeMounts:
    - mountPath: /data
      name: data
    - mountPath: /peer-tls
      name: peer-tls
      readOnly: true
  enableServiceLinks: false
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
  topologySpreadConstraints:
  - labelSelector:
      matchLabels:
        app.kubernetes.io/component: node
        app.kubernetes.io/instance: demo
        app.kubernetes.io/name: ringkv
    maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
  - labelSelector:
      matchLabels:
        app.kubernetes.io/component: node
        app.kubernetes.io/instance: demo
        app.kubernetes.io/name: ringkv
    maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: ScheduleAnyway
  volumes:
  - name: peer-tls
    secret:
      defaultMode: 288
      items:
      - key: tls.crt
        path: tls.crt
      - key: tls.key
        path: tls.key
      - key: ca.crt
        path: ca.crt
      secretName: demo-peer
