# Runs a campaign as a Kubernetes Indexed Job, with one shard for each index. merge-job.yaml prints the report.
# Set the image, the options in `args`, and a storage class that several nodes can write at the same time.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: lockstep-results
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 10Gi
---
apiVersion: batch/v1
kind: Job
metadata:
  name: lockstep-fuzz
spec:
  completionMode: Indexed
  completions: 16  # This must equal SHARDS below.
  parallelism: 16
  # A replacement pod resumes from the result file, so it starts only when its predecessor has saved that file.
  podReplacementPolicy: Failed
  backoffLimitPerIndex: 5
  podFailurePolicy:
    rules:
      # Status 1 means that the shard is finished and has found a violation. The other shards go on.
      - action: FailIndex
        onExitCodes:
          operator: In
          values: [1]
      # An eviction or a preemption does not count as a retry.
      - action: Ignore
        onPodConditions:
          - type: DisruptionTarget
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: fuzz
          image: registry.example/lockstep:0.5.0
          command: [lockstep]
          args:
            - fuzz
            - --stack=full
            - --start-seed=1
            - --seeds=2000000
            - --keep-going
            - --shard=$(JOB_COMPLETION_INDEX)/$(SHARDS)
            - --jobs=$(CPUS)
            - --output=/results
          env:
            # The Job controller adds JOB_COMPLETION_INDEX.
            - name: SHARDS
              value: "16"
            - name: CPUS
              valueFrom:
                resourceFieldRef:
                  resource: requests.cpu
          resources:
            requests:
              cpu: "4"
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: results
              mountPath: /results
      volumes:
        - name: results
          persistentVolumeClaim:
            claimName: lockstep-results
