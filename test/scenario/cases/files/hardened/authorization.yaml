apiVersion: apiserver.config.k8s.io/v1
kind: AuthorizationConfiguration
authorizers:
  - type: Webhook
    name: down
    webhook:
      timeout: 1s
      subjectAccessReviewVersion: v1
      failurePolicy: Deny
      connectionInfo: { type: KubeConfigFile, kubeConfigFile: /files/hardened/webhook.yaml }
  - { type: Node, name: node }
  - { type: RBAC, name: rbac }
