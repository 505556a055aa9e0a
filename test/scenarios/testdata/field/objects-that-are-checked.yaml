# API servers check also the kinds that nothing here acts on, with the paths and the words of the real ones. In a custom
# resource, a key without a value counts as absent.
ksim: 1
name: objects-that-are-checked
duration: 30s
cluster: {topology: single, workers: 1}
files:
  admin:
    ingress.yaml: |
      apiVersion: networking.k8s.io/v1
      kind: Ingress
      metadata: {name: shop}
      spec:
        tls: [{hosts: [SHOP_HOST], secretName: Bad_Name}]
        rules: [{host: shop.example, http: {paths: [{path: /a//b, pathType: Prefix, backend: {service: {name: shop, port: {number: 80}}}}]}}]
    hpa.yaml: |
      apiVersion: autoscaling/v2
      kind: HorizontalPodAutoscaler
      metadata: {name: shop}
      spec:
        maxReplicas: 5
        scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: shop}
        metrics:
        - {type: Resource, resource: {name: cpu, target: {type: Utilization}}}
        - {type: Pods, resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}}
        behavior: {scaleDown: {stabilizationWindowSeconds: 4000, policies: [{type: Pods, value: 0, periodSeconds: 60}]}}
    policy.yaml: |
      apiVersion: networking.k8s.io/v1
      kind: NetworkPolicy
      metadata: {name: shop}
      spec:
        podSelector: {}
        ingress: [{from: [{ipBlock: {cidr: 10.0.0.0/16, except: [10.1.0.0/24]}}], ports: [{port: 80, endPort: 70}]}]
    hook.yaml: |
      apiVersion: admissionregistration.k8s.io/v1
      kind: ValidatingWebhookConfiguration
      metadata: {name: shop}
      webhooks:
      - name: shop.example.com
        clientConfig: {service: {name: shop, namespace: default}}
        timeoutSeconds: 60
        rules: [{operations: [CREATE, "*"], apiGroups: [""], apiVersions: [], resources: [pods]}]
    limits.yaml: |
      apiVersion: v1
      kind: LimitRange
      metadata: {name: shop}
      spec: {limits: [{type: Container, min: {cpu: 400m}, max: {cpu: 200m}}]}
    shops.yaml: |
      apiVersion: apiextensions.k8s.io/v1
      kind: CustomResourceDefinition
      metadata: {name: shops.example.com}
      spec:
        group: example.com
        scope: Namespaced
        names: {plural: shops, singular: shop, kind: Shop}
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
                    cache: {type: object, properties: {size: {type: string}}}
                    owner: {type: string, nullable: true}
                    tills: {type: integer, default: 2}
                    names: {type: array, items: {type: string}}
    shop.yaml: |
      apiVersion: example.com/v1
      kind: Shop
      metadata: {name: corner}
      spec:
        cache:
          # size: 1Gi
        owner:
        tills:
steps:
  - {name: an Ingress, at: 5s, run: kubectl apply -f ingress.yaml, exit: 1, output: '(?s)spec.rules\[0\].http.paths\[0\].path: Invalid value: "/a//b": must not contain ''//''.*spec.tls\[0\].hosts\[0\]: Invalid value: "SHOP_HOST".*spec.tls\[0\].secretName: Invalid value: "Bad_Name"'}
  - {name: an autoscaler, after: 1s, run: kubectl apply -f hpa.yaml, exit: 1, output: '(?s)spec.metrics\[0\].resource.target.averageUtilization: Required value: must set either a target raw value or a target utilization.*spec.metrics\[1\].pods: Required value: must populate information for the given metric source.*stabilizationWindowSeconds: Invalid value: 4000: must be less than or equal to 3600.*policies\[0\].value: Invalid value: 0: must be greater than zero'}
  - {name: a NetworkPolicy, after: 1s, run: kubectl apply -f policy.yaml, exit: 1, output: '(?s)endPort: Invalid value: 70: must be greater than or equal to `port`.*except\[0\]: Invalid value: "10.1.0.0/24": must be a strict subset of `cidr`'}
  - {name: a webhook, after: 1s, run: kubectl apply -f hook.yaml, exit: 1, output: '(?s)admissionReviewVersions: Required value: must specify one of v1, v1beta1.*if ''\*'' is present, must not specify other operations.*apiVersions: Required value.*timeoutSeconds: Invalid value: 60: the timeout value must be between 1 and 30 seconds'}
  - {name: a LimitRange, after: 1s, run: kubectl apply -f limits.yaml, exit: 1, output: 'spec.limits\[0\].min\[cpu\]: Invalid value: "400m": min value 400m is greater than max value 200m'}
  - {name: a custom resource with keys without a value, after: 1s, run: 'kubectl apply -f shops.yaml; sleep 2; kubectl apply -f shop.yaml; kubectl get shop corner -o jsonpath={.spec}', output: '\{"owner":null,"tills":2\}'}
  - {name: but not in a list, after: 1s, run: 'sed "s/owner:/names: [null]/" shop.yaml | kubectl apply -f -', exit: 1, output: 'spec.names\[0\]: Invalid value: "null": spec.names\[0\] in body must be of type string: "null"'}
