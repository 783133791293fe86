# Argo CD health checks for KVCluster and KVUser. This is a patch for the ConfigMap argocd-cm:
#
#   kubectl --namespace argocd patch configmap argocd-cm --patch-file argocd-health.yaml
data:
  resource.customizations.health.ringkv.dev_KVCluster: |
    local status = obj.status or {}
    if status.observedGeneration ~= obj.metadata.generation then
      return {status = "Progressing", message = "Waiting for the operator"}
    end
    local conditions = {}
    for _, condition in ipairs(status.conditions or {}) do
      conditions[condition.type] = condition
    end
    local ready, stalled, available = conditions.Ready or {}, conditions.Stalled or {}, conditions.Available or {}
    if stalled.status == "True" or available.reason == "PartitionsUnavailable" then
      return {status = "Degraded", message = ready.message}
    elseif ready.reason == "ReconciliationPaused" or ready.reason == "Paused" or ready.reason == "Stopped" then
      return {status = "Suspended", message = ready.message}
    elseif ready.status == "True" then
      return {status = "Healthy", message = ready.message}
    end
    return {status = "Progressing", message = ready.message}
  resource.customizations.health.ringkv.dev_KVUser: |
    local status = obj.status or {}
    if status.observedGeneration == obj.metadata.generation then
      for _, condition in ipairs(status.conditions or {}) do
        if condition.type == "Ready" then
          if condition.status == "True" then
            return {status = "Healthy", message = condition.message}
          elseif condition.reason == "NotInForce" or condition.reason == "NoSuchCluster" then
            return {status = "Progressing", message = condition.message}
          end
          return {status = "Degraded", message = condition.message}
        end
      end
    end
    return {status = "Progressing", message = "Waiting for the operator"}
