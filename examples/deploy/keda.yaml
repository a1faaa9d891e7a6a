# Scales the StatefulSet of kubernetes.yaml by its load. It needs KEDA, and a Prometheus that scrapes the
# nodes. Remove `replicas` from the StatefulSet, or every `kubectl apply` resets the number.
#
# This file has not been run on a Kubernetes cluster.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: latticework
spec:
  scaleTargetRef:
    kind: StatefulSet
    name: latticework
  minReplicaCount: 3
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
        query: max(latticework_nodes_wanted)
        threshold: "1"
        # Without a figure, keep the pods that there are.
        ignoreNullValues: "false"
