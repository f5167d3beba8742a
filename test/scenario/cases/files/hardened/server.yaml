worker: true
enable-admission-plugins: OwnerReferencesPermissionEnforcement,DenyServiceExternalIPs
admission-control-config-file: /files/hardened/admission.yaml
authentication-token-webhook-config-file: /files/hardened/webhook.yaml
authorization-config: /files/hardened/authorization.yaml
