current-context: hook
contexts: [{ name: hook, context: { cluster: hook } }]
clusters: [{ name: hook, cluster: { server: "https://127.0.0.1:1" } }]
