# Two ways to run a cluster. Both need the image: docker build -t atoll .
#
# On several machines, each runs the service `box`, with the same list and the same secret:
#
#   (umask 077; docker run --rm atoll secret > site.key)     # once; copy it to each machine
#   export ATOLL_JOIN=192.0.2.10,192.0.2.11,192.0.2.12 ATOLL_SECRET_FILE=$PWD/site.key
#   docker compose -f build/docker/compose.yaml up -d box
#   docker compose -f build/docker/compose.yaml exec box atoll status
#
# Name `box` in every command. ATOLL_OPTIONS takes further options of `atoll up`.
# To begin with one box, list only its address, and run `exec box atoll found` once.
#
# On one machine, six nodes run on the ports 7000 to 7005: three primaries with one replica each.
#
#   docker compose -f build/docker/compose.yaml up -d
#
# They listen on 127.0.0.1. To serve other machines, set ATOLL_ADDRESS to an address of this one,
# and REDISCLI_AUTH to a password. With ATOLL_DASHBOARD=yes, the nodes serve the dashboard on
# 127.0.0.1, on the ports 28000 to 28005.
name: atoll

x-image: &image
  image: atoll
  pull_policy: never
  network_mode: host

x-environment: &environment
  ATOLL_ADDRESS: ${ATOLL_ADDRESS:-127.0.0.1}
  ATOLL_DASHBOARD: ${ATOLL_DASHBOARD:-no}
  REDISCLI_AUTH:

x-node: &node
  <<: *image
  restart: unless-stopped
  # The time to save the data. After it, Docker kills the node.
  stop_grace_period: 5m
  command:
    - sh
    - -c
    - >-
      [ "$$ATOLL_DASHBOARD" = no ] ||
      set -- --http-port $$((ATOLL_PORT + 21000)) --http-dashboard "$$ATOLL_DASHBOARD";
      exec atoll server --port "$$ATOLL_PORT" --bind "$$ATOLL_ADDRESS"
      --cluster-enabled yes --cluster-announce-ip "$$ATOLL_ADDRESS" --cluster-node-timeout 5000
      --appendonly yes --requirepass "$$REDISCLI_AUTH" --masterauth "$$REDISCLI_AUTH" "$$@"
  healthcheck:
    test: [CMD, atoll, ping, -h, "${ATOLL_ADDRESS:-127.0.0.1}"]
    interval: 5s
    start_period: 5m

services:
  box:
    <<: *image
    # It starts only when it is named, and then alone.
    profiles: [box]
    command: up --join "${ATOLL_JOIN:-}" --secret-file /run/secrets/site.key ${ATOLL_OPTIONS:-}
    secrets: [site.key]
    volumes: ["box:/data"]
    # Collects the processes that a killed node leaves behind.
    init: true
    restart: unless-stopped
    stop_grace_period: 5m
    # Healthy while its own nodes answer, whatever the other boxes do.
    healthcheck:
      test: [CMD, atoll, ping, --dir, /data/atoll-data]
      interval: 5s
      start_period: 5m

  node-7000:
    <<: *node
    environment: { <<: *environment, ATOLL_PORT: "7000" }
    volumes: ["node-7000:/data"]
  node-7001:
    <<: *node
    environment: { <<: *environment, ATOLL_PORT: "7001" }
    volumes: ["node-7001:/data"]
  node-7002:
    <<: *node
    environment: { <<: *environment, ATOLL_PORT: "7002" }
    volumes: ["node-7002:/data"]
  node-7003:
    <<: *node
    environment: { <<: *environment, ATOLL_PORT: "7003" }
    volumes: ["node-7003:/data"]
  node-7004:
    <<: *node
    environment: { <<: *environment, ATOLL_PORT: "7004" }
    volumes: ["node-7004:/data"]
  node-7005:
    <<: *node
    environment: { <<: *environment, ATOLL_PORT: "7005" }
    volumes: ["node-7005:/data"]

  # Joins the nodes, unless one of them is in a cluster already, and ends.
  create:
    <<: *image
    environment: *environment
    healthcheck: { disable: true }
    depends_on:
      node-7000: &healthy { condition: service_healthy }
      node-7001: *healthy
      node-7002: *healthy
      node-7003: *healthy
      node-7004: *healthy
      node-7005: *healthy
    command:
      - sh
      - -ec
      - |
        for port in 7000 7001 7002 7003 7004 7005; do
          info=$$(atoll cli -e -h "$$ATOLL_ADDRESS" -p $$port cluster info)
          echo "$$info" | grep -qw cluster_known_nodes:1 || exit 0
          set -- "$$@" "$$ATOLL_ADDRESS:$$port"
        done
        exec atoll cluster create "$$@" --cluster-replicas 1 --cluster-yes

secrets:
  site.key:
    file: ${ATOLL_SECRET_FILE:-/etc/atoll/site.key}

volumes:
  box:
  node-7000:
  node-7001:
  node-7002:
  node-7003:
  node-7004:
  node-7005:
