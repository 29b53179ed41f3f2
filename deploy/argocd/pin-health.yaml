# Lets Argo CD wait for a Pin and show its problem:
#   kubectl -n argocd patch configmap argocd-cm --patch-file deploy/argocd/pin-health.yaml
data:
  resource.customizations.health.waggle.dev_Pin: |
    local health = { status = "Progressing", message = "waiting for waggle" }
    if obj.status == nil or obj.status.observedGeneration ~= obj.metadata.generation then
      return health
    end
    for _, condition in ipairs(obj.status.conditions or {}) do
      if condition.type == "Ready" then
        if condition.status == "True" then
          return { status = "Healthy", message = condition.message }
        end
        health.message = condition.message
      elseif condition.type == "Stalled" and condition.status == "True" then
        health.status = "Degraded"
      end
    end
    return health
