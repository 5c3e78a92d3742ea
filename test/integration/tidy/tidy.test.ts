import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";

const files = execFileSync("git", ["ls-files", "-co", "--exclude-standard", "*.ts"], { encoding: "utf8" })
  .split("\n")
  .filter((path) => path !== "" && !path.includes("/gen/"));
const sourceFiles = files.filter((path) => path.startsWith("server/") || path.startsWith("operator/"));

test("the file listing finds the source modules", () => {
  expect(sourceFiles.length).toBeGreaterThan(150);
});

test("dependency-cruiser finds all modules, so it cannot pass vacuously when it fails to load the compiler", () => {
  const report = execFileSync(
    "node_modules/.bin/depcruise",
    ["--config", ".dependency-cruiser.cjs", "--output-type", "json", "server", "operator"],
    { encoding: "utf8", maxBuffer: 256 * 1024 * 1024 },
  );
  const { summary } = JSON.parse(report) as { summary: { totalCruised: number } };
  expect(summary.totalCruised).toBeGreaterThanOrEqual(sourceFiles.length);
});

test("every source file has a kebab-case name that is not generic", () => {
  const misnamed = sourceFiles.filter((path) => !/^[a-z0-9-]+\.ts$/.test(path.split("/").at(-1) ?? ""));
  const vague = sourceFiles.filter((path) => /\/(utils?|helpers?|common|misc|types|index)\.ts$/.test(path));
  expect([...misnamed, ...vague]).toEqual([]);
});

test("no file has a to-do marker, and no test is skipped", () => {
  const todoMarkers = /\b(TODO|FIXME|XXX)\b/;
  const skips = /\b(it|test|describe)\.(skip|todo|only|runIf|skipIf)\(/;
  const found = files.filter((path) => {
    if (path === "test/integration/tidy/tidy.test.ts") return false;
    const text = readFileSync(path, "utf8");
    return todoMarkers.test(text) || (path.startsWith("test/") && skips.test(text));
  });
  expect(found).toEqual([]);
});

test("every local import of a test names a file, because neither the type checker nor CI loads the suites", () => {
  const missing = files.flatMap((path) =>
    Array.from(readFileSync(path, "utf8").matchAll(/^(?:import|\}).* from "([.#][^"]+)";$/gm), ([, target]) =>
      target.startsWith("#/") ? target.slice(2) : join(dirname(path), target),
    ).filter((target) => path.startsWith("test/") && !existsSync(target)),
  );
  expect(missing).toEqual([]);
});

test("no check has a constant for its condition", () => {
  expect(files.filter((path) => /\bcheck(?:Figure)?\(\s*true\b/.test(readFileSync(path, "utf8")))).toEqual([]);
});

test("every source file with exports has a doc comment on at least one of them", () => {
  const undocumented = sourceFiles.filter((path) => {
    const lines = readFileSync(path, "utf8").split("\n");
    const documented = lines.some(
      (line, index) => line.startsWith("export ") && lines[index - 1]?.trim().endsWith("*/"),
    );
    return lines.some((line) => line.startsWith("export ")) && !documented;
  });
  expect(undocumented).toEqual([]);
});

test("every test file that SECURITY.md cites exists", () => {
  const named = [...readFileSync("SECURITY.md", "utf8").matchAll(/`(test\/[^`]+)`/g)].map(([, path = ""]) => path);
  expect(named.length).toBeGreaterThan(10);
  expect(named.filter((path) => !existsSync(path))).toEqual([]);
});

test("a member stores no client-chosen keys or IDs in a plain Map or Set, where clients could force hash collisions", () => {
  // A single request holds too few long keys to matter, a proxy is not a member, and tenants' prefixes are short.
  const exempt = /^server\/(?:api\/proxy\/|client\/|api\/services\/kv\/txn-overlaps|state\/policy\/tenant-group)/;
  const found = sourceFiles.filter(
    (path) => !exempt.test(path) && /new (?:Map|Set)<(?:ByteString|LeaseId)\b/.test(readFileSync(path, "utf8")),
  );
  expect(found).toEqual([]);
});

test("only the code that knows a client's chain to be a lone leaf calls getPeerX509Certificate, which leaks the issuers", () => {
  const callers = sourceFiles.filter((path) => /\.getPeerX509Certificate\b/.test(readFileSync(path, "utf8")));
  expect(callers).toEqual(["server/security/tls/screen-certificates.ts"]);
});

test("unit and simulation tests need only Node: no /proc, no /dev/full and no other program", () => {
  const linuxOnly = /["'`]\/(proc\/|dev\/full)|reusePort: true \}\)/;
  const program = /(?<![.\w])(spawn|spawnSync|execFile|execFileSync|execSync)\(\s*["'`]|\(\s*"(curl|openssl|git|go)",/;
  const helper =
    /support\/\w+\/(open-files|process-stats|service-manager|etcd-binaries|s3-gateway|bare-api-server)\.ts/;
  const found = files
    .filter((path) => /^test\/(unit|simulation)\//.test(path))
    .filter((path) => [linuxOnly, program, helper].some((pattern) => pattern.test(readFileSync(path, "utf8"))));
  expect(found).toEqual([]);
});

test("the state machine creates no generator as a closure, because V8 builds a new prototype for each", () => {
  const closure = /^ {4,}\*\w+\(|^ +\S.*\bfunction\*|^ +function\*/m;
  const hot = /^server\/(state\/(apply|mvcc|lease|auth)|api\/services|member\/tasks)\//;
  const hotFiles = sourceFiles.filter((path) => hot.test(path));
  expect(hotFiles.filter((path) => closure.test(readFileSync(path, "utf8")))).toEqual([]);
});
