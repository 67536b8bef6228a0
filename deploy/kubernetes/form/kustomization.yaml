namespace: shop
resources: [form.yaml]
# Set newName to the image of a release, or to your own.
images:
  - { name: isthmus, newName: isthmus, newTag: 0.14.0 }
  - { name: shop, newName: shop, newTag: 1.0.0 }
