import { execFileSync, spawnSync } from "node:child_process";
import { cpSync } from "node:fs";
import { dirname, join } from "node:path";
import { Client } from "#/server/client/client.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import type { ServerBinary } from "#/test/support/members/server-binary.ts";
import { Cluster } from "#/test/support/members/cluster.ts";

/** The endpoint that the suite connects to. It is not configurable. */
const CLIENT_URL = "http://127.0.0.1:2379";
const CLIENT_FLAGS = [`--listen-client-urls=${CLIENT_URL}`, `--advertise-client-urls=${CLIENT_URL}`];
/** The suite's auth tests log in as this user, and wait for a token of two seconds to expire. */
const ROOT = { name: "root", password: "rootpwd" };
const TOKEN_TTL_FLAG = "--auth-token-ttl=2";
const SUITE_TIMEOUT_MS = 10 * 60_000;
const RUST_FOLDER = join(import.meta.dirname, "rust");

/**
 * Runs the tests of the Rust crate etcd-client against one member without TLS on etcd's default port. Of all the
 * clients' own tests, only these ship with the package and need nothing but an endpoint. The crate marks those as
 * ignored that need several members or etcd 3.7.
 */
export async function runRustSuite(binary: ServerBinary, cache: string, verdicts: Verdicts): Promise<void> {
  if (await isServing()) throw new Error(`${CLIENT_URL} is in use, and the Rust crate's tests cannot use another port`);
  const cluster = await Cluster.create({ binary, size: 1, flags: [...CLIENT_FLAGS, TOKEN_TTL_FLAG] });
  try {
    await cluster.start();
    await addRoot();
    checkResults(runTests(cache), verdicts);
  } finally {
    await cluster.destroy();
  }
}

async function isServing(): Promise<boolean> {
  const response = await fetch(`${CLIENT_URL}/health`).catch(() => undefined);
  return response?.ok === true;
}

async function addRoot(): Promise<void> {
  const client = new Client({ endpoints: [CLIENT_URL] });
  try {
    await client.auth.userAdd(ROOT);
    await client.auth.userGrantRole({ user: ROOT.name, role: "root" });
  } finally {
    client.close();
  }
}

/** Builds and runs the tests in a copy of the crate, because cargo's registry must not be modified. */
function runTests(cache: string): string {
  const folder = join(cache, "suite");
  cpSync(crateFolder(), folder, { recursive: true });
  const env = { ...process.env, CARGO_TARGET_DIR: cache };
  const protocPathArgs = [
    "run",
    "--quiet",
    "--locked",
    "--no-default-features",
    "--features",
    "protoc",
    "--bin",
    "protoc-path",
  ];
  const protoc = execFileSync("cargo", protocPathArgs, { cwd: RUST_FOLDER, encoding: "utf8", env }).trim();
  const testArgs = [
    "test",
    "--quiet",
    "--features",
    "tls",
    "--test",
    "client",
    "--",
    "--test-threads=1",
    "--format=pretty",
  ];
  const { stdout, stderr, status } = spawnSync("cargo", testArgs, {
    cwd: folder,
    encoding: "utf8",
    timeout: SUITE_TIMEOUT_MS,
    env: { ...env, PROTOC: protoc },
  });
  if (status !== 0) console.log(stdout + stderr);
  return stdout;
}

interface CargoMetadata {
  readonly packages: readonly { readonly name: string; readonly manifest_path: string }[];
}

function crateFolder(): string {
  const text = execFileSync("cargo", ["metadata", "--format-version", "1", "--locked"], {
    cwd: RUST_FOLDER,
    encoding: "utf8",
    maxBuffer: 64 << 20,
    stdio: ["ignore", "pipe", "ignore"],
  });
  const crate = (JSON.parse(text) as CargoMetadata).packages.find(({ name }) => name === "etcd-client");
  if (crate === undefined) throw new Error("the Rust checks do not depend on etcd-client");
  return dirname(crate.manifest_path);
}

function checkResults(text: string, verdicts: Verdicts): void {
  const lines = [...text.matchAll(/^test (\S+) \.\.\. (ok|FAILED|ignored)/gm)];
  if (lines.length === 0) throw new Error("etcd-client's own tests printed no result, so their build has failed");
  for (const [, name = "", outcome] of lines) {
    const description = `rust (etcd-client's own tests): ${name}`;
    if (outcome === "ignored") verdicts.report(`${description} is ignored`);
    else verdicts.check(outcome === "ok", description);
  }
}
