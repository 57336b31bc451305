# Both agents get these objects. runtime.py says which names have a meaning.
{apiVersion: v1, kind: ServiceAccount, metadata: {name: default}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {a: "1", b.c: "$(a)", 9d: two words}}
---
{apiVersion: v1, kind: Secret, metadata: {name: secret}, stringData: {password: "p$$w"}}
---
apiVersion: v1
kind: Secret
metadata: {name: registries}
type: kubernetes.io/dockerconfigjson
stringData:
  .dockerconfigjson: |
    {"auths": {"*.wild.example": {"username": "wild", "password": "w"},
               "https://plain.example/v2/": {"auth": "cGxhaW46cA=="},
               "plain.example/team": {"username": "team", "password": "t"},
               "plain.example:5000": {"username": "port", "password": "p"},
               "https://index.docker.io/v1/": {"username": "hub", "password": "h"}}}
---
apiVersion: v1
kind: Service
metadata: {name: my-db}
spec: {clusterIP: 10.96.0.200, ports: [{name: sql-tls, port: 5432}, {name: stats, port: 53, protocol: UDP}]}
---
{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: vm}, handler: kata, overhead: {podFixed: {cpu: 20m, memory: 10Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: plain, labels: {app: a}, annotations: {note: b}}
spec:
  initContainers: [{name: init, image: "present.example/a:1"}]
  containers:
  - {name: main, image: "present.example/a:1", workingDir: /w, stdin: true, stdinOnce: true, tty: true, terminationMessagePath: /end}
---
apiVersion: v1
kind: Pod
metadata: {name: environment, labels: {app: a}}
spec:
  containers:
  - name: main
    image: present.example/a:1
    command: ["$(A)", "$$(A)", "$(NONE)", "$(A", "$", "$$$(A)", "$($(A))", "$()"]
    args: ["$(MY_DB_SERVICE_PORT)", "$(P_a)", "$(b.c)"]
    resources: {requests: {cpu: 25m, memory: 33M}, limits: {cpu: 1500m, memory: 64Mi}}
    envFrom: [{configMapRef: {name: settings}}, {prefix: P_, configMapRef: {name: settings}}, {secretRef: {name: none, optional: true}}]
    env:
    - {name: EARLY, value: "$(A)"}
    - {name: A, value: first}
    - {name: A, value: "$(A) again"}
    - {name: a, value: "$(a)$(MY_DB_SERVICE_HOST)"}
    - {name: EMPTY}
    - {name: PASSWORD, valueFrom: {secretKeyRef: {name: secret, key: password}}}
    - {name: OPTIONAL, valueFrom: {configMapKeyRef: {name: settings, key: none, optional: true}}}
    - {name: LABEL, valueFrom: {fieldRef: {fieldPath: "metadata.labels['app']"}}}
    - {name: NO_LABEL, valueFrom: {fieldRef: {fieldPath: "metadata.labels['none']"}}}
    - {name: UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}}
    - {name: ACCOUNT, valueFrom: {fieldRef: {fieldPath: spec.serviceAccountName}}}
    - {name: IPS, valueFrom: {fieldRef: {fieldPath: status.podIPs}}}
    - {name: HOST, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
    - {name: CPUS, valueFrom: {resourceFieldRef: {resource: limits.cpu}}}
    - {name: MEBIBYTES, valueFrom: {resourceFieldRef: {resource: requests.memory, divisor: 1Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: volumes, labels: {app: a, z: "1"}, annotations: {note: "two\nlines \"ä\""}}
spec:
  enableServiceLinks: false
  securityContext: {fsGroup: 20}
  containers:
  - name: main
    image: present.example/a:1
    env: [{name: PART, value: b}]
    volumeMounts:
    - {name: empty, mountPath: /empty}
    - {name: memory, mountPath: /memory, readOnly: true}
    - {name: parts, mountPath: /part, subPathExpr: a/$(PART)}
    - {name: settings, mountPath: /settings}
    - {name: settings, mountPath: /one, subPath: a}
    - {name: secret, mountPath: relative}
    - {name: all, mountPath: /all}
    - {name: host, mountPath: /host, mountPropagation: HostToContainer}
    - {name: file, mountPath: /etc/hosts}
  volumes:
  - {name: empty, emptyDir: {}}
  - {name: parts, emptyDir: {}}
  - {name: memory, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
  - {name: settings, configMap: {name: settings}}
  - {name: secret, secret: {secretName: secret, defaultMode: 256}}
  - {name: host, hostPath: {path: /run/parity/host/new, type: DirectoryOrCreate}}
  - {name: file, hostPath: {path: /run/parity/host/file, type: FileOrCreate}}
  - name: all
    projected:
      sources:
      - configMap: {name: settings, items: [{key: a, path: deep/a, mode: 448}]}
      - downwardAPI:
          items:
          - {path: labels, fieldRef: {fieldPath: metadata.labels}}
          - {path: note, fieldRef: {fieldPath: "metadata.annotations['note']"}}
---
apiVersion: v1
kind: Pod
metadata: {name: burstable}
spec:
  enableServiceLinks: false
  priorityClassName: system-cluster-critical
  initContainers: [{name: sidecar, image: "present.example/a:1", restartPolicy: Always}]
  containers:
  - {name: main, image: "present.example/a:1", resources: {requests: {cpu: 100m, memory: 200Mi}, limits: {memory: 300Mi}}}
  - {name: tiny, image: "present.example/a:1", resources: {requests: {memory: 100Mi}, limits: {cpu: 1m}}}
---
apiVersion: v1
kind: Pod
metadata: {name: node-critical}
spec: {enableServiceLinks: false, priorityClassName: system-node-critical, containers: [{name: main, image: "present.example/a:1"}]}
---
apiVersion: v1
kind: Pod
metadata: {name: guaranteed}
spec:
  enableServiceLinks: false
  runtimeClassName: vm
  containers: [{name: main, image: "present.example/a:1", resources: {limits: {cpu: 50m, memory: 50Mi}}}]
---
apiVersion: v1
kind: Pod
metadata: {name: pod-resources}
spec:
  enableServiceLinks: false
  resources: {requests: {cpu: 100m, memory: 300Mi}, limits: {cpu: 200m, memory: 400Mi}}
  containers:
  - {name: main, image: "present.example/a:1"}
  - {name: own, image: "present.example/a:1", resources: {limits: {cpu: 50m, memory: 100Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: security}
spec:
  enableServiceLinks: false
  shareProcessNamespace: true
  securityContext:
    runAsUser: 10
    runAsGroup: 11
    fsGroup: 12
    supplementalGroups: [13]
    supplementalGroupsPolicy: Strict
    seccompProfile: {type: Localhost, localhostProfile: a.json}
    seLinuxOptions: {level: "s0:c1"}
    sysctls: [{name: net/ipv4/ip_local_port_range, value: 1024 65000}, {name: kernel.shm_rmid_forced, value: "1"}]
  containers:
  - {name: main, image: "present.example/a:1"}
  - name: own
    image: present.example/a:1
    securityContext:
      runAsUser: 0
      runAsGroup: 0
      readOnlyRootFilesystem: true
      allowPrivilegeEscalation: false
      capabilities: {add: [NET_ADMIN], drop: [ALL]}
      seccompProfile: {type: RuntimeDefault}
      seLinuxOptions: {type: spc_t}
---
apiVersion: v1
kind: Pod
metadata: {name: users}
spec:
  enableServiceLinks: false
  securityContext: {runAsGroup: 5}
  containers:
  - {name: named, image: "present.example/named:1"}
  - {name: numbered, image: "present.example/numbered:1", securityContext: {runAsNonRoot: true}}
  - {name: privileged, image: "present.example/a:1", securityContext: {privileged: true}}
---
apiVersion: v1
kind: Pod
metadata: {name: host}
spec:
  enableServiceLinks: false
  hostNetwork: true
  hostPID: true
  hostIPC: true
  hostAliases: [{ip: 192.0.2.9, hostnames: [x, z]}]
  containers: [{name: main, image: "present.example/a:1", ports: [{containerPort: 81}]}]
---
apiVersion: v1
kind: Pod
metadata: {name: names}
spec:
  enableServiceLinks: false
  hostname: short
  subdomain: group
  setHostnameAsFQDN: true
  hostAliases: [{ip: 192.0.2.9, hostnames: [x, z]}]
  dnsConfig: {nameservers: [192.0.2.54], searches: [c.example, b.example], options: [{name: ndots, value: "2"}]}
  containers:
  - name: main
    image: present.example/a:1
    ports: [{containerPort: 1}, {containerPort: 2, hostPort: 20, protocol: UDP}, {containerPort: 3, hostPort: 30, hostIP: 192.0.2.1}]
---
apiVersion: v1
kind: Pod
metadata: {name: a-name-that-is-longer-than-the-sixty-three-characters-of-a-abc-host}
spec: {enableServiceLinks: false, dnsPolicy: Default, containers: [{name: main, image: "present.example/a:1"}]}
---
apiVersion: v1
kind: Pod
metadata: {name: own-dns}
spec:
  enableServiceLinks: false
  dnsPolicy: None
  dnsConfig: {nameservers: [192.0.2.54], options: [{name: edns0}]}
  terminationGracePeriodSeconds: 1
  containers: [{name: main, image: "present.example/a:1"}]
---
apiVersion: v1
kind: Pod
metadata: {name: pulls}
spec:
  enableServiceLinks: false
  imagePullSecrets: [{name: none}, {name: registries}]
  containers:
  - {name: wild, image: "eu.wild.example/a:1"}
  - {name: too-deep, image: "a.eu.wild.example/a:1"}
  - {name: plain, image: "plain.example/a:1"}
  - {name: team, image: "plain.example/team/a:1"}
  - {name: port, image: "plain.example:5000/a:1"}
  - {name: hub, image: someone/a}
  - {name: hub-by-name, image: "index.docker.io/someone/b:1"}
  - {name: always, image: "present.example/always:1", imagePullPolicy: Always}
---
apiVersion: v1
kind: Pod
metadata: {name: handlers}
spec:
  enableServiceLinks: false
  terminationGracePeriodSeconds: 300
  containers:
  - name: commands
    image: present.example/a:1
    envFrom: [{configMapRef: {name: settings}}]
    env:
    - {name: A, value: one}
    - {name: B, value: "$(A)"}
    - {name: NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
    startupProbe: {exec: {command: [startup, "$(A)"]}, periodSeconds: 1}
    readinessProbe: {exec: {command: [ready, "$(A) $(B) $(NAME) $(a) $$(A) $(date)"]}, timeoutSeconds: 7, periodSeconds: 1}
    lifecycle:
      postStart: {exec: {command: [started, "$(A)"]}}
      preStop: {exec: {command: [stopping, "$(A)"]}}
  - name: http
    image: present.example/a:1
    ports: [{name: web, containerPort: 8080}]
    readinessProbe:
      periodSeconds: 1
      httpGet:
        port: web
        path: /handlers/ready/a b/ä?c=d
        httpHeaders: [{name: x-twice, value: "1"}, {name: X-Twice, value: "2"}, {name: Accept, value: ""}, {name: host, value: a.example}]
    livenessProbe: {httpGet: {port: 8080, path: /handlers/alive}, periodSeconds: 1, timeoutSeconds: 30}
    lifecycle:
      postStart: {httpGet: {port: 8080, path: /handlers/failing-hook}}
---
apiVersion: v1
kind: Pod
metadata: {name: failures}
spec:
  enableServiceLinks: false
  terminationGracePeriodSeconds: 9
  containers:
  - name: probe
    image: present.example/a:1
    livenessProbe: {exec: {command: [fail]}, periodSeconds: 1, failureThreshold: 1, terminationGracePeriodSeconds: 4}
  - name: hook
    image: present.example/a:1
    lifecycle: {postStart: {exec: {command: [fail]}}}
