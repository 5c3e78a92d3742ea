# One image for everything Kvorum runs: Node.js, Kvorum, its native modules and etcd's etcdctl, without a shell, npm or a package manager.
# Replaces the default base image below. It must have the pinned Node.js (tools/node/package.json) on the PATH as `node`, `npm`, and GNU's `env`.
ARG BASE=
# The source of the image's Node.js. Set it if BASE is not available for the target architecture.
ARG RUNTIME_BASE=
# The source of etcdctl. To use a binary of your own: --build-context etcdctl=FOLDER, where FOLDER holds the file etcdctl.
ARG ETCD_IMAGE=quay.io/coreos/etcd:v3.6.18

# The default base image stands in FROM lines, because Dependabot does not read ARG lines.
# A tagged release requires its digest. `npm run verify -- pin-base` adds it.
FROM --platform=${BUILDPLATFORM} docker.io/library/node:26.15.1-bookworm-slim AS build-node
FROM --platform=${TARGETPLATFORM} docker.io/library/node:26.15.1-bookworm-slim AS target-node

FROM --platform=${TARGETPLATFORM} ${ETCD_IMAGE} AS etcd
FROM scratch AS etcdctl
COPY --from=etcd /usr/local/bin/etcdctl /etcdctl

# The native modules. The build bundles all other libraries.
# Only the CRC binary depends on the architecture, and nothing is installed or built under emulation.
# Only the startup bytecode is specific to the build machine. Members on another architecture ignore it and start a little more slowly.
# To use a private npm registry, pass --secret id=npmrc,src=$HOME/.npmrc. To trust its CA, pass --secret id=ca,src=FILE.
FROM --platform=${BUILDPLATFORM} ${BASE:-build-node} AS production
WORKDIR /kvorum
COPY package.json package-lock.json ./
COPY tools/node/package.json tools/node/
ARG TARGETPLATFORM
RUN --mount=type=secret,id=npmrc --mount=type=secret,id=ca \
    if [ -s /run/secrets/ca ]; then export NODE_EXTRA_CA_CERTS=/run/secrets/ca; fi && \
    case "$TARGETPLATFORM" in linux/amd64*) cpu=x64 ;; linux/arm64*) cpu=arm64 ;; *) cpu=$(node -p process.arch) ;; esac && \
    npm ci --omit=dev --cpu="$cpu" --ignore-scripts --no-audit --no-fund --no-update-notifier \
    --prefer-offline --cache=/var/cache/npm --userconfig=/run/secrets/npmrc && \
    find node_modules -path '*/@types' -prune -o \
    -type f \( -name '*.d.ts' -o -name '*.d.mts' -o -name '*.d.cts' -o -name '*.map' \) -exec rm {} + && \
    rm -rf /var/cache/npm/*

FROM --platform=${TARGETPLATFORM} ${RUNTIME_BASE:-${BASE:-target-node}} AS runtime
WORKDIR /kvorum
COPY --from=production /kvorum /kvorum
COPY tools/repository-root.ts tools/
COPY tools/build/pinned-node.ts tools/build/runtime-root.ts tools/build/
RUN node tools/build/runtime-root.ts /runtime

# Adds the libraries and the build tools from the same lock file. It uses `npm install`, because `npm ci` would fetch everything again.
FROM production AS build
RUN --mount=type=secret,id=npmrc --mount=type=secret,id=ca \
    if [ -s /run/secrets/ca ]; then export NODE_EXTRA_CA_CERTS=/run/secrets/ca; fi && \
    npm install --no-save --ignore-scripts --no-audit --no-fund --no-update-notifier \
    --prefer-offline --cache=/var/cache/npm --userconfig=/run/secrets/npmrc
COPY LICENSE tsconfig.json tsconfig.build.json ./
COPY tools/build.ts tools/repository-root.ts tools/
COPY tools/build tools/build
COPY server server
COPY operator operator
RUN node tools/build.ts --no-check --no-packages --no-shell

FROM scratch
COPY --from=runtime /runtime /
COPY --from=etcdctl --chmod=755 /etcdctl /usr/local/libexec/etcdctl
WORKDIR /kvorum
COPY --from=build /kvorum/LICENSE /kvorum/package.json ./
COPY --from=production /kvorum/node_modules node_modules
COPY --from=build /kvorum/dist/bin dist/bin
COPY --from=build /kvorum/dist/lib dist/lib
# Apart from PATH, these variables replace the settings of the shell launchers. See tools/build/launcher.ts.
ENV PATH=/kvorum/dist/bin:/usr/local/bin:/usr/bin UV_THREADPOOL_SIZE=20 MALLOC_ARENA_MAX=2 GLIBC_TUNABLES=glibc.malloc.mxfast=0 KVORUM_SIGHUP=default NODE_NO_WARNINGS=1 NODE_OPTIONS=--v8-pool-size=2
USER 65532:65532
EXPOSE 2379 2380 2381 2382
ENTRYPOINT ["/kvorum/dist/bin/etcd"]
