apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: offers.shop.steersman.test}
spec:
  group: shop.steersman.test
  scope: Namespaced
  names: {kind: Offer, plural: offers}
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            properties:
              item: {type: string}
              discount: {type: integer}
