# The follower as a sidecar of an application, which reaches the master at 127.0.0.1:6446. It needs Kubernetes 1.29.
#   skopeo copy oci-archive:failoverd_VERSION_linux_amd64.oci.tar docker://registry.example.net/failoverd:VERSION
#   failoverd token create --role web --product shop --many | kubectl create secret generic failoverd --from-file=token=/dev/stdin
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  replicas: 3
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
    spec:
      terminationGracePeriodSeconds: 60
      # An init container that always restarts is started before the application, and stopped after it.
      initContainers:
        - name: failoverd
          image: registry.example.net/failoverd:VERSION
          restartPolicy: Always
          env:
            # A new token in the secret needs no restart.
            - {name: FAILOVERD_TOKEN_FILE, value: /run/failoverd/token}
          # The application starts when the proxy leads to a master.
          startupProbe:
            exec: {command: [failoverd, follow, --probe]}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150
          volumeMounts:
            - {name: failoverd-token, mountPath: /run/failoverd, readOnly: true}
            - {name: failoverd-state, mountPath: /var/lib/failoverd-follow}
          securityContext:
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          resources:
            requests: {cpu: 20m, memory: 64Mi}
      containers:
        - name: app
          image: registry.example.net/shop
          env:
            - {name: DB_HOST, value: 127.0.0.1}
            - {name: DB_PORT, value: "6446"}
      volumes:
        - name: failoverd-token
          secret: {secretName: failoverd}
        # It outlives a restart of the container. A new pod needs one watcher.
        - name: failoverd-state
          emptyDir: {}
