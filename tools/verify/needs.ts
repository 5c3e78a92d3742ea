import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";

const isOnPath = (program: string): boolean =>
  (process.env["PATH"] ?? "").split(delimiter).some((folder) => existsSync(join(folder, program)));

interface Condition {
  readonly isMet: () => boolean;
  readonly remedy: string;
}

const installed = (program: string, debianPackage: string = program): Condition => ({
  isMet: () => isOnPath(program),
  remedy: `install it, such as Debian's package ${debianPackage}`,
});

const CONDITIONS = {
  Linux: { isMet: () => process.platform === "linux", remedy: "use a Linux machine or container" },
  root: {
    isMet: () => process.platform === "linux" && process.getuid?.() === 0,
    remedy: 'on Linux, put sudo env "PATH=$PATH" "HOME=$HOME" before the command',
  },
  "cgroup v1": {
    isMet: () => existsSync("/sys/fs/cgroup/memory"),
    remedy: "boot with systemd.unified_cgroup_hierarchy=0",
  },
  /** The step judges a time or a rate. */
  "idle CPUs": undefined,
  /** The tests download or build these two, and name the cause if they cannot. */
  etcd: undefined,
  Kubernetes: undefined,
  Go: { isMet: () => isOnPath("go"), remedy: "install Go 1.27 or newer" },
  Chromium: {
    isMet: () => ["chromium", "google-chrome", "chromium-browser"].some(isOnPath),
    remedy: "install it, such as Debian's package chromium",
  },
  age: installed("age"),
  cargo: installed("cargo"),
  curl: installed("curl"),
  gcc: installed("gcc"),
  git: installed("git"),
  iptables: installed("iptables"),
  mvn: installed("mvn", "maven"),
  openssl: installed("openssl"),
  ps: installed("ps", "procps"),
  python3: installed("python3"),
  skopeo: installed("skopeo"),
  spin: installed("spin"),
  ss: installed("ss", "iproute2"),
  strace: installed("strace"),
  systemd: installed("systemctl", "systemd"),
  zstd: installed("zstd"),
} as const;

/** What a step needs besides Node. */
export type Need = keyof typeof CONDITIONS;

/** Returns a line with the remedy for each need that this machine does not meet. */
export function describeUnmetNeeds(who: string, needs: readonly Need[]): readonly string[] {
  return needs.flatMap((need) => {
    const condition = CONDITIONS[need];
    return condition?.isMet() === false ? [`${who} needs ${need}: ${condition.remedy}.`] : [];
  });
}
