import { randomUUID } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";

const MAX_REMOVAL_MS = 30_000;
const REMOVAL_RETRY_MS = 20;

/** The cgroups to remove if the run is interrupted. */
const activeCgroups = new Set<MemoryCgroup>();
process.on("exit", () => {
  for (const cgroup of activeCgroups) cgroup[Symbol.dispose]();
});

/**
 * A memory limit that the kernel enforces, as in a container. The page cache counts toward the limit. The cgroup is a
 * child of this process's cgroup, so the parent's limits still apply. It needs cgroup v1, because in v2 a cgroup with
 * processes cannot have children with limits.
 */
export class MemoryCgroup implements Disposable {
  readonly #folder = join(ownCgroup(), `kvorum-${randomUUID()}`);

  constructor(limitMib: number) {
    try {
      mkdirSync(this.#folder);
    } catch (error) {
      throw new Error("a memory limit needs the right to create a cgroup, which usually means root", { cause: error });
    }
    activeCgroups.add(this);
    this.setLimit(limitMib);
    writeFileSync(join(this.#folder, "memory.swappiness"), "0");
  }

  setLimit(limitMib: number): void {
    writeFileSync(join(this.#folder, "memory.limit_in_bytes"), String(limitMib * 1024 * 1024));
  }

  /**
   * A command prefix that runs a command under the limit, as in `ClusterOptions.wrapper`. The shell is replaced by the
   * command, so the process ID stays the same.
   */
  get wrapper(): readonly string[] {
    return ["sh", "-c", 'echo $$ > "$0" && exec "$@"', join(this.#folder, "cgroup.procs")];
  }

  /** Kills the processes that still run under the limit, and removes the cgroup. It blocks, so that an exit handler can call it. */
  [Symbol.dispose](): void {
    if (!activeCgroups.delete(this)) return;
    const deadlineMs = performance.now() + MAX_REMOVAL_MS;
    for (;;) {
      try {
        const pids = readFileSync(join(this.#folder, "cgroup.procs"), "utf8").split("\n").map(Number);
        for (const pid of pids) if (pid > 0) process.kill(pid, "SIGKILL");
        rmdirSync(this.#folder);
        return;
      } catch (error) {
        const { code } = error as NodeJS.ErrnoException;
        if ((code !== "EBUSY" && code !== "ESRCH") || performance.now() > deadlineMs) throw error;
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, REMOVAL_RETRY_MS);
      }
    }
  }
}

/** Returns the folder of this process's memory cgroup. A container may have only a subtree of the hierarchy mounted. */
function ownCgroup(): string {
  const [, path] = /^\d+:memory:(.*)$/m.exec(readProcSelf("cgroup")) ?? [];
  const mounts = readProcSelf("mountinfo").split("\n");
  const [root, mountPoint] =
    mounts
      .find((line) => / - cgroup .*\bmemory\b/.test(line))
      ?.split(" ")
      .slice(3) ?? [];
  if (path === undefined || root === undefined || mountPoint === undefined) {
    throw new Error("a memory limit needs the memory controller of cgroup v1, which this machine does not have");
  }
  return join(mountPoint, relative(root, path));
}

function readProcSelf(file: string): string {
  const path = join("/proc/self", file);
  return existsSync(path) ? readFileSync(path, "utf8") : "";
}
