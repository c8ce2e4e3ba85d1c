# The follower as a sidecar of an application, which reaches the master at failoverd:6446.
#   docker load -i failoverd_VERSION_linux_amd64.oci.tar
#   export FAILOVERD_VERSION=VERSION FAILOVERD_TOKEN=$(cat token.txt)     # from "failoverd token create --role web --product shop --many"
#   docker compose up -d
services:
  app:
    image: registry.example.net/shop
    depends_on:
      failoverd: {condition: service_healthy}
    environment: {DB_HOST: failoverd, DB_PORT: "6446"}

  failoverd:
    image: localhost/failoverd:${FAILOVERD_VERSION:?}
    restart: unless-stopped
    environment:
      FAILOVERD_TOKEN: ${FAILOVERD_TOKEN:?}
      # No port is published, so only this project's containers reach it.
      FAILOVERD_PROXY: 0.0.0.0:6446
    # With the volume it restarts while the watchers are away.
    volumes: ["failoverd:/var/lib/failoverd-follow"]
    healthcheck: {test: [CMD, failoverd, follow, --probe], interval: 10s, timeout: 5s, start_period: 5m}
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 45s

volumes:
  failoverd: {}
