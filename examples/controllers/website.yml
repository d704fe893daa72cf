---
# The kind that both example controllers implement:
#
#   warren apply -f examples/controllers/website.yml
custom_resource_definitions:
  - name: website
    controlled: true
    schema:
      type: object
      required: [image]
      properties:
        image: {type: string}
        replicas: {type: integer, minimum: 1, maximum: 10}
