apiVersion: v1
kind: Namespace
metadata:
  name: system
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ringkv-manager
  namespace: system
  labels:
    app.kubernetes.io/name: ringkv
    app.kubernetes.io/instance: ringkv
    app.kubernetes.io/component: manager
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: ringkv
      app.kubernetes.io/instance: ringkv
      app.kubernetes.io/component: manager
  template:
    metadata:
      labels:
        app.kubernetes.io/name: ringkv
        app.kubernetes.io/instance: ringkv
        app.kubernetes.io/component: manager
    spec:
      serviceAccountName: ringkv-manager
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true # the image's user, or the one that OpenShift assigns
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: manager
          image: ringkv
          imagePullPolicy: IfNotPresent
          command: ["/manager"]
          args:
            - --leader-elect
            - --default-image=$(DEFAULT_IMAGE)
          env:
            - name: DEFAULT_IMAGE # config/default sets it to the container's own image
              value: ringkv
          ports:
            - name: metrics
              containerPort: 8080
            - name: health
              containerPort: 8081
          livenessProbe:
            httpGet:
              path: /healthz
              port: health
            periodSeconds: 20
            timeoutSeconds: 5
          readinessProbe:
            httpGet:
              path: /readyz
              port: health
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 50m
              memory: 96Mi
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: ringkv
                    app.kubernetes.io/instance: ringkv
                    app.kubernetes.io/component: manager
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ringkv-manager
  namespace: system
spec:
  maxUnavailable: 1
  # An operator pod that fails to start must not block a node drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: ringkv
      app.kubernetes.io/instance: ringkv
      app.kubernetes.io/component: manager
