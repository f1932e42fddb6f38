# Stage 1: npm brings the compiler and the runtime; the result is one file.
FROM node:26-trixie-slim AS build
RUN apt-get update && apt-get install -y --no-install-recommends git
WORKDIR /atoll
COPY package.json package-lock.json .npmrc ./
COPY build/shipped/package.json build/shipped/
RUN npm ci --ignore-scripts
COPY . .
# Only needed if the context has no .git.
ARG ATOLL_COMMIT
RUN npm run build

# Stage 2: that file, on a system with a shell for health checks and OpenSSL for TLS.
FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends libssl3t64 \
  && rm -rf /var/lib/apt/lists/*
COPY --from=build /atoll/build/out/atoll /atoll/build/docker/*.sh /usr/local/lib/atoll/
RUN sh /usr/local/lib/atoll/install.sh
WORKDIR /data
VOLUME /data
# Client port, cluster bus and sentinel.
EXPOSE 6379 16379 26379
STOPSIGNAL SIGTERM
# Asks the port in ATOLL_PORT, or else 6379 or 26379; a password is taken from REDISCLI_AUTH.
# If the container runs a box (atoll up --join), it asks that, and needs neither.
HEALTHCHECK --interval=10s --timeout=4s --start-period=10s --retries=3 \
  CMD ["/usr/local/bin/atoll", "ping"]
# There is no USER: build/docker/start.sh changes from root to the user that fits /data.
ENTRYPOINT ["/usr/local/bin/atoll-entrypoint"]
CMD ["server"]
