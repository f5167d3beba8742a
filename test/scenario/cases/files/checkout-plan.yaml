name: checkout
steps:
  - { inject: kill, target: leader }
  - { wait: 2s }
  - { heal: true }
  - { inject: hang, target: leader }
probes:
  - { name: shop, url: "http://127.0.0.1:8080/", contains: open, timeout: 30s }
