import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { NODE_PACKAGES, NODE_VERSION } from "./pinned-node.ts";

/**
 * glibc's heaps: with one for each thread of the pool, which is what it does by itself, as many of them keep what was freed,
 * and a snapshot makes a process grow by twice as much.
 */
const MALLOC_ARENAS = 2;
/** Threads of libuv's pool: WAL syncs must not queue behind reads, compactions and hashing. */
const THREAD_POOL_SIZE = 8;
/**
 * MiB of the young generation: short-lived request objects should die there. Twice as much costs memory and makes each of
 * its collections twice as long, without more puts a second.
 */
const SEMI_SPACE_MIB = 8;
/** What it begins with: all that a start makes stays alive, and would be copied again each time that it grows. */
const INITIAL_SEMI_SPACE_MIB = 4;

/**
 * How much of the machine's memory, or of the container's, the old generation may take. By itself V8 takes as much of a small one, and
 * never more than 4 GiB, where a process then ends: what clients make many of (leases, watchers) is there.
 */
const OLD_SPACE_PERCENT = 50;

/**
 * Threads in which V8 collects and compiles. Node starts four, and on two cores they take the event loop's core when a collection
 * wakes them all. The heap is small: index and log are in buffers.
 */
const V8_THREADS = 2;

/** Young generation and growth of the old one for the operator, which is idle most of its time: less memory counts for more than a faster collection. */
const OPERATOR_SEMI_SPACE_MIB = 2;
const OPERATOR_HEAP_GROWING_PERCENT = 15;

/**
 * What the pinned Node is started with; more is set in `server/host/v8/tune-collector.ts`. SIGUSR1 ends a server, as it
 * does in Go, and opens no debugger.
 */
export const NODE_FLAGS = [
  "--no-warnings",
  "--disable-sigusr1",
  `--min-semi-space-size=${String(INITIAL_SEMI_SPACE_MIB)}`,
  `--max-semi-space-size=${String(SEMI_SPACE_MIB)}`,
  `--max-old-space-size-percentage=${String(OLD_SPACE_PERCENT)}`,
  `--v8-pool-size=${String(V8_THREADS)}`,
] as const;

/** What it is started with for the operator. */
export const OPERATOR_NODE_FLAGS = [
  "--no-warnings",
  `--max-semi-space-size=${String(OPERATOR_SEMI_SPACE_MIB)}`,
  `--heap-growing-percent=${String(OPERATOR_HEAP_GROWING_PERCENT)}`,
] as const;

/** The folders that can hold the pinned Node, as shell words. `tools/node/fetch.js` writes to the last two. */
const NODE_FOLDERS = [
  ...NODE_PACKAGES.map((name) => `"$root/node_modules/${name}"`),
  `"$root/tools/node/node-${NODE_VERSION}"`,
  `"\${XDG_CACHE_HOME:-$HOME/.cache}/kvorum/node-${NODE_VERSION}"`,
];

/**
 * The text of an executable: a shell script that replaces itself with the pinned Node. A checkout has that Node in node_modules.
 * An installed package fetches it (`tools/node/fetch.js`). The last resort is a `node` of version 26 or newer on the PATH.
 */
export function launcher(main: string, flags: readonly string[] = NODE_FLAGS): string {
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
  own=$(command -v node) || { echo "$0: install Node.js 20 or newer, and put node on the PATH" >&2; exit 1; }
  if [ -f "$root/tools/node/fetch.js" ]; then node=$("$own" "$root/tools/node/fetch.js"); fi
  if [ -z "$node" ] && [ "$("$own" -p 'parseInt(process.versions.node)')" -lt 26 ]; then
    echo "$0: Node.js ${NODE_VERSION} is missing, and $own is $("$own" --version). Put Node.js 26 on the PATH." >&2
    exit 1
  fi
  node=\${node:-$own}
fi
UV_THREADPOOL_SIZE=\${UV_THREADPOOL_SIZE:-${THREAD_POOL_SIZE}}
MALLOC_ARENA_MAX=\${MALLOC_ARENA_MAX:-${MALLOC_ARENAS}}
# What the build has not compiled, the first start leaves for the next ones, if it may write there.
NODE_COMPILE_CACHE=\${NODE_COMPILE_CACHE:-$dist/compiled}
export UV_THREADPOOL_SIZE MALLOC_ARENA_MAX NODE_COMPILE_CACHE
# Node forgets that a signal was ignored; under nohup SIGHUP is, the lowest bit of the mask.
KVORUM_SIGHUP=default
if [ -r /proc/self/status ]; then
  while read -r name mask; do
    case $name$mask in SigIgn:*[13579bdf]) KVORUM_SIGHUP=ignored ;; esac
  done </proc/self/status
fi
export KVORUM_SIGHUP
exec "$node" ${flags.join(" ")} "$dist/${main}" "$@"
`;
}

/** Flags that the image sets in NODE_OPTIONS, because Linux before 5.1 cuts a `#!` line after 127 characters. */
const IMAGE_FLAGS: readonly string[] = [`--v8-pool-size=${String(V8_THREADS)}`];

/**
 * The same for an image without a shell: the kernel starts Node itself, the one on the PATH. What the shell script puts into the
 * environment is the image's to say (`LAUNCHER_ENVIRONMENT`).
 */
export function directLauncher(main: string, flags: readonly string[] = NODE_FLAGS): string {
  const shebangFlags = flags.filter((flag) => flag !== "--no-warnings" && !IMAGE_FLAGS.includes(flag));
  return `#!/usr/bin/env -S node ${shebangFlags.join(" ")}\nimport "../${main}";\n`;
}

/** What a launcher sets unless it is set already. In a container nobody ignores SIGHUP beforehand, and no start leaves anything for the next. */
export const LAUNCHER_ENVIRONMENT = {
  UV_THREADPOOL_SIZE: String(THREAD_POOL_SIZE),
  MALLOC_ARENA_MAX: String(MALLOC_ARENAS),
  KVORUM_SIGHUP: "default",
  NODE_NO_WARNINGS: "1",
  NODE_OPTIONS: IMAGE_FLAGS.join(" "),
} as const;

/** Where the server's files are in the build. */
export const SERVER_FOLDER = "lib/server";

/** Each executable of dist/bin, with the file of the build that it runs. */
export const COMMANDS = {
  etcd: `${SERVER_FOLDER}/start-etcd.js`,
  etcdutl: `${SERVER_FOLDER}/etcdutl.js`,
  kvorum: `${SERVER_FOLDER}/start-kvorum.js`,
  "kvorum-operator": "lib/kvorum-operator.js",
  "kubectl-kvorum": "lib/kubectl-kvorum.js",
} as const;

/** Only an image has etcd's etcdctl, which this command starts. */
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
