namespace: shop
resources: [form.yaml]
images:
  - { name: isthmus, newName: isthmus, newTag: 0.6.0 }
  - { name: shop, newName: shop, newTag: 1.0.0 }
