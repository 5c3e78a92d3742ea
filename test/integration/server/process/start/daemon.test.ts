import { execFileSync } from "node:child_process";
import { cpSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { exerciseMember } from "#/test/support/members/exercise-member.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startServer } from "#/test/support/members/start-members.ts";
import { reportedMemoryLimit } from "#/test/support/processes/reported-memory-limit.ts";

const KVORUM = serverBinary("kvorum").command;
const FLAGS = ["--bcrypt-cost=4"];
const output = (line) => execFileSync("sh", ["-c", line], { encoding: "utf8" }).trim();

test("a member works after its installation and its working directory are removed", async () => {
  const [root, policy] = [tempFolder(), join(tempFolder(), "policy.yaml")];
  for (const path of ["package.json", "dist/bin", "dist/lib/server"])
    cpSync(join(repositoryRoot, path), join(root, path), { recursive: true });
  symlinkSync(join(repositoryRoot, "node_modules"), join(root, "node_modules"));
  writeFileSync(policy, "{}");
  const command = ["sh", "-c", 'cd "$0" && exec dist/bin/etcd "$@"', root];
  const member = await startServer(command, tempFolder(), [...FLAGS, `--policy-file=${policy}`, "--enable-pprof"]);
  rmSync(root, { recursive: true });
  await exerciseMember(member);
  for (const profile of ["heap", "profile?seconds=1"])
    expect((await fetch(`${member.clientUrl}/debug/pprof/${profile}`)).status).toBe(200);
  writeFileSync(policy, "quotas: 1");
  await member.logged("line 1");
});

describe.each(["etcd", "kvorum"])("%s", (name) => {
  const { command } = serverBinary(name);

  test.each([
    ["as it is", []],
    ["after it has restarted itself for its heap", reportedMemoryLimit(1024, 64)],
  ])("is found by its name, with its flags: %s", async (_, wrapper) => {
    const member = await startServer([...wrapper, ...command], tempFolder(), FLAGS);
    for (const line of ["pgrep -x etcd", "pidof etcd", "ps -C etcd -o pid="])
      expect(output(line).split(/\s+/)).toContain(String(member.pid));
    expect(output(`ps -ww -o cmd= ${member.pid}`)).toMatch(/^(\S*\/)?etcd --name default .* --bcrypt-cost=4$/);
  });

  test("ignores the signals that have no meaning for it", async () => {
    const member = await startServer(command, tempFolder());
    for (const signal of ["USR1", "USR2", "ALRM", "VTALRM", "XCPU", "XFSZ", "IO", "PWR", "PIPE", "WINCH", "URG"]) {
      member.signal(`SIG${signal}`);
      await expect(member.client.put(signal, ""), signal).resolves.toBeDefined();
    }
  });

  test("prints its state on SIGQUIT, without its settings, and exits with 2", async () => {
    const member = await startServer(["env", "TOKEN=s3cr3t", ...command], tempFolder(), [
      "--initial-cluster-token=s3cr3t",
    ]);
    member.signal("SIGQUIT");
    await member.ended();
    const [, report] = member.log.split("SIGQUIT: quit\n");
    expect(member.exit).toBe(2);
    expect(report).toMatch(name === "etcd" ? /goroutine/ : /"javascriptStack".*"type": "tcp"/s);
    expect(report).not.toContain("s3cr3t");
  });

  test("ignores the variables that a host has set for other programs", async () => {
    const broken = join(tempFolder(), "broken");
    writeFileSync(broken, "[unclosed");
    const variables = [
      ["NODE_OPTIONS=--require /removed/agent.js", "NODE_DEBUG=*", "NODE_CHANNEL_FD=9", "NODE_UNIQUE_ID=1"],
      [`OPENSSL_CONF=${broken}`, "NODE_ICU_DATA=/removed", "NODE_EXTRA_CA_CERTS=", "NODE_COMPILE_CACHE=/dev/null/x"],
      ["NODE_USE_ENV_PROXY=1", "HTTP_PROXY=127.0.0.1:1"],
      ["HOME=/removed", "TMPDIR=/removed", "LC_ALL=xx_XX", "TZ=Nowhere/City", "FORCE_COLOR=3", "UV_THREADPOOL_SIZE=1"],
    ].flat();
    const member = await startServer(["env", "-i", ...variables, ...command], tempFolder(), FLAGS);
    await exerciseMember(member);
    expect(member.log.split("\n").filter((line) => !/^(\{.*\})?$/.test(line))).toEqual([]);
  });
});

test("kvorum keeps its command and the bytes of its arguments when it restarts itself for its heap", async () => {
  const kvorum = [...reportedMemoryLimit(1024, 64), join(repositoryRoot, "dist/bin/kvorum")];
  const { client, clientUrl } = await startServer([...kvorum, "etcd"], tempFolder());
  const put = String.raw`"$@" put "$(printf '\377')" v --endpoints "$0"`;
  execFileSync("sh", ["-c", put, clientUrl, ...kvorum], { env: {} });
  expect((await client.range({ key: Uint8Array.of(0xff) })).count).toBe(1n);
});

test("KVORUM_NODE_OPTIONS reaches Node", () => {
  const env = { KVORUM_NODE_OPTIONS: "--import=data:text/javascript,console.log(6*7)" };
  expect(execFileSync(KVORUM[0], ["--version"], { env, encoding: "utf8" })).toMatch(/^42\netcd Version/);
});
