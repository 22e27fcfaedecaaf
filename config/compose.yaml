# Three members on one machine (docs/operate/docker.md):
#
#   docker compose -f config/compose.yaml up --build --wait
#
# Clients need no password (SERVER__INSECURE), so the ports are published only on 127.0.0.1.
name: actorquorum

x-container: &container
  image: actorquorum
  # Never pull an image with this name from a registry.
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *container
  depends_on:
    certs: { condition: service_completed_successfully }
  restart: unless-stopped
  stop_grace_period: 30s
  # The default storage.quota is derived from this limit.
  mem_limit: 1g

x-settings: &settings
  ACTORQUORUM__CLUSTER__ID: compose
  ACTORQUORUM__CLUSTER__MEMBERS__N1__PEER: n1:7101
  ACTORQUORUM__CLUSTER__MEMBERS__N1__CLIENT: n1:2391
  ACTORQUORUM__CLUSTER__MEMBERS__N2__PEER: n2:7101
  ACTORQUORUM__CLUSTER__MEMBERS__N2__CLIENT: n2:2391
  ACTORQUORUM__CLUSTER__MEMBERS__N3__PEER: n3:7101
  ACTORQUORUM__CLUSTER__MEMBERS__N3__CLIENT: n3:2391
  # Uncomment this after the first start, so that a member with an empty disk rejoins and never bootstraps a new cluster.
  # ACTORQUORUM__CLUSTER__JOIN: n1:2391,n2:2391,n3:2391
  ACTORQUORUM__PEERS__LISTEN: 0.0.0.0:7101
  ACTORQUORUM__SERVER__LISTEN: 0.0.0.0:2391
  # Serves the host and the other containers without a login. Remove this before you publish a port on another address.
  ACTORQUORUM__SERVER__INSECURE: "true"
  ACTORQUORUM__AKKA__REMOTE__SOCKET__TLS__ENABLED: "true"
  ACTORQUORUM__AKKA__REMOTE__SOCKET__TLS__CERTIFICATE__PATH: /etc/actorquorum/certs/members.crt
  ACTORQUORUM__AKKA__REMOTE__SOCKET__TLS__CERTIFICATE__KEY: /etc/actorquorum/certs/members.key
  ACTORQUORUM__AKKA__REMOTE__SOCKET__TLS__AUTHORITY__PATH: /etc/actorquorum/certs/ca.crt

services:
  # Creates the members' certificate once, so that other containers on the network cannot act as members.
  certs:
    <<: *container
    build: { context: .., dockerfile: config/Dockerfile }
    command: [certs, "members=n1,n2,n3", --dir, /etc/actorquorum/certs, --days, "3650"]
    network_mode: none
    healthcheck: { disable: true }
    volumes: ["certs:/etc/actorquorum/certs"]

  n1:
    <<: *node
    environment:
      <<: *settings
      ACTORQUORUM__NODE__NAME: n1
      ACTORQUORUM__NODE__DATA_DIR: /var/lib/actorquorum/data/n1
    ports: ["127.0.0.1:2391:2391"]
    volumes: ["n1:/var/lib/actorquorum", "certs:/etc/actorquorum/certs:ro"]

  n2:
    <<: *node
    environment:
      <<: *settings
      ACTORQUORUM__NODE__NAME: n2
      ACTORQUORUM__NODE__DATA_DIR: /var/lib/actorquorum/data/n2
    ports: ["127.0.0.1:2392:2391"]
    volumes: ["n2:/var/lib/actorquorum", "certs:/etc/actorquorum/certs:ro"]

  n3:
    <<: *node
    environment:
      <<: *settings
      ACTORQUORUM__NODE__NAME: n3
      ACTORQUORUM__NODE__DATA_DIR: /var/lib/actorquorum/data/n3
    ports: ["127.0.0.1:2393:2391"]
    volumes: ["n3:/var/lib/actorquorum", "certs:/etc/actorquorum/certs:ro"]

volumes:
  certs:
  n1:
  n2:
  n3:
