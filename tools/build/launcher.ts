import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { NODE_PACKAGES, OLDEST_NODE } from "./pinned-node.ts";

/**
 * The number of glibc malloc arenas. By default each thread of the pool gets its own arena, and each arena retains
 * freed memory. With that default, a snapshot increases the process's memory use twice as much.
 */
const MALLOC_ARENAS = 2;
/**
 * Turns off glibc's fast bins. Each row from LevelDB takes eight small allocations, which V8 frees by the thousand on
 * another thread. glibc would merge those blocks only later and on the event loop, when they have left the CPU's cache.
 */
const MALLOC_TUNABLES = "glibc.malloc.mxfast=0";
/** The size of libuv's thread pool. WAL syncs must not queue behind reads, compactions and hashing. */
const THREAD_POOL_SIZE = 20;
/**
 * The size of the young generation, where short-lived request objects should be collected. Doubling it costs memory and
 * doubles the duration of each young collection, without improving put throughput.
 */
const SEMI_SPACE_MIB = 8;
/**
 * The initial size of the young generation. Objects that are allocated during startup stay alive, and would be copied
 * again each time the young generation grows.
 */
const INITIAL_SEMI_SPACE_MIB = 4;

/**
 * The share of the machine's or container's memory that the old generation may use. V8's default is the same share on a
 * small machine, but it is capped at 4 GiB, where the process crashes. Objects that clients create in large numbers,
 * such as leases and watchers, live in the old generation.
 */
const OLD_SPACE_PERCENT = 50;

/**
 * The number of V8 threads for garbage collection and compilation. Node starts four by default. On two cores, four
 * threads take the CPU from the event loop when a collection wakes them all. Fewer threads are enough because the heap
 * is small: the key index and the log are kept in buffers.
 */
const V8_THREADS = 2;

/**
 * The operator's young generation size and old generation growth. The operator is mostly idle, so low memory use
 * matters more than fast collections.
 */
const OPERATOR_SEMI_SPACE_MIB = 2;
const OPERATOR_HEAP_GROWING_PERCENT = 15;

/**
 * The flags with which the pinned Node runs the server. `server/lib/v8/tune-collector.ts` sets more. SIGUSR1
 * must not open the debugger.
 */
export const NODE_FLAGS = [
  "--no-warnings",
  "--disable-sigusr1",
  `--min-semi-space-size=${String(INITIAL_SEMI_SPACE_MIB)}`,
  `--max-semi-space-size=${String(SEMI_SPACE_MIB)}`,
  `--max-old-space-size-percentage=${String(OLD_SPACE_PERCENT)}`,
  `--v8-pool-size=${String(V8_THREADS)}`,
] as const;

/** The flags with which the pinned Node runs the operator. */
export const OPERATOR_NODE_FLAGS = [
  "--no-warnings",
  `--max-semi-space-size=${String(OPERATOR_SEMI_SPACE_MIB)}`,
  `--heap-growing-percent=${String(OPERATOR_HEAP_GROWING_PERCENT)}`,
] as const;

/**
 * The folders that can hold the pinned Node, quoted for the shell. `tools/node/fetch.js` writes to those with a version
 * in their name. The name also has the platform, because one platform's pin may be another's outdated download.
 */
const NODE_FOLDERS = [
  ...Object.keys(NODE_PACKAGES).map((name) => `"$root/node_modules/${name}"`),
  ...["$root/tools/node", "${XDG_CACHE_HOME:-$HOME/.cache}/kvorum"].flatMap((parent) =>
    Object.entries(NODE_PACKAGES).map(([name, version]) => `"${parent}/${name}-${version}"`),
  ),
];

const [OLDEST_MAJOR, OLDEST_MINOR] = [String(OLDEST_NODE.major), String(OLDEST_NODE.minor)];

/** Shell code that exits unless the Node at `$own` is new enough. */
const REFUSE_OLD_NODE = `version=$("$own" --version)
    major=\${version#v}
    minor=\${major#*.}
    if ! [ "$((\${major%%.*} * 1000 + \${minor%%.*}))" -ge ${String(OLDEST_NODE.major * 1000 + OLDEST_NODE.minor)} ]; then
      echo "$0: the pinned Node.js is missing, and $own is $version, which is too old for Kvorum." >&2
      echo "Put Node.js ${OLDEST_MAJOR}.${OLDEST_MINOR} or newer on the PATH, or make the npm registry reachable and try again." >&2
      exit 1
    fi`;

/** A host sets these for other programs. Each would stop Node, fill the log, or switch off the verification of TLS. */
const FOREIGN_VARIABLES = [
  "NODE_CHANNEL_FD",
  "NODE_DEBUG",
  "NODE_DEBUG_NATIVE",
  "NODE_ICU_DATA",
  "NODE_OPTIONS",
  "NODE_TLS_REJECT_UNAUTHORIZED",
  "NODE_UNIQUE_ID",
  "NODE_USE_ENV_PROXY",
  "NODE_V8_COVERAGE",
];

/**
 * Shell code that explains why a unit's sandbox ends Node before any script runs. It costs one more start of Node, so it
 * runs only in a service of systemd.
 */
const EXPLAIN_SANDBOX = `try_node() { (ulimit -c 0; "$node" "$@" --eval '' </dev/null; exit $?) >/dev/null 2>&1; }
if [ -n "$INVOCATION_ID" ] && [ ! -t 2 ]; then
  try_node
  case $? in
    0) problem= ;;
    159) problem="SystemCallFilter kills Node.js: allow all of @system-service and @pkey" ;;
    *) problem="Node.js cannot start: raise TasksMax, LimitNPROC, LimitAS, LimitDATA and LimitNOFILE, or remove them"
       if try_node --jitless; then problem="Node.js cannot compile code: set MemoryDenyWriteExecute=no, and let SELinux allow execmem"
       # The loader names a missing or old library itself.
       elif ! try_node --version; then problem=; fi ;;
  esac
  if [ -n "$problem" ]; then echo "$0: in this systemd unit, $problem" >&2; exit 1; fi
fi
`;

/**
 * Returns the text of an executable: a shell script that replaces itself with the pinned Node. A checkout has that Node
 * in node_modules. An installed package fetches it (`tools/node/fetch.js`). The last resort is the `node` on the PATH,
 * if it is new enough.
 */
export function launcher(main: string, flags: readonly string[] = NODE_FLAGS): string {
  // The plugin leaves OpenSSL's configuration to the credential programs that it starts.
  const forServer = main.startsWith(SERVER_FOLDER) ? `unset OPENSSL_CONF\n${EXPLAIN_SANDBOX}` : "";
  return `#!/bin/sh
# Made by "npm run build".
self=$0
while [ -h "$self" ]; do
  link=$(readlink "$self")
  case $link in /*) self=$link ;; *) self=\${self%/*}/$link ;; esac
done
case $self in */*) here=\${self%/*} ;; *) here=. ;; esac
dist=$(CDPATH= cd -- "$here/.." && pwd) || exit 1
root=\${dist%/*}
if [ ! -f "$root/package.json" ]; then
  echo "$0: $dist works only inside its package. To run Kvorum elsewhere, install the file that \\"npm pack\\" makes." >&2
  exit 1
fi
node=
for place in ${NODE_FOLDERS.join(" ")}; do
  if [ -x "$place/bin/node" ]; then node=$place/bin/node; break; fi
done
if [ -z "$node" ]; then
  own=$(command -v node) || { echo "$0: install Node.js 26 or newer, and put node on the PATH" >&2; exit 1; }
  if [ -f "$root/tools/node/fetch.js" ]; then node=$("$own" "$root/tools/node/fetch.js"); fi
  if [ -z "$node" ]; then
    ${REFUSE_OLD_NODE}
    node=$own
  fi
fi
unset ${FOREIGN_VARIABLES.join(" ")}
${forServer}export NODE_OPTIONS="$KVORUM_NODE_OPTIONS"
UV_THREADPOOL_SIZE=\${UV_THREADPOOL_SIZE:-${THREAD_POOL_SIZE}}
MALLOC_ARENA_MAX=\${MALLOC_ARENA_MAX:-${MALLOC_ARENAS}}
GLIBC_TUNABLES=${MALLOC_TUNABLES}\${GLIBC_TUNABLES:+:$GLIBC_TUNABLES}
# If this folder is writable, the first start caches the code that the build has not precompiled.
NODE_COMPILE_CACHE=\${NODE_COMPILE_CACHE:-$dist/compiled}
export UV_THREADPOOL_SIZE MALLOC_ARENA_MAX GLIBC_TUNABLES NODE_COMPILE_CACHE
# nohup ignores SIGHUP, but Node resets ignored signals. SIGHUP is the lowest bit of the SigIgn mask.
KVORUM_SIGHUP=default
if [ -r /proc/self/status ]; then
  while read -r name mask; do
    case $name$mask in SigIgn:*[13579bdf]) KVORUM_SIGHUP=ignored ;; esac
  done </proc/self/status
fi
export KVORUM_SIGHUP
# Older Nodes have node:ffi only with this flag, and a member needs it to notify systemd.
exec "$node" \${NOTIFY_SOCKET:+--experimental-ffi} ${flags.join(" ")} "$dist/${main}" "$@"
`;
}

/** Flags that the image sets in NODE_OPTIONS, because Linux before 5.1 truncates a `#!` line after 127 characters. */
const IMAGE_FLAGS: readonly string[] = [`--v8-pool-size=${String(V8_THREADS)}`];

/**
 * Like `launcher`, but for an image without a shell. The `#!` line starts the Node on the PATH directly. The image must
 * set the environment variables that the shell script would set (`LAUNCHER_ENVIRONMENT`).
 */
export function directLauncher(main: string, flags: readonly string[] = NODE_FLAGS): string {
  const shebangFlags = flags.filter((flag) => flag !== "--no-warnings" && !IMAGE_FLAGS.includes(flag));
  return `#!/usr/bin/env -S node ${shebangFlags.join(" ")}\nimport "../${main}";\n`;
}

/**
 * The environment that an image sets in place of the shell launcher's defaults. A container does not start with SIGHUP
 * ignored, and it keeps no compile cache between starts.
 */
export const LAUNCHER_ENVIRONMENT = {
  UV_THREADPOOL_SIZE: String(THREAD_POOL_SIZE),
  MALLOC_ARENA_MAX: String(MALLOC_ARENAS),
  GLIBC_TUNABLES: MALLOC_TUNABLES,
  KVORUM_SIGHUP: "default",
  NODE_NO_WARNINGS: "1",
  NODE_OPTIONS: IMAGE_FLAGS.join(" "),
} as const;

/** The folder of the server's files, relative to the build. */
export const SERVER_FOLDER = "lib/server";

/** Maps each executable in dist/bin to the built file that it runs. */
export const COMMANDS = {
  etcd: `${SERVER_FOLDER}/start-etcd.js`,
  etcdutl: `${SERVER_FOLDER}/etcdutl.js`,
  kvorum: `${SERVER_FOLDER}/start-kvorum.js`,
  "kvorum-operator": "lib/kvorum-operator.js",
  "kubectl-kvorum": "lib/kubectl-kvorum.js",
} as const;

/**
 * The executables of an image. They include an `etcdctl` wrapper, because only an image contains etcd's etcdctl binary.
 */
const IMAGE_COMMANDS = { ...COMMANDS, etcdctl: "lib/image-etcdctl.js" } as const;

/** Writes the executables into a build's bin folder. */
export function writeLaunchers(dist: string, render: typeof launcher): void {
  mkdirSync(join(dist, "bin"), { recursive: true });
  for (const [command, main] of Object.entries(render === directLauncher ? IMAGE_COMMANDS : COMMANDS)) {
    const path = join(dist, "bin", command);
    writeFileSync(path, render(main, main.startsWith(SERVER_FOLDER) ? NODE_FLAGS : OPERATOR_NODE_FLAGS));
    chmodSync(path, 0o755);
  }
}
