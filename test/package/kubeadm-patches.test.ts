import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { parse, stringify } from "yaml";
import { kubernetesBinary } from "../../tools/kubernetes/binaries.ts";
import { pageCommands } from "../support/docs/page-commands.ts";
import { tempFolder } from "../support/harness/temp-folder.ts";

const PAGE = "docs/server/replace-etcd.md";
const ETCD_POD = {
  apiVersion: "v1",
  kind: "Pod",
  metadata: { name: "etcd" },
  spec: { containers: [{ name: "etcd", image: "etcd" }] },
};

test("the page's manifests stay right if a move is repeated, and on a second round trip", () => {
  const folder = tempFolder();
  const manifest = join(folder, "manifests/etcd.yaml");
  mkdirSync(dirname(manifest));
  writeFileSync(manifest, stringify(ETCD_POD));
  const PATH = `${dirname(kubernetesBinary("kubectl"))}:${process.env["PATH"]}`;
  /** Returns the images of the init containers and the containers. No pod runs, so it omits the waits. */
  const imagesAfter = (commands: string, IMAGE: string): readonly string[] => {
    const script = commands.replace("/etc/kubernetes", folder).replace(/^until .*/m, "");
    execFileSync("sh", ["-euc", script], { cwd: folder, env: { PATH, IMAGE, HOME: folder } });
    const { initContainers = [], containers } = parse(readFileSync(manifest, "utf8")).spec;
    return [...initContainers, ...containers].map(({ image }) => image);
  };
  const [writePatch, , replace] = pageCommands(PAGE, "Move a kubeadm node to Kvorum");
  const [goBack] = pageCommands(PAGE, "Move a kubeadm node back");
  for (const images of [["kvorum-1"], ["kvorum-2", "kvorum-3"]]) {
    for (const image of images) expect(imagesAfter(writePatch + replace, image)).toEqual([image]);
    expect(imagesAfter(goBack, images.at(-1))).toEqual([images.at(-1), "etcd"]);
  }
});
