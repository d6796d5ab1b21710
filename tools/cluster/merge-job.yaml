# Merges the results of fuzz-job.yaml. The report is the pod's log, and the page and the JUnit report are on the volume.
# This Job succeeds only if every shard has finished without a violation.
apiVersion: batch/v1
kind: Job
metadata:
  name: lockstep-merge
spec:
  backoffLimit: 0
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
        - name: merge
          image: registry.example/lockstep:0.5.0
          command: [lockstep]
          args:
            - merge
            - /results
            - --html=/results/report.html
            - --junit=/results/report.xml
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
