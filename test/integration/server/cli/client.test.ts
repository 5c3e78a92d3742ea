import { spawn, spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { TestCA } from "#/test/support/tls/certificates.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { startDev } from "#/test/support/members/installed-kvorum.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster, createServer } from "#/test/support/members/start-members.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const KVORUM = join(repositoryRoot, "dist/bin/kvorum");

function kvorum(args: readonly string[], { input = "", env = {} } = {}) {
  const { status, stdout, stderr } = spawnSync(KVORUM, args, {
    input,
    env: { ...process.env, ...env },
    encoding: "utf8",
  });
  return status === 0 ? stdout : `exit ${String(status)}: ${stdout}${stderr}`;
}

/** Starts one member with `kvorum etcd` and returns its client URL. */
async function startMember(scheme = "http", ...flags: readonly string[]) {
  const member = await createServer([KVORUM, "etcd"], tempFolder(), ["--bcrypt-cost=4"]);
  const url = member.clientUrl.replace("http", scheme);
  member.start(`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`, ...flags);
  await member.ready();
  return url;
}

test("put, get and del print what etcdctl prints", async () => {
  const url = await startMember();
  const env = { ETCDCTL_ENDPOINTS: url };
  expect(kvorum(["--endpoints", url, "put", "a/1", "one"])).toBe("OK\n");
  expect(kvorum(["put", "a/2", `--endpoints=${url}`], { input: "from\nstdin" })).toBe("OK\n");
  expect(kvorum(["put", "--", "ü", "--dash"], { env })).toBe("OK\n");
  expect(kvorum(["get", "a/1"], { env })).toBe("a/1\none\n");
  expect(kvorum(["get", "a/"], { env })).toBe("");
  expect(kvorum(["get", "a/1"], { env: { ETCDCTL_ENDPOINTS: `${url}, ,` } })).toBe("a/1\none\n");
  expect(kvorum(["get", "a/1", "--endpoints=,"])).toMatch(/^exit 128: .*--endpoints names no endpoint/);
  expect(kvorum(["get", "a/1", "--insecure-transport=false"], { env })).toMatch(
    /^exit 128: .*is plaintext, but a TLS flag/,
  );
  expect(kvorum(["get", "--prefix", ""], { env })).toBe("a/1\none\na/2\nfrom\nstdin\nü\n--dash\n");
  expect(kvorum(["put", "a/1"], { env })).toMatch(/^exit 128: .*needs a value/);
  expect(kvorum(["del", "a/", "--prefix"], { env })).toBe("2\n");
  expect(kvorum(["get", "--prefix", ""], { env })).toBe("ü\n--dash\n");
});

test("warns about etcdctl's output variables, and rejects an unsupported variable that selects the cluster", async () => {
  const env = { ...process.env, ETCDCTL_ENDPOINTS: await startMember() };
  const run = (variables: object, ...args: string[]) =>
    spawnSync(KVORUM, args, { env: { ...env, ...variables }, encoding: "utf8" });
  expect(run({ ETCDCTL_WRITE_OUT: "table" }, "put", "a", "1")).toMatchObject({
    status: 0,
    stdout: "OK\n",
    stderr: "Warning: kvorum put ignores ETCDCTL_WRITE_OUT\n",
  });
  expect(run({ ETCDCTL_HEX: "true" }, "get", "a")).toMatchObject({
    status: 0,
    stdout: "a\n1\n",
    stderr: "Warning: kvorum get ignores ETCDCTL_HEX\n",
  });
  expect(run({ ETCDCTL_WRITE_OUT: "table", ETCDCTL_DISCOVERY_SRV: "cluster.invalid" }, "del", "a")).toMatchObject({
    status: 128,
    stderr: "Error: kvorum del does not support ETCDCTL_DISCOVERY_SRV: unset it, or use etcdctl\n",
  });
});

test("a loopback endpoint is not sent to the user's HTTP proxy", async () => {
  const [url, [closedPort]] = [await startMember(), await freePorts(1)];
  const env = { ETCDCTL_ENDPOINTS: url, https_proxy: `http://127.0.0.1:${String(closedPort)}`, no_proxy: "" };
  expect(kvorum(["put", "k", "v"], { env })).toBe("OK\n");
});

test("a launcher that is called by a relative path works with CDPATH set", () => {
  const options = { cwd: repositoryRoot, env: { ...process.env, CDPATH: "." }, encoding: "utf8" } as const;
  expect(spawnSync("dist/bin/kvorum", ["--version"], options).stdout).toMatch(/^kvorum \d/);
});

test("watch prints each event under a prefix", async () => {
  const env = { ETCDCTL_ENDPOINTS: await startMember() };
  const watch = spawn(KVORUM, ["watch", "--prefix", "w/"], { env: { ...process.env, ...env } });
  onTestFinished(() => void watch.kill());
  let output = "";
  watch.stdout.on("data", (data) => (output += String(data)));
  await expect.poll(() => kvorum(["put", "w/1", "x"], { env }) && output).toContain("PUT\nw/1\nx\n");
  kvorum(["put", "other", "x"], { env });
  kvorum(["del", "w/1"], { env });
  await expect.poll(() => output).toMatch(/^(PUT\nw\/1\nx\n)+DELETE\nw\/1\n\n$/);
});

test("status lists the endpoints that respond, and fails for one that does not", async () => {
  const [url, [closedPort]] = [await startMember(), await freePorts(1)];
  const output = kvorum(["status", `--endpoints=${url},127.0.0.1:${String(closedPort)}`]);
  expect(output).toMatch(new RegExp(`^exit 1: ENDPOINT .*\n${url} +[0-9a-f]+ +leader +3\\.7`));
  expect(output).toMatch(new RegExp(`\nError: 127.0.0.1:${String(closedPort)}: connection refused.*\n$`));
  expect(output).not.toContain("kvorum dev");
});

test.each([
  ["is refused", true, /^exit 1: Error: \S+: the cluster has no leader\..*\n$/],
  ["times out", false, /^exit 1: Error: \S+: the cluster has no leader\..* may still take effect\.\n$/],
])(
  "a request that %s for lack of a quorum fails with a one-line error about the missing leader",
  async (_, gate, putError) => {
    const flags = ["--election-timeout=500", `--feature-gates=ClientRedirect=${gate}`];
    const cluster = await startCluster({ binary: serverBinary("kvorum"), size: 2, flags });
    await cluster.member(1).kill();
    await expect.poll(async () => (await cluster.member(0).client.status()).leader).toBe(0n);
    const env = { ETCDCTL_ENDPOINTS: cluster.endpointsFlag, ETCDCTL_COMMAND_TIMEOUT: "500ms" };
    expect(kvorum(["get", "k"], { env })).toMatch(/^exit 1: Error: \S+: the cluster has no leader\..*\n$/);
    expect(kvorum(["put", "k", "v", `--endpoints=${cluster.member(0).clientUrl}`], { env })).toMatch(putError);
  },
);

test("a failure to read the value or to write the output is reported in one line", async () => {
  const env = { ...process.env, ETCDCTL_ENDPOINTS: await startMember() };
  const stderrOf = (line: string) => spawnSync("sh", ["-c", line, KVORUM], { env, encoding: "utf8" }).stderr;
  const full = "Error: cannot write to standard output: no space left on device\n";
  expect(stderrOf('"$0" put k v >/dev/full')).toBe(full);
  expect(stderrOf('"$0" status >/dev/full')).toBe(full);
  expect(stderrOf('"$0" put k </')).toMatch(/^Error: .*\n$/);
});

test.each([
  String.raw`"$0" etcd --data-dir $'\xff'`,
  String.raw`ETCD_DATA_DIR=$'\xff' "$0" etcd`,
  String.raw`"$0" etcd grpc-proxy start --namespace $'\xff'`,
  String.raw`"$0" etcdutl snapshot restore file --data-dir $'\xff'`,
])("a path or prefix that is not UTF-8 is refused: %s", (line) => {
  const { stderr } = spawnSync("bash", ["--norc", "-c", line, KVORUM], {
    cwd: tempFolder(),
    encoding: "utf8",
    timeout: 20_000,
  });
  expect(stderr).toMatch(/^Error: .* is not valid UTF-8: .*\n$/);
});

test("kvorum dev ignores the variables that conflict with its layout, and names them", async () => {
  const variables = {
    ETCD_DISCOVERY_SRV: "cluster.invalid",
    ETCD_INITIAL_CLUSTER_STATE: "existing",
    ETCD_LISTEN_METRICS_URLS: `http://127.0.0.1:${String((await freePorts(1))[0])}`,
    ETCD_PEER_CERT_FILE: "/missing.crt",
  };
  const { output } = await startDev([KVORUM], { ...process.env, ...variables, ETCD_LOG_LEVEL: "debug" });
  expect(output).toContain(`Warning: kvorum dev ignores ${Object.keys(variables).join(", ")}\n`);
});

test("kvorum dev survives SIGHUP under nohup, and its members exit when it is killed", async () => {
  const { child, exited, folder, port } = await startDev(["nohup", KVORUM]);
  child.kill("SIGHUP");
  const env = { ETCDCTL_ENDPOINTS: [0, 10, 20].map((step) => `127.0.0.1:${String(port + step)}`).join(",") };
  expect(kvorum(["status"], { env })).toMatch(/^ENDPOINT /);
  child.kill("SIGKILL");
  expect(await exited).toEqual([null, "SIGKILL"]);
  await expect.poll(() => kvorum(["status"], { env }).match(/connection refused/g)).toHaveLength(3);
  expect(existsSync(folder)).toBe(false);
});

test("accepts etcdctl's TLS and user flags", async () => {
  const testCA = await TestCA.make(tempFolder(), "ca");
  const [server, clientCertificate] = [await testCA.issue("server", ["127.0.0.1"]), await testCA.issue("nobody", [])];
  const url = await startMember(
    "https",
    `--cert-file=${server.certFile}`,
    `--key-file=${server.keyFile}`,
    `--trusted-ca-file=${testCA.caFile}`,
  );
  const tls = {
    ca: readFileSync(testCA.caFile),
    cert: readFileSync(clientCertificate.certFile),
    key: readFileSync(clientCertificate.keyFile),
  };
  const client = new Client({ endpoints: [url], tls });
  onTestFinished(() => client.close());
  await client.auth.userAdd({ name: "root", password: "se:cret" });
  await client.auth.userGrantRole({ user: "root", role: "root" });
  await client.auth.authEnable({});
  const env = {
    ETCDCTL_ENDPOINTS: url.replace("https://", ""),
    ETCDCTL_CERT: clientCertificate.certFile,
    ETCDCTL_KEY: clientCertificate.keyFile,
  };
  const ca = `--cacert=${testCA.caFile}`;
  expect(kvorum(["put", "k", "v", ca, "--user=root:se:cret"], { env })).toBe("OK\n");
  expect(kvorum(["get", "--insecure-skip-tls-verify", "k", "--user=root", "--password=se:cret"], { env })).toBe(
    "k\nv\n",
  );
  expect(kvorum(["watch", "k", ca, "--user=root:wrong"], { env })).toMatch(/^exit 1: .*authentication failed/);
  expect(kvorum(["get", "k", "--insecure-skip-tls-verify=false"], { env })).toMatch(/^exit 1: .*--cacert/s);
  expect(kvorum(["get", "k", ca, `--key=${server.keyFile}`], { env })).toMatch(/^exit 128: .*is not the key of/);
});

test.each([
  [["get", "k", "--endpoints=localhost"], "is not HOST:PORT"],
  [["get", "k", "--cacert=/nowhere"], "--cacert: ENOENT"],
  [["get", "k", "--cacert=package.json"], "contains no certificate"],
  [["get", "k", "--cert=c"], "needs both --cert and --key"],
  [["get", "k", "--user=root"], "needs a password"],
  [["get", "from", "to"], "requires exactly one argument"],
  [["put", "k", "two", "words"], "quote a value"],
  [["dev", "--members=0"], "--members takes a number from 1 to 9"],
  [["demo", "--context="], "needs the name of a context"],
])("kvorum %j fails with an error that states the cause", (args, cause) => {
  expect(kvorum(args)).toMatch(new RegExp(`^exit \\d+: \\s*Error: .*${cause}`));
});
