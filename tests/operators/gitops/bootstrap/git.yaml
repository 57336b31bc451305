apiVersion: v1
kind: Namespace
metadata: {name: flux-system}
---
apiVersion: v1
kind: Service
metadata: {name: git}
spec: {selector: {app: git}, ports: [{port: 80}]}
---
apiVersion: v1
kind: Pod
metadata: {name: git, labels: {app: git}}
spec:
  containers:
  - name: git
    image: steersman.local/postgresql:15
    env: [{name: GIT_PROJECT_ROOT, value: /srv}, {name: GIT_HTTP_EXPORT_ALL, value: "1"}]
    command:
    - sh
    - -ec
    - |
      git init -b main /srv/home
      git config --system user.name test
      git config --system user.email test@steersman.test
      mkdir -p /www/cgi-bin
      ln -s /usr/lib/git-core/git-http-backend /www/cgi-bin/git
      exec busybox httpd -f -h /www
    readinessProbe: {tcpSocket: {port: 80}}
