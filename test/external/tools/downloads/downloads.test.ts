import { execFileSync, spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { describe, expect, test } from "vitest";
import { hostArchitecture } from "#/tools/release/architecture.ts";
import { Downloader, DownloadError } from "#/tools/downloads/downloader.ts";
import {
  corednsRelease,
  etcdRelease,
  helmRelease,
  kubernetesRelease,
  versitygwRelease,
} from "#/tools/downloads/released-file.ts";
import { releaseServer, type ScriptedResponse, type Site } from "#/test/support/network/release-server.ts";
import { standInPrograms } from "#/test/support/processes/stand-in-programs.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const PROGRAM = Buffer.from("released");
const CHECKSUM = hash("sha256", PROGRAM);
const architecture = hostArchitecture ?? "amd64";
const KUBECTL_PATH = `dl.k8s.io/release/v1.2.3/bin/linux/${architecture}/kubectl`;
const kubectl = kubernetesRelease("v1.2.3")("kubectl", architecture);
const ETCD_ARCHIVE_PATH = "github.com/etcd-io/etcd/releases/download/v1.2.3/etcd-v1.2.3-linux-arm64.tar.gz";

function kubectlSite(responses: readonly ScriptedResponse[], sum: ScriptedResponse = Buffer.from(CHECKSUM)): Site {
  return { [KUBECTL_PATH]: responses, [`${KUBECTL_PATH}.sha256`]: [sum] };
}

function archiveSite(path: string, sumsFile: string, ...members: readonly string[]): Site {
  const folder = tempFolder();
  for (const member of members) {
    mkdirSync(dirname(join(folder, member)), { recursive: true });
    writeFileSync(join(folder, member), PROGRAM);
  }
  const archive = execFileSync("tar", ["-czf", "-", "-C", folder, ...members]);
  const sums = `${CHECKSUM}  ${basename(path)}.sbom\n${hash("sha256", archive)}  ${basename(path)}\n`;
  return {
    [path]: [archive],
    [sumsFile === ".sha256" ? path + sumsFile : join(dirname(path), sumsFile)]: [Buffer.from(sums)],
  };
}

test.each([
  ["etcd", etcdRelease, "arm64", ETCD_ARCHIVE_PATH, "SHA256SUMS", "etcd-v1.2.3-linux-arm64/etcd"],
  ["helm", helmRelease, "amd64", "get.helm.sh/helm-v1.2.3-linux-amd64.tar.gz", ".sha256", "linux-amd64/helm"],
  [
    "coredns",
    corednsRelease,
    "amd64",
    "github.com/coredns/coredns/releases/download/v1.2.3/coredns_1.2.3_linux_amd64.tgz",
    ".sha256",
    "coredns",
  ],
  [
    "versitygw",
    versitygwRelease,
    "amd64",
    "github.com/versity/versitygw/releases/download/v1.2.3/versitygw_v1.2.3_Linux_x86_64.tar.gz",
    "checksums.txt",
    "versitygw_v1.2.3_Linux_x86_64/versitygw",
  ],
] as const)("extracts %s from its release archive", async (name, release, targetArchitecture, path, sums, member) => {
  const { url } = await releaseServer(archiveSite(path, sums, member));
  const program = new Downloader({ mirror: url }).fetchProgram(
    release("v1.2.3")(name, targetArchitecture),
    tempFolder(),
  );
  expect(readFileSync(program)).toEqual(PROGRAM);
  expect(statSync(program).mode & 0o777).toBe(0o755);
});

test("fetches an archive once for all its programs, and fails for a program that it does not contain", async () => {
  const server = await releaseServer(
    archiveSite(ETCD_ARCHIVE_PATH, "SHA256SUMS", "etcd-v1.2.3-linux-arm64/etcd", "etcd-v1.2.3-linux-arm64/etcdctl"),
  );
  const [downloader, folder] = [new Downloader({ mirror: server.url }), tempFolder()];
  const fetchProgram = (name: string): string => downloader.fetchProgram(etcdRelease("v1.2.3")(name, "arm64"), folder);
  fetchProgram("etcd");
  fetchProgram("etcdctl");
  expect(() => fetchProgram("etcdutl")).toThrow(DownloadError);
  expect(await server.requests()).toHaveLength(2);
});

test("retries a download after a dropped connection and a 503 response", async () => {
  const { url } = await releaseServer(kubectlSite(["cut", 503, PROGRAM]));
  expect(readFileSync(new Downloader({ mirror: url }).fetchProgram(kubectl, tempFolder()))).toEqual(PROGRAM);
});

test.each([
  ["a checksum mismatch", kubectlSite([Buffer.from("forged")]), "WRONG CHECKSUM", 2],
  ["no checksum", kubectlSite([PROGRAM], 404), "404", 1],
  ["an empty checksum", kubectlSite([PROGRAM], Buffer.from("\n")), "has no checksum", 1],
  ["a login page instead of a checksum", kubectlSite([PROGRAM], Buffer.from("<html>")), "has no checksum", 1],
  ["the checksum of another file", kubectlSite([PROGRAM], Buffer.from(`${CHECKSUM}  kubelet`)), "has no checksum", 1],
  ["a dropped connection on every attempt", kubectlSite(["cut"]), "curl:", 4],
])("rejects a program with %s, also on a second fetch", async (_, site, message, requests) => {
  const server = await releaseServer(site);
  const [downloader, folder] = [new Downloader({ mirror: server.url }), tempFolder()];
  expect(() => downloader.fetchProgram(kubectl, folder)).toThrow(message);
  expect(await server.requests()).toHaveLength(requests);
  expect(() => downloader.fetchProgram(kubectl, folder)).toThrow(DownloadError);
});

test.each(["stall", "silence"] as const)(
  "treats a host that stops sending (%s) as unreachable, and does not wait for it again",
  async (response) => {
    const { url } = await releaseServer(kubectlSite([response]));
    const downloader = new Downloader({ mirror: url, stallLimitSeconds: 1 });
    expect(() => downloader.fetchProgram(kubectl, tempFolder())).toThrow("(28)");
    expect(() => downloader.fetchProgram(kubectl, tempFolder())).toThrow("dl.k8s.io is out of reach");
  },
);

describe("with an empty cache", () => {
  const SCRIPT = `import { goBinaries } from "./tools/programs/go-binaries.ts";
    import { kubernetesRelease } from "./tools/downloads/released-file.ts";
    const builds = ["kubectl", "kubelet"].map((name) => ({ name, path: "." }));
    const modules = [{ name: "kubernetes", require: [], releaseLayout: kubernetesRelease("v1.2.3"), builds }];
    goBinaries(modules);
    goBinaries(modules);`;
  const fakeGoScript = 'while [ $# -gt 0 ]; do if [ "$1" = -o ]; then printf built > "$2"; fi; shift; done';

  test.each([
    ["downloads released programs once and builds only the others", PROGRAM, undefined, "released", 3],
    ["builds a program whose download has the wrong checksum", Buffer.from("forged"), undefined, "built", 2],
    ["builds all programs if the mirror is unreachable", PROGRAM, "http://127.0.0.1:1", "built", 0],
    ["builds all programs if downloads are disabled", PROGRAM, "off", "built", 0],
  ])("%s", async (_, served, setting, expectedContent, requests) => {
    const [server, cache] = [await releaseServer(kubectlSite([served])), tempFolder()];
    const env = {
      PATH: standInPrograms({ go: fakeGoScript }),
      XDG_CACHE_HOME: cache,
      KVORUM_DOWNLOADS: setting ?? server.url,
    };
    execFileSync(process.execPath, ["--input-type=module", "--eval", SCRIPT], { env });
    const bin = join(cache, "kvorum/bin");
    expect(readdirSync(bin).map((name) => readFileSync(join(bin, name), "utf8"))).toEqual([expectedContent, "built"]);
    expect(readdirSync(dirname(bin))).toEqual(["bin", "go"]);
    expect(await server.requests()).toHaveLength(requests);
  });

  test("a failed build shows Go's errors, and neither its list of modules nor an estimate of its time", () => {
    const go = `[ "$1" = version ] && exit
      printf '%s\\n' 'go: downloading example.com/a v1.0.0' 'go: added example.com/a v1.0.0' 'go: example.com/b: 404' 'a.go:1: oops' >&2
      exit 3`;
    const env = { PATH: standInPrograms({ go }), XDG_CACHE_HOME: tempFolder(), KVORUM_DOWNLOADS: "off" };
    const { status, stdout, stderr } = spawnSync(process.execPath, ["--input-type=module", "--eval", SCRIPT], {
      env,
      encoding: "utf8",
    });
    expect(status).toBe(1);
    expect(stderr).toMatch(/^go: example\.com\/b: 404\na\.go:1: oops\n/);
    expect(stdout).not.toContain("about");
  });
});
