# Scales the StatefulSet of kubernetes.yaml by its load. It needs KEDA, and a Prometheus that scrapes the
# nodes. Start the cluster with kubernetes.yaml as it is. Then hand the number of pods over to KEDA:
#
#   1. Delete the `replicas` line from kubernetes.yaml, but do not apply the file yet.
#   2. kubectl apply set-last-applied -f kubernetes.yaml
#   3. kubectl apply -f keda.yaml
#
# Without step 1, the next `kubectl apply` ends all pods but three at once; without step 2, all but one.
# These steps are for plain `kubectl apply`. With --server-side, Helm or a GitOps tool, keep the line
# until that tool has given up the field.
#
# This file has not been run with KEDA itself.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: latticework
spec:
  scaleTargetRef:
    kind: StatefulSet
    name: latticework
  minReplicaCount: 3
  # Each pod needs a machine of its own. Lower this unless you have, or can autoscale to, 16 machines:
  # a pod without one stays pending, and holds up every update.
  maxReplicaCount: 16
  advanced:
    horizontalPodAutoscalerConfig:
      behavior:
        # One pod at a time: its copies must be made anew before the next one goes.
        scaleDown:
          stabilizationWindowSeconds: 300
          policies:
            - type: Pods
              value: 1
              periodSeconds: 300
  triggers:
    - type: prometheus
      # Pods wanted = the query's value / threshold.
      metricType: AverageValue
      metadata:
        serverAddress: http://prometheus.monitoring.svc:9090
        # The gauge asks for at most one node fewer, and Kubernetes ignores changes of up to 10 %. So a
        # wish to shrink is lowered by another 10 %; the policy above still removes only one pod.
        # The labels must select the pods of this one cluster.
        query: |
          0.9 * (
            max(latticework_nodes_wanted{namespace="default", pod=~"latticework-[0-9]+"})
            < min(latticework_members{namespace="default", pod=~"latticework-[0-9]+", status="alive"})
          )
          or max(latticework_nodes_wanted{namespace="default", pod=~"latticework-[0-9]+"})
        threshold: "1"
        # Without a figure, keep the pods that there are.
        ignoreNullValues: "false"
