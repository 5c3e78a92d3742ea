import { execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { onTestFinished } from "vitest";
import { waitUntil } from "../time/wait-until.ts";

const COMMAND_TIMEOUT_MS = 120_000;
const NAMESPACES = ["--pid", "--mount", "--net", "--uts", "--ipc", "--cgroup"];
const PATH = "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/** Hides or protects everything of the host that systemd would change. Its only unit is an empty target. */
const BOOT_SCRIPT = `set -e
mount -t tmpfs -o mode=755 tmpfs /run
for folder in /etc /var/lib; do
  mkdir -p /run/upper$folder /run/work$folder
  mount -t overlay overlay -o lowerdir=$folder,upperdir=/run/upper$folder,workdir=/run/work$folder $folder
done
for folder in /usr/local/bin /etc/systemd/system; do mount -t tmpfs -o mode=755 tmpfs $folder; done
mkdir /run/dev
mount -t tmpfs -o mode=755 tmpfs /run/dev
for device in null zero random urandom; do touch /run/dev/$device; mount --bind /dev/$device /run/dev/$device; done
mkdir /run/dev/pts /run/dev/shm
mount -t devpts -o newinstance devpts /run/dev/pts
ln -s pts/ptmx /run/dev/ptmx
mount --move /run/dev /dev
mount --bind -o ro /proc/sys /proc/sys
mount -t sysfs -o ro sysfs /sys
mount -t cgroup2 cgroup2 /sys/fs/cgroup
ip link set lo up
printf '[Unit]\\nDefaultDependencies=no\\n' > /etc/systemd/system/empty.target
exec /lib/systemd/systemd --unit=empty.target --log-target=null
`;

/**
 * Boots the real systemd in namespaces of its own, until the test ends. It needs root. Returns a function that runs shell
 * commands there, and resolves with their output.
 */
export async function systemdMachine(): Promise<(commands: string) => Promise<string>> {
  const hierarchy = /^\S+ (\S+) cgroup2 /m.exec(readFileSync("/proc/mounts", "utf8"))?.[1];
  if (hierarchy === undefined) throw new Error("this test needs a mounted cgroup2 hierarchy");
  const cgroup = mkdtempSync(join(hierarchy, "kvorum-systemd-"));
  const unshare = ["unshare", ...NAMESPACES, "--mount-proc", "--fork", "--kill-child", "sh", "-c", BOOT_SCRIPT];
  const parent = spawn("sh", ["-c", 'echo $$ > "$0/cgroup.procs" && exec "$@"', cgroup, ...unshare], {
    env: { PATH, container: "test" },
    stdio: ["ignore", "inherit", "inherit"],
  });
  const exited = once(parent, "exit");
  onTestFinished(async () => {
    parent.kill("SIGKILL");
    await exited;
    await waitUntil("the cgroup is removed", () =>
      execFileSync("find", [cgroup, "-type", "d", "-delete"], { stdio: "pipe" }),
    );
  });
  const run = async (commands: string): Promise<string> => {
    const pid = readFileSync(`/proc/${String(parent.pid)}/task/${String(parent.pid)}/children`, "utf8").trim();
    // Before that, the folders would be the host's.
    if (readFileSync(`/proc/${pid}/comm`, "utf8") !== "systemd\n") throw new Error("systemd has not started");
    const args = ["--target", pid, ...NAMESPACES, "--", "sh", "-euc", commands];
    return (await promisify(execFile)("nsenter", args, { env: { PATH }, timeout: COMMAND_TIMEOUT_MS })).stdout.trim();
  };
  await waitUntil("systemd responds", () => run("systemctl is-active empty.target"), {
    timeoutMs: 20_000,
    everyMs: 200,
  });
  return run;
}
