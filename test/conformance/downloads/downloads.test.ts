import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { describe, expect, test } from "vitest";
import { hostArchitecture } from "../../../tools/architecture.ts";
import { Downloader, DownloadError } from "../../../tools/downloads/downloader.ts";
import {
  corednsRelease,
  etcdRelease,
  helmRelease,
  kubernetesRelease,
  versitygwRelease,
} from "../../../tools/downloads/released-file.ts";
import { releaseServer, type ScriptedResponse, type Site } from "../../support/release-server.ts";
import { standInPrograms } from "../../support/stand-in-programs.ts";
import { tempFolder } from "../../support/temp-folder.ts";

const PROGRAM = Buffer.from("released");
const SUM = hash("sha256", PROGRAM);
const architecture = hostArchitecture ?? "amd64";
const KUBECTL = `dl.k8s.io/release/v1.2.3/bin/linux/${architecture}/kubectl`;
const kubectl = kubernetesRelease("v1.2.3")("kubectl", architecture);
const ETCD = "github.com/etcd-io/etcd/releases/download/v1.2.3/etcd-v1.2.3-linux-arm64.tar.gz";

function kubectlSite(responses: readonly ScriptedResponse[], sum: ScriptedResponse = Buffer.from(SUM)): Site {
  return { [KUBECTL]: responses, [`${KUBECTL}.sha256`]: [sum] };
}

function archiveSite(path: string, sumsFile: string, ...members: readonly string[]): Site {
  const folder = tempFolder();
  for (const member of members) {
    mkdirSync(dirname(join(folder, member)), { recursive: true });
    writeFileSync(join(folder, member), PROGRAM);
  }
  const archive = execFileSync("tar", ["-czf", "-", "-C", folder, ...members]);
  const sums = `${SUM}  ${basename(path)}.sbom\n${hash("sha256", archive)}  ${basename(path)}\n`;
  return {
    [path]: [archive],
    [sumsFile === ".sha256" ? path + sumsFile : join(dirname(path), sumsFile)]: [Buffer.from(sums)],
  };
}

test.each([
  ["etcd", etcdRelease, "arm64", ETCD, "SHA256SUMS", "etcd-v1.2.3-linux-arm64/etcd"],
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
] as const)(
  "%s is taken out of the archive of its release",
  async (name, release, targetArchitecture, path, sums, member) => {
    const { url } = await releaseServer(archiveSite(path, sums, member));
    const program = new Downloader({ mirror: url }).fetchProgram(
      release("v1.2.3")(name, targetArchitecture),
      tempFolder(),
    );
    expect(readFileSync(program)).toEqual(PROGRAM);
    expect(statSync(program).mode & 0o777).toBe(0o755);
  },
);

test("an archive is fetched once for all its programs, and one that it lacks is an error", async () => {
  const server = await releaseServer(
    archiveSite(ETCD, "SHA256SUMS", "etcd-v1.2.3-linux-arm64/etcd", "etcd-v1.2.3-linux-arm64/etcdctl"),
  );
  const [downloader, folder] = [new Downloader({ mirror: server.url }), tempFolder()];
  const fetchProgram = (name: string): string => downloader.fetchProgram(etcdRelease("v1.2.3")(name, "arm64"), folder);
  fetchProgram("etcd");
  fetchProgram("etcdctl");
  expect(() => fetchProgram("etcdutl")).toThrow(DownloadError);
  expect(await server.requests()).toHaveLength(2);
});

test("a download outlives a cut and a busy server", async () => {
  const { url } = await releaseServer(kubectlSite(["cut", 503, PROGRAM]));
  expect(readFileSync(new Downloader({ mirror: url }).fetchProgram(kubectl, tempFolder()))).toEqual(PROGRAM);
});

test.each([
  ["other bytes than its checksum says", kubectlSite([Buffer.from("forged")]), "WRONG CHECKSUM", 2],
  ["no checksum", kubectlSite([PROGRAM], 404), "404", 1],
  ["an empty checksum", kubectlSite([PROGRAM], Buffer.from("\n")), "has no checksum", 1],
  ["a login page for a checksum", kubectlSite([PROGRAM], Buffer.from("<html>")), "has no checksum", 1],
  ["the checksum of another file", kubectlSite([PROGRAM], Buffer.from(`${SUM}  kubelet`)), "has no checksum", 1],
  ["a cut in every attempt", kubectlSite(["cut"]), "curl:", 4],
])("a program with %s is refused, also the second time", async (_, site, message, requests) => {
  const server = await releaseServer(site);
  const [downloader, folder] = [new Downloader({ mirror: server.url }), tempFolder()];
  expect(() => downloader.fetchProgram(kubectl, folder)).toThrow(message);
  expect(await server.requests()).toHaveLength(requests);
  expect(() => downloader.fetchProgram(kubectl, folder)).toThrow(DownloadError);
});

test.each(["stall", "silence"] as const)(
  "after a %s the host is given up and not waited for again",
  async (response) => {
    const { url } = await releaseServer(kubectlSite([response]));
    const downloader = new Downloader({ mirror: url, stallLimitSeconds: 1 });
    expect(() => downloader.fetchProgram(kubectl, tempFolder())).toThrow("(28)");
    expect(() => downloader.fetchProgram(kubectl, tempFolder())).toThrow("dl.k8s.io is out of reach");
  },
);

describe("from an empty cache", () => {
  const SCRIPT = `import { goBinaries } from "./tools/go-binaries.ts";
    import { kubernetesRelease } from "./tools/downloads/released-file.ts";
    const builds = ["kubectl", "kubelet"].map((name) => ({ name, path: ".", seconds: 1 }));
    const modules = [{ name: "kubernetes", require: [], released: kubernetesRelease("v1.2.3"), builds }];
    goBinaries(modules);
    goBinaries(modules);`;
  const go = 'while [ $# -gt 0 ]; do if [ "$1" = -o ]; then printf built > "$2"; fi; shift; done';

  test.each([
    ["what is released is downloaded once, and only the rest is built", PROGRAM, undefined, "released", 3],
    ["a program with a wrong checksum is built instead", Buffer.from("forged"), undefined, "built", 2],
    ["all is built where nobody answers", PROGRAM, "http://127.0.0.1:1", "built", 0],
    ["all is built if downloads are off", PROGRAM, "off", "built", 0],
  ])("%s", async (_, served, setting, origin, requests) => {
    const [server, cache] = [await releaseServer(kubectlSite([served])), tempFolder()];
    const env = { PATH: standInPrograms({ go }), XDG_CACHE_HOME: cache, KVORUM_DOWNLOADS: setting ?? server.url };
    execFileSync(process.execPath, ["--input-type=module", "--eval", SCRIPT], { env });
    const bin = join(cache, "kvorum/bin");
    expect(readdirSync(bin).map((name) => readFileSync(join(bin, name), "utf8"))).toEqual([origin, "built"]);
    expect(readdirSync(dirname(bin))).toEqual(["bin", "go"]);
    expect(await server.requests()).toHaveLength(requests);
  });
});
