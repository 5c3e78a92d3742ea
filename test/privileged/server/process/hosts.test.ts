import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, onTestFinished, test } from "vitest";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { snapshotMember } from "#/test/support/backup/snapshot-member.ts";
import { EtcdClient } from "#/test/support/clients/etcd-client.ts";
import { goldenFile } from "#/test/support/harness/golden.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { exerciseMember } from "#/test/support/members/exercise-member.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { createServer } from "#/test/support/members/start-members.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { LoggedProcess } from "#/test/support/processes/logged-process.ts";

type Wrapper = (dataDir: string) => readonly string[];

const shell =
  (commands: string): Wrapper =>
  (dataDir) => ["sh", "-c", `${commands} && exec "$@"`, dataDir];
const limit =
  (option: string): Wrapper =>
  () => ["prlimit", option];
/** Changes the mounts for the member alone. `$0` is its data directory. */
const mounts =
  (commands: string): Wrapper =>
  (dataDir) => ["unshare", "--mount", ...shell(commands)(dataDir)];
/** With `-D`, the member stays the harness's child. */
const failing =
  (calls: string, code: string): Wrapper =>
  () => [
    "strace",
    "-D",
    "-f",
    "--seccomp-bpf",
    "-o",
    "/dev/null",
    `-etrace=${calls}`,
    `-einject=${calls}:error=${code}`,
  ];

const run = ([program, ...args]) => promisify(execFile)(program, args);

const HOSTS: readonly (readonly [string, Wrapper])[] = [
  ["256 open files", limit("--nofile=256")],
  ["a stack of 1 MiB", limit("--stack=1048576")],
  ["an unlimited stack", limit("--stack=unlimited")],
  ["a data segment of 1.5 GiB", limit(`--data=${1.5 * 2 ** 30}`)],
  ["an address space of 16 GiB", limit(`--as=${2 ** 34}`)],
  ["files of up to 128 MiB", limit(`--fsize=${2 ** 27}`)],
  ["no locked memory or pending signals", () => ["prlimit", "--memlock=0", "--sigpending=0"]],
  ["one core at the lowest priority", () => ["taskset", "1", "nice", "-n19", "ionice", "-c2", "-n7"]],
  ["a umask of 077", shell("umask 077")],
  ["closed standard input and output", shell("exec <&- >&-")],
  ["a working directory that was removed", shell('cd "$(mktemp -d)" && rmdir "$PWD"')],
  ["no /proc", mounts("mount -t tmpfs tmpfs /proc")],
  ["no /sys", mounts("mount -t tmpfs tmpfs /sys")],
  ["no /etc", mounts("mount -t tmpfs tmpfs /etc")],
  ["a file system that reports no size", mounts('mount -t ramfs -o mode=700 ramfs "$0"')],
  ["no statfs", failing("statfs,fstatfs", "ENOSYS")],
  ["no statx", failing("statx", "ENOSYS")],
  ["no hard links", failing("link,linkat", "EPERM")],
  ["no symbolic links", failing("symlink,symlinkat", "EPERM")],
  ["no fallocate", failing("fallocate", "EOPNOTSUPP")],
  ["no change of modes, owners or times", failing("chmod,fchmod,fchmodat,chown,fchown,fchownat,utimensat", "EPERM")],
  ["no copies in the kernel", failing("copy_file_range", "EXDEV")],
  ["no inotify", failing("inotify_init1", "EMFILE")],
  ["no io_uring", failing("io_uring_setup", "EPERM")],
];

describe.each(["etcd-3.7", "kvorum"])("%s", (name) => {
  test.each(HOSTS)("works, stops and starts again with %s", { timeout: 120_000 }, async (_, wrapper) => {
    const dataDir = tempFolder();
    const command = [...wrapper(dataDir), ...serverBinary(name).command];
    const member = await createServer(command, join(dataDir, "data"), ["--bcrypt-cost=4"]);
    member.start();
    await member.ready(30_000);
    await exerciseMember(member);
    await member.stop();
    expect(member.exit).toBe("SIGTERM");
    member.start();
    await member.ready(30_000);
  });
});

test.each(HOSTS)("the proxies, etcdutl and a backup Job work with %s", { timeout: 120_000 }, async (_, wrapper) => {
  const [folder, snapshot, { endpoint }] = [tempFolder(), join(tempFolder(), "db"), await snapshotMember()];
  const command = (name, ...args) => [...wrapper(folder), join(repositoryRoot, "dist/bin", name), ...args];
  writeFileSync(snapshot, goldenFile("snapshots/keys100.db"));
  await run(command("etcdutl", "snapshot", "restore", snapshot, `--data-dir=${folder}/data`));
  const source = ["--backup=b", "--cluster-uid=u", "--external", `--endpoint=${endpoint}`];
  const target = [`--store=file://${folder}`, "--key=ns/x/u/b/snapshot.db", `--work-folder=${folder}`];
  await run(command("kvorum-operator", "backup-upload", ...source, ...target));
  for (const [name, ready] of [
    ["gateway", "ready to proxy"],
    ["grpc-proxy", "started gRPC proxy"],
  ]) {
    const address = `127.0.0.1:${(await freePorts(1))[0]}`;
    const line = command("etcd", name, "start", `--listen-addr=${address}`, `--endpoints=${endpoint}`);
    await using proxy = new LoggedProcess({ name, command: line, logPath: join(tempFolder(), "log") });
    proxy.start();
    await proxy.logged(ready);
    const client = new EtcdClient(`http://${address}`);
    onTestFinished(() => client.close());
    expect((await client.status()).version).toBe("3.6.18");
  }
});
