# A cluster of containers: three store members, two apiservers, a scheduler, controllers, a cloud and two nodes.
# README.md says how to use it.

x-build: &build
  context: ..
  dockerfile: compose/Dockerfile
  network: ${STEERSMAN_BUILD_NETWORK:-default}
  args:
    BASE: ${STEERSMAN_BASE_IMAGE:-debian:12-slim}
    STEERSMAN_VERSION: ${STEERSMAN_VERSION:-}

x-service: &service
  restart: unless-stopped
  networks: [cluster]
  depends_on:
    certificates: {condition: service_completed_successfully}
  # Commands use the name and the address of their container.
  entrypoint: [sh, -euc]

x-health: &health
  interval: 10s
  timeout: 8s
  retries: 6

x-store: &store
  <<: *service
  build: {<<: *build, target: store}
  healthcheck:
    <<: *health
    test: >-
      python -m lab.compose.health localhost:2379
      /etc/steersman/store-ca.crt /etc/steersman/apiserver-store-client.pem
  command:
    - >-
      exec python -m store
      --name=$$HOSTNAME
      --data-dir=/var/lib/steersman/store
      --initial-cluster=store1=https://store1:2380,store2=https://store2:2380,store3=https://store3:2380
      --listen-client-urls=https://0.0.0.0:2379
      --advertise-client-urls=https://$$HOSTNAME:2379
      --cert-file=/etc/steersman/store.pem
      --key-file=/etc/steersman/store.pem
      --trusted-ca-file=/etc/steersman/store-ca.crt
      --client-cert-auth
      --client-cert-allowed-cn=kube-apiserver
      --listen-peer-urls=https://0.0.0.0:2380
      --initial-advertise-peer-urls=https://$$HOSTNAME:2380
      --peer-cert-file=/etc/steersman/store.pem
      --peer-key-file=/etc/steersman/store.pem
      --peer-trusted-ca-file=/etc/steersman/store-ca.crt
      --peer-cert-allowed-cn=store

x-apiserver: &apiserver
  <<: *service
  build: {<<: *build, target: apiserver}
  volumes: [certificates:/etc/steersman]
  healthcheck:
    <<: *health
    test: python -m lab.compose.health localhost:6443 /etc/steersman/ca.crt /etc/steersman/admin.pem
  command:
    - >-
      sh compose/kube-api.sh &
      exec python -m apiserver
      --bind-address=0.0.0.0:6443
      --advertise-address=$$(hostname -i)
      --workers=1
      --service-cluster-ip-range=10.96.0.0/16
      --service-account-signing-key-file=/etc/steersman/sa.key
      --encryption-provider-config=/etc/steersman/encryption.yaml
      --etcd-servers=https://store1:2379,https://store2:2379,https://store3:2379
      --etcd-cafile=/etc/steersman/store-ca.crt
      --etcd-certfile=/etc/steersman/apiserver-store-client.pem
      --etcd-keyfile=/etc/steersman/apiserver-store-client.pem
      --tls-cert-file=/etc/steersman/apiserver.pem
      --tls-private-key-file=/etc/steersman/apiserver.pem
      --client-ca-file=/etc/steersman/ca.crt

x-node: &node
  <<: *service
  build: {<<: *build, target: node}
  privileged: true
  tmpfs: [/run]
  command:
    - exec python -m lab.compose.node --certificates=/etc/steersman --cluster-cidr=10.244.0.0/16

x-tool: &tool
  build: {<<: *build, target: steer}
  profiles: [tools]
  networks: [cluster]
  volumes: [certificates:/etc/steersman]

services:
  # Creates what is missing, and ends.
  certificates:
    build: {<<: *build, target: store}
    networks: [cluster]
    volumes: [certificates:/etc/steersman]
    command:
      - lab.compose.certificates
      - /etc/steersman
      - --apiservers=apiserver1:6443,apiserver2:6443
      - --hosts=store1,store2,store3,apiserver1,apiserver2,scheduler,controllers,cloud
      - --nodes=n1,n2

  store1: {<<: *store, hostname: store1, volumes: [certificates:/etc/steersman, store1:/var/lib/steersman]}
  store2: {<<: *store, hostname: store2, volumes: [certificates:/etc/steersman, store2:/var/lib/steersman]}
  store3: {<<: *store, hostname: store3, volumes: [certificates:/etc/steersman, store3:/var/lib/steersman]}

  apiserver1: {<<: *apiserver, hostname: apiserver1}
  apiserver2: {<<: *apiserver, hostname: apiserver2}

  scheduler:
    <<: *service
    build: {<<: *build, target: scheduler}
    volumes: [certificates:/etc/steersman]
    healthcheck:
      <<: *health
      test: python -m lab.compose.health localhost:10259 /etc/steersman/ca.crt /etc/steersman/admin.pem
    command:
      - >-
        exec python -m scheduler
        --config=/etc/steersman/scheduler.config
        --bind-address=0.0.0.0:10259
        --tls-cert-file=/etc/steersman/scheduler.pem
        --tls-private-key-file=/etc/steersman/scheduler.pem
        --client-ca-file=/etc/steersman/ca.crt

  controllers:
    <<: *service
    build: {<<: *build, target: controllers}
    volumes: [certificates:/etc/steersman]
    healthcheck:
      <<: *health
      test: python -m lab.compose.health localhost:10257 /etc/steersman/ca.crt /etc/steersman/admin.pem
    command:
      - >-
        exec python -m controllers
        --config=/etc/steersman/controllers.config
        --cluster-cidr=10.244.0.0/16
        --root-ca-file=/etc/steersman/ca.crt
        --cluster-signing-cert-file=/etc/steersman/ca.crt
        --cluster-signing-key-file=/etc/steersman/ca.key
        --certificates-dir=/etc/steersman
        --tls-cert-file=/etc/steersman/controllers.pem
        --tls-private-key-file=/etc/steersman/controllers.pem
        --client-ca-file=/etc/steersman/ca.crt

  cloud-controllers:
    <<: *service
    build: {<<: *build, target: cloud-controllers}
    volumes: [certificates:/etc/steersman]
    healthcheck:
      <<: *health
      test: python -m lab.compose.health localhost:10258 /etc/steersman/ca.crt /etc/steersman/admin.pem
    command:
      - >-
        exec python -m controllers.cloud
        --config=/etc/steersman/cloud-controllers.config
        --cloud-provider=cloud:10270
        --cloud-provider-server-name=cloud-provider
        --node-monitor-period=0.5
        --tls-cert-file=/etc/steersman/cloud-controllers.pem
        --tls-private-key-file=/etc/steersman/cloud-controllers.pem
        --client-ca-file=/etc/steersman/ca.crt

  # What a cloud's API is elsewhere: it knows the nodes, and gives addresses to load balancers.
  cloud:
    <<: *service
    build: {<<: *build, target: cloud-controllers}
    volumes: [certificates:/etc/steersman, cloud:/var/lib/steersman]
    command:
      - >-
        exec python -m lab.compose.cloud
        --nodes=n1,n2
        --certificates=/etc/steersman
        --load-balancers=172.30.0.128/25
        --data-dir=/var/lib/steersman
        --tls-cert-file=/etc/steersman/cloud-provider.pem
        --tls-private-key-file=/etc/steersman/cloud-provider.pem
        --client-ca-file=/etc/steersman/ca.crt

  n1: {<<: *node, hostname: n1, volumes: [certificates:/etc/steersman, n1:/var/lib/steersman]}
  n2: {<<: *node, hostname: n2, volumes: [certificates:/etc/steersman, n2:/var/lib/steersman]}

  # Not started by `up`: `docker compose run --rm steer get nodes`, `docker compose run --rm demo`.
  steer: {<<: *tool}
  demo: {<<: *tool, entrypoint: [python, -m, lab.compose.demo]}

networks:
  cluster:
    ipam:
      config:
        # Load balancers have addresses from 172.30.0.128/25.
        - {subnet: 172.30.0.0/24, ip_range: 172.30.0.0/25}

volumes:
  certificates:
  store1:
  store2:
  store3:
  cloud:
  n1:
  n2:
