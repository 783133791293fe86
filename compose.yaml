# Three nodes and a coordinator, without Kubernetes:
#
#   make image && docker compose up --detach --wait
#   export REDISCLI_AUTH=$(docker compose cp coordinator:/data/secure/password - | tar -xO)
#   redis-cli set apple 123
#   docker compose exec coordinator kvctl --dir /data status
#
# The first start generates that password, and the certificates with which the nodes authenticate each other.
# All data is on named volumes and survives `docker compose down`;
# `docker compose down --volumes` deletes it. Ports are published on the loopback interface only.

x-service: &service
  image: ringkv/ringkv:dev
  build: .
  # Docker creates volumes that belong to root, so the containers run as root, with all
  # capabilities dropped.
  user: "0:0"
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  read_only: true
  restart: unless-stopped
  stop_grace_period: 30s

x-peer: &peer
  RINGKV_PEER_CERT_FILE: /pki/node.crt
  RINGKV_PEER_KEY_FILE: /pki/node.key
  RINGKV_PEER_CA_FILE: /pki/ca.crt
  RINGKV_PEER_NAME: ringkv.local

x-after-pki: &after-pki
  pki: {condition: service_completed_successfully}

services:
  pki:
    <<: *service
    command: [/kvctl, pki, init, /pki]
    restart: "no"
    network_mode: none
    volumes: ["pki:/pki"]

  n1:
    <<: *service
    # Redis Cluster clients are redirected to the announced address, so it must be an address
    # of the host.
    command: [/kvnode, --name=n1, --dir=/data, --advertise-host=n1, "--announce-cluster=127.0.0.1:6380", --drain-timeout=5s]
    ports: ["127.0.0.1:6379:6379", "127.0.0.1:6380:6380", "127.0.0.1:8080:8080", "127.0.0.1:9090:9090"]
    environment: *peer
    volumes: ["n1:/data", "pki:/pki:ro"]
    depends_on: *after-pki
  n2:
    <<: *service
    command: [/kvnode, --name=n2, --dir=/data, --advertise-host=n2, "--announce-cluster=127.0.0.1:6390", --drain-timeout=5s]
    ports: ["127.0.0.1:6389:6379", "127.0.0.1:6390:6380", "127.0.0.1:8090:8080", "127.0.0.1:9091:9090"]
    environment: *peer
    volumes: ["n2:/data", "pki:/pki:ro"]
    depends_on: *after-pki
  n3:
    <<: *service
    command: [/kvnode, --name=n3, --dir=/data, --advertise-host=n3, "--announce-cluster=127.0.0.1:6400", --drain-timeout=5s]
    ports: ["127.0.0.1:6399:6379", "127.0.0.1:6400:6380", "127.0.0.1:8100:8080", "127.0.0.1:9092:9090"]
    environment: *peer
    volumes: ["n3:/data", "pki:/pki:ro"]
    depends_on: *after-pki

  # Assigns replicas to nodes. The nodes keep serving while it is down.
  coordinator:
    <<: *service
    command: [/kvctl, coordinate, --dir=/data, "--seeds=n1:7000,n2:7000,n3:7000", --replication-factor=3,
      --peer-cert-file=/pki/operator.crt, --peer-key-file=/pki/operator.key, --peer-ca-file=/pki/ca.crt, --peer-name=ringkv.local]
    volumes: ["coordinator:/data", "pki:/pki:ro"]
    depends_on: *after-pki
    healthcheck:
      test: [CMD, /kvctl, --dir=/data, doctor]
      interval: 10s
      timeout: 10s
      start_period: 30s

volumes:
  pki:
  n1:
  n2:
  n3:
  coordinator:
