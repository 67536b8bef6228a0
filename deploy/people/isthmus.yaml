clusters:
  shop:
    node: bridge@10.0.0.11
    cookie: { file: shop.cookie }
    discovery: { hosts: [shop@10.0.0.11, shop@10.0.0.12] }
admin: {}
# nginx provides TLS, so the trunk listens only on loopback
trunk: { site: prod, listen: { host: 127.0.0.1, port: 8443 } }
people:
  cluster: shop
  record: /var/lib/isthmus/people.jsonl
  allow:
    alice: { secret: { file: alice } }
