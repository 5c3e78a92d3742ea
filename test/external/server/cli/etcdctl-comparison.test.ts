import { execFile } from "node:child_process";
import { join } from "node:path";
import { afterAll, beforeAll, test } from "vitest";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { etcdctlBinary } from "#/tools/programs/etcd-binaries.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { Cluster } from "#/test/support/members/cluster.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";

// Each row is a line of bash that runs once with etcdctl and once with kvorum. `ctl` runs the tool under test, and `at`
// runs it with `--endpoints $UP`. `$UP` is the address of a running etcd, and `$DOWN` is a closed port. `$K` is a key
// prefix that initially holds the keys `a` and `ab`.

/** Both tools succeed, print the same output and leave the same keys. */
const BOTH_ACCEPT = [
  String.raw`at put $K$'\xff' 1 && at put $K$'\xfe' $'\x80\xc3' && at del $K$'\x80' && at get --prefix $K$'\xff'`,
  String.raw`at put $K$'\xd6\xd0\xce\xc4' $'\xef\xbf\xbd' && at put $K$'\xef\xbf\xbd' ü`,
  "ctl --endpoints $UP --endpoints $DOWN put ${K}b 1",
  "ctl --endpoints $DOWN get ${K}a --endpoints= --endpoints=http://$UP",
  'ETCDCTL_ENDPOINTS="$DOWN, $UP" ETCDCTL_CACERT= ETCDCTL_USER= ETCDCTL_WRITE_OUT=simple ctl get ${K}a',
  "at get --prefix=true ${K}a --command-timeout 1m30s",
  "at del --prefix --prefix=false ${K}a",
  "at put --password --insecure-transport ${K}b -- --prefix",
];

/** Both tools fail and change nothing. */
const BOTH_REFUSE = [
  'at put ${K}b 1 --cacert ""',
  'at put ${K}b 1 --cert "" --key ""',
  "at put ${K}b 1 --insecure-transport=",
  "at del ${K}a --prefix=yes",
  "at put ${K}b 1 --command-timeout 5",
];

/** etcdctl succeeds. kvorum reports why it cannot run the command, and changes nothing. */
const KVORUM_REFUSES = [
  [String.raw`npm_command=exec at put $K$'\xef\xbf\xbd' 1`, "not through npm"],
  [String.raw`at put $K 1 --password $'\xff'`, "not valid UTF-8"],
] as const;

const TOOLS = { etcdctl: etcdctlBinary(), kvorum: join(repositoryRoot, "dist/bin/kvorum") };
const INITIAL_KEYS = ["a=1", "ab=2"];
let cluster: Cluster;
let closedPort: number | undefined;
let runCount = 0;

beforeAll(async () => {
  cluster = await Cluster.create({ binary: serverBinary("etcd"), size: 1 });
  [closedPort] = await freePorts(1);
  await cluster.start();
});
afterAll(() => cluster.destroy());

async function run(tool: keyof typeof TOOLS, line: string) {
  const { client } = cluster.member(0);
  const prefix = `/${String(runCount++)}/`;
  await Promise.all([client.put(`${prefix}a`, "1"), client.put(`${prefix}ab`, "2")]);
  const script = `ctl() { "$TOOL" "$@" </dev/null; }; at() { ctl --endpoints $UP "$@"; }; ${line}`;
  const addresses = { UP: cluster.endpointsFlag, DOWN: `127.0.0.1:${String(closedPort)}` };
  const env = { PATH: process.env["PATH"], HOME: process.env["HOME"], TOOL: TOOLS[tool], K: prefix, ...addresses };
  const { isOk, stdout, stderr } = await new Promise<{ isOk: boolean; stdout: string; stderr: string }>((resolve) => {
    execFile("bash", ["--norc", "-c", script], { env, encoding: "latin1" }, (error, out, err) =>
      resolve({ isOk: !error, stdout: out, stderr: err }),
    );
  });
  const range = { key: Buffer.from(prefix), rangeEnd: Buffer.from(prefix.replace(/\/$/, "0")) };
  const { kvs } = await client.call(KV.method.range, range);
  const keys = kvs.map(({ key, value }) => `${latin1(key).slice(prefix.length)}=${latin1(value)}`);
  return { result: { isOk, stdout: stdout.replaceAll(prefix, ""), keys }, stderr };
}

function latin1(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("latin1");
}

function runBothTools(line: string) {
  return Promise.all([run("etcdctl", line), run("kvorum", line)]);
}

test.concurrent.for(BOTH_ACCEPT)("kvorum behaves like etcdctl: %s", async (line, { expect }) => {
  const [etcdctlRun, kvorumRun] = await runBothTools(line);
  expect(etcdctlRun.result.isOk, etcdctlRun.stderr).toBe(true);
  expect(kvorumRun.result, kvorumRun.stderr).toEqual(etcdctlRun.result);
});

test.concurrent.for(BOTH_REFUSE)("both kvorum and etcdctl reject the command: %s", async (line, { expect }) => {
  for (const { result } of await runBothTools(line)) expect(result).toMatchObject({ isOk: false, keys: INITIAL_KEYS });
});

test.concurrent.for(KVORUM_REFUSES)(
  "kvorum rejects a command that it would run differently from etcdctl: %s",
  async ([line, cause], { expect }) => {
    const [etcdctlRun, kvorumRun] = await runBothTools(line);
    expect(etcdctlRun.result.isOk, etcdctlRun.stderr).toBe(true);
    expect(kvorumRun.result).toEqual({ isOk: false, stdout: "", keys: INITIAL_KEYS });
    expect(kvorumRun.stderr).toMatch(new RegExp(`^Error: .*${cause}.*\n$`));
  },
);
