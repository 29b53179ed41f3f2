# The resource Pin: docs/guide/pins.md. The chart installs it with pins.enabled, unless pins.installCRD is false.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: pins.waggle.dev
spec:
  group: waggle.dev
  scope: Namespaced
  names: { kind: Pin, listKind: PinList, singular: pin, plural: pins }
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: { status: {} }
      additionalPrinterColumns:
        - { name: Source, type: string, jsonPath: .spec.source }
        - { name: Version, type: string, jsonPath: .status.shortVersion }
        - { name: Size, type: string, jsonPath: .status.size }
        - { name: Nodes, type: string, jsonPath: .status.nodes }
        - { name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status' }
        - { name: Reason, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason' }
        - { name: Age, type: date, jsonPath: .metadata.creationTimestamp }
      schema:
        openAPIV3Schema:
          description: Keeps an image, a model, objects or a publication in waggle's cache on the selected nodes.
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              required: [source]
              properties:
                source:
                  description: Any name that `waggle warm` takes, such as hf:Qwen/Qwen3-8B or s3://BUCKET/PREFIX/.
                  type: string
                  minLength: 1
                  maxLength: 4096
                include:
                  description: Only the files that match one of these patterns.
                  type: array
                  maxItems: 256
                  items: { type: string, minLength: 1, maxLength: 1024 }
                exclude:
                  description: Not the files that match one of these patterns.
                  type: array
                  maxItems: 256
                  items: { type: string, minLength: 1, maxLength: 1024 }
                nodeSelector:
                  description: The Nodes that hold it. By default all.
                  type: object
                  properties:
                    matchLabels:
                      type: object
                      additionalProperties: { type: string, maxLength: 63 }
                    matchExpressions:
                      type: array
                      items:
                        type: object
                        required: [key, operator]
                        properties:
                          key: { type: string, minLength: 1, maxLength: 317 }
                          operator: { type: string, enum: [In, NotIn, Exists, DoesNotExist] }
                          values:
                            type: array
                            items: { type: string, maxLength: 63 }
                secretName:
                  description: A Secret in this namespace, with the same keys as for a volume. waggle needs the right to get it.
                  type: string
                  maxLength: 253
                  pattern: "^([a-z0-9]([-.a-z0-9]*[a-z0-9])?)?$"
                refresh:
                  description: How often the source is resolved again, such as 10m. By default only when the spec changes.
                  type: string
                  maxLength: 32
                minReady:
                  description: The number or share of the selected nodes that make the Pin ready. By default 100%.
                  x-kubernetes-int-or-string: true
                  anyOf: [{ type: integer }, { type: string }]
                  pattern: "^(100|[0-9]{1,2})%$|^[0-9]{1,6}$"
                copies:
                  description: Only so many of the selected nodes hold it. By default all.
                  type: integer
                  minimum: 1
                  maximum: 100
                labelNodes:
                  description: Each holder gets the label NAMESPACE.pin.waggle.dev/NAME, with the version as its value.
                  type: boolean
            status:
              type: object
              properties:
                observedGeneration: { type: integer, format: int64 }
                version: { type: string, description: "A commit, a digest, or a hash of the objects' ETags." }
                shortVersion: { type: string, description: The value of the Nodes' label. }
                bytes: { type: integer, format: int64 }
                size: { type: string }
                desired: { type: integer, description: The number of Nodes that should hold it. }
                ready: { type: integer, description: The number of those that hold this version. }
                nodes: { type: string }
                problems:
                  description: Of at most ten nodes.
                  type: array
                  items:
                    type: object
                    properties:
                      node: { type: string }
                      reason: { type: string }
                      message: { type: string }
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status]
                    properties:
                      type: { type: string }
                      status: { type: string, enum: ["True", "False", Unknown] }
                      reason: { type: string }
                      message: { type: string }
                      lastTransitionTime: { type: string, format: date-time }
                      observedGeneration: { type: integer, format: int64 }
