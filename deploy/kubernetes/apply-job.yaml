# Generated from the Helm chart and deploy/helm/manifests/apply-job.yaml (docs/reference/kubernetes.md).
# Applies a links file to the node of standalone.yaml (docs/reference/automation.md).
# The Job needs a REST user:
#   kubectl create secret generic lockstep-apply --from-literal=LOCKSTEP_USER=... --from-literal=LOCKSTEP_PASSWORD=...
# The nodes resolve references, so mount the source's password in their pods, under /etc/lockstep-links.
# A Job runs once. After a change: kubectl replace --force -f apply-job.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: lockstep-links
  labels:
    app: lockstep
    app.kubernetes.io/name: lockstep
    app.kubernetes.io/instance: lockstep
data:
  links.yaml: |
    links:
    - configs:
        bootstrap.servers: kafka.west.example.com:9093
        sasl.mechanism: SCRAM-SHA-512
        sasl.password: ${file:/etc/lockstep-links/west-password}
        sasl.username: lockstep
        security.protocol: SASL_SSL
      mirrors:
      - orders
      - payments
      name: west
---
apiVersion: batch/v1
kind: Job
metadata:
  name: lockstep-apply
  labels:
    app: lockstep
    app.kubernetes.io/name: lockstep
    app.kubernetes.io/instance: lockstep
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  backoffLimit: 6
  ttlSecondsAfterFinished: 86400
  podFailurePolicy:
    rules:
      - action: FailJob
        onExitCodes:
          operator: In
          values:
            - 2
        onPodConditions: []
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: apply
          image: lockstep:0.7.0
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
                - ALL
            readOnlyRootFilesystem: true
          args:
            - apply
            - --file
            - /etc/lockstep-apply/links.yaml
          env:
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: LOCKSTEP_URL
              value: https://lockstep-0.lockstep.$(POD_NAMESPACE).svc.cluster.local:8090
            - name: LOCKSTEP_CA
              value: /etc/lockstep-tls/ca.crt
          envFrom:
            - secretRef:
                name: lockstep-apply
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
          volumeMounts:
            - name: links
              mountPath: /etc/lockstep-apply
              readOnly: true
            - name: ca
              mountPath: /etc/lockstep-tls
              readOnly: true
      volumes:
        - name: links
          configMap:
            name: lockstep-links
        - name: ca
          secret:
            secretName: lockstep-tls
            items:
              - key: ca.crt
                path: ca.crt
