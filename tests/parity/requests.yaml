# Sequences of requests for test_kube_api.py, each in a namespace of its own. `~` in a path is `namespaces/$NS`.
#
# request   method and path
# object    the body, as in scenarios: an object of manifests.yaml with changes; or else `body`, as data or text
# type      its media type; default: JSON
# headers   further headers
# code      the status that Kubernetes must answer with; `until`: the request is repeated until it does
# says      a phrase that both error messages must have
# saves     X: `$X` is the resource version of the response, and `$NEXTX` its token for the next page
# only      the fields of the response that are compared; default: all

create, read, replace, delete:
- {request: POST /api/v1/~/configmaps, object: "configmap {data: {a: b}}", code: 201, saves: A}
- {request: POST /api/v1/~/configmaps, object: configmap, code: 409}
- {request: "POST /api/v1/~/configmaps?dryRun=All", object: "configmap {name: other, metadata: {resourceVersion: $A}}", code: 201, only: [kind]}
- {request: GET /api/v1/~/configmaps/web, code: 200}
- {request: GET /api/v1/~/configmaps/web/, code: 200}
- {request: GET /api/v1/~/configmaps/web, headers: {Accept: application/yaml}, code: 200, only: [kind, data]}
- {request: GET /api/v1/~/configmaps/other, code: 404}
- {request: PUT /api/v1/~/configmaps/web, object: "configmap {metadata: {resourceVersion: $A}}", code: 200}
- {request: PUT /api/v1/~/configmaps/web, object: "configmap {metadata: {resourceVersion: $A}}", code: 409}
- {request: PUT /api/v1/~/configmaps/other, object: "configmap {name: other}", code: 404}
- {request: PUT /api/v1/~/configmaps/other, object: configmap, code: 400}
- {request: "DELETE /api/v1/~/configmaps/web?dryRun=All", code: 200}
- {request: DELETE /api/v1/~/configmaps/web, body: {preconditions: {uid: other}}, code: 409, only: [reason]}
- {request: DELETE /api/v1/~/configmaps/web, body: {kind: DeleteOptions, apiVersion: v1}, code: 200}
- {request: DELETE /api/v1/~/configmaps/web, code: 404}
- {request: POST /api/v1/~/serviceaccounts, object: serviceaccount, code: 201}
- {request: DELETE /api/v1/~/serviceaccounts/web, code: 200}
- {request: POST /api/v1/~/secrets, object: "secret {metadata: {finalizers: [shop.example/keep]}}", code: 201}
- {request: DELETE /api/v1/~/secrets/web, code: 200}
- {request: PUT /apis/coordination.k8s.io/v1/~/leases/web, code: 201,
   object: "lease {spec: {holderIdentity: a, renewTime: '2026-01-01T00:00:00.000000Z'}}"}

bad requests:
- {request: GET /api/v1/~/nothings, code: 404, only: [reason]}
- {request: GET /api/v1/~/nodes, code: 404, only: [reason]}
- {request: GET /api/v1/configmaps/web, code: 404, only: [reason]}
- {request: GET /api/v1/~/configmaps/web/nothing, code: 404, only: [reason]}
- {request: PUT /api/v1/~/configmaps, object: configmap, code: 405, only: [reason]}
- {request: POST /api/v1/configmaps, object: configmap, code: 405, only: [reason]}
- {request: POST /api/v1/~/configmaps, body: "{", code: 400}
- {request: POST /api/v1/~/configmaps, body: "[]", code: 400}
- {request: POST /api/v1/~/configmaps, object: secret, code: 400}
- {request: POST /api/v1/~/configmaps, object: "configmap {metadata: {namespace: other}}", code: 400}
- {request: POST /api/v1/~/configmaps, object: "configmap {data: {a: [1]}}", code: 400}
- {request: POST /api/v1/~/configmaps, object: configmap, type: text/plain, code: 415}
- {request: POST /api/v1/~/configmaps, body: k8s, type: application/vnd.kubernetes.protobuf, code: 400}
- {request: POST /api/v1/~/configmaps, object: "configmap {name: No_Name}", code: 422}
- {request: POST /api/v1/~/pods, object: "pod {main: {image: DROP}}", code: 422}
- {request: POST /api/v1/~/pods, object: "pod {pod: {restartPolicy: Often}}", code: 422}
- {request: "POST /api/v1/~/configmaps?fieldValidation=Strict", object: "configmap {date: {}}", code: 400}
- {request: POST /api/v1/~/configmaps, object: "configmap {date: {}}", code: 201}
- {request: GET /api/v1/~/configmaps, headers: {Accept: text/html}, code: 406}
- {request: "GET /api/v1/~/configmaps?labelSelector=a%3D%3D%3D", code: 400}
- {request: "GET /api/v1/~/configmaps?fieldSelector=data%3Da", code: 400}
- {request: "GET /api/v1/~/configmaps?limit=many", code: 400}
- {request: "GET /api/v1/~/configmaps?continue=nonsense", code: 400}
- {request: POST /api/v1/namespaces/nowhere/configmaps, object: configmap, code: 404}
- {request: GET /api/v1/~/configmaps, headers: {Impersonate-User: jo}, code: 403, only: [reason]}

patches:
- {request: POST /apis/apps/v1/~/deployments, object: "deployment {spec: {replicas: 0}}", code: 201}
- {request: PATCH /apis/apps/v1/~/deployments/web, type: application/merge-patch+json, code: 200,
   body: {metadata: {labels: {a: b}}}, only: [metadata.labels, spec]}
- {request: PATCH /apis/apps/v1/~/deployments/web, type: application/json-patch+json, code: 422,
   body: [{op: test, path: /spec/replicas, value: 7}], only: [reason]}
- {request: PATCH /apis/apps/v1/~/deployments/web, type: application/json-patch+json, code: 200, only: [metadata.labels],
   body: [{op: add, path: /metadata/labels, value: {a: b}}, {op: add, path: /metadata/labels/c}, {op: replace, path: /metadata/labels/a}]}
- {request: GET /apis/apps/v1/~/deployments, code: 200, only: [apiVersion, rows.object.apiVersion],
   headers: {Accept: "application/json;as=Table;g=meta.k8s.io;v=v1beta1"}}
- {request: PATCH /apis/apps/v1/~/deployments/web, type: application/json, body: {}, code: 415}
- {request: PATCH /apis/apps/v1/~/deployments/web/scale, type: application/merge-patch+json, code: 200,
   body: {spec: {replicas: 1}}, only: [kind, apiVersion, spec, status.selector]}
- {request: GET /apis/apps/v1/~/deployments/web/scale, code: 200, only: [kind, apiVersion, spec, metadata]}
- {request: PUT /apis/apps/v1/~/deployments/web/scale, code: 200, only: [kind, spec],
   body: {apiVersion: autoscaling/v1, kind: Scale, metadata: {name: web}, spec: {replicas: 0}}}
- {request: "PATCH /api/v1/~/configmaps/web?fieldManager=a", type: application/apply-patch+yaml, code: 201,
   body: "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: web}\ndata: {a: b}"}
- {request: "PATCH /api/v1/~/configmaps/web?fieldManager=b", type: application/apply-patch+yaml, code: 409,
   object: "configmap {data: {a: c}}"}
- {request: "PATCH /api/v1/~/configmaps/web?fieldManager=b&force=true", type: application/apply-patch+yaml, code: 200,
   object: "configmap {data: {a: c}}"}
- {request: PATCH /api/v1/~/configmaps/web, type: application/apply-patch+yaml, object: configmap, code: 422, only: [reason]}

lists and watches:
- {request: POST /api/v1/~/secrets, object: "secret {name: a}", saves: A}
- {request: POST /api/v1/~/secrets, object: "secret {name: b, metadata: {labels: {app: b}}}", saves: B}
- {request: POST /api/v1/~/secrets, object: "secret {name: c}"}
- {request: GET /api/v1/~/secrets, code: 200}
- {request: "GET /api/v1/~/secrets?labelSelector=app", code: 200}
- {request: "GET /api/v1/~/secrets?labelSelector=none", code: 200}
- {request: "GET /api/v1/~/secrets?limit=2", code: 200, saves: PAGE}
- {request: "GET /api/v1/~/secrets?limit=2&continue=$NEXTPAGE", code: 200}
- {request: "GET /api/v1/~/secrets?resourceVersion=$B&resourceVersionMatch=Exact", code: 200}
- {request: GET /api/v1/~/secrets, code: 200,
   headers: {Accept: "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"}}
- {request: GET /api/v1/~/secrets/a, code: 200, headers: {Accept: "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1"}}
- {request: GET /api/v1/~/secrets, code: 200, headers: {Accept: "application/json;as=Table;g=meta.k8s.io;v=v1"},
   only: [kind, apiVersion, columnDefinitions.name, columnDefinitions.priority, rows.object]}
- {request: DELETE /api/v1/~/secrets/a, code: 200}
- {request: "GET /api/v1/~/secrets?watch=1&timeoutSeconds=2&resourceVersion=$A", code: 200}
- {request: "GET /api/v1/watch/~/secrets/b?timeoutSeconds=1", code: 200}
- {request: "DELETE /api/v1/~/secrets?labelSelector=app", code: 200}

objects have the empty structs of Go:
- {request: POST /api/v1/~/pods, object: "pod {pod: {schedulerName: none}}", code: 201}
- {request: POST /api/v1/~/services, object: service, code: 201}
- {request: POST /api/v1/~/persistentvolumeclaims, object: pvc, code: 201}
- {request: POST /api/v1/~/events, object: event, code: 201}
- {request: POST /api/v1/~/podtemplates, object: podtemplate, code: 201}
- {request: "POST /api/v1/nodes?dryRun=All", object: node, code: 201, only: [status]}
- {request: POST /apis/apps/v1/~/statefulsets, object: "statefulset {name: set, spec: {replicas: 0}}", code: 201}
- {request: POST /apis/batch/v1/~/cronjobs, object: cronjob, code: 201}
- {request: POST /apis/networking.k8s.io/v1/~/ingresses, object: ingress, code: 201}
- {request: POST /apis/networking.k8s.io/v1/~/networkpolicies, object: networkpolicy, code: 201}
- {request: POST /apis/discovery.k8s.io/v1/~/endpointslices, object: endpointslice, code: 201}
- {request: POST /apis/policy/v1/~/poddisruptionbudgets, object: pdb, code: 201}
- {request: POST /apis/autoscaling/v2/~/horizontalpodautoscalers, object: hpa, code: 201}

subresources and reviews:
- {request: POST /api/v1/~/pods, object: "pod {pod: {schedulerName: none}}", code: 201, only: [kind]}
- {request: POST /api/v1/~/pods/web/binding, body: {metadata: {name: web}, target: {name: nowhere}}, code: 201}
- {request: PATCH /api/v1/~/pods/web/status, type: application/strategic-merge-patch+json, code: 200,
   body: {status: {message: tried}}, only: [status.message, spec.nodeName]}
- {request: GET /api/v1/~/pods/other/log, code: 404}
- {request: POST /api/v1/~/pods/web/eviction, body: {apiVersion: policy/v1, kind: Eviction, metadata: {name: web}}, code: 201}
- {request: POST /api/v1/~/serviceaccounts/default/token, body: {spec: {audiences: [vault]}}, code: 201, only: [kind, apiVersion, spec]}
- {request: POST /apis/authorization.k8s.io/v1/subjectaccessreviews, code: 201, only: [kind, spec, status.allowed],
   body: {spec: {user: jo, extra: {scopes: [a, b]}, resourceAttributes: {verb: get, resource: pods}}}}
- {request: POST /apis/authentication.k8s.io/v1/selfsubjectreviews, body: {}, headers: {Impersonate-User: jo, Impersonate-Extra-Scopes: a}, code: 201, only: [status]}
- {request: POST /apis/certificates.k8s.io/v1/certificatesigningrequests, object: csr, code: 201, only: [kind]}
- {request: PATCH /apis/certificates.k8s.io/v1/certificatesigningrequests/$NS/approval, type: application/merge-patch+json, code: 200,
   body: {status: {conditions: [{type: Approved, status: "True"}]}, spec: {signerName: shop.example/other}}, only: [status, spec.signerName]}
- {request: GET /apis/resource.k8s.io/v1/~/resourceclaims, code: 200}
- {request: GET /apis/resource.k8s.io/v1/~/resourceclaims/web, code: 404}

custom resources:
- {request: POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions, object: crd, code: 201, only: [kind, spec]}
- {request: GET /apis/$NS.example/v1/~/sites, until: 200, only: [kind, apiVersion, items]}
- {request: GET /apis/$NS.example, until: 200}
- {request: GET /apis/$NS.example/v1, until: 200, only: [kind, groupVersion]}
- {request: POST /apis/$NS.example/v1/~/sites, object: "site {spec: {hosts: [], extra: {a: 1}}}", code: 201}
- {request: POST /apis/$NS.example/v1/~/sites, object: "site {name: bad, spec: {replicas: -1}}", code: 422, only: [reason, details.kind]}
- {request: GET /apis/$NS.example/v1/~/sites, code: 200, only: [kind, items]}
- {request: GET /apis/$NS.example/v1/~/sites/web/scale, code: 200}
- {request: PATCH /apis/$NS.example/v1/~/sites/web, type: application/strategic-merge-patch+json, body: {}, code: 415}
- {request: PATCH /apis/$NS.example/v1/~/sites/web/status, type: application/merge-patch+json, body: {status: {replicas: 2}}, code: 200}
- {request: GET /apis/$NS.example/v1/~/sites/web, headers: {Accept: "application/vnd.kubernetes.protobuf, application/json"}, code: 200}
- {request: DELETE /apis/$NS.example/v1/~/sites/web, code: 200}
- {request: GET /apis/apiextensions.k8s.io/v1/customresourcedefinitions/sites.$NS.example, code: 200, only: [status]}

custom resources without a schema:
- request: POST /apis/apiextensions.k8s.io/v1/customresourcedefinitions
  object: |-
    crd {spec: {versions: [{name: v1, served: true, storage: true, subresources: {status: {}},
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}
  code: 201
  only: [kind]
- {request: GET /apis/$NS.example/v1/~/sites, until: 200, only: [kind]}
- {request: POST /apis/$NS.example/v1/~/sites, object: "site {spec: {a: 1}, status: {b: 1}}", code: 201}
- {request: PATCH /apis/$NS.example/v1/~/sites/web/status, type: application/merge-patch+json, body: {spec: {a: 2}, status: {b: 2}}, code: 200}
- {request: PATCH /apis/$NS.example/v1/~/sites/web, type: application/merge-patch+json, body: {spec: {a: 3}, status: {b: 3}}, code: 200}

discovery:
- {request: GET /api, code: 200, only: [kind, versions]}
- {request: GET /apis/apps, code: 200}
- {request: GET /apis/apps/v1, code: 200}
- {request: GET /apis/batch/v1, code: 200}
- {request: GET /apis/authorization.k8s.io/v1, code: 200}
- {request: GET /apis/rbac.authorization.k8s.io/v1, code: 200}
- {request: GET /.well-known/openid-configuration, code: 200, only: [response_types_supported, id_token_signing_alg_values_supported]}

phrases that programs match:
- {request: GET /apis/apps/v1/~/deployments/web/status, headers: {Impersonate-User: jo}, code: 403,
  says: 'deployments.apps "web" is forbidden: User "jo" cannot get resource "deployments/status" in API group "apps" in the namespace "$NS"'}
- {request: DELETE /api/v1/namespaces/default, code: 403, says: this namespace may not be deleted}
- {request: "GET /api/v1/~/configmaps?resourceVersion=999999999", code: 504, says: Too large resource version}
- {request: POST /apis/apps/v1/~/statefulsets, object: "statefulset {spec: {replicas: 0}}", only: [kind]}
- {request: PUT /apis/apps/v1/~/statefulsets/web, object: "statefulset {spec: {serviceName: a}}", code: 422,
  says: "spec: Forbidden: updates to statefulset spec for fields other than"}
- {request: PUT /apis/rbac.authorization.k8s.io/v1/~/rolebindings/web, object: rolebinding, code: 201}
- {request: PUT /apis/rbac.authorization.k8s.io/v1/~/rolebindings/web, object: "rolebinding {roleRef: {name: a}}", says: cannot change roleRef}
- {request: POST /api/v1/~/configmaps, object: "configmap {immutable: true}", code: 201}
- {request: PUT /api/v1/~/configmaps/web, object: "configmap {immutable: true, data: {a: b}}", says: field is immutable}
- {request: PUT /apis/coordination.k8s.io/v1/~/leases/a, object: "lease {name: a, metadata: {resourceVersion: '5'}}", code: 201, only: [kind]}
- {request: PUT /apis/coordination.k8s.io/v1/~/leases/a, object: "lease {name: a}", only: [reason], says: must be specified for an update}
- {request: POST /api/v1/~/resourcequotas, object: "quota {spec: {hard: {secrets: 0}}}", only: [kind]}
- {request: PUT /api/v1/~/resourcequotas/web/status, object: "quota {status: {hard: {secrets: 0}, used: {secrets: 0}}}", only: [kind]}
- {request: "POST /api/v1/~/secrets?dryRun=All", object: secret, until: 403,
  says: "exceeded quota: web, requested: secrets=1, used: secrets=0, limited: secrets=0"}

pod security of an earlier version:
- {request: PATCH /api/v1/~, type: application/merge-patch+json, only: [kind],
  body: {metadata: {labels: {pod-security.kubernetes.io/enforce: baseline, pod-security.kubernetes.io/enforce-version: v1.33}}}}
- {request: "POST /api/v1/~/pods?dryRun=All", object: "pod {pod: {hostPID: true}}", until: 403, says: 'violates PodSecurity "baseline:v1.33"'}
- {request: "POST /api/v1/~/pods?dryRun=All", object: "pod {main: {livenessProbe: {tcpSocket: {host: localhost, port: 1}}}}", code: 201, only: [kind]}

approval takes annotations and any condition:
- {request: POST /apis/certificates.k8s.io/v1/certificatesigningrequests, object: csr, only: [kind]}
- {request: PATCH /apis/certificates.k8s.io/v1/certificatesigningrequests/$NS/approval, type: application/merge-patch+json, code: 200,
  body: {metadata: {annotations: {a: b}}, status: {conditions: [{type: Reviewed, status: "True"}]}}, only: [metadata.annotations, status.conditions.type]}
