# Three nodes and a coordinator, without Kubernetes:
#
#   make image && docker compose up
#   redis-cli set apple 123
#   docker compose exec coordinator kvctl --dir /data status
#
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

services:
  n1:
    <<: *service
    # Redis Cluster clients are redirected to the announced address, so it must be an address
    # of the host.
    command: [/kvnode, --name=n1, --dir=/data, --advertise-host=n1, "--announce-cluster=127.0.0.1:6380", --drain-timeout=5s]
    ports: ["127.0.0.1:6379:6379", "127.0.0.1:6380:6380", "127.0.0.1:8080:8080", "127.0.0.1:9090:9090"]
    volumes: ["n1:/data"]
  n2:
    <<: *service
    command: [/kvnode, --name=n2, --dir=/data, --advertise-host=n2, "--announce-cluster=127.0.0.1:6390", --drain-timeout=5s]
    ports: ["127.0.0.1:6389:6379", "127.0.0.1:6390:6380", "127.0.0.1:8090:8080", "127.0.0.1:9091:9090"]
    volumes: ["n2:/data"]
  n3:
    <<: *service
    command: [/kvnode, --name=n3, --dir=/data, --advertise-host=n3, "--announce-cluster=127.0.0.1:6400", --drain-timeout=5s]
    ports: ["127.0.0.1:6399:6379", "127.0.0.1:6400:6380", "127.0.0.1:8100:8080", "127.0.0.1:9092:9090"]
    volumes: ["n3:/data"]

  # Assigns replicas to nodes. The nodes keep serving while it is down.
  coordinator:
    <<: *service
    command: [/kvctl, coordinate, --dir=/data, "--seeds=n1:7000,n2:7000,n3:7000", --replication-factor=3]
    volumes: ["coordinator:/data"]
    healthcheck:
      test: [CMD, /kvctl, --dir=/data, doctor]
      interval: 10s
      timeout: 10s
      start_period: 30s

volumes:
  n1:
  n2:
  n3:
  coordinator:
